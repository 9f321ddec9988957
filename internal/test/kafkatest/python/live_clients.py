"""Runs clients of confluent-kafka. It is appended to live_common.py."""

import os
import sys
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer


def report_failure(name, error):
    if error.fatal() or error.code() == KafkaError._FATAL:
        raise KafkaException(error)
    report(name, "failed", error)


def consume(name, topics, configs):
    consumer = Consumer(configs)
    consumer.subscribe(topics)
    while not stopping.is_set():
        message = consumer.poll(0.2)
        if message is None:
            continue
        if message.error():
            report_failure(name, message.error())
        else:
            report_record(name, message.topic(), message.value())
    consumer.close()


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


def run(name, kind, topics, configs):
    if kind == "produce":
        produce(name, topics[0], os.path.join(sys.argv[2], name), configs)
    else:
        consume(name, topics, configs)


run_clients(run)
