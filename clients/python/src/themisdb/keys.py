"""URNs, UUIDs and ring tokens, computed exactly as the server computes them."""

import re
import uuid
from typing import NamedTuple

from ._error import TextPosition
from .errors import InvalidUrn

MODELS = ("relational", "document", "graph", "vector", "timeseries")

_FORM = "urn:themis:{model}:{namespace}:{collection}:{uuid}"
_name = re.compile(r"[A-Za-z_][A-Za-z0-9_-]{0,255}\Z")
_uuid = re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\Z")
_root = uuid.uuid5(uuid.NAMESPACE_DNS, "themisdb.org")


class Urn(NamedTuple):
    """An entity's location-independent name."""

    model: str
    namespace: str
    collection: str
    uuid: str

    def __str__(self) -> str:
        return f"urn:themis:{self.model}:{self.namespace}:{self.collection}:{self.uuid}"


def uuid_of_key(namespace: str, key: str) -> str:
    """Returns an entity's UUID: its `_key` if that is a UUID, and otherwise a version 5 UUID
    derived from the namespace and the key.
    """
    lower = key.lower()
    if len(key) == 36 and _uuid.match(lower):
        return lower
    return str(uuid.uuid5(uuid.uuid5(_root, namespace), key))


def parse_urn(text: str) -> Urn:
    """Parses a URN. Fails with `InvalidUrn`, which reports the position and the expected
    syntax.
    """
    parts = text.split(":")
    given = [*parts, "", "", "", "", "", ""]
    name = "must be 1 to 256 letters, digits, _ or -, a letter or _ first"
    if given[0].lower() != "urn":
        raise _parse_error(text, 0, 'it must start with "urn:"')
    if given[1].lower() != "themis":
        raise _parse_error(text, 1, 'the namespace identifier must be "themis"')
    if given[2] not in MODELS:
        raise _parse_error(text, 2, f"the model must be one of {', '.join(MODELS)}")
    if len(parts) == 5:
        raise _parse_error(text, 4, "the short form without a collection is not supported")
    if not _name.match(given[3]):
        raise _parse_error(text, 3, f"the namespace {name}")
    if not _name.match(given[4]):
        raise _parse_error(text, 4, f"the collection {name}")
    if not _uuid.match(given[5].lower()):
        raise _parse_error(text, 5, "the last part must be a UUID of 36 characters")
    if len(parts) > 6:
        raise _parse_error(text, 6, "nothing may follow the uuid")
    return Urn(given[2], given[3], given[4], given[5].lower())


def _parse_error(text: str, index: int, why: str) -> InvalidUrn:
    """Builds the error for an invalid URN. `index` identifies the colon-separated part at fault."""
    offset = min(sum(len(part) + 1 for part in text.split(":")[:index]), len(text))
    return InvalidUrn(
        f"URN {text[:200]!r} at offset {offset}: {why}; the form is {_FORM}",
        details={"offset": offset},
        position=TextPosition(1, offset + 1, offset),
    )


def token_of_uuid(text: str) -> int:
    """Returns an entity's ring token: the unsigned XXH64 hash of its UUID string, with seed
    0, and with bit 31 set.
    """
    data = text.encode()
    return _xxh64(data) | 1 << 31


_P1, _P2, _P3 = 0x9E3779B185EBCA87, 0xC2B2AE3D27D4EB4F, 0x165667B19E3779F9
_P4, _P5 = 0x85EBCA77C2B2AE63, 0x27D4EB2F165667C5
_MASK = 0xFFFFFFFFFFFFFFFF


def _rotate(value: int, bits: int) -> int:
    return ((value << bits) | (value >> (64 - bits))) & _MASK


def _round(lane: int, word: int) -> int:
    return _rotate((lane + word * _P2) & _MASK, 31) * _P1 & _MASK


def _xxh64(data: bytes) -> int:
    """The algorithm of the xxHash specification (XXH64) with seed 0."""
    at = 0
    if len(data) >= 32:
        lanes = [(_P1 + _P2) & _MASK, _P2, 0, -_P1 & _MASK]
        while at + 32 <= len(data):
            for i in range(4):
                word = int.from_bytes(data[at + 8 * i : at + 8 * i + 8], "little")
                lanes[i] = _round(lanes[i], word)
            at += 32
        out = (
            sum(_rotate(lane, bits) for lane, bits in zip(lanes, (1, 7, 12, 18), strict=True))
            & _MASK
        )
        for lane in lanes:
            out = ((out ^ _round(0, lane)) * _P1 + _P4) & _MASK
    else:
        out = _P5
    out = (out + len(data)) & _MASK
    while at + 8 <= len(data):
        out ^= _round(0, int.from_bytes(data[at : at + 8], "little"))
        out = (_rotate(out, 27) * _P1 + _P4) & _MASK
        at += 8
    if at + 4 <= len(data):
        out ^= int.from_bytes(data[at : at + 4], "little") * _P1 & _MASK
        out = (_rotate(out, 23) * _P2 + _P3) & _MASK
        at += 4
    for byte in data[at:]:
        out = _rotate(out ^ (byte * _P5 & _MASK), 11) * _P1 & _MASK
    out = (out ^ (out >> 33)) * _P2 & _MASK
    out = (out ^ (out >> 29)) * _P3 & _MASK
    return out ^ (out >> 32)
