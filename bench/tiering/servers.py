"""MinIO, a proxy that delays its requests, and FlyMQ's nodes. All listen on loopback, and end with their context."""

import base64
import contextlib
import http.client
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

BUCKET, KEY_ID, SECRET = "records", "bench", "a-secret-for-loopback-and-nothing-else"


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def until(what: str, holds: Callable[[], object], pause: float = 0.1) -> None:
    deadline = time.monotonic() + 120
    while not holds():
        if time.monotonic() > deadline:
            sys.exit(f"Waited in vain for {what}.")
        time.sleep(pause)


@contextlib.contextmanager
def running(command: list[str], variables: dict[str, str]) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(command, env=os.environ | variables, stdout=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def minio(has_tls: bool, delay: float = 0) -> Iterator[list[str]]:
    """Gives the flags of a broker that uses its bucket."""
    with tempfile.TemporaryDirectory(prefix="flymq-bench-") as folder, contextlib.ExitStack() as stack:
        port, scheme, certificate = free_port(), "https" if has_tls else "http", f"{folder}/public.crt"
        if has_tls:
            issue = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "1", "-subj", "/CN=minio"]
            issue += ["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", f"{folder}/private.key", "-out", certificate]
            subprocess.run(issue, check=True, capture_output=True)
        command = ["minio", "server", "--quiet", f"--address=127.0.0.1:{port}", f"--certs-dir={folder}"]
        variables = {"MINIO_ROOT_USER": KEY_ID, "MINIO_ROOT_PASSWORD": SECRET, "HOME": folder}
        variables |= {"MINIO_BROWSER": "off", "MINIO_UPDATE": "off"}
        stack.enter_context(running([*command, f"{folder}/data"], variables))
        create = ["curl", "-sf", "--noproxy", "*", "-X", "PUT", "--aws-sigv4", "aws:amz:us-east-1:s3"]
        create += ["-u", f"{KEY_ID}:{SECRET}", "-H", "x-amz-content-sha256:UNSIGNED-PAYLOAD"]
        create += [f"{scheme}://127.0.0.1:{port}/{BUCKET}", *(["--cacert", certificate] if has_tls else [])]
        until("MinIO", lambda: subprocess.run(create, check=False, capture_output=True).returncode == 0)
        port = stack.enter_context(delaying(port, delay)) if delay else port
        keys = {"bucket": BUCKET, "endpoint": f"{scheme}://127.0.0.1:{port}", "access_key_id": KEY_ID}
        keys |= {"secret_access_key": SECRET, "certificate_file": certificate if has_tls else ""}
        yield [f"--tiering.s3.{key}={value}" for key, value in keys.items()]


@contextlib.contextmanager
def delaying(port: int, delay: float) -> Iterator[int]:
    """Holds back each GET of plain HTTP, and gives its own port."""

    def pass_on(source: socket.socket, target: socket.socket) -> None:
        buffer = memoryview(bytearray(1 << 20))
        # Either side may close its connection at any time.
        with contextlib.suppress(OSError), target:
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while size := source.recv_into(buffer):
                if buffer[:5] == b"GET /":
                    time.sleep(delay)
                target.sendall(buffer[:size])
            target.shutdown(socket.SHUT_RDWR)

    def accept(listener: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while True:
                client, store = listener.accept()[0], socket.create_connection(("127.0.0.1", port))
                for ends in ((client, store), (store, client)):
                    threading.Thread(target=pass_on, args=ends, daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, args=(listener,), daemon=True).start()
        yield listener.getsockname()[1]


class Node:
    def __init__(self, stack: contextlib.ExitStack, binary: str, flags: list[str]) -> None:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="flymq-bench-"))
        self.port, self._admin_port = free_port(), free_port()
        command = [binary, f"--data_dir={folder}/data", f"--listeners=clients=127.0.0.1:{self.port}", *flags]
        command += [f"--admin.listen=127.0.0.1:{self._admin_port}", "--logging.level=error"]
        command += [f"--{name}.listen=127.0.0.1:0" for name in ("health", "schemas", "observability.metrics")]
        command += ["--tiering.catalog_interval_ms=1000", "--storage.retention_check_interval_ms=1000"]
        variables = {"FLYMQ_ADMIN_PASSWORD": SECRET, "AWS_EC2_METADATA_DISABLED": "true"}
        self._process = stack.enter_context(running(command, variables))
        self._proc = pathlib.Path(f"/proc/{self._process.pid}")
        self._admin = stack.enter_context(contextlib.closing(http.client.HTTPConnection("127.0.0.1", self._admin_port)))

    def ask(self, method: str, path: str, body: object = None) -> dict[str, Any]:
        login = base64.b64encode(f"admin:{SECRET}".encode()).decode()
        headers = {"Authorization": f"Basic {login}", "Content-Type": "application/json"}
        self._admin.close()
        self._admin.request(method, f"/api/v1/{path}", None if body is None else json.dumps(body), headers)
        answer = self._admin.getresponse()
        if answer.status >= 300:
            raise ConnectionError(f"{method} {path}: {answer.read().decode()}")
        return json.load(answer)

    def serves(self, nodes: int) -> bool:
        if self._process.poll() is not None:
            sys.exit("A broker has ended.")
        try:
            return [node["state"] for node in self.ask("GET", "cluster")["nodes"]] == ["up"] * nodes
        except ConnectionError:
            return False

    def partition(self, topic: str) -> dict[str, Any]:
        return self.ask("GET", f"topics/{topic}/partitions")["items"][0]

    def cpu_seconds(self) -> float:
        fields = (self._proc / "stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def memory_mib(self) -> float:
        """Resident, without files."""
        return int((self._proc / "status").read_text().split("RssAnon:")[1].split()[0]) / 1024


@contextlib.contextmanager
def brokers(binary: str, flags: list[str], count: int = 1) -> Iterator[list[Node]]:
    """A single node, or three of a cluster. Their ids count from 1."""
    voters = ",".join(f"{number}=127.0.0.1:{free_port()}" for number in (1, 2, 3))
    shared = (
        ["--metadata.listen=127.0.0.1:0"] if count == 1 else [f"--cluster.nodes={voters}", f"--cluster.secret={SECRET}"]
    )
    with contextlib.ExitStack() as stack:
        nodes = [Node(stack, binary, [f"--node.id={number + 1}", *shared, *flags]) for number in range(count)]
        until("the brokers", lambda: all(node.serves(count) for node in nodes))
        yield nodes
