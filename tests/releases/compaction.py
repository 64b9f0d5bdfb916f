"""A compacted topic with a cleaned part, a tombstone, and a dirty part that the next release cleans."""

import content
from broker import Broker
from cluster import Cluster
from wire import Client, Record, batch_of, until

# A release that has this key compacts.
KEY = "storage.cleaner_backoff_ms"
TOPIC = "accounts"
NEVER = str(10**15)
# By offset. "d" is deleted early, and "b" late.
CHANGES = [("a", "1"), ("b", "1"), ("c", "1"), ("d", "1"), ("a", "2"), ("d", None), ("b", "2"), ("e", "1")]
CHANGES += [("a", "3"), ("b", None), ("a", "4"), ("f", "1")]
RECORDS: list[Record] = [
    (offset, content.FIRST_TIMESTAMP + offset, key.encode(), value.encode() if value else None, [])
    for offset, (key, value) in enumerate(CHANGES)
]


def clean(broker: Broker | Cluster, client: Client, survivors: list[int]) -> None:
    content.configure(client, content.TOPIC, TOPIC, {"min.compaction.lag.ms": None, "max.compaction.lag.ms": "1"})
    until([[RECORDS[offset] for offset in survivors]] * len(broker.nodes), lambda: content.copies_of(broker, TOPIC, 0))
    content.configure(client, content.TOPIC, TOPIC, {"min.compaction.lag.ms": NEVER, "max.compaction.lag.ms": None})


def fill_early(broker: Broker | Cluster, client: Client) -> None:
    content.create(client, TOPIC, 1, {"cleanup.policy": "compact", "delete.retention.ms": NEVER})
    for first in (0, 4):
        content.produce(client, TOPIC, 0, batch_of(RECORDS[first : first + 4], zipped=first > 0))
    clean(broker, client, survivors=[2, 4, 5, 6, 7])


def fill_late(client: Client) -> None:
    content.produce(client, TOPIC, 0, batch_of(RECORDS[8:]))


def clean_again(broker: Broker | Cluster) -> None:
    with broker.client() as client:
        clean(broker, client, survivors=[2, 5, 7, 9, 10, 11])
