"""TLS against real nodes: whom a client trusts, and what a network can do to its records."""

import asyncio
import os
import pickle
import re
import shutil
import signal
import subprocess
import sys
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest

import gavel
import venues
from gavel import messages as m
from gavel.core.connector import Connector
from gavel.core.link import Dial, Now, Send
from gavel.core.session import Session, State
from gavel.driver import now
from gavel.trust import Trust
from relays import relay

ALWAYS, PLAINTEXT = gavel.Encryption.ALWAYS, gavel.Encryption.PLAINTEXT
GVL1 = gavel.Instrument(1)
OTHER = "5a" * 32


class Venue(NamedTuple):
    address: str
    fingerprint: str
    key_file: Path

    @property
    def venue_file(self) -> Path:
        return Path(f"{self.key_file}.venue")

    def options(self, **more: Any) -> gavel.Options:
        return gavel.Options(**{"key": gavel.Key.read(self.key_file), "encryption": ALWAYS, **more})


@pytest.fixture
def venue(tmp_path: Path) -> Iterator[Venue]:
    """A node with one key, whose file is alone in its folder."""
    key = tmp_path / "firm" / "desk.key"
    key.parent.mkdir()
    (tmp_path / "keys.toml").write_text(venues.run("gaveld", "--make-key", key))
    with venues.node(tmp_path, f'[sessions]\nkeys = "{tmp_path}/keys.toml"\n') as address:
        yield Venue(address, venues.fingerprint(tmp_path / "data"), key)


def bid(qty: int = 1) -> m.NewOrderSingle:
    return GVL1.order(gavel.Side.BUY, qty, 1)


def booked(client: gavel.Client) -> int:
    return sum(level.md_entry_size for level in client.request(GVL1.book()).bids)


def test_a_venue_without_keys_serves_both_clients_and_is_remembered_in_memory(
    tmp_path: Path,
) -> None:
    async def trade(address: str) -> str | None:
        async with gavel.AsyncClient(address, gavel.Options(encryption=ALWAYS)) as client:
            await client.request(bid())
            return client.fingerprint

    (tmp_path / "other").mkdir()
    with venues.node(tmp_path / "other") as other:
        with venues.node(tmp_path) as address:
            options = gavel.Options(encryption=ALWAYS, give_up_after_s=3)
            client = gavel.Client([address, other], options)
            assert asyncio.run(trade(address)) == venues.fingerprint(tmp_path / "data")
            # These are many records in each direction.
            for _ in range(500):
                client.submit(bid())
            assert booked(client) == 501
        with pytest.raises(gavel.SessionError, match=f"{other}: .* which is not the venue's"):
            client.request(bid())
        client.close()


def test_the_first_venue_is_remembered_beside_the_key(venue: Venue) -> None:
    options = pickle.loads(pickle.dumps(venue.options()))
    with gavel.Client(venue.address, options) as client:
        assert venue.venue_file.read_text().splitlines()[1:] == [venue.fingerprint]
        assert client.request(bid()).leaves_qty == 1
    assert sorted(venue.key_file.parent.iterdir()) == [venue.key_file, venue.venue_file]
    as_openssl = bytes.fromhex(venue.fingerprint).hex(":").upper()
    saved = f"\ufeff# old and new\r\n{OTHER}\r\n\r\n {as_openssl}".encode()
    venue.venue_file.write_bytes(saved)
    with gavel.Client(venue.address, options) as client:
        assert client.fingerprint == venue.fingerprint
    assert venue.venue_file.read_bytes() == saved
    venue.venue_file.write_text(f"{OTHER}\nabc")
    with pytest.raises(ValueError, match=r"desk\.key\.venue, line 2: .* 64 hex digits"):
        gavel.Client(venue.address, options)


def test_a_venue_that_refuses_the_logon_is_not_remembered(venue: Venue) -> None:
    stranger = venue.key_file.with_name("stranger.key")
    venues.run("gaveld", "--make-key", stranger)
    with pytest.raises(gavel.SessionError, match="CREDENTIALS"):
        gavel.Client(venue.address, venue.options(key=gavel.Key.read(stranger))).connect()
    assert not list(stranger.parent.glob("*.venue*"))


