"""Does once what QEMU's igb leaves out: masks the interrupt of queue 0.

A real card masks an interrupt when it raises it, until the driver unmasks it. A driver whose queue
is polled never does, so the card falls silent. QEMU's card does not mask, and interrupts for each
packet whatever the driver does. After this program, it interrupts only if the driver unmasks.
Source: Intel's datasheet of the 82576, on the registers EIAM, EIMS and EIMC.
"""

import mmap

EIMC = 0x1528
QUEUE_0 = 1 << 1

with (
    open("/sys/class/net/eth0/device/resource0", "r+b") as file,
    mmap.mmap(file.fileno(), 0x2000) as registers,
    memoryview(registers) as view,
    view.cast("I") as words,
):
    words[EIMC // 4] = QUEUE_0
