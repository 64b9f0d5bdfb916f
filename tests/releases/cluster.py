"""Runs three nodes of any release on the folders 1, 2 and 3 inside a data folder."""

import contextlib
import itertools
import json
import signal
import socket
from pathlib import Path
from typing import Any

from broker import Broker, free_address
from wire import Client, until

IDS = (1, 2, 3)
# The requests that only a partition's leader or a coordinator answers.
ROUTED = {0, 1, 2, 8, 9, 11, 13, 14, 21, 22, 24, 25, 26, 28, 42, 65, 68, 69, 76}
# A follower serves the consumers of its own rack.
RACK = "everywhere"
SETTINGS = {
    "node.rack": RACK,
    "cluster.secret": "the secret of a cluster that only tests run",
    # A busy machine must not move leaders in the middle of a comparison.
    "replication.session_timeout_ms": "20000",
    "replication.leader_rebalance": "false",
}


class ClusterClient(Client):
    """Asks node 1. Routed requests go to each node in turn, so `retried` finds the right one."""

    replicas = len(IDS)

    def __init__(self, nodes: list[Broker], listener: str) -> None:
        super().__init__((nodes[0].host, nodes[0].ports[listener]))
        self.each = [node.client(listener) for node in nodes]
        self.turns = itertools.cycle(self.each)

    def __exit__(self, *_: object) -> None:
        super().__exit__()
        for client in self.each:
            client.__exit__()

    def ask(self, api: int, version: int, request: str, values: Any, answer: str) -> list[Any]:
        ask = next(self.turns).ask if api in ROUTED else super().ask
        return ask(api, version, request, values, answer)


def addresses_in(folder: Path) -> dict[int, tuple[str, dict[str, int]]]:
    """Nodes keep their addresses over restarts and upgrades, because their metadata names them."""
    file = folder / "addresses.json"
    if not file.exists():
        file.write_text(json.dumps([free_address() for _ in IDS]))
    addresses = dict(zip(IDS, json.loads(file.read_text()), strict=True))
    # Fails before any node starts if another run of this fixture has them.
    for host, ports in addresses.values():
        socket.create_server((host, ports["metadata"])).close()
    return addresses


class Cluster:
    """Is used like a `Broker`."""

    def __init__(self, program: Path, folder: Path, settings: dict[str, str] | None = None, password: str = "") -> None:
        folder.mkdir(exist_ok=True)
        addresses = addresses_in(folder)
        voters = ",".join(f"{node}={host}:{ports['metadata']}" for node, (host, ports) in addresses.items())
        shared = SETTINGS | {"cluster.nodes": voters} | (settings or {})
        self.nodes = [
            Broker(program, folder / str(node), shared | {"node.id": str(node)}, password, address)
            for node, address in addresses.items()
        ]
        first = self.nodes[0]
        self.keys, self.folder, self.password, self.get = first.keys, first.folder, password, first.get

    def __enter__(self) -> "Cluster":
        with contextlib.ExitStack() as started:
            for node in self.nodes:
                started.push(node)
            for node in self.nodes:
                node.__enter__()
            for node in self.nodes:
                until([], lambda node=node: lagging_partitions(node))
            self.running = started.pop_all()
        return self

    def __exit__(self, *error: Any) -> None:
        self.close()
        self.running.__exit__(*error)
        for node in self.nodes:
            node.log = node.log.replace(node.folder.parent.with_name(node.log.name))

    def close(self) -> None:
        # All at once, so that no node sees another one go.
        for node in self.nodes:
            node.process.kill()
        for node in self.nodes:
            node.process.wait()

    def stop(self) -> None:
        for node in reversed(self.nodes):
            node.stop()

    def client(self, listener: str = "clients") -> Client:
        return ClusterClient(self.nodes, listener)


class LateCluster(Cluster):
    """Node 3 begins to work only when the other two serve."""

    def __enter__(self) -> "Cluster":
        *early, late = self.nodes
        late.process.send_signal(signal.SIGSTOP)
        try:
            for node in early:
                node.__enter__()
        except BaseException:
            self.close()
            raise
        late.process.send_signal(signal.SIGCONT)
        return super().__enter__()


def lagging_partitions(node: Broker) -> list[str]:
    with node.client() as client:
        topics = client.ask(3, 4, "[s]b", (None, 0), "i[isis]si[hsb[hii[i][i]]]")[4]
    return [
        f"{topic}-{index}"
        for _, topic, _, partitions in topics
        for _, index, leader, replicas, in_sync in partitions
        if leader < 0 or len(in_sync) < len(replicas)
    ]
