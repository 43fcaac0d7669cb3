"""Creates the topics of sentry-kafka-schemas, and fails if one differs from its definition.

The brokers must have two partitions by default.
"""

import sys
import time

import sentry_kafka_schemas
from confluent_kafka import TIMESTAMP_CREATE_TIME, TIMESTAMP_LOG_APPEND_TIME, Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, ConfigSource, NewTopic

WAIT_SECONDS = 60
CREATED_MS = 1000
started_ms = int(time.time() * 1000)
brokers = {"bootstrap.servers": sys.argv[1]}
topics = {name: sentry_kafka_schemas.get_topic(name) for name in sentry_kafka_schemas.list_topics()}
configs = {name: topic["topic_creation_config"] for name, topic in topics.items()}
assert len(topics) == 77, len(topics)

admin = AdminClient(brokers)
wanted = [
    NewTopic(name, topic["enforced_partition_count"] or -1, config=configs[name]) for name, topic in topics.items()
]
for created in admin.create_topics(wanted).values():
    created.result()

for resource, described in admin.describe_configs([ConfigResource("topic", name) for name in topics]).items():
    own = {
        name: entry.value
        for name, entry in described.result().items()
        if ConfigSource(entry.source) == ConfigSource.DYNAMIC_TOPIC_CONFIG
    }
    assert own == configs[resource.name], (resource.name, own)

[broker] = admin.describe_configs([ConfigResource("broker", "1")]).values()
for name, value in {
    "num.partitions": "2",
    "log.retention.hours": "168",
    "listener.security.protocol.map": "CLIENT:PLAINTEXT",
}.items():
    assert broker.result()[name].value == value, broker.result()[name]

acknowledged = {}
producer = Producer({**brokers, "enable.idempotence": True, "compression.type": "lz4"})
for name in [*topics, "automatic"]:
    producer.produce(
        name,
        "x" * 1000,
        "key",
        0,
        timestamp=CREATED_MS,
        on_delivery=lambda error, sent: acknowledged.update({sent.topic(): error or sent.timestamp()}),
    )
assert producer.flush(WAIT_SECONDS) == 0
for name in acknowledged:
    partitions = admin.list_topics(name, WAIT_SECONDS).topics[name].partitions
    assert len(partitions) == (topics.get(name, {}).get("enforced_partition_count") or 2), name

consumer = Consumer({**brokers, "group.id": "sentry", "enable.auto.commit": False})
consumer.assign([TopicPartition(name, 0, 0) for name in topics])
read = {record.topic(): record.timestamp() for record in consumer.consume(len(topics), WAIT_SECONDS)}
consumer.close()
for name in topics:
    assert read[name] == acknowledged[name], (name, read[name], acknowledged[name])
    if configs[name].get("message.timestamp.type") == "LogAppendTime":
        assert read[name][0] == TIMESTAMP_LOG_APPEND_TIME and read[name][1] >= started_ms, (name, read[name])
    else:
        assert read[name] == (TIMESTAMP_CREATE_TIME, CREATED_MS), (name, read[name])
