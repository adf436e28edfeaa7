//! The feed's subscriber, whose callback is turned into a queue that a C program takes events from.

use crate::config::{check_api_version, resolve};
use crate::event::gavel_level;
use crate::feed_event::gavel_feed_event;
use crate::pointers::{self, Versioned, required, text};
use crate::requests;
use crate::status::{GAVEL_ERROR_ARGUMENT, GAVEL_ERROR_FATAL, Handle, Outcome};
use crate::status::{fail, gavel_status, guard, invalid, null, system, with};
use gavel_client::feed::{FeedConfig, FeedError, Subscriber};
use gavel_types::FeedChannel;
use std::ffi::{c_char, c_int};
use std::mem::MaybeUninit;
use std::str::FromStr;
use std::time::Duration;

/// Where one channel of the feed is; `gavel feed show` lists that. Begin with
/// GAVEL_FEED_CONFIG_INIT. Each text is a list with commas. The library keeps no pointer.
#[derive(Clone, Copy, Debug)]
#[repr(C)]
pub struct gavel_feed_config {
    pub size: u32,
    /// GAVEL_API_VERSION.
    pub api_version: u32,
    /// The lines, as "239.195.0.1:9030,239.195.0.2:9031".
    pub lines: *const c_char,
    /// Each node's re-request server, as HOST:PORT.
    pub rerequest: *const c_char,
    /// Each node's GLIMPSE server, as HOST:PORT.
    pub glimpse: *const c_char,
    /// This host's address on each line's network. Default: the one that reaches GLIMPSE.
    pub interfaces: *const c_char,
    /// The senders of source-specific groups, or null.
    pub sources: *const c_char,
    /// A GAVEL_CHANNEL_ code.
    pub channel: u32,
    /// If not 0, each session is read from its first message, and a loss is an error.
    pub is_whole: u32,
}

// SAFETY: it begins with its size, and has only integers and raw pointers, without padding.
unsafe impl Versioned for gavel_feed_config {}

/// The subscriber of one channel of the feed. Unlike a client, it allocates as its books grow.
pub struct gavel_feed {
    subscriber: Subscriber,
    queue: Vec<gavel_feed_event>,
    taken: usize,
    /// The event that the program has taken last. A wait may refill the queue meanwhile.
    current: Box<gavel_feed_event>,
    /// Why the subscriber cannot go on. The program learns it after the queued events.
    failure: Option<FeedError>,
    is_poisoned: bool,
}

impl Handle for gavel_feed {
    fn is_poisoned(&mut self) -> &mut bool {
        &mut self.is_poisoned
    }
}

impl gavel_feed {
    /// True if the next call has an event or an error to give without polling.
    fn has_news(&self) -> bool {
        self.taken < self.queue.len() || self.failure.is_some()
    }

    fn refill(&mut self, timeout: Duration) {
        if self.has_news() {
            return;
        }
        self.queue.clear();
        self.taken = 0;
        let polled = self.subscriber.poll(timeout, &mut |event, books| {
            self.queue.push(gavel_feed_event::of(&event, books));
        });
        self.failure = polled.err();
    }
}

/// Joins the lines. It may block to resolve names. The caller owns *feed, which is null after an
/// error, and frees it with gavel_feed_close.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_feed_open(
    config: *const gavel_feed_config,
    feed: Option<&mut MaybeUninit<*mut gavel_feed>>,
) -> gavel_status {
    guard(|| {
        let out = required(feed, "feed")?.write(std::ptr::null_mut());
        // SAFETY: the caller passes null or a configuration.
        let config = unsafe { pointers::read(config, |config| Ok(*config)) }?;
        // SAFETY: the caller guarantees the configuration's pointers.
        let config = unsafe { config.checked() }?;
        let subscriber = Subscriber::join(config).map_err(|error| match error {
            FeedError::Line { .. } | FeedError::Io(_) => system(error),
            _ => fail(GAVEL_ERROR_ARGUMENT, error),
        })?;
        *out = Box::into_raw(Box::new(gavel_feed {
            subscriber,
            queue: Vec::new(),
            taken: 0,
            current: Box::default(),
            failure: None,
            is_poisoned: false,
        }));
        Ok(())
    })
}

/// Leaves the lines, and frees the subscriber. Null is allowed.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_feed_close(feed: Option<Box<gavel_feed>>) -> gavel_status {
    guard(|| {
        drop(feed);
        Ok(())
    })
}

