#!/usr/bin/env python3
"""Measures the schema registry: its cost while it is not used, registrations, and lookups of known ids.

The broker runs on one core, and this script on another. The machine must be quiet.
FLYMQ_BINARY names another build than dist/flymq.
"""

import argparse
import http.client
import json
import os
import pathlib
import selectors
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import time

BINARY = os.environ.get("FLYMQ_BINARY", str(pathlib.Path(__file__).resolve().parents[2] / "dist/flymq"))
CORES = sorted(os.sched_getaffinity(0))
VERSIONS_OF_SUBJECT = 10
CONNECTIONS = 16


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


class Broker:
    """A broker on an empty folder. `start_ms` is the time until it has answered Kafka's ApiVersions."""

    def __init__(self, binary: str, flags: list[str]) -> None:
        self._folder = tempfile.TemporaryDirectory(prefix="flymq-bench-")
        port = free_port()
        command = ["taskset", "-c", str(CORES[0]), binary, f"--data_dir={self._folder.name}/data"]
        command += [f"--listeners=clients=127.0.0.1:{port}", "--logging.level=error", *flags]
        names = ("health", "admin", "metadata", "observability.metrics")
        command += [f"--{name}.listen=127.0.0.1:0" for name in names]
        began = time.perf_counter()
        self._process = subprocess.Popen(command, stdout=subprocess.DEVNULL)
        while not self._answers(port):
            if self._process.poll() is not None:
                sys.exit("The broker has ended.")
            time.sleep(0.001)
        self.start_ms = 1000 * (time.perf_counter() - began)

    def __enter__(self) -> "Broker":
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.wait()
        self._folder.cleanup()

    def resident_mib(self) -> float:
        status = pathlib.Path(f"/proc/{self._process.pid}/status").read_text()
        return int(status.split("VmRSS:")[1].split()[0]) / 1024

    def cpu_seconds(self) -> float:
        fields = pathlib.Path(f"/proc/{self._process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    @staticmethod
    def _answers(port: int) -> bool:
        try:
            with socket.create_connection(("127.0.0.1", port)) as kafka:
                kafka.sendall(struct.pack(">ihhih", 10, 18, 0, 1, 0))
                return bool(kafka.recv(4096))
        except ConnectionError:
            return False


def spread(values: list[float], unit: str) -> str:
    return f"{statistics.median(values):,.1f} {unit} ({min(values):,.1f} to {max(values):,.1f})"


def measure_unused(rounds: int, baseline: str | None) -> None:
    sides = {
        "registry on": (BINARY, ["--schemas.listen=127.0.0.1:0"]),
        "registry off": (BINARY, ["--schemas.enabled=false"]),
    }
    if baseline:
        sides["baseline"] = (baseline, [])
    samples: dict[str, list[tuple[float, float]]] = {name: [] for name in sides}
    # The first round fills the page cache.
    for _ in range(rounds + 1):
        for name, (binary, flags) in sides.items():
            with Broker(binary, flags) as broker:
                time.sleep(1)
                samples[name].append((broker.start_ms, broker.resident_mib()))
    for name, pairs in samples.items():
        starts, sizes = (list(column) for column in zip(*pairs[1:], strict=True))
        print(f"unused, {name}: start {spread(starts, 'ms')}, resident {spread(sizes, 'MiB')}")


def schema_of(number: int) -> str:
    """A record of about 3 KB. Each version of a subject has one field more."""
    subject, version = divmod(number, VERSIONS_OF_SUBJECT)
    fields = [{"name": f"column_{i}", "type": ["null", "string"], "default": None} for i in range(45 + version)]
    return json.dumps({"type": "record", "name": f"Row{subject}", "fields": fields})


def measure_registrations(port: int, count: int) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", port)
    for what in ("a new version", "a schema that the subject has"):
        times = []
        for number in range(count):
            body = json.dumps({"schema": schema_of(number)}).encode()
            path = f"/subjects/table-{number // VERSIONS_OF_SUBJECT}-value/versions"
            began = time.perf_counter()
            connection.request("POST", path, body, {"Content-Type": "application/json"})
            answer = json.load(connection.getresponse())
            times.append(1000 * (time.perf_counter() - began))
            if answer.get("id") != number + 1:
                sys.exit(f"Registration {number + 1} was answered with {answer}")
        p99 = statistics.quantiles(times, n=100, method="inclusive")[98]
        print(
            f"registering {what}: median {statistics.median(times):.1f} ms, p99 {p99:.1f} ms, first {times[0]:.1f} ms"
        )
    connection.close()


def look_up(port: int, ids: int, seconds: float) -> int:
    """Keeps one request under way on each connection, and returns the number of answers."""
    requests = [b"GET /schemas/ids/%d HTTP/1.1\r\nHost: localhost\r\n\r\n" % (i + 1) for i in range(ids)]
    answered, end = 0, time.perf_counter() + seconds
    with selectors.DefaultSelector() as selector:
        connections = [socket.create_connection(("127.0.0.1", port)) for _ in range(CONNECTIONS)]
        for connection in connections:
            selector.register(connection, selectors.EVENT_READ, (connection, bytearray()))
            connection.sendall(requests[0])
        while time.perf_counter() < end:
            for key, _ in selector.select(timeout=1):
                connection, answer = key.data
                answer += connection.recv(1 << 16) or sys.exit("The broker has closed a connection.")
                # The schema is the last field, and has its own quotes escaped.
                if answer.endswith(b'"}'):
                    if not answer.startswith(b"HTTP/1.1 200"):
                        sys.exit(answer.decode())
                    answer.clear()
                    answered += 1
                    connection.sendall(requests[answered % ids])
        for connection in connections:
            connection.close()
    return answered


def measure_lookups(broker: Broker, port: int, ids: int, rounds: int, seconds: float) -> None:
    look_up(port, ids, seconds)
    rates, costs = [], []
    for _ in range(rounds):
        before = broker.cpu_seconds()
        answered = look_up(port, ids, seconds)
        rates.append(answered / seconds)
        costs.append(1e6 * (broker.cpu_seconds() - before) / answered)
    print(f"lookups of known ids: {spread(rates, 'a second')}, the broker's CPU time for each {spread(costs, 'µs')}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--seconds", type=float, default=2, help="of each round of lookups")
    parser.add_argument("--schemas", type=int, default=1000, help="that are registered and looked up; 2 or more")
    parser.add_argument("--baseline", help="a flymq from before the registry, to compare start and memory with")
    options = parser.parse_args()
    os.sched_setaffinity(0, {CORES[-1]})

    measure_unused(options.rounds, options.baseline)
    port = free_port()
    with Broker(BINARY, [f"--schemas.listen=127.0.0.1:{port}"]) as broker:
        measure_registrations(port, options.schemas)
        measure_lookups(broker, port, options.schemas, options.rounds, options.seconds)
        print(f"resident with {options.schemas} schemas, after the lookups: {broker.resident_mib():.1f} MiB")


if __name__ == "__main__":
    main()
