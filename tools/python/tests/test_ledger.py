"""Fees, balances and transfers against a real node."""

import asyncio
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path

import pytest

import gavel
import venues
from gavel import ledger
from gavel import messages as m


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("ledger")


def operate(folder: Path, line: str) -> None:
    venues.run("gavel", *line.split(), "--admin", folder / "data")


@pytest.fixture(scope="module")
def address(folder: Path) -> Iterator[str]:
    with venues.node(folder) as ready:
        operate(folder, "ledger asset add ETH --decimals 18")
        operate(folder, "ledger asset add USD --decimals 2")
        terms = "--tick 0.01 --base ETH --quote USD --maker-fee 0.1% --taker-fee 0.2%"
        operate(folder, f"venue instrument add ETH-USD {terms}")
        yield ready


def funds(client: gavel.Client, account: int) -> list[str]:
    return [f"{it.available}+{it.held} {it.asset}" for it in client.balances(account)]


def test_a_fill_and_its_bust_tell_their_fees(address: str, folder: Path) -> None:
    with gavel.Client(address) as client:
        eth = client.instrument("ETH-USD")
        assert eth.definition
        assert (eth.definition.base_asset, eth.definition.taker_fee) == ("ETH", Decimal("0.002"))
        with pytest.raises(gavel.RejectedError, match="Insufficient funds"):
            client.request(eth.order(gavel.Side.SELL, 5, 100, account=1))
        client.request(ledger.deposit(1, 5, "ETH", transfer_id="a"))
        client.request(ledger.deposit(2, 300, "USD", transfer_id="b"))
        client.request(eth.order(gavel.Side.SELL, 5, 100, account=1))
        client.balances(subscribe=True)
        assert client.request(eth.order_by_amount(gavel.Side.BUY, 300, account=2)).order_qty == 2
        assert funds(client, 2) == ["2+0 ETH", "99.6+0 USD"]
        events = list(client.events(0))
        fill = next(it for it in events if isinstance(it, gavel.ExecutionReportTrade))
        assert isinstance(fill, gavel.ExecutionReportFundedTrade)
        assert (fill.base_amount, fill.quote_amount, fill.fee) == (
            Decimal(2),
            Decimal(-200),
            Decimal("0.4"),
        )
        news = [it for it in events if isinstance(it, gavel.BalanceReport) and it.account == 2]
        assert [it.available for it in news] == [2, Decimal("99.6")]
        operate(folder, f"venue bust {fill.trd_match_id} --reason wrong")
        kind = m.ExecutionReportFundedTradeCancel
        assert next(it for it in client.events() if isinstance(it, kind)).fee == -fill.fee


def test_every_kind_of_transfer_is_exact(address: str, folder: Path) -> None:
    large, long_id = "99999999999999.000000000000000001", "€" * 20
    operate(folder, f"ledger deposit 3 {large} ETH --id {long_id}")
    with gavel.Client(address) as client:
        assert client.request(ledger.deposit(3, large, "ETH", transfer_id=long_id)).is_repeat
        client.transfer_all(
            [
                ledger.move(3, 9, "ETH", to=4, transfer_id="c"),
                ledger.withdraw(4, 1, "ETH", transfer_id="d"),
                ledger.reserve(4, 3, "ETH", transfer_id=("bank", 1)),
                ledger.reserve(4, 2, "ETH", transfer_id="e"),
                ledger.complete(4, "2.5", "ETH", reservation=("bank", 1), transfer_id="f"),
            ]
        )
        assert funds(client, 3) == ["99999999999990.000000000000000001+0 ETH"]
        assert funds(client, 4) == ["3.5+2 ETH"]
        client.request(ledger.release(4, 2, "ETH", reservation="e", transfer_id="g"))
        with pytest.raises(gavel.RejectedError, match="INSUFFICIENT_FUNDS"):
            client.request(ledger.withdraw(4, 6, "ETH", transfer_id="h"))
        assert funds(client, 4) == ["5.5+0 ETH"]


def test_a_batch_raises_if_any_transfer_is_refused(address: str) -> None:
    batch = [ledger.deposit(5, 1, "USD", transfer_id=("batch", n + 1)) for n in range(2_000)]
    batch[7], batch[9] = (
        ledger.deposit(5, 1, "XYZ", transfer_id="i"),
        ledger.deposit(5, 1, "USD", transfer_id="a\u00a0"),
    )

    async def send() -> None:
        async with gavel.AsyncClient(address) as client:
            with pytest.raises(gavel.BatchError, match="UNKNOWN_ASSET") as raised:
                await client.transfer_all(batch)
            assert list(raised.value.failed) == [7, 9]
            assert [it.available for it in await client.balances(5)] == [1_998]

    asyncio.run(send())
    with gavel.Client(address) as client, pytest.raises(gavel.BatchError) as again:
        client.transfer_all(batch)
    assert sum(it.is_repeat for it in again.value.done.values()) == 1_998


@pytest.mark.parametrize(("amount", "asset"), [("1e-19", "A"), ("1e39", "A"), ("1", "A" * 13)])
def test_a_transfer_is_never_rounded_or_cut(amount: str, asset: str) -> None:
    with pytest.raises(ValueError, match="TransferRequest"):
        ledger.deposit(1, amount, asset, transfer_id="a")


@pytest.mark.parametrize("rule", ["local", "memory"])
def test_a_transfer_is_reported_only_once_committed(tmp_path: Path, rule: str) -> None:
    with venues.cluster(tmp_path, "--ack", rule) as nodes:
        venues.eventually(nodes.is_whole, "all nodes")
        admin = nodes.all("admin")
        venues.run("gavel", "ledger", "asset", "add", "USD", "--decimals", 2, "--admin", admin)
        with gavel.Client(nodes.all("order"), gavel.Options(ack=gavel.AckRule.MEMORY)) as client:
            batch = [ledger.deposit(1, 1, "USD", transfer_id=("b", n + 1)) for n in range(2_000)]
            assert all(it.log_index <= it.commit_index for it in client.transfer_all(batch))


def test_the_next_price_of_a_funded_instrument_is_never_zero(address: str, folder: Path) -> None:
    operate(folder, "venue instrument add SIGNED --tick 1 --price-min=-5 --base ETH --quote USD")
    with gavel.Client(address) as client:
        it = client.instrument("SIGNED")
        assert (it.price_below(1), it.price_above(-1)) == (Decimal(-1), Decimal(1))
