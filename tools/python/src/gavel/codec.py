"""SBE messages in SOFH frames, to and from the dataclasses of `gavel.messages`.

A message's layout follows from the annotations of its fields, in their order. A value that its
field cannot hold exactly is refused, never rounded.
"""

import dataclasses
import functools
import ipaddress
import numbers
import operator
import struct
import uuid
from collections.abc import Callable, Mapping
from decimal import Decimal, InvalidOperation
from enum import Enum
from typing import (
    Annotated,
    Any,
    ClassVar,
    NamedTuple,
    Protocol,
    SupportsIndex,
    TypeVar,
    get_args,
    get_origin,
)

PRICE_DECIMALS = 9
ASSET_DECIMALS_MAX = 18
NO_FEE = Decimal(0)
NULL_PRICE = 2**63 - 1
# The longest frame that is read. The longest that a node sends is a book of 64 levels a side.
FRAME_BYTES_MAX = 65_536

_SOFH = struct.Struct(">IH")
_SBE_LITTLE_ENDIAN = 0xEB50
_HEADER = struct.Struct("<HHHH")
_GROUP = struct.Struct("<HH")
# No field has more digits than this, so a larger exponent is refused before it is expanded.
_DIGITS_MAX = 40

Number = Decimal | SupportsIndex | str
Answer_co = TypeVar("Answer_co", covariant=True)


class DecodeError(ValueError):
    """Bytes that are no message of the schema."""


class UnknownTemplateError(DecodeError):
    """A message from a newer version of the schema."""


def to_decimal(mantissa: int, decimals: int = PRICE_DECIMALS) -> Decimal:
    """`mantissa` / 10^`decimals`, without trailing zeros, exact under any decimal context."""
    whole, part = divmod(abs(mantissa), 10**decimals)
    text = f"{whole}.{part:0{decimals}}".rstrip("0") if part else str(whole)
    return Decimal(f"-{text}" if mantissa < 0 else text)


def as_integer(value: SupportsIndex) -> int:
    """An integer of any type, such as numpy's, as an int."""
    try:
        return operator.index(value)
    except TypeError:
        raise TypeError(
            f"{value!r} is a {type(value).__name__}: give an integer. "
            'If it is a quantity with decimals, convert it as in Instrument.qty("0.5")'
        ) from None


def as_decimal(value: Number) -> Decimal:
    """A number as a Decimal. A float is refused, because it cannot hold 0.1 exactly."""
    if isinstance(value, bool) or not isinstance(value, Decimal | str | numbers.Integral):
        raise TypeError(
            f"{value!r} is a {type(value).__name__}: give a Decimal, an integer, "
            'or text such as "9.5" or f"{x:.2f}"'
        )
    try:
        number = Decimal(value if isinstance(value, Decimal | str) else int(value))
    except InvalidOperation:
        number = Decimal("NaN")
    if not number.is_finite():
        raise ValueError(f'{value!r} is not a number such as "9.5"')
    return number


def to_mantissa(value: Number, decimals: int = PRICE_DECIMALS) -> int:
    """`value` times 10^`decimals`, which must be a whole number."""
    number = as_decimal(value)
    if not number:
        return 0
    if abs(number.adjusted()) > _DIGITS_MAX:
        raise ValueError(f"{number} is out of range")
    numerator, denominator = number.as_integer_ratio()
    mantissa, rest = divmod(numerator * 10**decimals, denominator)
    if rest:
        raise ValueError(f"{number} has more than {decimals} decimals: round it")
    return int(mantissa)


class Code(Enum):
    """An enumeration of one byte. A code from a newer schema becomes a member named UNKNOWN."""

    @classmethod
    def _missing_(cls, value: object) -> "Code | None":
        is_byte = isinstance(value, int) and 0 <= value < 256
        is_letter = isinstance(value, str) and len(value) == 1
        if not (is_letter if isinstance(next(iter(cls)).value, str) else is_byte):
            return None
        member = object.__new__(cls)
        member._name_, member._value_ = "UNKNOWN", value
        return cls._value2member_map_.setdefault(value, member)  # type: ignore[return-value]

    def __reduce_ex__(self, protocol: object) -> tuple[Any, ...]:
        return type(self), (self.value,)

    def __repr__(self) -> str:
        return f"{type(self).__name__}.{self.name}"


class Kind(NamedTuple):
    """How a field is stored: its `struct` format, and the conversions from and to that."""

    format: str
    read: Callable[[Any], Any] | None
    write: Callable[[Any], Any]


def _within(number: int, lowest: int, highest: int, shown: Callable[[int], object]) -> int:
    if not lowest <= number <= highest:
        raise ValueError(
            f"{shown(number)} is out of range: give {shown(lowest)} to {shown(highest)}"
        )
    return number


def _unsigned(letter: str) -> Kind:
    highest = 256 ** struct.calcsize(f"<{letter}") - 1
    return Kind(letter, None, lambda value: _within(as_integer(value), 0, highest, int))


