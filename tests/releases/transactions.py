"""Committed, aborted and open transactions, each with records and with an offset of a group.

A transaction lasts 24 days at most. While a fixture is younger, the next release has to go on with it and commit it.
Later it has to abort it. One transaction has a short timeout, so that the second case is tested from the first day.
"""

import time
from dataclasses import asdict, dataclass
from typing import Any

import content
from broker import Broker
from cluster import Cluster
from content import LEDGER
from wire import DEADLINE_SECONDS, TRANSACTIONAL, Client, batch_of, ok, retried, until

# A release that has this key has transactions.
KEY = "transactions.max_timeout_ms"
LONGEST_MS, SHORT_MS = 2**31 - 1, 120_000
# The numbers of the first records of each partition's three transactions, and of the batch after the upgrade.
COMMITTED, ABORTED, OPEN, CONTINUED = 400, 410, 420, 430
# Each transaction has two records, and the ended ones have a marker.
OPEN_OFFSET = 6


@dataclass
class Transaction:
    name: str
    partition: int
    producer: int
    # By the clock that made the fixture, the coordinator aborts it no earlier.
    deadline: float


def new_producer(client: Client, name: str, timeout_ms: int) -> int:
    def attempt() -> int:
        _, error, producer, _ = client.ask(22, 0, "si", (name, timeout_ms), "ihqh")
        ok(error, name)
        return producer

    retried(lambda: ok(client.ask(10, 1, "sb", (name, 1), "ihsisi")[1], name))
    return retried(attempt)


def write(client: Client, transaction: Transaction, first: int, sequence: int) -> None:
    name, partition, producer = transaction.name, transaction.partition, transaction.producer
    adding = (name, producer, 0, [(LEDGER, [partition])])
    retried(lambda: ok(client.ask(24, 0, "sqh[s[i]]", adding, "i[s[ih]]")[1][0][1][0][1], name))
    batch = batch_of(content.records(first, 2), producer=producer, sequence=sequence, flags=TRANSACTIONAL)
    content.produce(client, LEDGER, partition, batch, name)


def begin(client: Client, partition: int, first: int, timeout_ms: int = LONGEST_MS) -> Transaction:
    name, deadline = f"writer-{partition}-{first}", time.time() + timeout_ms / 1000
    transaction = Transaction(name, partition, new_producer(client, name, timeout_ms), deadline)
    write(client, transaction, first, sequence=0)
    retried(lambda: ok(client.ask(25, 0, "sqhs", (name, transaction.producer, 0, LEDGER), "ih")[1], name))
    offsets = (name, LEDGER, transaction.producer, 0, [(LEDGER, [(partition, first, "")])])
    retried(lambda: ok(client.ask(28, 0, "ssqh[s[iqs]]", offsets, "i[s[ih]]")[1][0][1][0][1], name))
    return transaction


def end(client: Client, transaction: Transaction, commits: bool) -> None:
    request = (transaction.name, transaction.producer, 0, commits)
    retried(lambda: ok(client.ask(26, 0, "sqhb", request, "ih")[1], transaction.name))


def fill(client: Client, partition: int, timeout_ms: int) -> dict[str, Any]:
    for ended, first in enumerate((COMMITTED, ABORTED), 1):
        end(client, begin(client, partition, first), commits=first == COMMITTED)
        until(3 * ended, lambda: content.offset_at(client, LEDGER, partition, -1))
    return asdict(begin(client, partition, OPEN, timeout_ms))


def fill_early(client: Client) -> list[dict[str, Any]]:
    """Returns the transactions that stay open."""
    content.create(client, LEDGER, 3, {})
    return [fill(client, 0, LONGEST_MS)]


def fill_late(client: Client) -> list[dict[str, Any]]:
    return [fill(client, 1, LONGEST_MS), fill(client, 2, SHORT_MS)]


def await_outcome(broker: Broker | Cluster, partition: int, stable: int, batches: list[tuple[int, int]]) -> None:
    """Each node shows a reader of committed records these batches, given by offset and first record, and no other."""
    expected = [(at + i, *record[1:]) for at, first in batches for i, record in enumerate(content.records(first, 2))]

    def committed_offset() -> int:
        _, topics, error = client.ask(9, 5, "s[s[i]]", (LEDGER, [(LEDGER, [partition])]), "i[s[iqish]]h")
        ok(error, LEDGER)
        return topics[0][1][0][1]

    def visible() -> tuple[int, list]:
        found: list = []
        # An answer ends with its segment.
        for offset in (0, OPEN_OFFSET)[: 1 + (stable > OPEN_OFFSET)]:
            last_stable, fetched = content.fetch(client, LEDGER, partition, offset, committed=True)
            found += [record for record in fetched if record not in found]
        return last_stable, found

    for node in broker.nodes:
        with node.client() as client:
            until((stable, expected), lambda: retried(visible))
    with broker.client() as client:
        until(OPEN if len(batches) > 1 else COMMITTED, lambda: retried(committed_offset))


def finish(broker: Broker | Cluster, stored: dict[str, Any]) -> tuple[int, int, list[tuple[int, int]]]:
    """Returns the arguments of `await_outcome` that hold from now on."""
    transaction, before = Transaction(**stored), [(0, COMMITTED)]
    seconds_left = transaction.deadline - time.time()
    with broker.client() as client:
        if seconds_left > 5 * DEADLINE_SECONDS:
            await_outcome(broker, transaction.partition, OPEN_OFFSET, before)
            write(client, transaction, CONTINUED, sequence=2)
            end(client, transaction, commits=True)
            batches = [*before, (OPEN_OFFSET, OPEN), (OPEN_OFFSET + 2, CONTINUED)]
            outcome = transaction.partition, OPEN_OFFSET + 5, batches
        else:
            if seconds_left > 0:
                # It may time out at any moment. A new producer of its name aborts it now.
                new_producer(client, transaction.name, SHORT_MS)
            outcome = transaction.partition, OPEN_OFFSET + 3, before
    await_outcome(broker, *outcome)
    return outcome
