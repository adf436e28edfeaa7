"""Filters that turn the inventory into a node's files."""

import hashlib
import json
import re
from collections.abc import Mapping

FEED_PORTS = {"rerequest": 9032, "glimpse": 9033, "wide_rerequest": 9036, "wide_glimpse": 9037}


def endpoint(address, port):
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


def members(hosts, hostvars, ports):
    """Each host's id, role and addresses."""
    found = []
    for host in hosts:
        own = hostvars[host]
        address = str(own.get("gavel_address", own.get("ansible_host", host)))
        admin_ip = own.get("gavel_admin_address", address)
        orders_ip = own.get("gavel_orders_address", address)
        feed_ip = own.get("gavel_feed_address", orders_ip)
        node = str(own.get("gavel_node_id"))
        found.append(
            {
                "host": host,
                "cluster": own.get("gavel_cluster_name"),
                "id": int(node) if node.isdecimal() else None,
                "role": own.get("gavel_role", "voter"),
                "address": endpoint(address, ports["replication"]),
                "orders": endpoint(orders_ip, ports["orders"]),
                "admin": endpoint(admin_ip, ports["admin"]),
                "admin_ip": admin_ip,
                "fix_ip": own.get("gavel_fix_address", orders_ip),
                "feed_ip": feed_ip,
                "feed_ip_b": own.get("gavel_feed_address_b", feed_ip),
            }
        )
    return found


def peers(all_members, host):
    """A host's `cluster.peers`. Voters found the cluster; other members are added by command."""
    listed = [each for each in all_members if each["role"] == "voter" or each["host"] == host]
    listed.sort(key=lambda member: member["id"])
    return [{key: member[key] for key in ["id", "address", "orders"]} for member in listed]


def feed_addresses(feed, member):
    """The keys of `[feed]` that differ between hosts; nothing if the feed is off."""
    if not feed.get("enabled"):
        return {}
    servers = {key: endpoint(member["feed_ip"], port) for key, port in FEED_PORTS.items()}
    return {"feed": {"interface": member["feed_ip"], "interface_b": member["feed_ip_b"]} | servers}


def directory_nodes(hosts, hostvars, client_port, peer_port):
    """Each directory host's id and addresses, in the form that `peers` takes."""
    found = []
    for host in hosts:
        own = hostvars[host]
        address = str(own.get("gavel_directory_address", own.get("ansible_host", host)))
        node = str(own.get("gavel_directory_node_id"))
        found.append(
            {
                "host": host,
                "id": int(node) if node.isdecimal() else None,
                "role": "voter",
                "ip": address,
                "address": endpoint(address, peer_port),
                "orders": endpoint(address, client_port),
            }
        )
    return found


def directory_logins(users, folder):
    """`directory_server.users`: a user without a certificate has a password file in `folder`."""
    return [
        {"name": user["name"], "role": user["role"]}
        | ({} if user.get("certificate") else {"token_file": f"{folder}/{user['name']}.token"})
        for user in users
    ]


def directory_wanted(nodes, logins):
    """The arguments of the directory's secrets.sh."""
    return [f"host={node['host']}={node['ip']}" for node in nodes] + [
        f"{'password' if 'token_file' in user else 'certificate'}={user['name']}" for user in logins
    ]


def toml_value(value):
    if isinstance(value, Mapping):
        return "{ " + ", ".join(toml_pairs(value)) + " }"
    if isinstance(value, list):
        return "[" + ", ".join(toml_value(each) for each in value) + "]"
    return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")


def toml_key(key):
    return key if re.fullmatch(r"[A-Za-z0-9_-]+", key) else toml_value(key)


def toml_pairs(table):
    return [f"{toml_key(key)} = {toml_value(value)}" for key, value in table.items()]


def to_toml(document):
    """Mappings become [sections], lists of mappings [[sections]]."""
    top, sections = ["# Managed by Ansible."], []
    for key, value in document.items():
        if isinstance(value, Mapping):
            sections += ["", f"[{toml_key(key)}]", *toml_pairs(value)]
        elif isinstance(value, list) and value and isinstance(value[0], Mapping):
            for table in value:
                sections += ["", f"[[{toml_key(key)}]]", *toml_pairs(table)]
        else:
            top += toml_pairs({key: value})
    return "\n".join(top + sections) + "\n"


def clean(text):
    """A secret's text without a byte-order mark, with Unix line ends and one final newline."""
    return text.lstrip("\ufeff").replace("\r\n", "\n").strip() + "\n"


def with_old_key(new, present):
    """The text of a key file that holds `new`, after the key of `present` that it replaces."""

    def keys(text):
        return re.findall(r"(?m)^\s*([0-9a-f]{64})\s*$", clean(text).lower())

    if len(keys(new)) != 1:
        raise ValueError("cluster.key must hold one key of 64 hexadecimal digits.")
    old = [key for key in keys(present) if key not in keys(new)]
    if len(old) > 1:
        raise ValueError("The node has two other keys. Finish the last change of the key first.")
    return "".join(f"{key}\n" for key in old) + new


def outdated(wanted, present, owner, mode):
    """The paths of `wanted` (path: text) that differ on the host. Saves two calls for each file."""

    def state(text):
        return {"sha256": hashlib.sha256(text.encode()).hexdigest(), "mode": mode, "owner": owner}

    return [path for path, text in wanted.items() if text and present.get(path) != state(text)]


class FilterModule:
    def filters(self):
        functions = [endpoint, members, peers, to_toml, clean, with_old_key, outdated]
        functions += [directory_nodes, directory_logins, directory_wanted, feed_addresses]
        return {f"gavel_{function.__name__}": function for function in functions}
