"""Writes the package `gavel.messages` from the SBE schema.

    python tools/python/generate.py            write it
    python tools/python/generate.py --check    change nothing; exit with 1 if it is out of date

The package only declares names and types. `gavel.codec` derives the bytes from them.
"""

import argparse
import re
import sys
import textwrap
from collections.abc import Iterable, Iterator
from pathlib import Path
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

HERE = Path(__file__).resolve().parent
SCHEMA = HERE.parent.parent / "engine/wire/schema/gavel.xml"
PACKAGE = HERE / "src/gavel/messages"
MESSAGE = "{http://fixprotocol.io/2016/sbe}message"
NOTE = "generate.py writes this file from the schema. Do not edit it."
COLUMNS = 100

# The types of `gavel.codec` that stand for SBE's primitives, with their sizes in bytes.
PRIMITIVES = {"uint8": ("U8", 1), "uint16": ("U16", 2), "uint32": ("U32", 4), "uint64": ("U64", 8)}
# The schema's types that have a type of their own in `gavel.codec`.
SPECIAL = {
    "Price": ("Price", 8),
    "OptionalPrice": ("OptionalPrice", 8),
    "Amount": ("Amount", 8),
    "OptionalAmount": ("OptionalAmount", 8),
    "UUID": ("Uuid", 16),
    "IPAddress": ("IpAddress", 16),
    "Bytes32": ("Bytes32", 32),
    "Bytes64": ("Bytes64", 64),
    "Bytes88": ("Bytes88", 88),
    "Currency": ("OptionalText8", 8),
    "Text12": ("Text12", 12),
    "Text36": ("Text36", 36),
    "Money": ("Money", 17),
    "FeeRate": ("FeeRate", 4),
    "OptionalSize": ("OptionalSize", 8),
    "ShortMark": ("OptionalU32", 4),
    "Millionths": ("Millionths", 8),
    "Flag": ("Flag", 1),
    "YesNo": ("YesNo", 1),
}
# Fields, by tag, whose bytes are text.
TEXT = {"55": "Text32"}
# The name of the class for an entry of each repeating group.
ENTRIES = {
    "TermRuns": "TermRun",
    "Bids": "Level",
    "Asks": "Level",
    "TickRules": "TickRule",
    "QuoteEntries": "QuoteEntry",
    "RejectedEntries": "RejectedEntry",
}
# Every report begins with this many fields, MsgSeqNum to PossResend.
REPORT_FIELDS = 8
# A node of an older release sends reports without the fields from this version of the schema on.
NEWER_VERSION = 4
# The defaults of such fields by type, so that a program of that release can still make the report.
ZEROS = {"Text12": '""', "U8": "0", "U16": "0", "FeeRate": "NO_FEE"}
# A report whose name has this word extends the one whose name lacks it.
EXTENDS = "Funded"
# The first template id of application messages, and of the feed's. Lower ids are the session
# layer's.
APPLICATION_FROM, FEED_FROM = 100, 200
# The reports that say that a request was done. Type checkers take any other's answer as a Report.
CHANGED = "ExecutionReportReplaced | ExecutionReportCanceled"
ANSWERS = {
    "NewOrderSingle": "ExecutionReportNew",
    "OrderCancelRequest": "ExecutionReportCanceled",
    "OrderCancelReplaceRequest": CHANGED,
    "OrderReduceRequest": CHANGED,
    "OrderMassActionRequest": "OrderMassActionReport",
    "OrderStatusRequest": "ExecutionReportStatus",
    "MarketDataRequest": "MarketDataSnapshotFullRefresh",
    "SecurityListRequest": "SecurityListEnd",
    "SecurityMassStatusRequest": "SecurityListEnd",
    "LimitsRequest": "LimitsReport",
    "MassQuote": "MassQuoteAck",
    "QuoteCancel": "OrderMassActionReport",
    "ProtectionRequest": "ProtectionReport",
    "KillSwitchRequest": "OrderMassActionReport",
    "Memo": "MemoReport",
    "OpenOrdersRequest": "OpenOrdersEnd",
    "TransferRequest": "TransferReport",
    "BalanceRequest": "BalancesEnd",
    "FirmCancelRequest": "OrderMassActionReport",
    "SecurityDefinitionRequest": "SteeringReport",
    "SecurityStatusRequest": "SteeringReport",
    "PriceBandsRequest": "SteeringReport",
    "PartyRiskLimitsRequest": "SteeringReport",
    "PartyActionRequest": "SteeringReport",
}
TITLES = {
    "session": "The messages of the session layer.",
    "requests": "The application messages that a client sends.",
    "reports": "The numbered messages that a node sends.",
    "wide": "The messages of the feed's wide channel.",
}


