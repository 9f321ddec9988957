"""Reads partition 0 up to its end, once from each offset: brokers, topic, isolation level, offsets."""

import sys

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition

brokers, topic, isolation, *offsets = sys.argv[1:]
consumer = Consumer({
    "bootstrap.servers": brokers,
    "group.id": "unused",
    "enable.auto.commit": False,
    "enable.partition.eof": True,
    "auto.offset.reset": "error",
    "isolation.level": isolation,
    "check.crcs": True,
    "fetch.wait.max.ms": 50,
})
for offset in offsets:
    consumer.assign([TopicPartition(topic, 0, int(offset))])
    message = consumer.poll()
    while not message.error():
        print(message.offset(), message.value().decode())
        message = consumer.poll()
    if message.error().code() != KafkaError._PARTITION_EOF:
        raise KafkaException(message.error())
    print("end", message.offset())
consumer.close()
