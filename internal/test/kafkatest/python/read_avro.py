"""Reads keys or values with confluent-kafka. Arguments: the registry's URL, and settings as NAME=VALUE.
Input lines: topic, key or value, Base64. Output lines: JSON."""
import base64
import decimal
import json
import sys

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import SerializationContext


def as_text(value):
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return format(value, "f") if isinstance(value, decimal.Decimal) else str(value)


deserialize = AvroDeserializer(SchemaRegistryClient({"url": sys.argv[1]}), conf=dict(setting.split("=") for setting in sys.argv[2:]))
for line in sys.stdin:
    topic, part, data = line.split()
    print(json.dumps(deserialize(base64.b64decode(data), SerializationContext(topic, part)), default=as_text, separators=(",", ":")))
