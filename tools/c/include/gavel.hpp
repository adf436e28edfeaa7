// The C++17 interface of Gavel's client SDK. Its manual is docs/clients/c.md.
//
// Every class is the size of the C struct or the pointer that it wraps, and every call is inline.
// Errors are thrown as gavel::Error, except by try_submit. gavel.h says what each call does, and
// how long its results last.
// It also compiles as C++14, which is the default of clang before 16.
// SPDX-License-Identifier: Apache-2.0

#ifndef GAVEL_HPP
#define GAVEL_HPP

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <gavel/events.hpp>
#include <gavel/requests.hpp>
#include <memory>

namespace gavel {

// The texts must last until the client is made.
struct Config : gavel_config {
    constexpr explicit Config(const char *nodes) noexcept : gavel_config{} {
        size = sizeof(gavel_config);
        api_version = GAVEL_API_VERSION;
        addresses = nodes;
    }
};

// The client of one session. It can be moved, and closes itself as gavel_client_close does.
class Client {
public:
    explicit Client(const gavel_config &config) {
        gavel_client *opened = nullptr;
        detail::check(gavel_client_open(&config, &opened));
        handle_.reset(opened);
    }

    // Closes the client now, and reports what the destructor cannot.
    void close() { detail::check(gavel_client_close(handle_.release())); }

    // The next event, or none. It never blocks.
    Event next() {
        const gavel_event *event;
        detail::check(gavel_client_next(get(), &event));
        return Event(event);
    }

    // Queues a request, and returns its sequence number.
    template <class Request>
    std::uint64_t submit(const Request &request) {
        std::uint64_t seq;
        detail::check(try_submit(request, &seq));
        return seq;
    }

    // As submit, for a program that expects GAVEL_ERROR_FULL.
    [[nodiscard]] gavel_status try_submit(const Order &order,
                                          std::uint64_t *seq = nullptr) noexcept {
        return gavel_client_order(get(), &order.raw, seq);
    }
    [[nodiscard]] gavel_status try_submit(const Cancel &cancel,
                                          std::uint64_t *seq = nullptr) noexcept {
        return gavel_client_cancel(get(), &cancel.raw, seq);
    }
    [[nodiscard]] gavel_status try_submit(const Replace &replace,
                                          std::uint64_t *seq = nullptr) noexcept {
        return gavel_client_replace(get(), &replace.raw, seq);
    }
    [[nodiscard]] gavel_status try_submit(const Reduce &reduce,
                                          std::uint64_t *seq = nullptr) noexcept {
        return gavel_client_reduce(get(), &reduce.raw, seq);
    }
    [[nodiscard]] gavel_status try_submit(const StatusRequest &request,
                                          std::uint64_t *seq = nullptr) noexcept {
        return gavel_client_ask_status(get(), &request.raw, seq);
    }
    [[nodiscard]] gavel_status try_submit(const MassQuote &quote,
                                          std::uint64_t *seq = nullptr) noexcept {
        return gavel_client_mass_quote(get(), &quote.raw, seq);
    }
    [[nodiscard]] gavel_status try_submit(const ProtectionRequest &request,
                                          std::uint64_t *seq = nullptr) noexcept {
        return gavel_client_ask_protection(get(), &request.raw, seq);
    }

    std::uint64_t cancel_quotes(const Selection &quotes) {
        return queue(gavel_client_cancel_quotes, &quotes.raw);
    }
    std::uint64_t turn_kill_switch(std::uint64_t request_id, bool is_on) {
        return queue(gavel_client_turn_kill_switch, request_id, is_on);
    }
    std::uint64_t mass_cancel(const Selection &orders) {
        return queue(gavel_client_mass_cancel, &orders.raw);
    }
    std::uint64_t cancel_firm_orders(const Selection &orders) {
        return queue(gavel_client_cancel_firm_orders, &orders.raw);
    }
    std::uint64_t ask_open_orders(const Selection &orders, std::uint64_t cursor = 0) {
        return queue(gavel_client_ask_open_orders, &orders.raw, cursor);
    }
    std::uint64_t ask_instruments(std::uint64_t request_id,
                                  Subscription subscription = Subscription::keep,
                                  bool with_status = false) {
        return queue(gavel_client_ask_instruments, request_id, nullptr,
                     static_cast<std::uint8_t>(subscription), with_status);
    }
    std::uint64_t ask_instrument(std::uint64_t request_id, Symbol symbol,
                                 Subscription subscription = Subscription::keep,
                                 bool with_status = false) {
        return queue(gavel_client_ask_instruments, request_id, &symbol.id,
                     static_cast<std::uint8_t>(subscription), with_status);
    }
    std::uint64_t ask_depth(std::uint64_t request_id, Symbol symbol, std::uint8_t levels) {
        return queue(gavel_client_ask_depth, request_id, symbol.id, levels);
    }
    std::uint64_t ask_limits(std::uint64_t request_id, Symbol symbol, std::uint32_t account = 0) {
        return queue(gavel_client_ask_limits, request_id, symbol.id, account);
    }
    std::uint64_t ask_balances(std::uint64_t request_id, std::uint32_t account = 0,
                               Subscription subscription = Subscription::keep,
                               std::uint64_t cursor = 0) {
        return queue(gavel_client_ask_balances, request_id, account,
                     static_cast<std::uint8_t>(subscription), cursor);
    }
    void ask_fills(std::uint64_t request_id) {
        detail::check(gavel_client_ask_fills(get(), request_id));
    }