def test_a_venue_that_cannot_be_remembered_gets_no_order(venue: Venue) -> None:
    options, given = venue.options(), venue.options(fingerprints=[OTHER, venue.fingerprint])
    shutil.rmtree(venue.key_file.parent)
    with pytest.raises(gavel.SessionError, match=f"cannot be made.*{venue.fingerprint}"):
        gavel.Client(venue.address, options).request(bid())
    with gavel.Client(venue.address, given) as client:
        assert booked(client) == 0


def test_a_key_from_a_pipe_needs_the_venues_fingerprint(venue: Venue) -> None:
    reader, writer = os.pipe()
    os.write(writer, venue.key_file.read_bytes())
    os.close(writer)
    with open(reader):
        key = gavel.Key.read(f"/dev/fd/{reader}")
        with pytest.raises(gavel.SessionError, match=f"from a pipe.*{venue.fingerprint}"):
            gavel.Client(venue.address, venue.options(key=key)).request(bid())
    options = venue.options(key=key, fingerprints=venue.fingerprint)
    with gavel.Client(venue.address, options) as client:
        assert booked(client) == 0


def test_of_two_clients_that_meet_different_venues_the_first_decides(tmp_path: Path) -> None:
    (tmp_path / "key").write_text(OTHER)
    first, rival = (Trust((), gavel.Key.read(tmp_path / "key")) for _ in range(2))
    own, other = bytes(32), bytes.fromhex(OTHER)
    first.remember(own)
    rival.remember(other)
    assert [rival.accepts(own), rival.accepts(other)] == [True, False]


@pytest.mark.parametrize("source", ["file", "option"])
def test_another_fingerprint_is_named_and_gets_nothing_but_a_client_hello(
    venue: Venue, source: str
) -> None:
    venue.venue_file.write_text(OTHER if source == "file" else venue.fingerprint)
    options = venue.options(fingerprints=() if source == "file" else OTHER, connect_timeout_s=2)
    kinds = set()

    def note(sent: bytes) -> bytes:
        kinds.add(sent[0])
        return sent

    with relay(venue.address) as path:
        path.to_node = note
        place = venue.venue_file if source == "file" else "the option fingerprints"
        facts = f"{venue.fingerprint}, which is not the venue's: {place} has {OTHER}"
        with pytest.raises(gavel.SessionError, match=re.escape(facts)):
            gavel.Client(path.address, options).connect()
    assert kinds == {0x16}


def test_the_other_addresses_are_tried_after_another_venue(tmp_path: Path, venue: Venue) -> None:
    (tmp_path / "other").mkdir()
    options = venue.options(fingerprints=venue.fingerprint)
    with (
        venues.node(tmp_path / "other") as other,
        gavel.Client([other, venue.address], options) as client,
    ):
        assert str(client.address) == venue.address


@pytest.mark.parametrize("encryption", [ALWAYS, PLAINTEXT])
@pytest.mark.parametrize("is_late", [False, True], ids=["prompt", "late"])
def test_a_session_is_cut_at_every_byte(
    venue: Venue, encryption: gavel.Encryption, is_late: bool
) -> None:
    with relay(venue.address) as path:
        path.cuts, path.delays_client = True, is_late
        with gavel.Client(path.address, venue.options(encryption=encryption)) as client:
            for _ in range(30):
                client.submit(bid())
            assert booked(client) == 30
            assert client.fingerprint == (venue.fingerprint if encryption is ALWAYS else None)
        assert path.connections == 1


def changed(record: bytes, place: int) -> bytes:
    return record[:place] + bytes([record[place] ^ 1]) + record[place + 1 :]


def test_a_changed_byte_of_an_order_ends_the_connection_and_books_nothing(venue: Venue) -> None:
    # A record has a header of 5 bytes, and ends with its kind and a tag. A longer length only makes
    # the node wait for more.
    size = 5 + len(m.SCHEMA.frame(bid())) + 1 + 16
    for place in [0, 1, 2, *range(5, size, 7), size - 1]:
        with relay(venue.address) as path:
            client = gavel.Client(path.address, venue.options(keepalive_s=30))
            # After this answer, the client has nothing left to send.
            assert booked(client) == 0

            def change(record: bytes, place: int = place) -> bytes:
                # No later connection gets through, so the order is not sent again.
                path.to_node = lambda _: b""
                assert len(record) == size
                return changed(record, place)

            path.to_node = change
            request = client.submit(bid())
            assert any(isinstance(it, gavel.Disconnected) for it in client.events(10)), place
            client.close(0)
            assert request.answer is None
    with gavel.Client(venue.address, venue.options()) as client:
        assert booked(client) == 0