/// Gives the next event, or null if there is none now. It never blocks. The library owns *event,
/// which lasts until the subscriber's next gavel_feed_next or gavel_feed_close.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_feed_next(
    feed: Option<&mut gavel_feed>,
    event: Option<&mut MaybeUninit<*const gavel_feed_event>>,
) -> gavel_status {
    let event = event.map(|event| event.write(std::ptr::null()));
    with(feed, |feed| {
        let event = event.ok_or_else(|| null("event"))?;
        feed.refill(Duration::ZERO);
        if let Some(next) = feed.queue.get(feed.taken) {
            feed.taken += 1;
            *feed.current = *next;
            *event = &*feed.current;
        } else if let Some(error) = &feed.failure {
            return Err(fail(GAVEL_ERROR_FATAL, error));
        }
        Ok(())
    })
}

/// Blocks until something has arrived, at most for timeout_ns.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_feed_wait(feed: Option<&mut gavel_feed>, timeout_ns: u64) -> gavel_status {
    with(feed, |feed| {
        feed.refill(Duration::from_nanos(timeout_ns));
        Ok(())
    })
}

/// As gavel_client_descriptor. The library owns the descriptor.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_feed_descriptor(
    feed: Option<&mut gavel_feed>,
    descriptor: Option<&mut MaybeUninit<c_int>>,
) -> gavel_status {
    with(feed, |feed| {
        required(descriptor, "descriptor")?.write(feed.subscriber.descriptor());
        Ok(())
    })
}

/// As gavel_client_prepare_wait.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_feed_prepare_wait(
    feed: Option<&mut gavel_feed>,
    timeout_ns: Option<&mut MaybeUninit<u64>>,
) -> gavel_status {
    with(feed, |feed| {
        let out = required(timeout_ns, "timeout_ns")?.write(0);
        if !feed.has_news() {
            *out = feed.subscriber.prepare_wait().map_err(system)?.as_nanos() as u64;
        }
        Ok(())
    })
}

/// Says whether the books are current. If they are not, and the cause is known,
/// gavel_last_error has it.
#[unsafe(no_mangle)]
pub extern "C" fn gavel_feed_is_current(
    feed: Option<&mut gavel_feed>,
    is_current: Option<&mut MaybeUninit<bool>>,
) -> gavel_status {
    with(feed, |gavel_feed { subscriber, failure, .. }| {
        let behind = subscriber.is_behind().then_some("missing messages are being fetched");
        let obstacle = subscriber.obstacle().or(behind);
        let is_joined = subscriber.position().is_some() && failure.is_none();
        let out = required(is_current, "is_current")?.write(is_joined && obstacle.is_none());
        if !*out {
            fail(GAVEL_ERROR_FATAL, obstacle.unwrap_or("the books are not current"));
        }
        Ok(())
    })
}

/// Copies up to capacity levels of one side of a book into the caller's array, the best first, and
/// writes their number to count. The books include the events that are still queued.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn gavel_feed_levels(
    feed: Option<&mut gavel_feed>,
    instrument: u32,
    side: u8,
    levels: *mut gavel_level,
    capacity: usize,
    count: Option<&mut MaybeUninit<usize>>,
) -> gavel_status {
    with(feed, |feed| {
        let count = required(count, "count")?.write(0);
        if levels.is_null() && capacity > 0 {
            return Err(null("levels"));
        }
        let side = requests::side(side)?;
        let book = feed.subscriber.books().instrument(instrument);
        let book = book.ok_or_else(|| invalid("instrument", instrument))?;
        for (price, level) in book.levels(side).take(capacity) {
            let place = levels.wrapping_add(*count);
            // SAFETY: the caller passes an array of that capacity.
            unsafe { place.write(gavel_level { price: price.0, qty: level.qty.0 }) };
            *count += 1;
        }
        Ok(())
    })
}

impl gavel_feed_config {
    /// # Safety
    /// Each pointer is null or a text.
    unsafe fn checked(&self) -> Outcome<FeedConfig> {
        check_api_version(self.api_version)?;
        // SAFETY: the caller's guarantee.
        let read = |pointer, name| unsafe { text(pointer, name) };
        let optional = |pointer: *const c_char, name| match pointer.is_null() {
            true => Ok(Vec::new()),
            false => parse_list(read(pointer, name)?, name),
        };
        let mut config = FeedConfig::new(
            parse_list(read(self.lines, "lines")?, "lines")?,
            resolve(read(self.rerequest, "rerequest")?)?,
            resolve(read(self.glimpse, "glimpse")?)?,
        );
        let channel = u8::try_from(self.channel).ok().and_then(FeedChannel::from_code);
        config.channel = channel.ok_or_else(|| invalid("channel", self.channel))?;
        config.interfaces = optional(self.interfaces, "interfaces")?;
        config.sources = optional(self.sources, "sources")?;
        config.is_whole = self.is_whole != 0;
        Ok(config)
    }
}

fn parse_list<T: FromStr>(list: &str, name: &str) -> Outcome<Vec<T>> {
    let wrong = |_| invalid(name, format_args!("{list:?}: use numeric IPv4 addresses"));
    list.split(',').map(|item| item.trim().parse().map_err(wrong)).collect()
}
