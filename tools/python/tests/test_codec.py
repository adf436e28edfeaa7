"""The codec against the node's golden frames; values, addresses and keys as people give them."""

import dataclasses
import decimal
import random
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest

import gavel
from gavel import messages as m
from gavel.address import Address, parse_addresses
from gavel.codec import DecodeError

GOLDEN = Path(__file__).parents[3] / "engine/wire/tests/golden"
FRAMES = {path.stem: bytes.fromhex(path.read_text()) for path in sorted(GOLDEN.glob("*.hex"))}
ORDER = gavel.Instrument(1).order(gavel.Side.BUY, 1, 1)
# Where a frame has the version of the schema, which the node keeps low for older clients.
VERSION = slice(12, 14)


def decode(frame: bytes) -> Any:
    return m.SCHEMA.take(bytearray(frame))


def with_field(frame: bytes, value: int) -> bytes:
    """The frame with one more field of eight bytes."""
    lengths = bytes([0, 0, 0, frame[3] + 8, *frame[4:6], frame[6] + 8])
    return lengths + frame[7:] + value.to_bytes(8, "little")


@pytest.mark.parametrize("name", FRAMES)
def test_a_golden_frame_is_read_and_written_back(name: str) -> None:
    frame = FRAMES[name]
    if hasattr(m.SCHEMA.templates[frame[8]], "security_mark") and frame[VERSION.start] < 4:
        # The Rust client leaves a null mark out.
        frame = with_field(frame, 0)
    message = decode(frame)
    if hasattr(message, "receive_time") and not isinstance(message, m.MassQuoteAck):
        # The golden answers are those of a node before version 6.
        assert message.receive_time is None
        assert decode(with_field(frame, 77)).receive_time == 77
        frame = with_field(frame, 0)
    assert type(message).__name__ == name.split("_")[1]
    again = bytearray(m.SCHEMA.frame(message))
    again[VERSION] = frame[VERSION]
    assert again == frame
    assert all(decode(frame[:length]) is None for length in range(len(frame)))


def test_fields_have_the_values_that_the_node_wrote() -> None:
    definition = decode(FRAMES["125_SecurityDefinition"])
    assert (definition.symbol, str(definition.tick_increment)) == ("BTC-€", "0.005")
    assert definition.security_status is m.SecurityStatus.SUSPENDED
    book = decode(FRAMES["120_MarketDataSnapshotFullRefresh"])
    assert [(str(bid.md_entry_px), bid.md_entry_size) for bid in book.bids[:2]] == [
        ("101", 10),
        ("100", 20),
    ]
    assert (len(book.asks), book.poss_resend) == (2, False)


def test_the_definition_of_an_older_node_has_no_contract() -> None:
    old = GOLDEN.with_name("golden_version_3") / "125_SecurityDefinition.hex"
    definition = decode(bytes.fromhex(old.read_text()))
    assert (definition.symbol, definition.currency, definition.tick_rules) == ("BTC-€", None, ())


def test_the_next_legal_price_follows_the_table_on_both_sides_of_zero() -> None:
    definition = decode(FRAMES["125_SecurityDefinition"])
    unfunded = dataclasses.replace(definition, start_tick_price_range=Decimal(-11), base_asset="")
    it = gavel.Instrument(1, unfunded)
    for price, below, above in [
        ("10", "9.995", "10.02"),
        ("-10", "-10.02", "-9.995"),
        ("0.0000000001", "0", "0.005"),
        ("-12", "None", "-11"),
        ("9000", "8999.98", "None"),
    ]:
        assert (str(it.price_below(price)), str(it.price_above(price))) == (below, above)


def test_prices_are_exact_under_any_decimal_context() -> None:
    with decimal.localcontext(decimal.Context(prec=2, traps=[decimal.Inexact])):
        for text in ("9223372036.854775806", "-0.5", "1E-9", "1200", "0"):
            order = dataclasses.replace(ORDER, price=Decimal(text))
            assert str(decode(m.SCHEMA.frame(order)).price) == text