def _decimal(letter: str, lowest: int, highest: int, decimals: int = PRICE_DECIMALS) -> Kind:
    read = functools.lru_cache(maxsize=4096)(functools.partial(to_decimal, decimals=decimals))
    return Kind(letter, read, lambda it: _within(to_mantissa(it, decimals), lowest, highest, read))


def _optional(kind: Kind, null: int) -> Kind:
    read = kind.read or int

    def write(value: object) -> Any:
        if value is None:
            return null
        if (raw := kind.write(value)) == null:
            raise ValueError(f"{value} would be read as no value. If that is meant, give None")
        return raw

    return Kind(kind.format, lambda raw: None if raw == null else read(raw), write)


def _padded(size: int, value: bytes) -> bytes:
    if len(value) > size:
        raise ValueError(f"{len(value)} bytes are more than {size}")
    return bytes(value)


def _text(size: int) -> Kind:
    return Kind(
        f"{size}s",
        lambda raw: raw.rstrip(b"\0").decode(errors="replace"),
        lambda text: _padded(size, str.encode(text)),
    )


def _read_money(raw: bytes) -> Decimal:
    return to_decimal(int.from_bytes(raw[:-1], "little", signed=True), raw[-1])


def _write_money(value: Number) -> bytes:
    units, decimals = to_mantissa(value, ASSET_DECIMALS_MAX), ASSET_DECIMALS_MAX
    while decimals and not units % 10:
        units, decimals = units // 10, decimals - 1
    if abs(units) >= 2**127:
        raise ValueError(f"{value} is out of range")
    return units.to_bytes(16, "little", signed=True) + bytes([decimals])


def _address(raw: bytes) -> str:
    address = ipaddress.IPv6Address(raw)
    return str(address.ipv4_mapped or address)


def _code(enum: type[Code]) -> Kind:
    is_letter = isinstance(next(iter(enum)).value, str)
    members = [enum(chr(byte) if is_letter else byte) for byte in range(256)]

    def write(value: object) -> int:
        if not isinstance(value, enum):
            known = ", ".join(map(repr, enum))
            raise TypeError(f"{value!r} is not a {enum.__name__}: give one of {known}")
        return ord(value.value) if is_letter else int(value.value)

    return Kind("B", members.__getitem__, write)


_PRICE = _decimal("q", -(2**63), NULL_PRICE - 1)
_AMOUNT = _decimal("Q", 0, 2**64 - 1)
_ADDRESS = Kind(
    "16s", _address, lambda ip: ipaddress.IPv6Address(ip if ":" in ip else f"::ffff:{ip}").packed
)

_SHORT_TEXT = Kind(
    "8s",
    lambda raw: raw.rstrip(b"\0").decode(errors="replace") or None,
    lambda text: _padded(8, (text or "").encode()),
)

U8 = Annotated[int, _unsigned("B")]
U16 = Annotated[int, _unsigned("H")]
U32 = Annotated[int, _unsigned("I")]
U64 = Annotated[int, _unsigned("Q")]
OptionalU64 = Annotated[int | None, _optional(_unsigned("Q"), 0)]
OptionalU32 = Annotated[int | None, _optional(_unsigned("I"), 0)]
OptionalSize = Annotated[int | None, _optional(_unsigned("Q"), 2**64 - 1)]
Millionths = Annotated[Decimal, _decimal("Q", 0, 2**64 - 1, decimals=6)]
Price = Annotated[Decimal, _PRICE]
OptionalPrice = Annotated[Decimal | None, _optional(_PRICE, NULL_PRICE)]
Amount = Annotated[Decimal, _AMOUNT]
OptionalAmount = Annotated[Decimal | None, _optional(_AMOUNT, 0)]
Uuid = Annotated[uuid.UUID, Kind("16s", lambda raw: uuid.UUID(bytes=raw), lambda name: name.bytes)]
IpAddress = Annotated[str, _ADDRESS]
Bytes32 = Annotated[bytes, Kind("32s", None, functools.partial(_padded, 32))]
Bytes64 = Annotated[bytes, Kind("64s", None, functools.partial(_padded, 64))]
Bytes88 = Annotated[bytes, Kind("88s", None, functools.partial(_padded, 88))]
Money = Annotated[Decimal, Kind("17s", _read_money, _write_money)]
FeeRate = Annotated[Decimal, _decimal("i", -(2**31), 2**31 - 1)]
Text12 = Annotated[str, _text(12)]
Text32 = Annotated[str, _text(32)]
Text36 = Annotated[str, _text(36)]
OptionalText8 = Annotated[str | None, _SHORT_TEXT]
Flag = Annotated[bool, Kind("B", bool, bool)]
YesNo = Annotated[bool, Kind("c", lambda raw: raw == b"Y", lambda yes: b"Y" if yes else b"N")]


@dataclasses.dataclass(frozen=True, slots=True)
class Block:
    """Fields of a fixed size: a message, or an entry of one of its groups."""

    # The size in an older schema, which has no groups. The newer fields are null if they are zero.
    OLDER_BYTES: ClassVar[int | None] = None


@dataclasses.dataclass(frozen=True, slots=True)
class Message(Block):
    """A message of the schema."""

    TEMPLATE: ClassVar[int]