    void flush() { detail::check(gavel_client_flush(get())); }
    template <class Rep, class Period>
    void wait(std::chrono::duration<Rep, Period> timeout) {
        detail::check(gavel_client_wait(get(), detail::timeout_ns(timeout)));
    }
    int descriptor() const {
        int descriptor = -1;
        detail::check(gavel_client_descriptor(get(), &descriptor));
        return descriptor;
    }
    std::chrono::nanoseconds prepare_wait() {
        std::uint64_t timeout_ns = 0;
        detail::check(gavel_client_prepare_wait(get(), &timeout_ns));
        return std::chrono::nanoseconds(timeout_ns);
    }

    gavel_state state() const {
        gavel_state state = GAVEL_INIT(gavel_state);
        detail::check(gavel_client_state(get(), &state));
        return state;
    }
    gavel_checkpoint checkpoint() const {
        gavel_checkpoint checkpoint;
        detail::check(gavel_client_checkpoint(get(), &checkpoint));
        return checkpoint;
    }
    void confirm_rollback() { detail::check(gavel_client_confirm_rollback(get())); }
    void finish() { detail::check(gavel_client_finish(get())); }

    // The handle for the C functions; null once the client is closed or moved from.
    gavel_client *get() const noexcept { return handle_.get(); }

private:
    template <class Function, class... Arguments>
    std::uint64_t queue(Function function, Arguments... arguments) {
        std::uint64_t seq = 0;
        detail::check(function(get(), arguments..., &seq));
        return seq;
    }

    struct Close {
        void operator()(gavel_client *client) const noexcept { gavel_client_close(client); }
    };
    std::unique_ptr<gavel_client, Close> handle_;
};

// The texts must last until the subscriber is made.
struct FeedConfig : gavel_feed_config {
    constexpr FeedConfig(const char *line_list, const char *rerequest_list,
                         const char *glimpse_list) noexcept
        : gavel_feed_config{} {
        size = sizeof(gavel_feed_config);
        api_version = GAVEL_API_VERSION;
        lines = line_list;
        rerequest = rerequest_list;
        glimpse = glimpse_list;
    }
};

// The subscriber of one channel of the feed. It can be moved, and closes itself.
class Feed {
public:
    explicit Feed(const gavel_feed_config &config) {
        gavel_feed *opened = nullptr;
        detail::check(gavel_feed_open(&config, &opened));
        handle_.reset(opened);
    }

    // The next event, or none. It never blocks.
    FeedEvent next() {
        const gavel_feed_event *event;
        detail::check(gavel_feed_next(get(), &event));
        return FeedEvent(event);
    }

    template <class Rep, class Period>
    void wait(std::chrono::duration<Rep, Period> timeout) {
        detail::check(gavel_feed_wait(get(), detail::timeout_ns(timeout)));
    }
    int descriptor() const {
        int descriptor = -1;
        detail::check(gavel_feed_descriptor(get(), &descriptor));
        return descriptor;
    }
    std::chrono::nanoseconds prepare_wait() {
        std::uint64_t timeout_ns = 0;
        detail::check(gavel_feed_prepare_wait(get(), &timeout_ns));
        return std::chrono::nanoseconds(timeout_ns);
    }

    bool is_current() const {
        bool is_current = false;
        detail::check(gavel_feed_is_current(get(), &is_current));
        return is_current;
    }
    // Copies the best levels of a side, and returns their number.
    std::size_t levels(std::uint32_t instrument, Side side, gavel_level *levels,
                       std::size_t capacity) const {
        std::size_t count = 0;
        detail::check(gavel_feed_levels(get(), instrument, static_cast<std::uint8_t>(side), levels,
                                        capacity, &count));
        return count;
    }

    // The handle for the C functions; null once the subscriber is moved from.
    gavel_feed *get() const noexcept { return handle_.get(); }

private:
    struct Close {
        void operator()(gavel_feed *feed) const noexcept { gavel_feed_close(feed); }
    };
    std::unique_ptr<gavel_feed, Close> handle_;
};

}  // namespace gavel

#endif  // GAVEL_HPP
