"""Prints the decoded records of a topic of Coppice, and waits for more. It needs confluent-kafka[avro].

    python tail.py TOPIC [DIRECTORY]

DIRECTORY is that of 'coppice host', or of a running demo. Without it, the script reads the log of 'docker compose up'.
"""

import pathlib
import sys
import uuid

from confluent_kafka import Consumer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext


def read(file):
    lines = pathlib.Path(file).read_text().splitlines()
    return dict(line.split("=", 1) for line in lines if not line.startswith("#"))


def main(topic, directory=None):
    kafka = {"bootstrap.servers": "127.0.0.1:9092"}
    registry = {"url": "http://127.0.0.1:8081/apis/ccompat/v7"}
    if directory:
        kafka, java = read(f"{directory}/reader.conf"), read(f"{directory}/reader.properties")
        registry = {"url": java["schema.registry.url"], "basic.auth.user.info": java["basic.auth.user.info"]}
    decode = AvroDeserializer(SchemaRegistryClient(registry), return_record_name=True)
    consumer = Consumer(kafka | {"group.id": f"tail-{uuid.uuid4()}", "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    while True:
        record = consumer.poll(1)
        if record is not None and record.error():
            print(record.error(), file=sys.stderr)
        elif record is not None:
            print(decode(record.value(), SerializationContext(topic, MessageField.VALUE)), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:]) if 2 <= len(sys.argv) <= 3 else sys.exit(__doc__)
