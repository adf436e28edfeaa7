"""The preflight checks. Each filter yields problems as sentences that say what to do."""

import hashlib
import ipaddress
import re
import time
from pathlib import Path

NODE_ID_MAX = 31
# Room for one package, packed and unpacked.
SYSTEM_FREE_MIB_MIN = 512
# The controller is often a laptop, so this comparison finds only gross errors.
CONTROLLER_SKEW_S_MAX = 5
SHARED_SECRETS = ["cluster.key", "admin.token", "metrics.token", "ca.crt", "probe.key", "keys.toml"]
FIX_SECRETS = ["gateway.key", "gateway.pub", "gateway.token"]


def is_host_address(endpoint):
    try:
        return not ipaddress.ip_address(endpoint.rpartition(":")[0].strip("[]")).is_unspecified
    except ValueError:
        return False


def inventory_problems(members):
    for at, member in enumerate(members):
        host = member["host"]
        if not 1 <= (member["id"] or 0) <= NODE_ID_MAX:
            yield f"{host} needs a gavel_node_id from 1 to {NODE_ID_MAX}."
        if not all(is_host_address(member[key]) for key in ["address", "orders", "admin"]):
            yield f"{host} needs IP addresses, not names. Set gavel_address."
        for other in members[:at]:
            for key, variable in [("id", "gavel_node_id"), ("address", "gavel_address")]:
                if other[key] == member[key]:
                    yield f"{other['host']} and {host} have the same {variable}. Give each its own."
    if len({member["cluster"] for member in members}) > 1:
        yield "The hosts differ in gavel_cluster_name. Use one inventory for each cluster."
    if sum(member["role"] == "voter" for member in members) < 3:
        yield "Fewer than three nodes would vote, so any restart would stop trading. Add a node."


def feed_problems(feed):
    if feed.get("enabled") and not feed.get("networks"):
        yield (
            "The feed would give snapshots and lost messages to no subscriber. List the members' "
            "networks in gavel_node_config.feed.networks."
        )


def secret_problems(folder, hosts, has_fix=False):
    own = [f"{host}.{kind}" for host in hosts for kind in ["crt", "key"]]
    names = SHARED_SECRETS + [f"hosts/{name}" for name in own]
    names += [f"fix/{name}" for name in FIX_SECRETS + own if has_fix]
    paths = {name: Path(folder, name).expanduser() for name in names}
    missing = [name for name, path in paths.items() if not (path.is_file() and path.stat().st_size)]
    if missing:
        yield (
            f"{folder} lacks {', '.join(missing)}. Restore it from your copy, or run secrets.yml "
            "for a new cluster, host or FIX gateway."
        )


def package_problems(package):
    path = Path(package).expanduser()
    named = re.fullmatch(r"gavel_[^_]+_[^_]+\.deb", path.name)
    if not (named and path.is_absolute() and path.is_file()):
        yield (
            f"gavel_package is '{package}'. Set it to the absolute path of a "
            "gavel_VERSION_ARCH.deb from `cargo xtask package`."
        )
        return
    sums = path.with_name("SHA256SUMS")
    listed = sums.read_text(encoding="utf-8-sig") if sums.exists() else ""
    if path.name in listed and hashlib.sha256(path.read_bytes()).hexdigest() not in listed:
        yield f"{path} does not match {sums}. Copy the package again."


def resource_problems(host, data_dir, free_mib_min, clock_offset_ms_max):
    disks = [(path, free, SYSTEM_FREE_MIB_MIN) for path, free in host["system_free_mib"].items()]
    for path, free, needed in [(data_dir, host["data_free_mib"], int(free_mib_min)), *disks]:
        if free < needed:
            yield f"{path} has {free} MiB free and needs {needed}. Free space or enlarge the disk."
    # Both are lower bounds, so a slow connection cannot cause a false alarm.
    for way, seconds in [("behind", host["behind_s"]), ("ahead of", host["time"] - time.time())]:
        if seconds > CONTROLLER_SKEW_S_MAX:
            yield (
                f"The clock is {seconds:.0f} s {way} the controller's. Run time-sync.yml, or "
                "correct the controller's clock."
            )
    if host["chrony_offset_ms"] > float(clock_offset_ms_max):
        yield f"chrony finds the clock {host['chrony_offset_ms']:.0f} ms off. Run time-sync.yml."


