#!/usr/bin/env python3
"""Holds a build to what make.py wrote. ReleaseTests runs it.

usage: check.py FLYMQ FLYMQ_CLI surface
       check.py FLYMQ FLYMQ_CLI COMMIT/clean.tar.xz [grow | late | restore]
"""

import contextlib
import functools
import json
import os
import re
import sys
import tarfile
import tempfile
from pathlib import Path
from typing import Any

import bucket
import compaction
import content
import features
import surface
import transactions
from broker import Broker, run
from cluster import Cluster, LateCluster
from wire import DEADLINE_SECONDS, batch_of

HERE = Path(__file__).resolve().parent
PASSWORD = "given at the upgrade"
# Each of these has its step in docs/operations.md.
WITHDRAWN = {"key security.allow_plaintext_beyond_loopback false"}
ADMIN = ["user admin sha256 4096", "user admin sha512 4096"]


def same(expected: list[str], found: list[str], when: str) -> None:
    lines = [f"- {e}" for e in expected if e not in found] + [f"+ {f}" for f in found if f not in expected]
    assert sorted(expected) == sorted(found), "\n".join([f"{when}, the broker lacks (-) or adds (+):", *lines])


def check_surface(program: Path, cli: Path, scratch: Path) -> None:
    released = {entry for file in HERE.glob("*/surface.txt") for entry in file.read_text().splitlines()}
    assert released, "there is no list"
    released -= WITHDRAWN
    if os.environ.get("FLYMQ_LONG") != "1":
        # Each command costs a process, so a short run leaves out most that are inside a group.
        released = {entry for entry in released if not re.match(r"(command|flag) flymq-cli (?!audit)\w+ \w", entry)}
    gone = released - surface.offered(program, cli, HERE.parent.parent, released, scratch)
    assert not gone, "\n".join(["Released, and no longer working:", *sorted(gone)])


def check_audit_trail(broker: Broker | Cluster, released: list[str]) -> None:
    trail = [json.loads(line) for line in content.audit_trail(broker)]
    earlier = [json.loads(line) for line in released]
    for node in {event["node_id"] for event in earlier}:
        before, now = ([event for event in events if event["node_id"] == node] for events in (earlier, trail))
        assert now[: len(before)] == before, f"the audit trail of node {node} has changed"
    creations = [event for event in trail if (event["type"], event["resource"]) == ("user.create", "User:admin")]
    assert len(creations) == 1, f"the creations of admin in the audit trail: {creations}"


def change(broker: Broker | Cluster, producer: int, was_killed: bool) -> None:
    with broker.client() as client:
        # A producer in a snapshot expires as the fixture ages. One that is recovered from the journal does not.
        if was_killed:
            repeated = content.produce(client, "orders", 2, content.last_idempotent_batch(producer))
            assert repeated == 3, f"a repeated batch was written again, at {repeated}"
        assert content.new_producer(client) > producer, "a producer's id was given out twice"
        assert content.produce(client, "orders", 0, batch_of(content.records(16, 2))) == 16
        content.create(client, "upgraded", 1, {"segment.ms": "86400000"})
        content.commit(client, "billing", "orders", 2, 4, "upgraded")
        content.alter_user(client, "admin", remove=(1, 2))


def change_cluster(cluster: Cluster, cli: Path, *words: str) -> str:
    node = cluster.nodes[0]
    login = ["--url", f"http://{node.host}:{node.ports['admin']}", "--password", content.admin_password(cluster)]
    ran = run(cli, *login, "cluster", *words, "--yes")
    assert ran.returncode == 0, ran.stdout + ran.stderr
    return ran.stdout


def unpack(archive: Path, scratch: Path) -> tuple[dict[str, Any], Path]:
    with tarfile.open(archive) as tar:
        # Python 3.11.4 has brought filters, and 3.12 asks for one.
        tar.extraction_filter = getattr(tarfile, "tar_filter", None)
        tar.extractall(scratch)
    return json.loads((scratch / "expected.json").read_text()), scratch / "data"


def describe(broker: Broker | Cluster, expected: dict[str, Any]) -> list[str]:
    return content.describe(broker) + (features.describe(broker) if expected.get("features") else [])