@pytest.mark.parametrize(
    ("change", "said"),
    [
        ({"price": Decimal("1.0000000001")}, "price: 1.0000000001 has more than 9 decimals"),
        ({"price": Decimal("9223372036.854775807")}, "price: .* out of range"),
        ({"price": Decimal("1e999999999")}, "price: .* out of range"),
        ({"price": Decimal("NaN")}, "price: .* not a number"),
        ({"price": "1,5"}, "price: .* not a number"),
        ({"price": 0.1}, "price: 0.1 is a float"),
        ({"order_qty": -1}, "order_qty: -1 is out of range"),
        ({"order_qty": Decimal("1.5")}, "order_qty: .* integer"),
        ({"account": 2**32}, "account: .* out of range"),
        ({"cash_order_qty": Decimal(0)}, "cash_order_qty: 0 would be read as no value"),
        ({"display_qty": 0}, "display_qty: 0 would be read as no value"),
        ({"side": "buy"}, "side: 'buy' is not a Side"),
    ],
)
def test_a_value_that_does_not_fit_is_refused_by_name(change: dict[str, Any], said: str) -> None:
    with pytest.raises((TypeError, ValueError), match=f"NewOrderSingle.{said}"):
        m.SCHEMA.frame(dataclasses.replace(ORDER, **change))


def test_the_answer_to_a_cancel_names_the_order() -> None:
    report = decode(FRAMES["112_ExecutionReportCanceled"])
    answer = dataclasses.replace(report, cl_ord_id=8, orig_cl_ord_id=7)
    assert gavel.status(answer).cl_ord_id == 7
    assert gavel.cancel(answer).orig_cl_ord_id == gavel.reduce(answer, 1).orig_cl_ord_id == 7


def test_a_newer_node_s_codes_and_fields_are_no_error() -> None:
    frame = bytearray(FRAMES["014_Terminate_server"] + b"more")
    frame[3], frame[6], frame[30] = frame[3] + 4, frame[6] + 4, 222
    code = decode(bytes(frame)).code
    assert (code.name, code.value) == ("UNKNOWN", 222)


def test_damaged_frames_are_messages_or_decode_errors() -> None:
    dice, refused = random.Random(1), 0
    for frame in list(FRAMES.values()) * 100:
        damaged = bytearray(frame)
        for _ in range(dice.randint(1, 3)):
            damaged[dice.randrange(len(damaged))] = dice.randrange(256)
        try:
            m.SCHEMA.take(damaged)
        except DecodeError:
            refused += 1
    assert refused > 100


def test_addresses_are_read_as_people_write_them() -> None:
    wanted = (Address("a.example", 1), Address("::1", 9010))
    assert parse_addresses(" a.example:1, [::1]:9010,a.example:1,") == wanted
    assert parse_addresses(["a.example:1", ("::1", 9010)]) == wanted
    for wrong in ("host", ":1", "host:0", "host:65536", "::1:9010", "http://host:1", "host:²"):
        with pytest.raises(ValueError, match="give HOST:PORT"):
            parse_addresses(wrong)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be", "cp1252"])
@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_a_key_file_reads_alike_however_it_was_saved(
    tmp_path: Path, encoding: str, end: str
) -> None:
    # RFC 8032, section 7.1, test 1.
    secret = "9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60"
    (tmp_path / "key").write_bytes(f"# Zürich{end}{end} {secret.upper()} {end}".encode(encoding))
    key = gavel.Key.read(tmp_path / "key")
    assert key.public.hex().startswith("d75a980182b10ab7")
    assert secret not in repr(key)
    (tmp_path / "key").write_bytes(f"#{end}{secret[1:]}".encode(encoding))
    with pytest.raises(ValueError, match="line 2: this is not a key"):
        gavel.Key.read(tmp_path / "key")
