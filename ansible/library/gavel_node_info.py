"""Reads everything that the preflight checks need from a host, in one call."""

import errno
import glob
import hashlib
import json
import os
import shutil
import socket
import time
import tomllib
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = """
module: gavel_node_info
short_description: Read the state of a Gavel host
description: Reports package, service, files, disks, addresses and clock. Changes nothing.
author: The Gavel project
options:
  data_dir: {description: The data directory., type: path, required: true}
  package_dir: {description: Where packages are kept., type: path, required: true}
  version: {description: The version about to be installed., type: str, default: ""}
  listen: {description: Each IP:PORT of the node., type: list, elements: str, required: true}
  sent_at: {description: The controller's time in Unix seconds., type: float, required: true}
"""


def package(module):
    query = ["dpkg-query", "--show", "--showformat=${db:Status-Status} ${Version}", "gavel"]
    state, _, version = module.run_command(query)[1].partition(" ")
    version, wanted = version if state == "installed" else "", module.params["version"]
    compare = ["dpkg", "--compare-versions", wanted, "lt", version]
    kept = sorted(glob.glob(module.params["package_dir"] + "/gavel_*_*.deb"), key=os.path.getmtime)
    return {
        "version": version,
        "is_downgrade": bool(wanted and version) and module.run_command(compare)[0] == 0,
        "packages": [{"version": Path(path).name.split("_")[1], "path": path} for path in kept],
    }


def process(module, name):
    """Whether a unit runs, and, if it has a process, with which program and settings."""
    shown = module.run_command(["systemctl", "show", name, "--property=MainPID,ActiveState"])[1]
    unit = dict(line.split("=", 1) for line in shown.splitlines())
    try:
        program = os.readlink(f"/proc/{unit['MainPID']}/exe")
        environment = Path(f"/proc/{unit['MainPID']}/environ").read_text().split("\0")
    except (FileNotFoundError, ProcessLookupError):
        return {"running": False}
    variables = dict(entry.split("=", 1) for entry in environment if "=" in entry)
    return {
        "running": unit["ActiveState"] == "active",
        "program_replaced": program.endswith(" (deleted)"),
        "settings_digest": variables.get("GAVEL_SETTINGS_DIGEST", ""),
    }


def service(module):
    node = process(module, "gavel")
    ask = ["gavel", "cluster", "status", module.params["data_dir"], "--json"]
    answer = module.run_command(ask)[1] if "settings_digest" in node else ""
    return node | {"status": json.loads(answer or "{}").get("nodes", [{}])[0]}


def gateway(module):
    is_enabled = os.path.islink("/etc/systemd/system/multi-user.target.wants/gavel-fix.service")
    return process(module, "gavel-fix") | {"enabled": is_enabled}


def configured():
    """The identity of the node that is on this host now; empty if it has no log."""
    try:
        config = tomllib.loads(Path("/etc/gavel/gavel.toml").read_text(encoding="utf-8-sig"))
    except (FileNotFoundError, ValueError):
        return {}
    cluster, data_dir = config.get("cluster", {}), config.get("node", {}).get("data_dir", "")
    if not Path(data_dir, "meta").exists():
        return {}
    return {"cluster": cluster.get("name"), "id": cluster.get("node"), "data_dir": data_dir}


def files():
    paths = [*Path("/etc/gavel").glob("*"), *Path("/etc/systemd/system/gavel.service.d").glob("*")]
    return {
        str(path): {
            "sha256": hashlib.sha256(path.read_bytes()).hexdigest(),
            "mode": f"{path.stat().st_mode & 0o7777:04o}",
            "owner": owner(path),
        }
        for path in paths
        if path.is_file()
    }


def identity_digest(data_dir):
    path = Path(data_dir, "identity.pem")
    return hashlib.sha256(path.read_bytes().strip()).hexdigest() if path.is_file() else ""


def owner(path):
    try:
        return path.owner()
    except KeyError:
        return str(path.stat().st_uid)


def free_mib(path):
    existing = next(folder for folder in [Path(path), *Path(path).parents] if folder.exists())
    return shutil.disk_usage(existing).free >> 20


def bind_error(address):
    host, _, port = address.rpartition(":")
    with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((host.strip("[]"), int(port)))
        except OSError as error:
            return errno.errorcode.get(error.errno or 0, str(error))
    return ""


def chrony_offset_ms(module):
    """How far chrony knows the clock to be off; 0 without chrony."""
    if not shutil.which("chronyc"):
        return 0
    status, tracking, _ = module.run_command(["chronyc", "-c", "tracking"])
    return 0 if status else abs(float(tracking.split(",")[4])) * 1000


def main():
    module = AnsibleModule(
        argument_spec={
            "data_dir": {"type": "path", "required": True},
            "package_dir": {"type": "path", "required": True},
            "version": {"type": "str", "default": ""},
            "listen": {"type": "list", "elements": "str", "required": True},
            "sent_at": {"type": "float", "required": True},
        },
        supports_check_mode=True,
    )
    params = module.params
    module.exit_json(
        behind_s=params["sent_at"] - time.time(),
        **package(module),
        **service(module),
        gateway=gateway(module),
        configured=configured(),
        files=files(),
        identity_digest=identity_digest(params["data_dir"]),
        loader_enabled=os.path.islink("/etc/systemd/system/gavel.service.wants/gavel-xdp.service"),
        kernel=os.uname().release.partition("-")[0],
        has_data_dir=os.path.isdir(params["data_dir"]),
        data_free_mib=free_mib(params["data_dir"]),
        system_free_mib={path: free_mib(path) for path in ["/usr", params["package_dir"]]},
        bind_errors={address: bind_error(address) for address in params["listen"]},
        chrony_offset_ms=chrony_offset_ms(module),
        time=time.time(),
    )


if __name__ == "__main__":
    main()