def test_a_changed_report_is_fetched_again_on_a_new_connection(venue: Venue) -> None:
    with relay(venue.address) as path, gavel.Client(path.address, venue.options()) as client:

        def change(record: bytes) -> bytes:
            path.to_client = bytes
            return changed(record, len(record) // 2)

        path.to_client = change
        assert client.request(bid(7)).leaves_qty == booked(client) == 7
        reasons = [it.reason for it in client.events(0) if isinstance(it, gavel.Disconnected)]
        assert [reason.split(":")[0] for reason in reasons] == ["TLS has failed"]


def test_a_keyed_session_follows_a_killed_and_a_paused_primary(tmp_path: Path) -> None:
    key, public = tmp_path / "desk.key", tmp_path / "desk.pub"
    public.write_text(venues.run("gaveld", "--make-key", key))
    with venues.cluster(tmp_path) as cluster:
        for words in ["firm add a --accounts 1", f"key add a --firm a --public-key {public}"]:
            venues.run("gavel", "venue", *words.split(), "--admin", cluster.all("admin"))
        # With so long a silence allowed, only a probe finds the successor of a paused primary.
        options = gavel.Options(key=gavel.Key.read(key), encryption=ALWAYS, keepalive_s=60)
        with gavel.Client(cluster.all("order"), options) as client:
            first = client.fingerprint
            for how in (signal.SIGKILL, signal.SIGSTOP):
                venues.eventually(cluster.is_whole, "all nodes to be ready")
                pid = cluster.pid(venues.eventually(lambda: client.address, "a session"))
                os.kill(pid, how)
                try:
                    order = GVL1.order(gavel.Side.BUY, 1, 1, account=1)
                    client.request(order, venues.PATIENCE_S)
                finally:
                    if how is signal.SIGSTOP:
                        os.kill(pid, signal.SIGCONT)
            assert booked(client) == 2
            assert client.fingerprint == first is not None


def test_the_module_takes_the_settings(venue: Venue) -> None:
    def module(*words: str) -> "subprocess.CompletedProcess[str]":
        line = [sys.executable, "-m", "gavel", venue.address, "--key", str(venue.key_file), *words]
        return subprocess.run(line, capture_output=True, text=True)

    assert "TLS" not in module("--plaintext").stdout
    done = module("--tls", "--fingerprint", f"{OTHER},{venue.fingerprint}")
    assert (done.returncode, venue.fingerprint in done.stdout) == (0, True)
    for wrong, words in [("--tls", "64 hex digits"), ("--plaintext", "cannot check")]:
        done = module(wrong, "--fingerprint", OTHER[wrong == "--tls" :])
        assert (done.returncode, words in done.stderr) == (2, True)
    assert not venue.venue_file.exists()


def first_bytes(peer: str, **options: Any) -> tuple[Connector, Dial, bytes]:
    """What a connector without sockets sends when a name has led it to this IP address."""
    connector = Connector([gavel.Address("venue", 1)], uuid.uuid4(), gavel.Options(**options))
    connector.step(Now(0, 1))
    dial = connector.actions.pop()
    assert isinstance(dial, Dial)
    connector.on_open(Now(0, 1), dial.link, gavel.Address(peer, 1))
    connector.step(Now(0, 1))
    return connector, dial, b"".join(it.payload for it in connector.actions if isinstance(it, Send))


def test_every_address_but_loopback_gets_tls_unasked() -> None:
    key = gavel.Key(bytes(32))
    for peer in ("127.0.0.1", "127.8.8.8", "::1", "::ffff:127.0.0.1"):
        assert first_bytes(peer, key=key)[2] == b"\0"
    for peer in ("192.0.2.1", "2001:db8::1", "fe80::1%eth0", "venue"):
        assert first_bytes(peer, key=key)[2].startswith(b"\x16\x03")
        assert first_bytes(peer, key=key, encryption=PLAINTEXT)[2] == b"\0"


def test_a_given_fingerprint_is_checked_on_loopback_too() -> None:
    assert first_bytes("127.0.0.1", fingerprints=OTHER)[2][:1] == b"\x16"


def test_a_venue_that_is_added_to_the_file_is_trusted_without_a_restart(tmp_path: Path) -> None:
    (tmp_path / "key").write_text(OTHER)
    trust = Trust((), gavel.Key.read(tmp_path / "key"))
    trust.remember(bytes(32))
    assert not trust.accepts(bytes.fromhex(OTHER))
    (tmp_path / "key.venue").write_text(OTHER)
    assert trust.accepts(bytes.fromhex(OTHER))


def test_only_x25519_is_offered_whatever_the_host_prefers() -> None:
    # The extension supported_groups, its two lengths, and the group.
    assert bytes.fromhex("000a 0004 0002 001d") in first_bytes("192.0.2.1")[2]


def test_a_repeated_challenge_is_ignored() -> None:
    session = Session(uuid.uuid4(), gavel.Options(key=gavel.Key(bytes(32))))
    session.on_connected(Now(0, 1), gavel.Address("venue", 1))
    for _ in range(2):
        session.on_message(Now(0, 1), m.Challenge(nonce=bytes(32)))
    assert isinstance(m.SCHEMA.take(session.out), m.Negotiate)
    assert not session.out


def test_a_node_without_tls_is_named_and_the_client_does_not_fall_back() -> None:
    connector, dial, hello = first_bytes("192.0.2.1")
    assert len(hello) == 5 + int.from_bytes(hello[3:5], "big"), "no Negotiate follows"
    connector.actions.clear()
    connector.on_bytes(Now(0, 1), dial.link, m.SCHEMA.frame(m.Challenge(nonce=bytes(32))))
    connector.on_lost(Now(0, 1), dial.link, "closed")
    connector.step(Now(60, 1))
    assert "no room, or no TLS" in str(connector.stopped)
    assert not any(isinstance(action, Send) for action in connector.actions)


@pytest.mark.skipif(not shutil.which("openssl"), reason="SKIPPED: openssl is not installed")
@pytest.mark.parametrize("cuts", [False, True], ids=["whole", "cut"])
def test_openssl_updates_its_key_and_the_nodes_between_orders(
    tmp_path: Path, venue: Venue, cuts: bool
) -> None:
    session, unread = Session(uuid.uuid4(), venue.options()), bytearray()
    session.venue = bytes.fromhex(venue.fingerprint)
    log, pipe = tmp_path / "messages", subprocess.PIPE
    with relay(venue.address) as path:
        path.cuts = cuts
        line = f"openssl s_client -quiet -no_ign_eof -msg -msgfile {log} -connect {path.address}"
        with subprocess.Popen(
            line.split(), stdin=pipe, stdout=pipe, stderr=pipe, bufsize=0
        ) as tool:
            assert tool.stdin
            assert tool.stdout
            assert tool.stderr
            session.on_connected(now(), gavel.Address.parse(path.address))
            # The command k updates the client's key, and K asks the node to update its own too.
            for command in [b"k\n", b"K\n"] * 5 + [b""]:
                while session.state is not State.ESTABLISHED or session.pending:
                    session.on_timer(now())
                    tool.stdin.write(session.out)
                    session.out.clear()
                    received = tool.stdout.read(1 << 16)
                    assert received, tool.stderr.read()
                    unread += received
                    while message := m.SCHEMA.take(unread):
                        session.on_message(now(), message)
                if command:
                    tool.stdin.write(command)
                    assert b"KEYUPDATE\n" in iter(tool.stderr.readline, b"")
                    session.submit(bid())
    updates = [entry[:3] for entry in log.read_text().splitlines() if "KeyUpdate" in entry]
    assert (updates.count(">>>"), updates.count("<<<")) == (10, 5)
    with gavel.Client(venue.address, venue.options()) as client:
        assert booked(client) == 10