@dataclasses.dataclass(frozen=True, slots=True)
class Application(Message):
    """A message that a client submits: it takes a number, and gets one answer."""

    # The FIX tag of each field, by which a reject names it.
    TAGS: ClassVar[tuple[int, ...]]


class Asks(Protocol[Answer_co]):
    """For type checkers: an `Application` message, by the report that says that it was done."""

    @property
    def _answer(self) -> Answer_co: ...


class _Layout:
    """Encodes and decodes one subclass of `Block`."""

    def __init__(self, block: type[Block]) -> None:
        self.block = block
        self.kinds: dict[str, Kind] = {}
        self.groups: dict[str, _Layout] = {}
        for field in dataclasses.fields(block):
            if field.metadata.get("is_local"):
                continue
            annotation: Any = field.type
            if get_origin(annotation) is Annotated:
                self.kinds[field.name] = get_args(annotation)[1]
            elif get_origin(annotation) is tuple:
                self.groups[field.name] = _layout(get_args(annotation)[0])
            else:
                self.kinds[field.name] = _code(annotation)
        self.struct = struct.Struct("<" + "".join(kind.format for kind in self.kinds.values()))
        self.readers = [(name, kind.read) for name, kind in self.kinds.items() if kind.read]

    def write(self, block: Block) -> bytes:
        values = []
        for name, kind in self.kinds.items():
            try:
                values.append(kind.write(getattr(block, name)))
            except (TypeError, ValueError) as error:
                raise type(error)(f"{self.block.__name__}.{name}: {error}") from None
        parts = [self.struct.pack(*values)]
        for name, entry in self.groups.items():
            entries = getattr(block, name)
            parts += [_GROUP.pack(entry.struct.size, len(entries)), *map(entry.write, entries)]
        return b"".join(parts)

    def read(self, body: bytes, at: int, size: int) -> Any:
        """The block of `size` bytes at `at`. What a newer schema has appended is skipped."""
        if size == self.block.OLDER_BYTES and at + size == len(body):
            body += bytes(self.struct.size - size + _GROUP.size * len(self.groups))
            size = self.struct.size
        if size < self.struct.size or at + size > len(body):
            raise DecodeError(f"{self.block.__name__} is cut short")
        values = dict(zip(self.kinds, self.struct.unpack_from(body, at), strict=False))
        for name, read in self.readers:
            values[name] = read(values[name])
        at += size
        for name, entry in self.groups.items():
            if at + _GROUP.size > len(body):
                raise DecodeError(f"{self.block.__name__} lacks its group {name}")
            size, count = _GROUP.unpack_from(body, at)
            at += _GROUP.size
            values[name] = tuple(entry.read(body, at + n * size, size) for n in range(count))
            at += count * size
        return self.block(**values)


_layout: Callable[[Any], _Layout] = functools.cache(_Layout)


class Schema:
    """The messages of a schema, by template id."""

    def __init__(self, schema_id: int, version: int, names: Mapping[str, object]) -> None:
        self.id = schema_id
        self.version = version
        classes = [c for c in names.values() if isinstance(c, type) and issubclass(c, Message)]
        self.templates = {c.TEMPLATE: c for c in classes if hasattr(c, "TEMPLATE")}

    def encode(self, message: Message, version: int | None = None) -> bytes:
        """Encodes the SBE header and the message. TypeError or ValueError names a wrong field."""
        layout = _layout(type(message))
        version = self.version if version is None else version
        header = _HEADER.pack(layout.struct.size, message.TEMPLATE, self.id, version)
        return header + layout.write(message)

    def decode(self, body: bytes) -> Message:
        """The message that begins with the SBE header at the front of `body`."""
        if len(body) < _HEADER.size:
            raise DecodeError(f"{len(body)} bytes are too few for a message")
        size, template, schema_id, _ = _HEADER.unpack_from(body)
        if schema_id != self.id:
            raise DecodeError(f"the schema id is {schema_id}, not {self.id}")
        if template not in self.templates:
            raise UnknownTemplateError(f"template {template} is unknown")
        message: Message = _layout(self.templates[template]).read(body, _HEADER.size, size)
        return message

    def frame(self, message: Message, version: int | None = None) -> bytes:
        """A message in its SOFH frame, whose header names `version` or else the schema's."""
        body = self.encode(message, version)
        return _SOFH.pack(_SOFH.size + len(body), _SBE_LITTLE_ENDIAN) + body

    def take(self, stream: bytearray) -> Message | None:
        """Removes the first frame from `stream` and decodes it; None if it is not whole yet."""
        if len(stream) < _SOFH.size:
            return None
        length, encoding = _SOFH.unpack_from(stream)
        if encoding != _SBE_LITTLE_ENDIAN or not _SOFH.size < length <= FRAME_BYTES_MAX:
            raise DecodeError(f"{bytes(stream[:12])!r} does not begin a frame")
        if len(stream) < length:
            return None
        body = bytes(stream[_SOFH.size : length])
        del stream[:length]
        return self.decode(body)
