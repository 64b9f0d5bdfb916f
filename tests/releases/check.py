#!/usr/bin/env python3
"""Holds a build to what make.py wrote. ReleaseTests runs it.

usage: check.py FLYMQ FLYMQ_CLI surface
       check.py FLYMQ FLYMQ_CLI COMMIT/clean.tar.xz
"""

import json
import sys
import tarfile
import tempfile
from pathlib import Path

import content
import surface
from broker import Broker, run
from wire import batch_of

HERE = Path(__file__).resolve().parent
PASSWORD = "given at the upgrade"
ADMIN = ["user admin sha256 4096", "user admin sha512 4096"]


def same(expected: list[str], found: list[str], when: str) -> None:
    lines = [f"- {e}" for e in expected if e not in found] + [f"+ {f}" for f in found if f not in expected]
    assert sorted(expected) == sorted(found), "\n".join([f"{when}, the broker lacks (-) or adds (+):", *lines])


def check_surface(program: Path, cli: Path, scratch: Path) -> None:
    released = {entry for file in HERE.glob("*/surface.txt") for entry in file.read_text().splitlines()}
    assert released, "there is no list"
    gone = released - surface.offered(program, cli, HERE.parent.parent, released, scratch)
    assert not gone, "\n".join(["Released, and no longer working:", *sorted(gone)])


def check_audit_trail(broker: Broker, released: list[str]) -> None:
    trail = [json.loads(line) for line in content.audit_trail(broker)]
    assert trail[: len(released)] == [json.loads(line) for line in released], "the audit trail has changed"
    creations = [event for event in trail if (event["type"], event["resource"]) == ("user.create", "User:admin")]
    assert len(creations) == 1, f"the creations of admin in the audit trail: {creations}"


def change(broker: Broker, producer: int, was_killed: bool) -> None:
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


def check_folder(program: Path, cli: Path, archive: Path, scratch: Path) -> None:
    with tarfile.open(archive) as tar:
        # Python 3.11.4 has brought filters, and 3.12 asks for one.
        tar.extraction_filter = getattr(tarfile, "tar_filter", None)
        tar.extractall(scratch)
    expected, folder = json.loads((scratch / "expected.json").read_text()), scratch / "data"
    was_killed = archive.name.startswith("killed")
    with Broker(program, folder, password=PASSWORD) as broker:
        # A folder without admin gets one with the given password. Another keeps its own. `describe` logs in with it.
        same(sorted({*expected["content"], *ADMIN}), content.describe(broker), "After the upgrade")
        check_audit_trail(broker, expected["audit"])
        change(broker, expected["producer"], was_killed)
        changed = content.describe(broker)
        assert not set(ADMIN) & set(changed), "admin was not deleted"
        if not was_killed:
            broker.stop()
    if was_killed:
        with Broker(program, folder, password=PASSWORD) as broker:
            same(changed, content.describe(broker), "After more changes and another kill")
            broker.stop()
    verified = run(cli, "audit", "verify", "--data-dir", folder)
    assert verified.returncode == 0, verified.stdout + verified.stderr


def main() -> None:
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    program, cli = Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve()
    with tempfile.TemporaryDirectory(prefix="flymq-release-") as scratch:
        if sys.argv[3] == "surface":
            check_surface(program, cli, Path(scratch))
        else:
            check_folder(program, cli, HERE / sys.argv[3], Path(scratch))
    print(f"{sys.argv[3]} holds")


if __name__ == "__main__":
    main()
