"""A small Kafka client that shares no code with the broker, so that a mistake in a codec cannot hide itself.

A layout is a string of types: b, h, i, q and d as in `struct`, s for a string, y for bytes, [...] for an array,
and t for the tagged fields of a flexible version.
"""

import base64
import gzip
import hashlib
import hmac
import io
import secrets
import socket
import struct
import time
from collections.abc import Iterator
from typing import Any

# offset, timestamp, key, value, headers
Record = tuple[int, int, bytes | None, bytes | None, list[tuple[bytes | None, bytes | None]]]

DEADLINE_SECONDS = 120
# Errors of a partition or a coordinator that is still being opened, is busy, or is on another node.
RETRIABLE = {3, 5, 6, 14, 15, 16, 19, 51, 78}
TRANSACTIONAL, CONTROL = 0x10, 0x20
HASHES = {1: "sha256", 2: "sha512"}


class KafkaError(Exception):
    def __init__(self, code: int, answer: object):
        super().__init__(f"error {code} in {answer}")
        self.code = code


def ok(code: int, answer: object = None) -> None:
    if code != 0:
        raise KafkaError(code, answer)


def retried(action: Any) -> Any:
    deadline = time.monotonic() + DEADLINE_SECONDS
    while True:
        try:
            return action()
        except KafkaError as error:
            if error.code not in RETRIABLE or time.monotonic() > deadline:
                raise
            time.sleep(0.02)


def until(expected: Any, look: Any) -> None:
    deadline = time.monotonic() + DEADLINE_SECONDS
    while (found := look()) != expected:
        assert time.monotonic() < deadline, f"expected {expected}, and found {found}"
        time.sleep(0.1)


def types_of(layout: str) -> Iterator[str]:
    depth, start = 0, 0
    for end, letter in enumerate(layout, 1):
        depth += (letter == "[") - (letter == "]")
        if depth == 0:
            yield layout[start:end]
            start = end


def unsigned(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + unsigned(number >> 7)


def read_unsigned(source: io.BytesIO) -> int:
    byte = source.read(1)[0]
    return byte if byte < 128 else byte & 127 | read_unsigned(source) << 7


def signed(number: int) -> bytes:
    return unsigned(number << 1 ^ number >> 63)


def read_signed(source: io.BytesIO) -> int:
    number = read_unsigned(source)
    return number >> 1 ^ -(number & 1)


def encode(layout: str, values: Any, flexible: bool = False) -> bytes:
    out, rest = b"", iter(values)
    for kind in types_of(layout):
        value = None if kind == "t" else next(rest)
        if kind == "t":
            out += b"\0"
        elif kind in "bhiqd":
            out += struct.pack(">" + kind, value)
        else:
            value = value.encode() if isinstance(value, str) else value
            length = -1 if value is None else len(value)
            out += unsigned(length + 1) if flexible else struct.pack(">h" if kind == "s" else ">i", length)
            if kind in "sy":
                out += value or b""
            else:
                out += b"".join(encode(kind[1:-1], v if isinstance(v, tuple) else (v,), flexible) for v in value or [])
    return out


def decode(layout: str, source: io.BytesIO, flexible: bool = False) -> list[Any]:
    values: list[Any] = []
    for kind in types_of(layout):
        if kind == "t":
            for _ in range(read_unsigned(source)):
                read_unsigned(source)
                source.read(read_unsigned(source))
        elif kind in "bhiqd":
            values += struct.unpack(">" + kind, source.read(struct.calcsize(">" + kind)))
        else:
            length = read_unsigned(source) - 1 if flexible else decode("h" if kind == "s" else "i", source)[0]
            if length < 0:
                values.append(None)
            elif kind in "sy":
                values.append(source.read(length).decode() if kind == "s" else source.read(length))
            else:
                values.append([decode(kind[1:-1], source, flexible) for _ in range(length)])
    return values


def crc_of_byte(crc: int) -> int:
    for _ in range(8):
        crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc


CRC_TABLE = [crc_of_byte(byte) for byte in range(256)]


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 255] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def batch_of(
    records: list[Record], zipped: bool = False, producer: int = -1, sequence: int = -1, flags: int = 0
) -> bytes:
    def sized(data: bytes | None) -> bytes:
        return signed(-1) if data is None else signed(len(data)) + data

    first, body = records[0][1], b""
    for index, (_, timestamp, key, value, headers) in enumerate(records):
        record = b"\0" + signed(timestamp - first) + signed(index) + sized(key) + sized(value) + signed(len(headers))
        body += sized(record + b"".join(sized(name) + sized(text) for name, text in headers))
    epoch = -1 if producer < 0 else 0
    head = (flags | zipped, len(records) - 1, first, records[-1][1], producer, epoch, sequence, len(records))
    checked = encode("hiqqqhii", head) + (gzip.compress(body, mtime=0) if zipped else body)
    return encode("qiib", (0, len(checked) + 9, -1, 2)) + struct.pack(">I", crc32c(checked)) + checked


