"""Produces and fetches one partition with next to no CPU time of its own: it sends one batch again and again."""

import os
import socket
import struct
import sys
import time

PRODUCE, FETCH = 0, 1
RECORDS, VALUE_BYTES = 256, 1014
PIPELINED = 8


def _text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


def _varint(number: int) -> bytes:
    rest = 2 * number
    return bytes([rest]) if rest < 128 else bytes([rest & 127 | 128, rest >> 7])


def _crc32c(data: bytes) -> int:
    table = list(range(256))
    for _ in range(8):
        table = [(crc >> 1) ^ (0x82F63B78 if crc & 1 else 0) for crc in table]
    crc = 0xFFFFFFFF
    for byte in data:
        crc = table[(crc ^ byte) & 255] ^ (crc >> 8)
    return crc ^ 0xFFFFFFFF


def _batch() -> bytes:
    bodies = [
        b"\0\0" + _varint(i) + b"\1" + _varint(VALUE_BYTES) + os.urandom(VALUE_BYTES) + b"\0" for i in range(RECORDS)
    ]
    ms = int(time.time() * 1000)
    covered = struct.pack(">hiqqqhii", 0, RECORDS - 1, ms, ms, -1, -1, -1, RECORDS)
    covered += b"".join(_varint(len(body)) + body for body in bodies)
    return struct.pack(">qiibI", 0, len(covered) + 9, -1, 2, _crc32c(covered)) + covered


BATCH = _batch()


class Partition:
    """Partition 0 of a topic, at its leader."""

    def __init__(self, port: int, topic: str) -> None:
        self._socket = socket.create_connection(("127.0.0.1", port))
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._answers = self._socket.makefile("rb")
        self._name = struct.pack(">i", 1) + _text(topic) + struct.pack(">ii", 1, 0)

    def __enter__(self) -> "Partition":
        return self

    def __exit__(self, *_: object) -> None:
        self._answers.close()
        self._socket.close()

    def produce(self, batches: int) -> None:
        """With acks=all."""
        body = struct.pack(">hhi", -1, -1, 30_000) + self._name + struct.pack(">i", len(BATCH)) + BATCH
        request = self._frame(PRODUCE, 3, body)
        for turn in range(batches + PIPELINED):
            if turn >= PIPELINED:
                self._check(self._read(), len(self._name))
            if turn < batches:
                self._socket.sendall(request)

    def fetch(self, offset: int) -> int:
        """Asks with the defaults of Kafka's consumer, and returns the offset after the records that it got."""
        body = struct.pack(">iiiib", -1, 500, 1, 50 << 20, 0) + self._name + struct.pack(">qi", offset, 1 << 20)
        self._socket.sendall(self._frame(FETCH, 4, body))
        answer = self._read()
        self._check(answer, 4 + len(self._name))
        # After the error come two offsets, the aborted transactions, and the length of the records.
        for start in range(4 + len(self._name) + 26, len(answer) - len(BATCH) + 1, len(BATCH)):
            if (
                struct.unpack_from(">q", answer, start)[0] != offset
                or answer[start + 16 : start + len(BATCH)] != BATCH[16:]
            ):
                sys.exit(f"The batch at offset {offset} is not the one that was produced.")
            offset += RECORDS
        return offset

    @staticmethod
    def _frame(api: int, version: int, body: bytes) -> bytes:
        header = struct.pack(">hhi", api, version, 0) + _text("tiering")
        return struct.pack(">i", len(header) + len(body)) + header + body

    def _read(self) -> bytes:
        size, _ = struct.unpack(">ii", self._answers.read(8))
        return self._answers.read(size - 4)

    @staticmethod
    def _check(answer: bytes, position: int) -> None:
        if error := struct.unpack_from(">h", answer, position)[0]:
            sys.exit(f"The broker has answered with error {error}.")
