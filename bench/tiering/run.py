#!/usr/bin/env python3
"""Measures tiered storage against MinIO on loopback: producing while uploading, uploads, an old reader, a new replica.

It needs minio, openssl and curl, and a quiet machine. TMPDIR chooses the disk, which needs 8 times the MiB.
"""

import argparse
import os
import pathlib
import shutil
import statistics
import time

from servers import Node, brokers, minio, until
from wire import BATCH, RECORDS, Partition

SEGMENT_MIB, TAIL_MIB, BACKLOG_MIB = 64, 48, 1024
PLAIN = {"segment.bytes": str(SEGMENT_MIB << 20), "retention.ms": "-1", "min.insync.replicas": "1"}
TIERED = PLAIN | {"remote.storage.enable": "true"}
# An upload then takes the open segment too.
AT_ONCE = ["--tiering.max_lag_ms=0"]


def batches_of(mib: int) -> int:
    return (mib << 20) // len(BATCH)


def create(node: Node, topic: str, configs: dict[str, str]) -> None:
    node.ask("POST", "topics", {"name": topic, "partitions": 1, "replication_factor": 1, "configs": configs})
    until("a leader", lambda: node.partition(topic)["end_offset"] == 0)


def produce(node: Node, topic: str, batches: int) -> float:
    """Returns MB/s."""
    with Partition(node.port, topic) as partition:
        began = time.perf_counter()
        partition.produce(batches)
        return batches * len(BATCH) / 1e6 / (time.perf_counter() - began)


def is_uploaded(node: Node, topic: str) -> bool:
    partition = node.partition(topic)
    return partition["tiered_end_offset"] == partition["end_offset"]


def warm_up(node: Node) -> None:
    """Loads the SDK, and has the first catalog written."""
    create(node, "warm", TIERED | {"segment.bytes": str(1 << 20)})
    produce(node, "warm", batches_of(2))
    until("the first upload", lambda: node.partition("warm")["tiered_end_offset"])


def spread(values: list[float], unit: str) -> str:
    return f"{statistics.median(values):,.2f} {unit} ({min(values):,.2f} to {max(values):,.2f})"


def measure_produce(binary: str, mib: int, rounds: int) -> None:
    rates: dict[str, list[float]] = {"plain": [], "tiered": []}
    with minio(has_tls=True) as bucket, brokers(binary, bucket) as (node,):
        warm_up(node)
        for _ in range(rounds):
            for topic, configs in (("plain", PLAIN), ("tiered", TIERED)):
                create(node, topic, configs)
                produce(node, topic, batches_of(BACKLOG_MIB))
                # A commit begins the backlog's next upload, which is then under way from the first measured byte on.
                if configs is TIERED:
                    until("a commit", lambda: node.partition("tiered")["remote_bytes"], pause=0.02)
                else:
                    time.sleep(2)
                rates[topic].append(produce(node, topic, batches_of(mib)))
                node.ask("DELETE", f"topics/{topic}")
                time.sleep(2)
                os.sync()
    ratios = [tiered / plain for plain, tiered in zip(*rates.values(), strict=True)]
    print(
        f"produce: not tiered {spread(rates['plain'], 'MB/s')}, while uploading {spread(rates['tiered'], 'MB/s')},"
        f" {spread(ratios, 'times the rate')}"
    )


def measure_upload(binary: str, mib: int, _: int) -> None:
    with minio(has_tls=True) as bucket, brokers(binary, bucket + AT_ONCE) as (node,):
        warm_up(node)
        create(node, "old", PLAIN)
        produce(node, "old", batches_of(mib))
        # The settler has to be done.
        os.sync()
        time.sleep(5)
        cpu, memory, began = node.cpu_seconds(), [node.memory_mib()], time.perf_counter()
        node.ask("PATCH", "topics/old/configs", {"configs": TIERED})
        until("the upload", lambda: memory.append(node.memory_mib()) or is_uploaded(node, "old"), pause=0.25)
        seconds, cpu = time.perf_counter() - began, node.cpu_seconds() - cpu
    print(
        f"upload over TLS: {cpu * 1024 / mib:.2f} CPU seconds per GiB, {(mib << 20) / 1e6 / seconds:.0f} MB/s,"
        f" at most {max(memory) - memory[0]:.0f} MiB more resident memory"
    )