def snake(name: str) -> str:
    """`ClOrdID` as `cl_ord_id`."""
    name = name.replace("SMPID", "SmpID")
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", "_", name).lower()


def described(element: Element) -> str:
    return " ".join(element.get("description", "").split())


def newer_fields(block: Element) -> list[Element]:
    fields = block.findall("field")
    return [field for field in fields if int(field.get("sinceVersion", 0)) >= NEWER_VERSION]


def docstring(text: str) -> list[str]:
    lines = textwrap.wrap(f'"""{text[0].upper()}{text[1:]}."""', COLUMNS - 4)
    if len(lines) > 1:
        lines = [*textwrap.wrap(f'"""{text[0].upper()}{text[1:]}.', COLUMNS - 4), '"""']
    return [f"    {line}" for line in lines]


def imports(module: str, names: Iterable[str]) -> list[str]:
    """An import, sorted and wrapped as ruff wants it."""

    def key(name: str) -> tuple[bool, list[str]]:
        parts = re.split(r"(\d+)", name.lower())
        return not name.isupper(), [part.zfill(9) if part.isdigit() else part for part in parts]

    ordered = sorted(names, key=key)
    line = f"from {module} import {', '.join(ordered)}"
    if len(line) <= COLUMNS:
        return [line] if ordered else []
    return [f"from {module} import (", *(f"    {name}," for name in ordered), ")"]


class Module:
    """One module of messages."""

    def __init__(self, types: dict[str, Element]) -> None:
        self.types = types
        self.lines: list[str] = []
        self.names: list[str] = []
        self.field_counts: dict[str, int] = {}
        self.from_codec: set[str] = set()
        self.from_codes: set[str] = set()
        self.from_reports: set[str] = set()

    def annotation(self, field: Element) -> tuple[str, int]:
        """A field's Python type, and its size in bytes."""
        name = field.attrib["type"]
        kind = self.types[name]
        if name in SPECIAL:
            alias, size = SPECIAL[name]
            alias = TEXT.get(field.attrib["id"], alias)
        elif kind.tag == "enum" and kind.get("encodingType") in ("uint8", "char"):
            self.from_codes.add(name)
            return name, 1
        elif kind.get("primitiveType") in PRIMITIVES and "length" not in kind.attrib:
            alias, size = PRIMITIVES[kind.attrib["primitiveType"]]
            if kind.get("presence") == "optional":
                if (alias, kind.get("nullValue")) != ("U64", "0"):
                    sys.exit(f"gavel.codec has no optional type for {name}: add one")
                alias = "OptionalU64"
        else:
            sys.exit(f"gavel.codec has no type for {name}: add one, and name it in SPECIAL")
        self.from_codec.add(alias)
        return alias, size

    def fields(self, block: Element) -> list[list[str]]:
        """The lines of Python that declare each field of a message or a group."""
        fields, offset = [], 0
        for field in block.findall("field"):
            alias, size = self.annotation(field)
            if int(field.attrib["offset"]) != offset:
                sys.exit(f"{block.get('name')}.{field.get('name')} does not follow its neighbour")
            offset += size
            default = " = None" if alias.startswith("Optional") else ""
            if not default and field in newer_fields(block):
                default = f" = {ZEROS[alias]}"
                self.from_codec.update(filter(str.isidentifier, [ZEROS[alias]]))
            line, note = f"    {snake(field.attrib['name'])}: {alias}{default}", described(field)
            if note and len(line) + len(note) + 4 > COLUMNS:
                fields.append([*(f"    # {p}" for p in textwrap.wrap(note, COLUMNS - 6)), line])
            else:
                fields.append([f"{line}  # {note}" if note else line])
        if int(block.attrib["blockLength"]) != offset:
            sys.exit(f"the fields of {block.get('name')} do not fill its blockLength")
        return fields

    def declare(self, name: str, base: str, about: str, body: list[str]) -> None:
        if name in self.names:
            return
        self.names.append(name)
        if base not in self.names:
            self.from_codec.add(base)
        self.lines += ["", "", "@dataclass(frozen=True, slots=True, kw_only=True)"]
        self.lines += [f"class {name}({base}):", *([*docstring(about), ""] if about else []), *body]

    def add(self, message: Element, base: str) -> None:
        fields = self.fields(message)
        self.field_counts[message.attrib["name"]] = len(fields)
        if EXTENDS in message.attrib["name"]:
            base = message.attrib["name"].replace(EXTENDS, "")
            fields = fields[self.field_counts[base] :]
        elif base == "Report":
            head = [line for field in fields[:REPORT_FIELDS] for line in field]
            self.declare("Report", "Message", "what every report begins with", head)
            fields = fields[REPORT_FIELDS:]
        body = [f"    TEMPLATE = {message.attrib['id']}"]
        if base == "Report" and (newer := newer_fields(message)):
            body.append(f"    OLDER_BYTES = {newer[0].attrib['offset']}")
        if base == "Application":
            tags = tuple(int(field.attrib["id"]) for field in message.findall("field"))
            line = f"    TAGS = {tags}"
            tall = ["    TAGS = (", *(f"        {tag}," for tag in tags), "    )"]
            body += [line] if len(line) <= COLUMNS else tall
        if answer := ANSWERS.get(message.attrib["name"]):
            self.from_reports.update(answer.split(" | "))
            body.append(f"    _answer: ClassVar[{answer}]")
        body += [line for field in fields for line in field]
        for group in message.findall("group"):
            name = group.attrib["name"]
            entry = ENTRIES.get(name, f"{name}Entry")
            lines = [line for field in self.fields(group) for line in field]
            self.declare(entry, "Block", "an entry of a repeating group", lines)
            body.append(f"    {snake(name)}: tuple[{entry}, ...] = ()")
        if message.find("data") is not None:
            sys.exit(f"gavel.codec has no type for the data of {message.get('name')}: add one")
        self.declare(message.attrib["name"], base, described(message), body)

    def text(self, title: str) -> str:
        head = [f'"""{title}', "", NOTE, '"""', "", "from dataclasses import dataclass"]
        head += ["from typing import ClassVar", ""] if self.from_reports else [""]
        head += imports("gavel.codec", self.from_codec)
        head += imports("gavel.messages.codes", self.from_codes)
        head += imports("gavel.messages.reports", self.from_reports)
        return "\n".join([*head, *self.lines, ""])


