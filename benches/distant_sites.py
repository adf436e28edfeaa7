"""Sites behind a slow link, on one machine. It needs root.

Each site is a network namespace with a TUN device. A process carries the IP packets between the
devices and delays each, so the kernel needs no netem.
"""

import argparse
import contextlib
import fcntl
import multiprocessing
import os
import select
import socket
import struct
import subprocess
import sys
import time
from collections import deque
from pathlib import Path

from rig import Rig, until

INSIDE = "GAVEL_FIRST_SITE"
TUNSETIFF, IFF_TUN_NO_PI = 0x400454CA, 0x1001
MTU_BYTES = 9_000
DESTINATION = slice(16, 20)


def enter_first_site() -> None:
    """Starts this program again in a network namespace of its own, unless that is done."""
    if INSIDE not in os.environ:
        os.environ[INSIDE] = "yes"
        os.execvp("unshare", ["unshare", "--net", sys.executable, *sys.argv])


def host(site: int) -> str:
    return f"198.18.0.{site + 1}"


def open_tun(name: str) -> int:
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN_NO_PI))
    return device


def carry(devices: dict[bytes, int], delay_s: float) -> None:
    """Passes each packet to the device of its destination, after the delay."""
    flying: deque[tuple[float, bytes]] = deque()
    while True:
        timeout = max(0.0, flying[0][0] - time.monotonic()) if flying else None
        for source in select.select(list(devices.values()), [], [], timeout)[0]:
            flying.append((time.monotonic() + delay_s, os.read(source, MTU_BYTES)))
        while flying and flying[0][0] <= time.monotonic():
            _, packet = flying.popleft()
            if packet[DESTINATION] in devices:
                os.write(devices[packet[DESTINATION]], packet)


class Sites(Rig):
    """The sites and their link. This process is at site 0; `stack` ends all that is started."""

    def __init__(self, args: argparse.Namespace, stack: contextlib.ExitStack, count: int) -> None:
        super().__init__(args, stack)
        # For each site, the words that run a command there.
        self.at: list[list[str]] = []
        devices = {socket.inet_aton(host(site)): self.add(site) for site in range(count)}
        link = (devices, args.delay_ms / 1_000)
        self.link = multiprocessing.get_context("fork").Process(target=carry, args=link)
        self.link.start()
        stack.callback(self.link.kill)

    def add(self, site: int) -> int:
        name = f"site{site}"
        device = open_tun(name)
        self.at.append([])
        if site > 0:
            keeper = str(self.spawn(["unshare", "--net", "sleep", "infinity"]).pid)
            namespace = Path(f"/proc/{keeper}/ns/net")
            until("the site exists", lambda: not namespace.samefile("/proc/self/ns/net"))
            subprocess.run(["ip", "link", "set", name, "netns", keeper], check=True)
            self.at[site] = ["nsenter", f"--net={namespace}"]
        script = f"link set lo up\naddress add {host(site)}/24 dev {name}\n"
        script += f"link set {name} up mtu {MTU_BYTES} txqueuelen 10000\n"
        subprocess.run([*self.at[site], "ip", "-batch", "-"], input=script, text=True, check=True)
        return device
