"""Runs group members of kafka-python. It is appended to live_common.py."""

from kafka import KafkaConsumer
from kafka.errors import KafkaConnectionError


def typed(value):
    """Makes a number of 10000, and a tuple of (2,5,0)."""
    if value.startswith("("):
        return tuple(map(int, value.strip("()").split(",")))
    return int(value) if value.isdigit() else value


def poll(name, consumer):
    try:
        return consumer.poll(2000)
    except KafkaConnectionError as e:
        report(name, "failed", e)
        stopping.wait(1)
        return {}


def run(name, _kind, topics, configs):
    consumer = KafkaConsumer(*topics, **{key.replace(".", "_"): typed(value) for key, value in configs.items()})
    # A member that joins without its topics' metadata joins again. If poll times out during that, 3.0.13 never reads.
    for topic in topics:
        consumer.partitions_for_topic(topic)
    while not stopping.is_set():
        for records in poll(name, consumer).values():
            for record in records:
                report_record(name, record.topic, record.value)
    consumer.close()


run_clients(run)
