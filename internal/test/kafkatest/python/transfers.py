"""Does what Transfers.java does, with confluent-kafka."""

import sys
import time

from confluent_kafka import Producer

brokers, name, count, first, second = sys.argv[1:]
producer = Producer({"bootstrap.servers": brokers, "transactional.id": name})
producer.init_transactions()
for i in range(1, int(count) + 1):
    producer.begin_transaction()
    producer.produce(first, f"{name} {i}", partition=i % 2)
    producer.produce(first if i % 3 == 0 else second, f"{name} {i}", partition=1 - i % 2)
    producer.flush()
    if i % 7 == 0:
        producer.abort_transaction()
    else:
        producer.commit_transaction()
    time.sleep(0.02)