def check_growth(program: Path, cli: Path, archive: Path, scratch: Path, with_bucket: dict[str, str]) -> None:
    """Follows the manual to make three nodes of a single one."""
    expected, single = unpack(archive, scratch)
    settings = with_bucket if expected.get("features") else {}
    folder = scratch / "cluster"
    folder.mkdir()
    first = single.rename(folder / "1")
    if not (first / "meta.properties").exists() or "version=1\n" in (first / "meta.properties").read_text():
        with contextlib.closing(Cluster(program, folder, settings, PASSWORD)) as refused:
            assert refused.nodes[0].process.wait(DEADLINE_SECONDS) == 1
            assert "Start it once without cluster.nodes" in refused.nodes[0].log.read_text()
        with Broker(program, first, settings, PASSWORD) as broker:
            broker.stop()
    with Cluster(program, folder, settings, PASSWORD) as cluster:
        change_cluster(cluster, cli, "finalize")
        change_cluster(cluster, cli, "balance", "--replicas", "3")
        same(sorted({*expected["content"], *ADMIN}), describe(cluster, expected), "After growing")


def check_folder(
    program: Path, cli: Path, archive: Path, scratch: Path, with_bucket: dict[str, str], is_late: bool = False
) -> None:
    expected, folder = unpack(archive, scratch)
    settings = with_bucket if expected.get("features") else {}
    was_killed, start = "killed" in archive.name, Cluster if archive.name.startswith("cluster") else Broker
    with (LateCluster if is_late else start)(program, folder, settings, PASSWORD) as broker:
        # A folder without admin gets one with the given password. Another keeps its own. `describe` logs in with it.
        same(sorted({*expected["content"], *ADMIN}), describe(broker, expected), "After the upgrade")
        check_audit_trail(broker, expected["audit"])
        outcomes = [transactions.finish(broker, unfinished) for unfinished in expected.get("transactions", [])]
        if expected.get("compacts"):
            compaction.clean_again(broker)
        if isinstance(broker, Cluster):
            # A cluster of 0.1.0 has raised its level by itself, but only as far as 0.2.0 reads.
            for node in broker.nodes:
                assert "version=4\n" in (node.folder / "meta.properties").read_text()
            finalized = change_cluster(broker, cli, "finalize")
            assert "raised from 35 to" in finalized, finalized
        if expected.get("features"):
            # The source is one more broker, which the short suite has no time for.
            features.go_on(broker, program, scratch, resumes_mirror=archive.name != "killed.tar.xz")
        change(broker, expected["producer"], was_killed)
        changed = describe(broker, expected)
        assert not set(ADMIN) & set(changed), "admin was not deleted"
        if not was_killed:
            broker.stop()
    if was_killed:
        with start(program, folder, settings, PASSWORD) as broker:
            same(changed, describe(broker, expected), "After more changes and another kill")
            for outcome in outcomes:
                transactions.await_outcome(broker, *outcome)
            broker.stop()
    for node in broker.nodes:
        verified = run(cli, "audit", "verify", "--data-dir", node.folder)
        assert verified.returncode == 0, verified.stdout + verified.stderr


def check_restore(program: Path, _cli: Path, archive: Path, scratch: Path, with_bucket: dict[str, str]) -> None:
    """Makes a new node of the release's bucket alone. Its last batch was not uploaded."""
    expected, _ = unpack(archive, scratch)
    folder = scratch / "restored"
    flags = [f"--{key}={value}" for key, value in (with_bucket | {"data_dir": str(folder)}).items()]
    ran = run(program, "restore", "--from", f"s3://{bucket.NAME}/flymq", *flags)
    assert ran.returncode == 0, ran.stdout + ran.stderr
    records = [line for line in expected["content"] if line.startswith(f"record {bucket.TOPIC}-0 ")]
    with Broker(program, folder, with_bucket) as broker, broker.client() as client:
        _, *found = content.describe_partition(broker, client, bucket.TOPIC, 0)
        same(records[:-2], found, "After the restore")
        bucket.write(broker, first=len(found), batches=2)


def main() -> None:
    late = functools.partial(check_folder, is_late=True)
    checks = {"": check_folder, "grow": check_growth, "late": late, "restore": check_restore}
    if len(sys.argv) < 4 or (how := " ".join(sys.argv[4:])) not in checks:
        sys.exit(__doc__)
    program, cli = Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve()
    with tempfile.TemporaryDirectory(prefix="flymq-release-") as scratch:
        if sys.argv[3] == "surface":
            check_surface(program, cli, Path(scratch))
        else:
            with bucket.served(Path(scratch) / "bucket") as with_bucket:
                checks[how](program, cli, HERE / sys.argv[3], Path(scratch), with_bucket)
    print(f"{sys.argv[3]} holds")


if __name__ == "__main__":
    main()
