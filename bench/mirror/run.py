#!/usr/bin/env python3
"""Measures a mirror between two brokers: the first copy, the lag under load, and the cost of idle partitions.

The target runs on one core, and the source and all clients on another. The machine must be quiet.
FLYMQ_BINARY names another build than dist/flymq. Build bench/FlyMQ.Load in Release first.
"""

import argparse
import base64
import json
import os
import pathlib
import socket
import struct
import subprocess
import sys
import tempfile
import time
import urllib.request

ROOT = pathlib.Path(__file__).resolve().parents[2]
BINARY = os.environ.get("FLYMQ_BINARY", str(ROOT / "dist/flymq"))
LOAD = str(ROOT / "bench/FlyMQ.Load/bin/Release/net11.0/flymq-load")
CORES = sorted(os.sched_getaffinity(0))
PASSWORD = "a-secret"
PARTITIONS = 10
RECORD_BYTES = 1024
FETCH, LIST_OFFSETS = 1, 2


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def topic_of(name: str, partitions: list[bytes]) -> bytes:
    return struct.pack(">ih", 1, len(name)) + name.encode() + struct.pack(">i", len(partitions)) + b"".join(partitions)


class Broker:
    """A broker on an empty folder, with one connection to it."""

    def __init__(self, core: int) -> None:
        self._folder = tempfile.TemporaryDirectory(prefix="flymq-bench-")
        port, self._admin = free_port(), free_port()
        self.address = f"127.0.0.1:{port}"
        command = ["taskset", "-c", str(core), BINARY, f"--data_dir={self._folder.name}/data", "--logging.level=error"]
        command += [f"--listeners=clients={self.address}", f"--admin.listen=127.0.0.1:{self._admin}"]
        names = ("health", "schemas", "metadata", "observability.metrics")
        command += [f"--{name}.listen=127.0.0.1:0" for name in names]
        environment = {**os.environ, "FLYMQ_ADMIN_PASSWORD": PASSWORD}
        self._process = subprocess.Popen(command, stdout=subprocess.DEVNULL, env=environment)
        while True:
            try:
                self.call("GET", "topics")
                break
            except OSError:
                if self._process.poll() is not None:
                    sys.exit("The broker has ended.")
                time.sleep(0.05)
        self._socket = socket.create_connection(("127.0.0.1", port))
        self._answers = self._socket.makefile("rb")

    def __enter__(self) -> "Broker":
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.wait()
        self._folder.cleanup()

    def call(self, method: str, path: str, body: dict[str, object] | None = None) -> None:
        login = base64.b64encode(f"admin:{PASSWORD}".encode()).decode()
        headers = {"Authorization": f"Basic {login}", "Content-Type": "application/json"}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"http://127.0.0.1:{self._admin}/api/v1/{path}", data, headers, method=method)
        urllib.request.urlopen(request).close()

    def mirror(self, source: "Broker", topic: str) -> None:
        self.call("POST", "mirrors", {"name": topic, "source": {"bootstrap": source.address}, "topics": topic})

    def load(self, topic: str, seconds: float, *flags: str) -> list[str]:
        command = [LOAD, "produce", "--bootstrap", self.address, "--topic", topic, "--seconds", str(seconds)]
        return [*command, "--partitions", str(PARTITIONS), "--partitions-per-request", str(PARTITIONS), *flags]

    def records(self, topic: str, partitions: int) -> int | None:
        """The sum of the first partitions' ends; None while one of them does not answer."""
        asked = topic_of(topic, [struct.pack(">iq", index, -1) for index in range(partitions)])
        answer = self._ask(LIST_OFFSETS, 1, struct.pack(">i", -1) + asked)
        found = list(struct.iter_unpack(">ihqq", answer[10 + len(topic) :]))
        return None if any(error for _, error, _, _ in found) else sum(end for *_, end in found)

    def await_records(self, topic: str, partitions: int, count: int) -> None:
        while (found := self.records(topic, partitions)) is None or found < count:
            time.sleep(0.01)

    def await_offset(self, topic: str, offset: int) -> None:
        """Waits, as a consumer of the first partition does, for the record at an offset."""
        asked = topic_of(topic, [struct.pack(">iqi", 0, offset, 1)])
        while (self.records(topic, 1) or 0) <= offset:
            self._ask(FETCH, 4, struct.pack(">iiiib", -1, 5, 1, 1, 0) + asked)

    def cpu_seconds(self) -> float:
        threads = pathlib.Path(f"/proc/{self._process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(threads[11]) + int(threads[12])) / os.sysconf("SC_CLK_TCK")

    def _ask(self, api: int, version: int, body: bytes) -> bytes:
        frame = struct.pack(">hhih", api, version, 0, 0) + body
        self._socket.sendall(struct.pack(">i", len(frame)) + frame)
        return self._answers.read(struct.unpack(">i", self._answers.read(4))[0])[4:]


def copy(source: Broker, target: Broker) -> tuple[float, float]:
    """Returns MB/s, and the target's CPU seconds for a record."""
    count = source.records("full", PARTITIONS) or 0
    target.mirror(source, "full")
    target.await_records("full", PARTITIONS, 1)
    began, cpu, first = time.perf_counter(), target.cpu_seconds(), target.records("full", PARTITIONS) or 0
    target.await_records("full", PARTITIONS, count)
    rate = (count - first) * RECORD_BYTES / 1e6 / (time.perf_counter() - began)
    return rate, (target.cpu_seconds() - cpu) / (count - first)


def measure_first_copy(source: Broker, target: Broker, seconds: float) -> None:
    cpu = target.cpu_seconds()
    local = float(subprocess.check_output(target.load("local", seconds, "--warmup", "1")).split()[2])
    local_cpu = (target.cpu_seconds() - cpu) / (target.records("local", PARTITIONS) or 1)
    target.call("DELETE", "topics/local")
    subprocess.check_output(source.load("full", seconds, "--warmup", "1"))
    print(f"a local producer: {local:,.0f} MB/s, {1e6 * local_cpu:.2f} µs of CPU time for a record")
    # The source has written past its page cache, and the first copy fills that.
    for origin in ("disk", "page cache"):
        with Broker(CORES[0]) as empty:
            rate, cpu = copy(source, empty)
        print(f"first copy from the source's {origin}: {rate:,.0f} MB/s ({rate / local:.2f}), {1e6 * cpu:.2f} µs")


def measure_lag(source: Broker, target: Broker, seconds: float) -> None:
    """The time from a record's commit at the source until a consumer has it here."""
    source.call("POST", "topics", {"name": "live", "partitions": PARTITIONS})
    target.mirror(source, "live")
    target.await_records("live", PARTITIONS, 0)
    flags = ("--warmup", "2", "--in-flight", "1", "--batch-records", "2")
    lags = []
    with subprocess.Popen(source.load("live", seconds, *flags), stdout=subprocess.PIPE, text=True) as load:
        time.sleep(2)
        while load.poll() is None:
            end, began = source.records("live", 1) or 0, time.perf_counter()
            target.await_offset("live", end - 1)
            lags.append(1000 * (time.perf_counter() - began))
            time.sleep(0.01)
        rate = load.communicate()[0].split()[2]
    lags.sort()
    print(f"lag at {rate} MB/s: median {lags[len(lags) // 2]:.1f} ms, p99 {lags[len(lags) * 99 // 100]:.1f} ms")


def measure_idle(source: Broker, target: Broker, seconds: float) -> None:
    def share() -> float:
        time.sleep(5)
        cpu = target.cpu_seconds()
        time.sleep(seconds)
        return 100 * (target.cpu_seconds() - cpu) / seconds

    without = share()
    source.call("POST", "topics", {"name": "idle", "partitions": 1000})
    target.mirror(source, "idle")
    target.await_records("idle", 1000, 0)
    print(f"1,000 idle partitions: {share():.2f} % of a core, and {without:.2f} % without a mirror")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=5, help="of the first copy's load; the others take 4 times")
    seconds = parser.parse_args().seconds
    os.sched_setaffinity(0, {CORES[-1]})
    for measure, factor in ((measure_first_copy, 1), (measure_lag, 4), (measure_idle, 4)):
        with Broker(CORES[-1]) as source, Broker(CORES[0]) as target:
            measure(source, target, factor * seconds)


if __name__ == "__main__":
    main()
