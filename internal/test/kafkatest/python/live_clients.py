"""Runs clients of confluent-kafka until it is killed. The arguments and the output are those of LiveClients.java."""

import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer


def report(name, subject, text):
    os.write(1, f"> {name} {subject} {text}\n".encode())  # one write, so that the threads' lines do not mix


def report_failure(name, error):
    if error.fatal() or error.code() == KafkaError._FATAL:
        raise KafkaException(error)
    report(name, "failed", error)


def consume(name, topics, configs):
    consumer = Consumer(configs)
    consumer.subscribe(topics)
    while True:
        message = consumer.poll(0.2)
        if message is None:
            continue
        if message.error():
            report_failure(name, message.error())
        else:
            report(name, message.topic(), message.value().decode())


def await_turn(count, record):
    while not os.path.exists(count) or os.path.getsize(count) <= record:
        time.sleep(0.05)


def send(producer, topic, record):
    """Returns the error of the record's delivery report, or None."""
    errors = []
    producer.produce(topic, str(record), partition=0, on_delivery=lambda error, _: errors.append(error))
    while not errors:
        producer.poll(0.2)
    return errors[0]


def produce(name, topic, count, configs):
    await_turn(count, 0)
    producer = Producer(configs)
    transactional = "transactional.id" in configs
    if transactional:
        producer.init_transactions()
    for record in range(sys.maxsize):
        await_turn(count, record)
        if transactional:
            producer.begin_transaction()
        error = send(producer, topic, record)
        if error:
            report_failure(name, error)
            if transactional:
                producer.abort_transaction()
            continue
        if transactional:
            producer.commit_transaction()
        report(name, topic, record)


def run(name, kind, topics, *pairs):
    configs = {"bootstrap.servers": sys.argv[1], "client.id": name} | dict(pair.split("=") for pair in pairs)
    try:
        if kind == "produce":
            produce(name, topics, os.path.join(sys.argv[2], name), configs)
        else:
            consume(name, topics.split(","), configs)
    except Exception as e:
        report(name, "error", e.__cause__ or e)


threads = [threading.Thread(target=run, args=client.split()) for client in sys.argv[3:]]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
