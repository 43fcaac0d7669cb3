"""Reads JSON values as instances of a type."""

from typing import Any, TypeForm, overload

import msgspec

from ._errors import QuireError
from ._records import BYTES, JSON, Serializer, to_json


def convert(value: object, kind: Any) -> Any:
    """Raises INVALID_FIELD if the value does not fit the type."""
    if kind is Any:
        return value
    try:
        return msgspec.convert(value, kind, dec_hook=_to_model, str_keys=True)
    except msgspec.ValidationError as problem:
        name = getattr(kind, "__name__", kind)
        raise QuireError("INVALID_FIELD", f"the value is no {name}: {problem}; change the type or the sender") from None


def _to_model(kind: Any, value: object) -> object:
    if not hasattr(kind, "model_validate_json"):
        raise TypeError(f"JSON cannot be read as {kind.__name__}, which is neither a dataclass nor a pydantic model")
    # A strict model accepts a date as text only from JSON.
    return kind.model_validate_json(to_json(value))


class _Typed[V]:
    def __init__(self, kind: Any) -> None:
        # This refuses a type that nothing can be read as, such as a union of two dataclasses.
        self._decode = msgspec.json.Decoder(kind, dec_hook=_to_model).decode
        self._kind = kind

    def serialize(self, value: V) -> bytes | None:
        data = JSON.serialize(value)
        # The sender gets the error, instead of every worker.
        read = self.deserialize(data)
        if isinstance(value, (bytes, bytearray, memoryview)) and read != value:
            raise QuireError("INVALID_FIELD", f"bytes would be read as another {self._kind}; put them into a dataclass")
        return data

    def deserialize(self, data: bytes | None) -> V:
        value: V
        try:
            # This keeps all digits of a number that becomes a Decimal.
            value = self._decode(data or b"")
        except msgspec.MsgspecError:
            value = convert(JSON.deserialize(data), self._kind)
        return value


@overload
def typed[V](kind: TypeForm[V]) -> Serializer[V]: ...
@overload
def typed(kind: Any) -> Serializer[Any]: ...
def typed(kind: Any) -> Serializer[Any]:
    """Returns a serializer that writes the same JSON as the default one, but reads it as `kind`.

    `kind` is a dataclass, a pydantic model, or any annotation made of them, such as `list[Order] | None`.
    """
    return JSON if kind is Any else BYTES if kind is bytes else _Typed(kind)