def measure_read(binary: str, mib: int, rounds: int) -> None:
    """Each round reads a part of its own, so nothing comes from the cache."""
    part, firsts, rates = batches_of(mib) // rounds * RECORDS, [], []
    with minio(has_tls=False, delay=0.05) as bucket, brokers(binary, bucket + AT_ONCE) as (node,):
        create(node, "old", TIERED | {"local.retention.bytes": "0"})
        produce(node, "old", batches_of(mib + 2 * SEGMENT_MIB))
        until("the upload", lambda: is_uploaded(node, "old"))
        until("local retention", lambda: node.partition("old")["local_start_offset"] >= rounds * part)
        os.sync()
        with Partition(node.port, "old") as partition:
            # Backwards, because a reader fetches ahead.
            for start in reversed(range(0, rounds * part, part)):
                offset, began = start, time.perf_counter()
                while offset == start:
                    offset = partition.fetch(offset)
                first, first_at = offset, time.perf_counter()
                while offset < start + part:
                    offset = partition.fetch(offset)
                firsts.append(1000 * (first_at - began))
                rates.append((offset - first) / RECORDS * len(BATCH) / 1e6 / (time.perf_counter() - first_at))
    print(f"one reader, 50 ms a request: first record in {spread(firsts, 'ms')}, then {spread(rates, 'MB/s')}")


def add_replica(nodes: list[Node], topic: str) -> float:
    """Returns the seconds until it is in sync, and takes it away again."""
    leader = nodes[0].partition(topic)["leader"]
    node, other = nodes[leader - 1], leader % len(nodes) + 1
    began = time.perf_counter()
    for replicas in ([leader, other], [leader]):
        node.ask("POST", "cluster/moves", {"moves": [{"topic": topic, "partition": 0, "to": replicas}]})
        until("the move", lambda wanted=replicas: sorted(node.partition(topic)["isr"]) == sorted(wanted), pause=0.02)
        if len(replicas) > 1:
            seconds = time.perf_counter() - began
    time.sleep(1)
    return seconds


def measure_replica(binary: str, mib: int, rounds: int) -> None:
    old, tail = mib // SEGMENT_MIB * batches_of(SEGMENT_MIB), batches_of(TAIL_MIB)
    topics = {"tiered": (TIERED, old + tail), "tail": (PLAIN, tail), "whole": (PLAIN, old + tail)}
    with minio(has_tls=True) as bucket, brokers(binary, bucket, count=3) as nodes:
        for topic, (configs, batches) in topics.items():
            create(nodes[0], topic, configs)
            produce(nodes[nodes[0].partition(topic)["leader"] - 1], topic, batches)
        until("the upload", lambda: nodes[0].partition("tiered")["tiered_end_offset"] >= old * RECORDS)
        os.sync()
        times = {topic: [add_replica(nodes, topic) for _ in range(rounds)] for topic in topics}
    print(
        f"new replica: tiered with a tail of {TAIL_MIB} MiB {spread(times['tiered'], 's')},"
        f" that tail alone {spread(times['tail'], 's')}, all not tiered {spread(times['whole'], 's')}"
    )


def main() -> None:
    cells = {"produce": measure_produce, "upload": measure_upload, "read": measure_read, "replica": measure_replica}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", nargs="?", default=str(pathlib.Path(__file__).resolve().parents[2] / "dist/flymq"))
    parser.add_argument("--mib", type=int, default=1024, help=f"of each topic; at least {SEGMENT_MIB}")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--cells", nargs="+", choices=cells, default=list(cells))
    arguments = parser.parse_args()
    if arguments.mib < SEGMENT_MIB or arguments.rounds < 1:
        parser.error(f"Give at least {SEGMENT_MIB} MiB and one round.")
    for program in (arguments.binary, "minio", "openssl", "curl"):
        if shutil.which(program) is None:
            parser.error(f"{program} is missing.")
    print(f"{arguments.mib} MiB in records of 1 KiB. All processes share {len(os.sched_getaffinity(0))} cores.")
    for cell in arguments.cells:
        cells[cell](arguments.binary, arguments.mib, arguments.rounds)


if __name__ == "__main__":
    main()