def identity_problems(host, member, data_dir):
    for key, wanted, variable in [
        ("cluster", member["cluster"], "gavel_cluster_name"),
        ("id", member["id"], "gavel_node_id"),
        ("data_dir", data_dir, "gavel_data_dir"),
    ]:
        found = host["configured"].get(key)
        if found and found != wanted:
            yield f"{variable} is {wanted}, but this host's log has {found}. Correct the inventory."
    for address, error in host["bind_errors"].items():
        if error == "EADDRNOTAVAIL":
            yield f"{address} is not an address of this host. Correct gavel_address."
        elif error and not host["running"] and not host["configured"]:
            yield f"{address} is not free ({error}). Stop what uses it, or set another port."


def membership_problems(host, members, target):
    """Compares the inventory with the primary's list of members, except for the host `target`."""
    status = host["status"]
    if status.get("role") != "leader" or not status.get("members"):
        return
    actual = {each["node"]: each for each in status["members"] if each["state"] != "removed"}
    for member in members:
        name, found = member["host"], actual.pop(member["id"], None)
        # A witness serves no clients, so the primary lists no order address for it.
        keys = ["address", "role"] if member["role"] == "witness" else ["address", "orders", "role"]
        if found and any(found[key] != member[key] for key in keys):
            orders = f" with orders at {found['orders']}" if found["orders"] else ""
            yield (
                f"{name} is a {found['role']} at {found['address']}{orders}. Correct the "
                "inventory, or remove the node and add it again."
            )
        elif not found and name != target and member["role"] == "voter":
            yield f"{name} is not a member. Run add-node.yml, or delete it from the inventory."
    for node in actual:
        yield f"Node {node} is a member but not in the inventory. List it and run remove-node.yml."


def key_problems(host, key):
    if not re.fullmatch(r"[0-9a-fA-F]{64}", re.sub(r"(?m)^\s*#.*", "", key).strip()):
        yield "cluster.key does not hold 64 hexadecimal digits. Restore it from your copy."
    present = host["files"].get("/etc/gavel/cluster.key")
    wanted = hashlib.sha256(key.encode()).hexdigest()
    if host["running"] and present and present["sha256"] != wanted:
        yield (
            "cluster.key differs from the running node's, and nodes with different keys cannot "
            "connect. Restore it from your copy; to change it, run rotate-cluster-key.yml."
        )


def tls_problems(host, identity_digest):
    if identity_digest and host["identity_digest"] not in ["", identity_digest]:
        yield (
            "identity.pem differs from the one in this host's data directory, and firms trust only "
            "one. If the host's is right, delete the file among the secrets: it is fetched again."
        )


def alertmanager_problems(config):
    receivers = config.get("receivers", []) if isinstance(config, dict) else []
    notifies = any(key.endswith("_configs") and it[key] for it in receivers for key in it)
    if not notifies and config != "none":
        yield (
            "Alertmanager would send no notification. Give gavel_monitoring_alertmanager a "
            "configuration with a receiver, or the value `none`, and run monitoring.yml."
        )


def version_problems(host, version, is_rollback):
    kept = [package["version"] for package in host["packages"]]
    if is_rollback and version not in kept:
        yield f"{host['version']} is installed. Set gavel_rollback_to to one of: {', '.join(kept)}"
    elif not is_rollback and host["is_downgrade"]:
        yield (
            f"gavel_package is {version}, older than the installed {host['version']}. Correct it, "
            "or run rollback.yml."
        )


class FilterModule:
    def filters(self):
        checks = [inventory_problems, secret_problems, package_problems, resource_problems]
        checks += [identity_problems, membership_problems, key_problems, version_problems]
        checks += [feed_problems, tls_problems, alertmanager_problems]
        return {f"gavel_{check.__name__}": check for check in checks}
