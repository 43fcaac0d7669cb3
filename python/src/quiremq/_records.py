"""Values and records as bytes. The formats are those of the TypeScript client."""

import json
from contextlib import suppress
from typing import Any, NoReturn, Protocol, override

import msgspec

from . import _proto as pb
from ._errors import QuireError

_NOT_JSON = sentinel("_NOT_JSON")


class Serializer[V](Protocol):
    """Converts the values of a topic to bytes and back. None stands for a record without a value."""

    def serialize(self, value: V, /) -> bytes | None: ...
    def deserialize(self, data: bytes | None, /) -> V: ...


def _refuse_constant(name: str) -> NoReturn:
    raise ValueError(f"{name} is not JSON")


def _plain(value: Any) -> object:
    """Returns a value that JSON lacks in terms of those that it has."""
    # Bytes and sets would come back as a str and a list, unless a class declares their type.
    if isinstance(value, (bytes, bytearray, memoryview, set, frozenset)):
        _refuse_type(value)
    return msgspec.to_builtins(value, enc_hook=_plain_model, str_keys=True)


def _plain_model(value: Any) -> object:
    if not hasattr(value, "model_dump"):
        _refuse_type(value)
    if _has_secret(value.model_dump()):
        raise TypeError(f"{type(value).__name__} has a secret, which pydantic would replace with stars")
    # With an alias for only one direction, a field would come back with its default.
    forms = [value.model_dump(mode="json", by_alias=by_alias, round_trip=True) for by_alias in (True, False)]
    is_changed = False
    for form in forms:
        with suppress(ValueError):  # A model that cannot be read at all is only for output.
            read = type(value).model_validate_json(_format(form))
            if read.model_dump(mode="json", by_alias=True, round_trip=True) == forms[0]:
                return form
            is_changed = True
    if is_changed:
        raise TypeError(f"{type(value).__name__} would be read with other values, because of an alias or a validator")
    return forms[0]


def _has_secret(value: object) -> bool:
    if isinstance(value, (dict, list, tuple, set)):
        return any(map(_has_secret, value.values() if isinstance(value, dict) else value))
    return hasattr(value, "get_secret_value")


def _refuse_type(value: object) -> NoReturn:
    raise TypeError(f"it has an object of type {type(value).__name__}")


_parse = json.JSONDecoder(parse_constant=_refuse_constant).decode
_format = json.JSONEncoder(separators=(",", ":"), ensure_ascii=False, allow_nan=False, default=_plain).encode


def to_json(value: object) -> bytes:
    try:
        # Half a surrogate pair has no UTF-8, and this error handler writes it like the escape of JSON.
        return _format(value).encode(errors="backslashreplace")
    except (TypeError, ValueError, RecursionError) as problem:
        advice = "use the types of JSON, dataclasses, pydantic models, datetime, UUID or Decimal, or a serializer"
        raise QuireError("INVALID_FIELD", f"the value cannot be written as JSON ({problem}); {advice}") from problem


def from_json(data: bytes, otherwise: object) -> Any:
    try:
        return _parse(data.decode())
    except ValueError, RecursionError:
        return otherwise


class _Json:
    """Writes bytes unchanged, and a string in quotes only if it would otherwise be read as another value."""

    def serialize(self, value: Any) -> bytes | None:
        if value is None:
            return None
        if isinstance(value, (bytes, bytearray, memoryview)):
            return bytes(value)
        if isinstance(value, str):
            with suppress(UnicodeEncodeError):
                if from_json(plain := value.encode(), _NOT_JSON) is _NOT_JSON:
                    return plain
        return to_json(value)

    def deserialize(self, data: bytes | None) -> Any:
        if data is None:
            return None
        if (value := from_json(data, _NOT_JSON)) is not _NOT_JSON:
            return value
        try:
            return data.decode()
        except UnicodeDecodeError:
            return data


class _Text:
    def serialize(self, value: str) -> bytes:
        if not isinstance(value, str):
            raise QuireError("INVALID_FIELD", f"the value has the type {type(value).__name__}; TEXT needs a str")
        return value.encode()

    def deserialize(self, data: bytes | None) -> str:
        return (data or b"").decode(errors="replace")


class _Bytes:
    def serialize(self, value: bytes | None) -> bytes | None:
        if value is None:
            return None
        if not isinstance(value, (bytes, bytearray, memoryview)):
            raise QuireError("INVALID_FIELD", f"the value has the type {type(value).__name__}; BYTES needs bytes")
        return bytes(value)

    def deserialize(self, data: bytes | None) -> bytes:
        return data or b""


JSON: Serializer[Any] = _Json()
TEXT: Serializer[str] = _Text()
BYTES: Serializer[bytes] = _Bytes()


class Record[V]:
    """A received record. Its fields are decoded when they are used."""

    __slots__ = ("_message", "_serializer", "_value")
    _value: V

    def __init__(self, message: pb.FollowedRecord | pb.Job, serializer: Serializer[V]) -> None:
        self._message = message
        self._serializer = serializer

    @property
    def value(self) -> V:
        if not hasattr(self, "_value"):
            self._value = self._serializer.deserialize(self.raw_value)
        return self._value

    @property
    def raw_value(self) -> bytes | None:
        return self._message.value or (b"" if self._message.HasField("value") else None)

    @property
    def key(self) -> bytes | None:
        return self._message.key if self._message.HasField("key") else None

    @property
    def headers(self) -> list[tuple[str, bytes]]:
        """Names can repeat. `dict(record.headers)` has the last value of each."""
        return [(header.key, header.value) for header in self._message.headers]

    @property
    def partition(self) -> int:
        return self._message.partition

    @property
    def offset(self) -> int:
        return self._message.offset

    @property
    def timestamp_ms(self) -> int:
        """Milliseconds since 1970."""
        return self._message.timestamp_ms

    @override
    def __repr__(self) -> str:
        return f"{type(self).__name__}(partition={self.partition}, offset={self.offset}, key={self.key!r})"
