"""The gate between the steps of a playbook: all members ready, one primary, equal digests."""

import http.client
import json
import ssl
import time
from contextlib import closing
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule

DOCUMENTATION = """
module: gavel_health
short_description: Wait until a Gavel cluster is healthy
description: Runs on a member, asks every member's admin API, and returns the primary's host.
author: The Gavel project
options:
  members: {description: Members that must be ready., type: list, elements: dict, required: true}
  timeout_s: {description: How long to wait., type: int, required: true}
  data_dir: {description: If given, digests are compared through the node on it., type: path}
  whole_history: {description: No member may lack stored reports or trades., type: bool}
"""

POLL_INTERVAL_S = 0.2
REQUEST_TIMEOUT_S = 5
COMPARISON_TIMEOUT_S_MIN = 60


class AdminApi:
    def __init__(self):
        self.tls = ssl.create_default_context(cafile="/etc/gavel/ca.crt")
        token = Path("/etc/gavel/metrics.token").read_text().strip()
        self.credentials = {"Authorization": f"Bearer {token}"}

    def get(self, member, path):
        """Status and body. Probes also answer without a token, which differs during a rotation."""
        for headers in [self.credentials, {}]:
            connection = http.client.HTTPSConnection(
                member["admin"], timeout=REQUEST_TIMEOUT_S, context=self.tls
            )
            with closing(connection):
                connection.request("GET", path, headers=headers)
                response = connection.getresponse()
                status, body = response.status, response.read()
            if status != 401:
                break
        return status, json.loads(body or "{}")


def survey(api, members):
    """The primary's host, and what is wrong."""
    primaries, problems = [], []
    for member in members:
        host = member["host"]
        try:
            status, body = api.get(member, "/readyz")
            if status != 200:
                reasons = [f"{r['summary']} {r['action']}" for r in body.get("reasons", [])]
                problems.append(f"{host} is not ready: {' '.join(reasons) or status}")
            if api.get(member, "/primary")[0] == 200:
                primaries.append(host)
                status, body = api.get(member, "/admin/replication_status")
                if status == 200:
                    problems += peer_problems(body, members)
        except (OSError, ValueError, http.client.HTTPException) as error:
            problems.append(
                f"{host} does not answer on {member['admin']} ({error}). Read `journalctl -u "
                "gavel` there, then run start.yml, or replace-node.yml if its disk is lost."
            )
    if len(primaries) != 1:
        problems.append("No node is primary. A majority of the voters must run and be connected.")
    return next(iter(primaries), None), problems


def history_problems(api: AdminApi, members: list[dict[str, Any]]) -> list[str]:
    """What these members lack, of which another member may have the last copy."""
    problems = []
    for member in members:
        try:
            findings = api.get(member, "/admin/status")[1]["findings"]
        except (OSError, ValueError, KeyError, http.client.HTTPException) as error:
            problems.append(f"{member['host']} does not give its status ({error}).")
            continue
        problems += [
            f"{member['host']}: {finding['summary']} If the target's data is lost anyway, add "
            "-e gavel_accept_history_loss=true."
            for finding in findings
            if finding["code"] in ("history_fetching", "history_missing")
        ]
    return problems


def peer_problems(replication, members):
    peers = {peer["node"]: peer for peer in replication["peers"]}
    for member in members:
        if member["id"] == replication["node"]:
            continue
        peer = peers.get(member["id"], {})
        if not peer.get("reachable"):
            yield f"The primary does not reach {member['host']} on {member['address']}."
        elif peer.get("failed_duties"):
            causes = "; ".join(failed["cause"] for failed in peer["failed_duties"])
            yield f"{member['host']} fails a duty: {causes}. Run `gavel status` there."
        elif member["role"] == "voter" and not peer["voter"]:
            yield f"{member['host']} has no vote yet. Wait until it has caught up."


def compare_digests(module):
    wait = ["--wait", str(max(module.params["timeout_s"], COMPARISON_TIMEOUT_S_MIN))]
    command = ["gavel", "cluster", "verify", module.params["data_dir"], "--json", *wait]
    status, printed, message = module.run_command(command)
    if "unrecognized subcommand" in message:
        module.warn("Digests were not compared: this version has no `gavel cluster verify`.")
        return {}
    if status != 0:
        module.fail_json(
            msg="The members' digests are not confirmed equal. Run verify.yml again; if a node "
            f"still differs, run replace-node.yml for it. {printed}{message}"
        )
    return json.loads(printed)


def main():
    module = AnsibleModule(
        argument_spec={
            "members": {"type": "list", "elements": "dict", "required": True},
            "timeout_s": {"type": "int", "required": True},
            "data_dir": {"type": "path"},
            "whole_history": {"type": "bool"},
        },
        supports_check_mode=True,
    )
    try:
        api = AdminApi()
    except FileNotFoundError:
        module.fail_json(msg="Gavel is not deployed on this host. Run site.yml first.")
    deadline = time.monotonic() + module.params["timeout_s"]
    while True:
        primary, problems = survey(api, module.params["members"])
        if not problems and module.params["whole_history"]:
            problems = history_problems(api, module.params["members"])
        if not problems:
            break
        if time.monotonic() > deadline:
            module.fail_json(msg="\n".join(["The cluster is not healthy.", *problems]))
        time.sleep(POLL_INTERVAL_S)
    # A comparison adds a record to the log, which check mode must not do.
    compares = module.params["data_dir"] and not module.check_mode
    module.exit_json(primary=primary, verification=compare_digests(module) if compares else {})


if __name__ == "__main__":
    main()
