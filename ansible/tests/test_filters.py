"""The filter plugins, without hosts."""

import tempfile
import time
import tomllib
import unittest
from pathlib import Path

from filter_plugins import gavel_config as config
from filter_plugins import gavel_preflight as preflight

PORTS = {"replication": 9020, "orders": 9010, "admin": 8080}


def members(**third):
    hosts = {f"h{n}": {"ansible_host": f"192.0.2.{n}", "gavel_node_id": n} for n in [1, 2, 3]}
    hosts["h3"].update(third)
    return config.members(list(hosts), hosts, PORTS)


class Filters(unittest.TestCase):
    def expect(self, problems, phrase):
        problems = list(problems)
        self.assertEqual(len(problems), 1 if phrase else 0, problems)
        self.assertIn(phrase, "".join(problems))

    def test_any_text_stays_text_in_toml(self):
        text = 'a"\n[x]\\ \x7f\x00 é 😀'
        document = {"cluster": {text: [{"a": True}]}, "symbol": [{"name": text}], "name": text}
        self.assertEqual(tomllib.loads(config.to_toml(document)), document)

    def test_a_key_saved_on_windows_is_the_same_key(self):
        self.assertEqual(config.clean("\ufeff# key\r\nabc\r\n\r\n"), config.clean("# key\nabc"))

    def test_a_repeated_change_of_the_key_keeps_the_old_one(self):
        old, new, third = (digit * 64 + "\n" for digit in "abc")
        self.assertEqual(config.with_old_key(new, "# old\n" + old), old + new)
        self.assertEqual(config.with_old_key(new, old + new), old + new)
        self.assertEqual(config.with_old_key(new, new), new)
        self.assertRaises(ValueError, config.with_old_key, third, old + new)

    def test_alertmanager_needs_a_receiver_that_notifies_or_the_choice_of_none(self):
        paging = {"receivers": [{"name": "a"}, {"name": "b", "email_configs": [{"to": "b@c"}]}]}
        for given in [paging, "none"]:
            self.expect(preflight.alertmanager_problems(given), "")
        for silent in [{}, None, {"receivers": [{"name": "none", "email_configs": []}]}]:
            self.expect(preflight.alertmanager_problems(silent), "no notification")

    def test_the_kept_identity_must_be_that_of_each_host_that_has_one(self):
        for found, kept in [("a", "a"), ("", "a"), ("a", "")]:
            self.expect(preflight.tls_problems({"identity_digest": found}, kept), "")
        self.expect(preflight.tls_problems({"identity_digest": "a"}, "b"), "differs")

    def test_inventory_mistakes(self):
        for third, phrase in [
            ({"gavel_node_id": "3", "gavel_address": "2001:db8::3"}, ""),
            ({"gavel_node_id": 32}, "from 1 to 31"),
            ({"gavel_node_id": 1}, "same gavel_node_id"),
            ({"ansible_host": "192.0.2.1"}, "same gavel_address"),
            ({"ansible_host": "h3.example.com"}, "needs IP addresses"),
            ({"gavel_orders_address": "0.0.0.0"}, "needs IP addresses"),
            ({"gavel_cluster_name": "other"}, "differ in gavel_cluster_name"),
            ({"gavel_role": "learner"}, "Fewer than three"),
        ]:
            self.expect(preflight.inventory_problems(members(**third)), phrase)

    def test_the_feed_gets_each_host_s_addresses_and_needs_networks(self):
        third = members(gavel_orders_address="198.51.100.3", gavel_feed_address_b="203.0.113.3")[2]
        self.assertEqual(config.feed_addresses({"enabled": False}, third), {})
        feed = config.feed_addresses({"enabled": True}, third)["feed"]
        self.assertEqual(
            (feed["glimpse"], feed["interface_b"]), ("198.51.100.3:9033", "203.0.113.3")
        )
        self.expect(preflight.feed_problems({"enabled": True}), "feed.networks")
        self.expect(preflight.feed_problems({"enabled": True, "networks": ["192.0.2.0/24"]}), "")

    def test_the_gateway_s_secrets_are_needed_only_with_it(self):
        with tempfile.TemporaryDirectory() as folder:
            for name in preflight.SHARED_SECRETS:
                Path(folder, name).write_text("secret")
            self.expect(preflight.secret_problems(folder, []), "")
            self.expect(preflight.secret_problems(folder, [], True), "lacks fix/gateway.key")

    def test_disks_and_clocks(self):
        fit = {"data_free_mib": 10, "system_free_mib": {}, "chrony_offset_ms": 0}
        slow_connection = {"behind_s": -60, "time": time.time() - 60}
        for change, phrase in [
            ({}, ""),
            ({"data_free_mib": 9}, "/d has 9 MiB free"),
            ({"system_free_mib": {"/usr": 1}}, "/usr has 1 MiB free"),
            ({"behind_s": 60}, "60 s behind"),
            ({"time": time.time() + 600}, "ahead of"),
            ({"chrony_offset_ms": 101}, "101 ms off"),
        ]:
            host = fit | slow_connection | change
            self.expect(preflight.resource_problems(host, "/d", 10, 100), phrase)

    def test_addresses_that_cannot_be_bound(self):
        for error, running, phrase in [
            ("EADDRINUSE", True, ""),
            ("EADDRINUSE", False, "is not free"),
            ("EADDRNOTAVAIL", True, "not an address of this host"),
        ]:
            host = {"configured": {}, "running": running, "bind_errors": {"192.0.2.1:1": error}}
            self.expect(preflight.identity_problems(host, members()[0], "/d"), phrase)

    def test_an_inventory_that_differs_from_the_cluster(self):
        actual = [member | {"node": member["id"], "state": "active"} for member in members()]
        host = {"status": {"role": "leader", "members": actual}}
        for listed, phrase in [
            (members(), ""),
            (members()[:2], "Node 3 is a member but not in the inventory"),
            (members(ansible_host="192.0.2.9"), "h3 is a voter at 192.0.2.3:9020"),
        ]:
            self.expect(preflight.membership_problems(host, listed, ""), phrase)

    def test_a_missing_damaged_or_older_package(self):
        with tempfile.TemporaryDirectory() as folder:
            package = Path(folder, "gavel_1_amd64.deb")
            self.expect(preflight.package_problems(package), "absolute path")
            package.touch()
            self.expect(preflight.package_problems(package), "")
            Path(folder, "SHA256SUMS").write_text(f"{'0' * 64}  {package.name}\n")
            self.expect(preflight.package_problems(package), "does not match")
        host = {"version": "2", "is_downgrade": True, "packages": [{"version": "1"}]}
        self.expect(preflight.version_problems(host, "1", False), "run rollback.yml")
        self.expect(preflight.version_problems(host, "1", True), "")
