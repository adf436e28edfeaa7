"""What a feed tells its application."""

from dataclasses import dataclass

from gavel.codec import Message
from gavel.feed.books import Book, Trade


@dataclass(frozen=True)
class Joined:
    """A snapshot has refilled all books."""

    session: str
    next: int  # the number of the first message after the snapshot
    missed: int  # the number of skipped messages, whose effect the snapshot includes


@dataclass(frozen=True, slots=True)
class Update:
    """One message, which has just been applied to `book`."""

    number: int
    message: Message
    book: Book | None  # None for a message about the whole session
    trade: Trade | None


@dataclass(frozen=True)
class SessionEnded:
    """The session's last message has come. The next session begins with `Joined`."""

    session: str


@dataclass(frozen=True)
class Silent:
    """The books may be old: the lines are silent or have gone back, or no snapshot comes."""


FeedEvent = Joined | Update | SessionEnded | Silent
