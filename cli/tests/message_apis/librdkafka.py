"""librdkafka as the other client of a cluster. Arguments: SERVERS COMMAND TOPIC and those of the command."""

import json
import sys
import time

from confluent_kafka import Consumer, ConsumerGroupState, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

SERVERS, COMMAND, TOPIC = sys.argv[1:4]
CLUSTER = {"bootstrap.servers": SERVERS}
DEADLINE = time.monotonic() + 120


def until(condition):
    while not condition():
        if time.monotonic() > DEADLINE:
            sys.exit(f"{COMMAND} timed out")
        time.sleep(0.05)


def create(partitions):
    admin = AdminClient(CLUSTER)
    admin.create_topics([NewTopic(TOPIC, int(partitions))])[TOPIC].result(120)
    until(lambda: TOPIC in admin.list_topics(timeout=120).topics)


def produce(first, end, partitions, compression="none", size="0"):
    """Writes numbers, padded with spaces to a size, to the partitions in turn."""
    producer = Producer({**CLUSTER, "compression.type": compression, "enable.idempotence": True})
    for number in range(int(first), int(end)):
        producer.produce(TOPIC, str(number).ljust(int(size)), partition=number % int(partitions))
    sys.exit(producer.flush(120))


def produce_keys(*keys):
    """Writes each key to the partition that the Java client would choose."""
    producer = Producer({**CLUSTER, "partitioner": "murmur2_random"})
    for key in keys:
        producer.produce(TOPIC, "librdkafka", key)
    sys.exit(producer.flush(120))


def consume(group, count):
    consumer = Consumer({**CLUSTER, "group.id": group, "auto.offset.reset": "earliest", "heartbeat.interval.ms": 500})
    consumer.subscribe([TOPIC])
    records = consumer.consume(int(count), 120)
    consumer.close()
    print(json.dumps([[(record.key() or b"").decode(), record.value().decode(), record.partition()] for record in records]))


def read_all():
    """Prints key, value and headers of every record of a topic with one partition."""
    consumer = Consumer({**CLUSTER, "group.id": "read-all", "enable.auto.commit": False})
    _, end = consumer.get_watermark_offsets(TopicPartition(TOPIC, 0), 120)
    consumer.assign([TopicPartition(TOPIC, 0, 0)])
    records = consumer.consume(end, 120) if end else []
    consumer.close()
    headers = [{name: value.decode() for name, value in record.headers() or []} for record in records]
    print(json.dumps([[(r.key() or b"").decode(), r.value().decode(), h] for r, h in zip(records, headers, strict=True)]))


def committed(group, partitions):
    """Prints the offsets of a group."""
    consumer = Consumer({**CLUSTER, "group.id": group, "enable.auto.commit": False})
    found = consumer.committed([TopicPartition(TOPIC, number) for number in range(int(partitions))], 120)
    consumer.close()
    print(json.dumps([partition.offset for partition in found]))


def members(group, count):
    """Waits until a group is stable with this many members."""
    admin = AdminClient(CLUSTER)

    def is_stable():
        described = admin.describe_consumer_groups([group])[group]
        if described.exception(120):
            return False
        found = described.result()
        return found.state == ConsumerGroupState.STABLE and len(found.members) == int(count)

    until(is_stable)


globals()[COMMAND](*sys.argv[4:])
