"""Encodes and decodes the frame protocol. See `docs/internals/frames.md`."""

import struct
from collections.abc import Mapping
from typing import NamedTuple

from ._call import Request, Response

PROTOCOL = "themis-frames"
HELLO, GOODBYE, PING, PONG = 0x01, 0x02, 0x03, 0x04
REQUEST, RESPONSE, ERROR = 0x11, 0x20, 0x22
END, MORE = 0x01, 0x02
#: The reason of a goodbye after which calls without a response were never started.
DRAINED = b"\x0a"
BODY_BYTES_MAX = 1 << 20

#: The frame header: length, type, flags and call ID. The length covers the body and the last three
#: header fields, which take six bytes.
HEAD = struct.Struct(">IBBI")
#: The fields of the hello message: the magic bytes, the lowest and highest protocol version, the
#: node ID, and the limits for frame size, message size, flow-control window and concurrent calls.
_HELLO = struct.Struct(">8sHHQIIII")

_METHODS = ("GET", "POST", "PUT", "PATCH", "DELETE", "HEAD")
_HEADER_NAMES = (
    "accept",
    "authorization",
    "content-type",
    "idempotency-key",
    "if-match",
    "if-none-match",
    "x-request-id",
    "x-request-timeout",
    "x-themis-consistency",
    "x-themis-leader",
    "x-themis-namespace",
    "x-themis-commit-token",
    "x-themis-transaction",
    "etag",
    "location",
    "retry-after",
)
_HEADER_NUMBERS = {name: bytes([index + 1]) for index, name in enumerate(_HEADER_NAMES)}


class Peer(NamedTuple):
    """The server's handshake parameters."""

    body_bytes_max: int
    #: The ID of the `request` operation.
    operation: int


def frame(kind: int, body: bytes = b"", flags: int = 0, call: int = 0) -> bytes:
    return HEAD.pack(6 + len(body), kind, flags, call) + body


def hello() -> bytes:
    limits = _HELLO.pack(b"ThemisDB", 1, 1, 0, BODY_BYTES_MAX, 2**31 - 1, BODY_BYTES_MAX, 1)
    names = b"".join(bytes([len(name)]) + name.encode() for name in (PROTOCOL, "client"))
    no_operations = bytes(2)
    return frame(HELLO, limits + names + no_operations)


def decode_hello(body: bytes) -> Peer:
    reader = _Reader(body)
    magic, lowest, _, _, body_bytes_max, *_ = _HELLO.unpack(reader.take(_HELLO.size))
    if magic != b"ThemisDB" or lowest > 1:
        raise ValueError("the server uses an incompatible frame protocol version")
    _cluster, _role = reader.text(1), reader.text(1)
    operations = [(reader.number(1), reader.text(1)) for _ in range(reader.number(2))]
    return Peer(body_bytes_max, operations.index((0, "request")))


def encode_request(request: Request, defaults: Mapping[str, str], peer: Peer) -> bytes | None:
    """Encodes a request, omitting the connection's default headers. Returns None if the
    request cannot be sent as a frame.
    """
    path = request.path
    if request.method not in _METHODS or not (path.isascii() and path.isprintable()) or " " in path:
        return None
    own = [(name, value) for name, value in request.headers.items() if defaults.get(name) != value]
    try:
        start = struct.pack(">HIB", peer.operation, 0, _METHODS.index(request.method))
        parts = [start, _text(path), struct.pack("B", len(own))]
        for name, value in own:
            parts += _HEADER_NUMBERS.get(name) or b"\0" + _text(name.lower()), _text(value)
    except struct.error:
        return None
    body = b"".join([*parts, request.content or b""])
    return frame(REQUEST, body, END, call=1) if len(body) <= peer.body_bytes_max else None


def decode_response(body: bytes) -> Response:
    reader = _Reader(body)
    status = reader.number(2)
    headers: dict[str, str] = {}
    for _ in range(reader.number(1)):
        number = reader.number(1)
        if number > len(_HEADER_NAMES):
            raise ValueError(f"there is no header of number {number}")
        name = reader.text(2) if number == 0 else _HEADER_NAMES[number - 1]
        headers[name] = reader.text(2)
    return Response(status, headers, body[reader.at :])


def _text(text: str) -> bytes:
    return struct.pack(">H", len(text)) + text.encode("latin-1")


class _Reader:
    def __init__(self, body: bytes) -> None:
        self._body = body
        self.at = 0

    def take(self, count: int) -> bytes:
        self.at += count
        if self.at > len(self._body):
            raise ValueError("a frame is truncated")
        return self._body[self.at - count : self.at]

    def number(self, size: int) -> int:
        return int.from_bytes(self.take(size), "big")

    def text(self, length_size: int) -> str:
        return self.take(self.number(length_size)).decode("latin-1")
