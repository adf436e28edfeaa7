//! Gavel's book as an engine of flash1-dev/matching-engine-benchmark.
//!
//! Inputs -> outputs: the benchmark's C calls -> its reports, in a queue to its draining thread.
//! Invariants: the benchmark calls `engine_init` first, and every `engine_*` from one thread.
//! A message is translated and matched inside the timed window, before the next is read: the rules
//! forbid looking ahead, so the book's prefetch is not used.
//! Not here: sessions, wire, journal.
//! Source: api/matching_engine_api.h of the benchmark.

mod engine;
mod queue;

use engine::Engine;
use gavel_io::hot_alloc::HotGuard;
use gavel_types::Side;
use queue::{Queue, TRANSPORT, Transport};

#[global_allocator]
static ALLOCATOR: HotGuard = HotGuard;

static mut ENGINE: *mut Engine = std::ptr::null_mut();

/// A cancel, and the first fields of the other messages.
#[derive(Clone, Copy)]
#[repr(C)]
struct Target {
    id: u64,
    sequence: u64,
}

/// A new order or a modify.
#[derive(Clone, Copy)]
#[repr(C)]
struct Order {
    target: Target,
    price: i64,
    qty: u32,
    side: u8,
    ioc: u8,
}

/// An element of a batch. The benchmark zeroes the bytes that a cancel does not use.
#[repr(C)]
struct Message {
    kind: u8,
    order: Order,
}

const _: () = assert!(size_of::<Message>() == 40);

#[inline(always)]
fn with_engine<T>(call: impl FnOnce(&mut Engine) -> T) -> T {
    // SAFETY: `engine_init` set the pointer, and the benchmark makes one call at a time.
    call(unsafe { &mut *ENGINE })
}

#[unsafe(no_mangle)]
extern "C" fn engine_get_transport() -> &'static Transport {
    &TRANSPORT
}

#[unsafe(no_mangle)]
extern "C" fn engine_init(_seed: u64, transport: &Transport, queue: &'static Queue) {
    assert!(std::ptr::eq(transport, &TRANSPORT), "the queue is this library's");
    // SAFETY: the benchmark makes one call at a time.
    unsafe { ENGINE = Box::into_raw(Box::new(Engine::new(queue))) };
}

#[unsafe(no_mangle)]
extern "C" fn engine_shutdown() {
    // SAFETY: `engine_init` made the box, and this is the benchmark's last call.
    drop(unsafe { Box::from_raw(ENGINE) });
}

#[unsafe(no_mangle)]
unsafe extern "C" fn engine_on_batch(messages: *const Message, count: u32) {
    // SAFETY: the benchmark passes `count` messages.
    let messages = unsafe { std::slice::from_raw_parts(messages, count as usize) };
    with_engine(|engine| engine.apply(messages));
}

#[unsafe(no_mangle)]
extern "C" fn engine_on_new_order(&order: &Order) {
    with_engine(|engine| engine.apply(&[Message { kind: engine::NEW, order }]));
}

#[unsafe(no_mangle)]
extern "C" fn engine_on_cancel(&target: &Target) {
    let order = Order { target, price: 0, qty: 0, side: 0, ioc: 0 };
    with_engine(|engine| engine.apply(&[Message { kind: engine::CANCEL, order }]));
}

#[unsafe(no_mangle)]
extern "C" fn engine_on_modify(&order: &Order) {
    with_engine(|engine| engine.apply(&[Message { kind: engine::MODIFY, order }]));
}

/// Matching is synchronous, and the benchmark flushes the queue itself.
#[unsafe(no_mangle)]
extern "C" fn engine_flush() {}

#[unsafe(no_mangle)]
extern "C" fn engine_query_best_bid() -> i64 {
    with_engine(|engine| engine.best(Side::Buy).unwrap_or(i64::MIN))
}

#[unsafe(no_mangle)]
extern "C" fn engine_query_best_ask() -> i64 {
    with_engine(|engine| engine.best(Side::Sell).unwrap_or(i64::MAX))
}

#[unsafe(no_mangle)]
extern "C" fn engine_query_depth_at(price: i64, side: u8) -> u64 {
    with_engine(|engine| engine.depth_at(price, engine::side(side != 0)))
}