def codes(enums: list[Element]) -> Iterator[str]:
    yield from ['"""The enumerations of the schema.', "", NOTE, '"""', ""]
    yield "from gavel.codec import Code"
    for enum in enums:
        yield from ["", "", f"class {enum.attrib['name']}(Code):"]
        for value in enum:
            code = f'"{value.text}"' if enum.get("encodingType") == "char" else value.text
            yield f"    {snake(value.attrib['name']).upper()} = {code}"
    yield ""


def index(schema: Element, names: dict[str, list[str]]) -> Iterator[str]:
    yield from ['"""Every message and enumeration of the schema, under its name there.', "", NOTE]
    yield from ['"""', "", "from gavel.codec import Schema"]
    for module in sorted(names):
        yield from imports(f"gavel.messages.{module}", names[module])
    everything = sorted(name for module in names.values() for name in module)
    yield from ["", "__all__ = [", '    "SCHEMA",', *(f'    "{n}",' for n in everything), "]", ""]
    identity = f"{schema.attrib['id']}, version={schema.attrib['version']}"
    yield f"SCHEMA = Schema(schema_id={identity}, names=globals())"
    yield ""


def place(message: Element) -> tuple[str, str]:
    """The module of a message, and its base class."""
    template = int(message.attrib["id"])
    if template >= FEED_FROM:
        return "wide", "Message"
    if message.find("field[@name='MsgSeqNum']") is not None:
        return "reports", "Report"
    return ("session", "Message") if template < APPLICATION_FROM else ("requests", "Application")


def generate(schema: Element) -> dict[str, str]:
    """The text of each file of the package."""
    types = {kind.attrib["name"]: kind for kind in schema.iterfind("types/*")}
    modules: dict[str, Module] = {}
    for message in schema.iter(MESSAGE):
        name, base = place(message)
        modules.setdefault(name, Module(types)).add(message, base)
    enums = [kind for name, kind in types.items() if kind.tag == "enum" and name not in SPECIAL]
    names = {name: module.names for name, module in modules.items()}
    names["codes"] = [enum.attrib["name"] for enum in enums]
    files = {f"{name}.py": module.text(TITLES[name]) for name, module in modules.items()}
    files["codes.py"] = "\n".join(codes(enums))
    files["__init__.py"] = "\n".join(index(schema, names))
    return files


def main() -> int:
    parser = argparse.ArgumentParser(description="Writes gavel.messages from the SBE schema.")
    parser.add_argument("--check", action="store_true", help="only compare")
    only_checks = parser.parse_args().check
    wanted = generate(ElementTree.parse(SCHEMA).getroot())
    found = {path.name: path.read_text("utf-8") for path in PACKAGE.glob("*.py")}
    stale = sorted(name for name in wanted | found if wanted.get(name) != found.get(name))
    if only_checks and stale:
        print(f"gavel.messages differs from the schema in {', '.join(stale)}.", file=sys.stderr)
        print("Run: python3 tools/python/generate.py", file=sys.stderr)
        return 1
    for name in stale:
        if name in wanted:
            (PACKAGE / name).write_text(wanted[name], "utf-8")
        else:
            (PACKAGE / name).unlink()
    return 0


if __name__ == "__main__":
    sys.exit(main())
