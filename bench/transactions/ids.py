#!/usr/bin/env python3
"""Measures the memory of idle transactional ids, and the start after a kill: ids.py [COUNT ...].

FLYMQ_BINARY names the broker (default: dist/flymq). Each id has 15 characters.
"""
import concurrent.futures, contextlib, os, pathlib, socket, struct, subprocess, sys, tempfile, time, urllib.request

BINARY = os.environ.get("FLYMQ_BINARY", pathlib.Path(__file__).resolve().parents[2] / "dist/flymq")
CONNECTIONS, PIPELINED = 16, 200
FIND_COORDINATOR, INIT_PRODUCER_ID, RETRIED = 10, 22, (14, 15, 16)


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def text(value):
    return struct.pack(">h", len(value)) + value.encode()


def ask(connection, api, bodies):
    """Sends requests of version 1 at once, and returns each answer from its error code on."""
    frames = [struct.pack(">hhi", api, 1, 0) + text("ids") + body for body in bodies]
    connection.sendall(b"".join(struct.pack(">i", len(frame)) + frame for frame in frames))
    with connection.makefile("rb") as answers:
        return [answers.read(struct.unpack(">i", answers.read(4))[0])[8:] for _ in frames]


def init(port, numbers):
    """Returns the producer id and the epoch of each id."""
    producers, deadline = {}, time.monotonic() + 1800
    with socket.create_connection(("127.0.0.1", port)) as connection:
        ask(connection, FIND_COORDINATOR, [text("any") + b"\x01"])
        for first in range(0, len(numbers), PIPELINED):
            while left := [n for n in numbers[first : first + PIPELINED] if n not in producers]:
                bodies = [text(f"sink-0-{n:08}") + struct.pack(">i", 60_000) for n in left]
                for number, answer in zip(left, ask(connection, INIT_PRODUCER_ID, bodies)):
                    error, *producer = struct.unpack(">hqh", answer)
                    if error == 0:
                        producers[number] = producer
                    elif error not in RETRIED or time.monotonic() > deadline:
                        sys.exit(f"id {number} got error {error}")
                if any(n not in producers for n in left):
                    time.sleep(0.01)
    return producers


@contextlib.contextmanager
def broker(folder):
    """Yields the ports for clients and for metrics, and ends with a kill."""
    port, metrics = free_port(), free_port()
    flags = [f"--data_dir={folder}", f"--listeners=clients=127.0.0.1:{port}", "--logging.level=error"]
    flags += [f"--observability.metrics.listen=127.0.0.1:{metrics}", "--transactions.memory_bytes=1GiB"]
    flags += [f"--{name}.listen=127.0.0.1:0" for name in ("health", "admin", "metadata")]
    process = subprocess.Popen([BINARY, *flags], stdout=subprocess.DEVNULL)
    try:
        while True:
            try:
                socket.create_connection(("127.0.0.1", port)).close()
                break
            except ConnectionRefusedError:
                if process.poll() is not None:
                    sys.exit("the broker has ended")
                time.sleep(0.01)
        yield port, metrics
    finally:
        process.kill()
        process.wait()


def mebibytes(metrics, *series):
    with urllib.request.urlopen(f"http://127.0.0.1:{metrics}/metrics") as page:
        samples = dict(line.rsplit(" ", 1) for line in page.read().decode().splitlines() if line.startswith("flymq_"))
    return " | ".join(f"{float(samples[name]) / 2**20:.1f}" for name in series)


print("| ids | start after a kill, s | MiB charged | MiB of heap, with garbage | MiB resident |\n|---|---|---|---|---|")
for count in map(int, sys.argv[1:] or [50_000, 500_000]):
    with tempfile.TemporaryDirectory() as folder:
        with broker(folder) as (port, _), concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as threads:
            parts = threads.map(lambda first: init(port, range(first, count, CONNECTIONS)), range(CONNECTIONS))
            before = {number: producer for part in parts for number, producer in part.items()}
        began = time.monotonic()
        with broker(folder) as (port, metrics):
            # These ids lie in all partitions. Each has its producer id still, and gets the next epoch.
            after = init(port, range(0, count, max(1, count // 499)))
            seconds = time.monotonic() - began
            if any(producer != [before[n][0], before[n][1] + 1] for n, producer in after.items()):
                sys.exit("an id was lost")
            series = 'flymq_transaction_memory_bytes{use="ids"}', "flymq_runtime_heap_bytes", "flymq_server_memory_bytes"
            print(f"| {count:,} | {seconds:.1f} | {mebibytes(metrics, *series)} |", flush=True)
