"""Checks an ITCH file of one instrument with two third-party readers, itch-book and meatpy.

    judge_itch.py FILE [SCRIPT BOOK]

itch-book counts unknown and duplicate order references; meatpy checks executions' time priority.
SCRIPT is a day's replay script, and BOOK the expected books. Every row of BOOK that SCRIPT refers
to must appear, in order, among the books that itch-book has built.
"""

import datetime
import pathlib
import subprocess
import sys
import tempfile

import itch_book
import itch_book.lobster
import meatpy.itch50

# The date is arbitrary, because ITCH has only times of day.
DAY = datetime.datetime(2012, 6, 21)
FAULTS = "unknown malformed pending_bytes rejected dup_ref clamped missing_ref crossed_books"


def lines(path: str) -> list[str]:
    """A text file's lines; it may be compressed with zstd."""
    text = subprocess.run(["zstd", "-dcf", path], check=True, capture_output=True, text=True)
    return text.stdout.splitlines()


def count_faults(path: str) -> tuple[str, dict[str, int]]:
    """The first instrument that has orders, and itch-book's counts."""
    feed = itch_book.Feed(path, date=DAY.date())
    names: dict[int, str] = {}
    locates: list[int] = []
    for batch in feed.batches(tables=("symbols", "messages"), rows=1 << 30):
        names.update(zip(batch.symbols["locate"], batch.symbols["symbol"], strict=True))
        locates.extend(batch.messages["locate"][:1])
    print(
        f"itch-book: {feed.stats['messages']} messages, the last event {feed.stats['last_event']}"
    )
    return names[locates[0]], {name: feed.stats[name] for name in FAULTS.split()}


def count_missing_books(path: str, name: str, script: str, book: str) -> int:
    """Counts the script's expected books that the reader did not build in the same order."""
    rows = lines(book)
    wanted = [rows[int(line[2:])] for line in lines(script) if line.startswith("B,")]
    with tempfile.TemporaryDirectory() as folder:
        levels = (rows[0].count(",") + 1) // 4
        itch_book.lobster.export(path, folder, [name], levels, DAY.date())
        (written,) = pathlib.Path(folder).glob("*orderbook*")
        found = 0
        for built in written.read_text().splitlines():
            while found < len(wanted) and wanted[found] == built:
                found += 1
    print(f"itch-book: {found} of {len(wanted)} books equal the exchange's")
    return len(wanted) - found


def check_priority(path: str, name: str) -> None:
    """Raises if an order was executed out of turn, or for more than it had."""
    processor = meatpy.itch50.ITCH50MarketProcessor(name, DAY)
    executions = 0
    for message in meatpy.itch50.ITCH50MessageReader().read_file(path):
        processor.process_message(message)
        executions += message.type == b"E"
    processor.current_lob.end_of_day()
    print(f"meatpy: {executions} executions, all in turn")


def main(path: str, *recorded: str) -> int:
    name, faults = count_faults(path)
    if recorded:
        faults["missing_books"] = count_missing_books(path, name, *recorded)
    check_priority(path, name)
    print(", ".join(f"{fault} {count}" for fault, count in faults.items()))
    return int(any(faults.values()))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