def records_of(batches: bytes, aborted: list[list[int]] | None = None) -> Iterator[Record]:
    """Given the producers and first offsets of aborted transactions, it leaves out their records, and all markers."""

    def sized(source: io.BytesIO) -> bytes | None:
        length = read_signed(source)
        return None if length < 0 else source.read(length)

    source = io.BytesIO(batches)
    while source.tell() < len(batches):
        base, length = decode("qi", source)
        batch = io.BytesIO(source.read(length))
        _, _, _, attributes, _, first, _, producer, _, _, count = decode("ibihiqqqhii", batch)
        if aborted is not None:
            begun = [entry for entry in aborted if entry[0] == producer and entry[1] <= base]
            if attributes & CONTROL:
                aborted = [entry for entry in aborted if entry not in begun]
            if begun or attributes & CONTROL:
                continue
        body = io.BytesIO(gzip.decompress(batch.read()) if attributes & 7 else batch.read())
        for _ in range(count):
            read_signed(body)
            body.read(1)
            timestamp, offset, key, value = read_signed(body), read_signed(body), sized(body), sized(body)
            headers = [(sized(body), sized(body)) for _ in range(read_signed(body))]
            yield base + offset, first + timestamp, key, value, headers


class Client:
    replicas = 1

    def __init__(self, address: tuple[str, int]):
        self.socket = socket.create_connection(address, DEADLINE_SECONDS)
        self.reader = self.socket.makefile("rb")

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.reader.close()
        self.socket.close()

    def ask(self, api: int, version: int, request: str, values: Any, answer: str) -> list[Any]:
        flexible = request.endswith("t")
        tags = "t" if flexible else ""
        message = encode("hhis" + tags, (api, version, 1, "releases")) + encode(request, values, flexible)
        self.socket.sendall(encode("y", [message]))
        size = self.reader.read(4)
        if len(size) < 4:
            raise ConnectionError(f"the broker closed the connection at API {api}, version {version}")
        return decode("i" + tags + answer, io.BytesIO(self.reader.read(int.from_bytes(size, "big"))), flexible)[1:]

    def apis(self) -> dict[int, range]:
        return {api: range(low, high + 1) for api, low, high in self.ask(18, 0, "", (), "h[hhh]")[1]}

    def log_in(self, user: str, password: str, mechanism: int) -> bool:
        """SCRAM (RFC 5802). True if each side has accepted the other's proof."""
        name = HASHES[mechanism]
        ok(self.ask(17, 1, "s", [f"SCRAM-SHA-{name[3:]}"], "h[s]")[0])
        first = f"n={user},r={secrets.token_hex(12)}"
        error, _, challenge = self.ask(36, 0, "y", ["n,," + first], "hsy")
        if error:
            return False
        fields = dict(field.split("=", 1) for field in challenge.decode().split(","))
        salted = hashlib.pbkdf2_hmac(name, password.encode(), base64.b64decode(fields["s"]), int(fields["i"]))
        final = f"c=biws,r={fields['r']}"
        signed_text = f"{first},{challenge.decode()},{final}".encode()
        key = hmac.digest(salted, b"Client Key", name)
        signature = hmac.digest(hashlib.new(name, key).digest(), signed_text, name)
        proof = base64.b64encode(bytes(a ^ b for a, b in zip(key, signature))).decode()
        error, _, verifier = self.ask(36, 0, "y", [f"{final},p={proof}"], "hsy")
        expected = hmac.digest(hmac.digest(salted, b"Server Key", name), signed_text, name)
        return error == 0 and verifier == b"v=" + base64.b64encode(expected)
