"""Moves the topic `orders` from log to log under running groups, each of which must read every log in full.

The argument has the gateway's `servers`, two `clusters`, the API's `definition`, and the commands `tidegate` and `java`."""

import json
import subprocess
import sys
import threading
import time
from collections import defaultdict
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

SETTINGS = json.loads(sys.argv[1])
FIRST, SECOND = SETTINGS["clusters"]
TIMEOUT = 180
CLASSIC = {"heartbeat.interval.ms": 1000}
SETUPS = {
    "librdkafka-eager": CLASSIC,
    "librdkafka-cooperative": CLASSIC | {"partition.assignment.strategy": "cooperative-sticky"},
    "librdkafka-consumer": {"group.protocol": "consumer"},
}
GROUPS = [*SETUPS, "java-eager", "java-static", "java-consumer", "java-static-consumer"]
seen = defaultdict(set)
stop = threading.Event()


def mapping(**topics):
    mappings = [{"client": client, "broker": broker} for client, broker in topics.items()]
    return [{"policy": "kafka-topic-mapping", "configuration": {"mappings": mappings}}]


def tenancy(tenant, **more):
    return [{"policy": "kafka-tenancy", "configuration": {"tenant": tenant} | more}]


# Each log is longer than the one before, so that a position in the old log is valid in the new one.
# A log that appears again is a rollback within the session timeout.
MOVES = [
    (FIRST, "a", mapping(orders="a")),
    (FIRST, "b", mapping(orders="b", other="c")),
    (FIRST, "c", mapping(orders="c", other="b")),
    (FIRST, "red.orders", tenancy("red", resources=["TOPIC"])),
    (FIRST, "blue.orders", tenancy("blue")),
    (FIRST, "green.orders", tenancy("green")),
    (FIRST, "blue.orders", tenancy("blue")),
    (SECOND, "d", mapping(orders="d")),
    (SECOND, "orders", []),
    (FIRST, "orders", []),
    (SECOND, "orders", []),
]


def fill(cluster, topic, count):
    admin = AdminClient({"bootstrap.servers": cluster})
    if topic not in admin.list_topics(timeout=TIMEOUT).topics:
        admin.create_topics([NewTopic(topic, 2)])[topic].result(TIMEOUT)
    producer = Producer({"bootstrap.servers": cluster})
    values = [f"{topic}:{number}/{count}" for number in range(count)]
    for number, value in enumerate(values):
        producer.produce(topic, value, partition=number % 2)
    assert producer.flush(TIMEOUT) == 0
    return set(values)


def deploy(cluster, steps):
    definition = json.loads(SETTINGS["definition"])
    definition["spec"]["flows"][0]["interact"] = steps
    definition["spec"]["endpointGroups"][0]["endpoints"][0]["configuration"]["bootstrapServers"] = cluster
    command = [*SETTINGS["tidegate"], "apply", "-f", "-", "--deploy", "--wait", "--allow-breaking"]
    subprocess.run(command, input=json.dumps(definition), text=True, check=True)


def read(group):
    common = {"bootstrap.servers": SETTINGS["servers"], "auto.offset.reset": "earliest", "auto.commit.interval.ms": 500}
    consumer = Consumer(common | {"group.id": group} | SETUPS[group])
    consumer.subscribe(["orders"])
    while not stop.is_set():
        message = consumer.poll(0.5)
        if message is not None and message.error():
            print(group, message.error(), file=sys.stderr)
        elif message is not None:
            seen[group].add(message.value().decode())
    consumer.close()


def relay(lines):
    for line in lines:
        group, _, value = line.strip().partition(" ")
        seen[group].add(value)


def missed(topic, values):
    deadline = time.monotonic() + TIMEOUT
    while True:
        lacking = [f"{group} missed {len(values - seen[group])} of {topic}" for group in GROUPS if values - seen[group]]
        if not lacking or time.monotonic() > deadline:
            return lacking
        time.sleep(0.1)


def move_all():
    failures = missed("orders", first)
    for index, (cluster, topic, steps) in enumerate(MOVES):
        values = fill(cluster, topic, 50 + 20 * index)
        deploy(cluster, steps)
        failures += missed(topic, values)
    return failures


def read_with_stale_metadata():
    """A consumer that has cached the ID of a topic starts to read after the topic has moved, while the old log is visible."""
    fill(FIRST, "old", 10)
    failures = []
    for topic, steps in ("new", mapping(stale="new")), ("stale", []):
        values = fill(FIRST, topic, 10)
        deploy(FIRST, mapping(stale="old"))
        settings = {"bootstrap.servers": SETTINGS["servers"], "group.id": topic, "metadata.recovery.strategy": "none"}
        consumer = Consumer(settings)
        consumer.assign([TopicPartition("stale", 0, 0)])
        assert consumer.poll(TIMEOUT).value().startswith(b"old:")
        deploy(FIRST, steps)
        consumer.assign([TopicPartition("stale", 1, 0)])
        value = consumer.poll(TIMEOUT).value().decode()
        consumer.close()
        if value not in values:
            failures.append(f"a consumer with stale metadata read {value} instead of {topic}")
    return failures


stale_reads = read_with_stale_metadata()
first = fill(FIRST, "orders", 30)
deploy(FIRST, [])
members = [*SETTINGS["java"], Path(__file__).with_name("Members.java"), SETTINGS["servers"]]
java = subprocess.Popen(members, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
threading.Thread(target=relay, args=[java.stdout]).start()
# Only the leader of a classic group asks for metadata when it rejoins, so each group gets a second member.
for name in [*SETUPS] * 2:
    threading.Thread(target=read, args=[name]).start()
try:
    sys.exit("\n".join(stale_reads + move_all()) or 0)
finally:
    stop.set()
    java.kill()
