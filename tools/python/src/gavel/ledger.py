"""Makes transfers, for `Client.request` and `Client.transfer_all`. They need a custodian's key.

An amount is in the asset's own units, such as "0.25". A repeat of an id gets its first outcome.
"""

from typing import SupportsIndex

from gavel import messages as m
from gavel.codec import Number, as_decimal, as_integer

# A text, or the name of a sender and one of its rising numbers from 1 on.
TransferId = str | tuple[str, SupportsIndex]

_ID_BYTES = 36
_FNV_BASIS, _FNV_PRIME = 0x6C62272E07BB014262B821756295C58D, 2**88 + 0x13B


def deposit(
    account: SupportsIndex, amount: Number, asset: str, *, transfer_id: TransferId
) -> m.TransferRequest:
    """Credits an account."""
    return _transfer(m.TransferKind.DEPOSIT, account, amount, asset, transfer_id)


def withdraw(
    account: SupportsIndex, amount: Number, asset: str, *, transfer_id: TransferId
) -> m.TransferRequest:
    """Takes available funds out of the venue."""
    return _transfer(m.TransferKind.WITHDRAW, account, amount, asset, transfer_id)


def move(
    account: SupportsIndex,
    amount: Number,
    asset: str,
    *,
    to: SupportsIndex,
    transfer_id: TransferId,
) -> m.TransferRequest:
    """Moves available funds to another account."""
    return _transfer(m.TransferKind.MOVE, account, amount, asset, transfer_id, to=to)


def reserve(
    account: SupportsIndex, amount: Number, asset: str, *, transfer_id: TransferId
) -> m.TransferRequest:
    """Holds funds for a withdrawal."""
    return _transfer(m.TransferKind.RESERVE, account, amount, asset, transfer_id)


def complete(
    account: SupportsIndex,
    amount: Number,
    asset: str,
    *,
    reservation: TransferId,
    transfer_id: TransferId,
) -> m.TransferRequest:
    """Withdraws up to what a reservation holds, and releases the rest."""
    return _transfer(
        m.TransferKind.COMPLETE, account, amount, asset, transfer_id, key=_key(reservation)
    )


def release(
    account: SupportsIndex,
    amount: Number,
    asset: str,
    *,
    reservation: TransferId,
    transfer_id: TransferId,
) -> m.TransferRequest:
    """Ends a reservation, and withdraws nothing. `amount` is the reserved one."""
    return _transfer(
        m.TransferKind.RELEASE, account, amount, asset, transfer_id, key=_key(reservation)
    )


def _transfer(
    kind: m.TransferKind,
    account: SupportsIndex,
    amount: Number,
    asset: str,
    name: TransferId,
    *,
    to: SupportsIndex = 0,
    key: int | None = None,
) -> m.TransferRequest:
    text, number = _logged(name)
    request = m.TransferRequest(
        number=number,
        transfer_id=text,
        kind=kind,
        account=as_integer(account),
        amount=as_decimal(amount),
        asset=asset,
        to_account=as_integer(to),
        reservation=key,
    )
    # A value that does not fit is refused now, and not in the middle of a batch.
    m.SCHEMA.encode(request)
    return request


def _logged(name: TransferId) -> tuple[str, int | None]:
    """An id as the log keeps it. A long text is shortened as the admin API shortens it."""
    text, number = (name[0], as_integer(name[1])) if isinstance(name, tuple) else (name, None)
    if not isinstance(text, str):
        raise TypeError(f'{name!r} is no id: give a text, or a sender and a number: ("bank", 7)')
    if "\0" in text or text != text.strip(" "):
        raise ValueError(f"{name!r} is no id: leave out control characters and outer spaces")
    if len(raw := text.encode()) > _ID_BYTES:
        head = raw[:11].decode(errors="ignore").encode().ljust(12, b"~").decode()
        text = head + f"{_fnv(raw):032x}"[:24]
    return text, number


def _key(reservation: TransferId) -> int:
    text, number = _logged(reservation)
    whole = _fnv((number or 0).to_bytes(8, "little") + text.encode().ljust(_ID_BYTES, b"\0"))
    return (whole >> 64 ^ whole) % 2**64 or 1


def _fnv(raw: bytes) -> int:
    state = _FNV_BASIS
    for byte in raw:
        state = (state ^ byte) * _FNV_PRIME % 2**128
    return state
