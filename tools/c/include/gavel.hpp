// The C++17 interface of Gavel's client SDK. Its manual is docs/clients/c.md.
//
// Every class is the size of the C struct or the pointer that it wraps, and every call is inline.
// Errors are thrown as gavel::Error, except by try_submit. gavel.h says what each call does, and
// how long its results last.
// It also compiles as C++14, which is the default of clang before 16.
// SPDX-License-Identifier: Apache-2.0

#ifndef GAVEL_HPP
#define GAVEL_HPP

#include <gavel.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <type_traits>

namespace gavel {

class Error : public std::runtime_error {
public:
    explicit Error(gavel_status status) : std::runtime_error(gavel_last_error()), status_(status) {}
    gavel_status status() const noexcept { return status_; }

private:
    gavel_status status_;
};

namespace detail {

[[noreturn, gnu::cold, gnu::noinline]] inline void raise(gavel_status status) {
    throw Error(status);
}

inline void check(gavel_status status) {
    if (status != GAVEL_OK) {
        raise(status);
    }
}

// A timeout in the past is 0, and one beyond a year is a year.
template <class Rep, class Period>
constexpr std::uint64_t timeout_ns(std::chrono::duration<Rep, Period> timeout) noexcept {
    constexpr double YEAR_NS = 365 * 86'400 * 1e9;
    const double asked_ns = std::chrono::duration<double, std::nano>(timeout).count();
    return asked_ns > 0 ? static_cast<std::uint64_t>(asked_ns < YEAR_NS ? asked_ns : YEAR_NS) : 0;
}

// A number that can be compared with, added to and taken from only numbers of its own type.
template <class Self, class Units>
class Number {
public:
    constexpr Units units() const noexcept { return units_; }

    friend constexpr bool operator==(Self a, Self b) noexcept { return a.units() == b.units(); }
    friend constexpr bool operator!=(Self a, Self b) noexcept { return a.units() != b.units(); }
    friend constexpr bool operator<(Self a, Self b) noexcept { return a.units() < b.units(); }
    friend constexpr bool operator<=(Self a, Self b) noexcept { return a.units() <= b.units(); }
    friend constexpr bool operator>(Self a, Self b) noexcept { return a.units() > b.units(); }
    friend constexpr bool operator>=(Self a, Self b) noexcept { return a.units() >= b.units(); }
    friend constexpr Self operator+(Self a, Self b) noexcept {
        return Self::from_units(a.units() + b.units());
    }
    friend constexpr Self operator-(Self a, Self b) noexcept {
        return Self::from_units(a.units() - b.units());
    }
    friend constexpr Self &operator+=(Self &a, Self b) noexcept { return a = a + b; }
    friend constexpr Self &operator-=(Self &a, Self b) noexcept { return a = a - b; }

    template <class Integer>
    static constexpr Self from_units(Integer units) noexcept {
        static_assert(std::is_integral<Integer>::value, "a floating-point number would be rounded");
        Self number;
        number.units_ = static_cast<Units>(units);
        return number;
    }

private:
    Units units_ = 0;
};

}  // namespace detail

// An exact amount, as in "0.25".
inline std::string to_string(gavel_money amount, std::uint8_t decimals) {
    char text[GAVEL_TEXT_BYTES];
    detail::check(gavel_money_format(amount, decimals, text, sizeof text));
    return text;
}

// A price, whose units are 10^-9 of the currency.
class Price : public detail::Number<Price, gavel_price> {
public:
    static constexpr Price null() noexcept { return from_units(GAVEL_PRICE_NULL); }

    // Reads a text such as "100.25".
    static Price parse(const std::string &text) {
        gavel_price units = 0;
        detail::check(gavel_decimal_parse(text.c_str(), GAVEL_PRICE_DECIMALS, &units));
        return from_units(units);
    }

    std::string to_string() const {
        char text[GAVEL_TEXT_BYTES];
        detail::check(gavel_price_format(units(), text, sizeof text));
        return text;
    }
};

// A quantity, whose units are 10^-qty_scale of its instrument.
class Qty : public detail::Number<Qty, gavel_qty> {
public:
    // Reads a text such as "0.25".
    static Qty parse(const std::string &text, std::uint8_t qty_scale) {
        std::int64_t units = 0;
        detail::check(gavel_decimal_parse(text.c_str(), qty_scale, &units));
        if (units < 0) {
            throw std::invalid_argument("a quantity cannot be " + text);
        }
        return from_units(static_cast<gavel_qty>(units));
    }

    std::string to_string(std::uint8_t qty_scale) const {
        return gavel::to_string(gavel_money{units(), 0}, qty_scale);
    }
};

enum class Side : std::uint8_t { buy = GAVEL_SIDE_BUY, sell = GAVEL_SIDE_SELL };

constexpr Side opposite(Side side) noexcept { return side == Side::buy ? Side::sell : Side::buy; }

enum class TimeInForce : std::uint8_t {
    day = GAVEL_TIME_IN_FORCE_DAY,
    gtc = GAVEL_TIME_IN_FORCE_GTC,
    ioc = GAVEL_TIME_IN_FORCE_IOC,
    fok = GAVEL_TIME_IN_FORCE_FOK,
    // In a replace, this keeps the order's expiry. A new order gets it by Order::expire_time.
    gtd = GAVEL_TIME_IN_FORCE_GTD,
};

enum class Subscription : std::uint8_t {
    keep = GAVEL_SUBSCRIPTION_KEEP,
    begin = GAVEL_SUBSCRIPTION_BEGIN,
    end = GAVEL_SUBSCRIPTION_END,
};

// The SecurityID of a request. One from Instrument::symbol also has the instrument's mark.
struct Symbol {
    constexpr explicit Symbol(std::uint32_t id_, std::uint32_t mark_ = 0) noexcept
        : id(id_), mark(mark_) {}
    std::uint32_t id;
    std::uint32_t mark;
};

// The order that a request is about.
struct OrderRef {
    static constexpr OrderRef by_cl_ord_id(std::uint64_t id, Symbol symbol, Side side) noexcept {
        return {id, 0, symbol, side};
    }
    static constexpr OrderRef by_order_id(std::uint64_t id, Symbol symbol, Side side) noexcept {
        return {0, id, symbol, side};
    }
    std::uint64_t cl_ord_id;
    std::uint64_t order_id;
    Symbol symbol;
    Side side;
};

namespace detail {

// A C struct that begins with its size.
template <class Raw>
struct Request {
    constexpr Request() noexcept { raw.size = sizeof raw; }
    Raw raw{};

protected:
    // A copy of a request with one field changed. A reference could outlive a chain of calls.
    template <class Self, class Field, class Value>
    static constexpr Self with(Self request, Field Raw::*field, Value value) noexcept {
        request.raw.*field = static_cast<Field>(value);
        return request;
    }
    constexpr void change(std::uint64_t cl_ord_id, OrderRef order) noexcept {
        raw.cl_ord_id = cl_ord_id;
        raw.orig_cl_ord_id = order.cl_ord_id;
        raw.order_id = order.order_id;
        raw.symbol = order.symbol.id;
        raw.side = static_cast<std::uint8_t>(order.side);
    }
};

}  // namespace detail

// A new order, good for the day unless it says otherwise. Each option returns a changed copy.
class Order : public detail::Request<gavel_order> {
public:
    static constexpr Order limit(std::uint64_t id, Symbol symbol, Side side, Qty qty,
                                 Price price) noexcept {
        Order order(GAVEL_ORD_TYPE_LIMIT, id, symbol, side, qty);
        order.raw.price = price.units();
        return order;
    }
    static constexpr Order market(std::uint64_t id, Symbol symbol, Side side, Qty qty) noexcept {
        return Order(GAVEL_ORD_TYPE_MARKET, id, symbol, side, qty);
    }
    // In a funded instrument: a market order for an amount, in units of 10^-9 of the quote asset.
    static constexpr Order by_amount(std::uint64_t id, Symbol symbol, Side side,
                                     std::uint64_t amount) noexcept {
        return market(id, symbol, side, Qty()).cash_order_qty(amount);
    }
    static constexpr Order stop(std::uint64_t id, Symbol symbol, Side side, Qty qty,
                                Price stop_px) noexcept {
        Order order(GAVEL_ORD_TYPE_STOP, id, symbol, side, qty);
        order.raw.stop_px = stop_px.units();
        return order;
    }
    static constexpr Order stop_limit(std::uint64_t id, Symbol symbol, Side side, Qty qty,
                                      Price stop_px, Price price) noexcept {
        Order order(GAVEL_ORD_TYPE_STOP_LIMIT, id, symbol, side, qty);
        order.raw.stop_px = stop_px.units();
        order.raw.price = price.units();
        return order;
    }

    [[nodiscard]] constexpr Order time_in_force(TimeInForce value) const noexcept {
        return with(*this, &gavel_order::time_in_force, static_cast<std::uint8_t>(value));
    }
    // Good till this time, in nanoseconds since 1970 (UTC).
    [[nodiscard]] constexpr Order expire_time(std::uint64_t time_ns) const noexcept {
        return with(time_in_force(TimeInForce::gtd), &gavel_order::expire_time_ns, time_ns);
    }
    [[nodiscard]] constexpr Order account(std::uint32_t value) const noexcept {
        return with(*this, &gavel_order::account, value);
    }
    [[nodiscard]] constexpr Order min_qty(Qty value) const noexcept {
        return with(*this, &gavel_order::min_qty, value.units());
    }
    [[nodiscard]] constexpr Order display_qty(Qty value) const noexcept {
        return with(*this, &gavel_order::display_qty, value.units());
    }
    [[nodiscard]] constexpr Order cash_order_qty(std::uint64_t amount) const noexcept {
        return with(*this, &gavel_order::cash_order_qty, amount);
    }
    // Takes a GAVEL_STP_ code.
    [[nodiscard]] constexpr Order self_trade(std::uint8_t instruction) const noexcept {
        return with(*this, &gavel_order::stp, instruction);
    }
    [[nodiscard]] constexpr Order stp_id(std::uint64_t value) const noexcept {
        return with(*this, &gavel_order::stp_id, value);
    }
    [[nodiscard]] constexpr Order post_only() const noexcept {
        return instruct(GAVEL_EXEC_INST_POST_ONLY);
    }
    [[nodiscard]] constexpr Order post_only_slide() const noexcept {
        return instruct(GAVEL_EXEC_INST_POST_ONLY_SLIDE);
    }
    [[nodiscard]] constexpr Order all_or_none() const noexcept {
        return instruct(GAVEL_EXEC_INST_ALL_OR_NONE);
    }
    [[nodiscard]] constexpr Order at_open() const noexcept {
        return instruct(GAVEL_EXEC_INST_AT_OPEN);
    }
    [[nodiscard]] constexpr Order at_close() const noexcept {
        return instruct(GAVEL_EXEC_INST_AT_CLOSE);
    }
    // The account's market-maker protection treats the order like a quote.
    [[nodiscard]] constexpr Order under_protection() const noexcept {
        return instruct(GAVEL_EXEC_INST_PROTECTED);
    }

private:
    constexpr Order(std::uint8_t ord_type, std::uint64_t id, Symbol symbol, Side side,
                    Qty qty) noexcept {
        raw.ord_type = ord_type;
        raw.cl_ord_id = id;
        raw.symbol = symbol.id;
        raw.mark = symbol.mark;
        raw.side = static_cast<std::uint8_t>(side);
        raw.qty = qty.units();
    }
    [[nodiscard]] constexpr Order instruct(std::uint32_t bit) const noexcept {
        return with(*this, &gavel_order::exec_inst, raw.exec_inst | bit);
    }
};

struct Cancel : detail::Request<gavel_cancel> {
    constexpr Cancel(std::uint64_t id, OrderRef order) noexcept { change(id, order); }
};

// The quantity is the new total, which includes what has been filled.
struct Replace : detail::Request<gavel_replace> {
    constexpr Replace(std::uint64_t id, OrderRef order, Qty qty, Price price,
                      TimeInForce time_in_force) noexcept {
        change(id, order);
        raw.mark = order.symbol.mark;
        raw.qty = qty.units();
        raw.price = price.units();
        raw.time_in_force = static_cast<std::uint8_t>(time_in_force);
    }
    [[nodiscard]] constexpr Replace stop_px(Price value) const noexcept {
        const Replace marked = with(*this, &gavel_replace::has_stop_px, 1);
        return with(marked, &gavel_replace::stop_px, value.units());
    }
    [[nodiscard]] constexpr Replace requeue() const noexcept {
        return with(*this, &gavel_replace::exec_inst, GAVEL_EXEC_INST_REQUEUE);
    }
};

struct Reduce : detail::Request<gavel_reduce> {
    constexpr Reduce(std::uint64_t id, OrderRef order, Qty by) noexcept {
        change(id, order);
        raw.mark = order.symbol.mark;
        raw.by = by.units();
    }
};

struct StatusRequest : detail::Request<gavel_status_request> {
    constexpr explicit StatusRequest(OrderRef order) noexcept {
        raw.cl_ord_id = order.cl_ord_id;
        raw.order_id = order.order_id;
        raw.symbol = order.symbol.id;
        raw.side = static_cast<std::uint8_t>(order.side);
    }
};

// All orders. Each method returns a narrower copy.
struct Selection : detail::Request<gavel_selection> {
    constexpr explicit Selection(std::uint64_t request_id) noexcept { raw.request_id = request_id; }
    [[nodiscard]] constexpr Selection symbol(Symbol value) const noexcept {
        const Selection marked = with(*this, &gavel_selection::has_symbol, 1);
        return with(marked, &gavel_selection::symbol, value.id);
    }
    [[nodiscard]] constexpr Selection side(Side value) const noexcept {
        return with(*this, &gavel_selection::side, static_cast<std::uint8_t>(value));
    }
    [[nodiscard]] constexpr Selection account(std::uint32_t value) const noexcept {
        return with(*this, &gavel_selection::account, value);
    }
    // The id 0 selects no order, and not all.
    [[nodiscard]] constexpr Selection order_id(std::uint64_t id) const noexcept {
        return with(*this, &gavel_selection::order_id, id == 0 ? UINT64_MAX : id);
    }
    [[nodiscard]] constexpr Selection cl_ord_id(std::uint64_t id) const noexcept {
        return with(*this, &gavel_selection::cl_ord_id, id == 0 ? UINT64_MAX : id);
    }
};

// The quotes in one instrument. A side that is not given stays, and the size 0 cancels one.
struct QuoteEntry {
    constexpr explicit QuoteEntry(Symbol symbol) noexcept
        : raw{{0, GAVEL_QUOTE_LEFT_OUT}, {0, GAVEL_QUOTE_LEFT_OUT}, symbol.id, symbol.mark} {}
    [[nodiscard]] constexpr QuoteEntry bid(Qty size, Price price) const noexcept {
        QuoteEntry entry = *this;
        entry.raw.bid = {price.units(), size.units()};
        return entry;
    }
    [[nodiscard]] constexpr QuoteEntry ask(Qty size, Price price) const noexcept {
        QuoteEntry entry = *this;
        entry.raw.ask = {price.units(), size.units()};
        return entry;
    }
    gavel_quote_entry raw;
};

// It points to its entries, which must last until it is submitted.
struct MassQuote : detail::Request<gavel_mass_quote> {
    MassQuote(std::uint64_t id, const QuoteEntry *entries, std::size_t count) noexcept {
        raw.quote_id = id;
        raw.entries = reinterpret_cast<const gavel_quote_entry *>(entries);
        raw.entry_count = count < UINT32_MAX ? static_cast<std::uint32_t>(count) : UINT32_MAX;
    }
    [[nodiscard]] MassQuote account(std::uint32_t value) const noexcept {
        return with(*this, &gavel_mass_quote::account, value);
    }
    [[nodiscard]] MassQuote post_only() const noexcept {
        return option(GAVEL_QUOTE_OPTION_POST_ONLY);
    }
    [[nodiscard]] MassQuote until_auction() const noexcept {
        return option(GAVEL_QUOTE_OPTION_UNTIL_AUCTION);
    }
    [[nodiscard]] MassQuote with_reports() const noexcept {
        return option(GAVEL_QUOTE_OPTION_REPORTS);
    }

private:
    [[nodiscard]] MassQuote option(std::uint32_t bit) const noexcept {
        return with(*this, &gavel_mass_quote::options, raw.options | bit);
    }
};

// Asks for the state of an account's protection. The methods return a copy that also changes it.
struct ProtectionRequest : detail::Request<gavel_protection_request> {
    constexpr ProtectionRequest(std::uint64_t request_id, std::uint32_t account) noexcept {
        raw.request_id = request_id;
        raw.account = account;
    }
    [[nodiscard]] constexpr ProtectionRequest set(gavel_protection_limits limits) const noexcept {
        return with(act(GAVEL_PROTECTION_ACTION_SET), &gavel_protection_request::limits, limits);
    }
    [[nodiscard]] constexpr ProtectionRequest reset(std::uint32_t trip) const noexcept {
        return with(act(GAVEL_PROTECTION_ACTION_RESET), &gavel_protection_request::trip, trip);
    }

private:
    [[nodiscard]] constexpr ProtectionRequest act(std::uint8_t action) const noexcept {
        return with(*this, &gavel_protection_request::action, action);
    }
};

// Points to a struct that the library owns, or to none. The arrow gives the struct's fields, and
// the classes below add those with a type of their own.
template <class Raw>
class View {
public:
    constexpr explicit View(const Raw *raw) noexcept : raw_(raw) {}
    constexpr explicit operator bool() const noexcept { return raw_ != nullptr; }
    constexpr const Raw *operator->() const noexcept { return raw_; }
    constexpr const Raw &operator*() const noexcept { return *raw_; }

protected:
    const Raw *raw_;
};

#define GAVEL_TYPED(Type, field) \
    constexpr Type field() const noexcept { return Type::from_units(raw_->field); }

struct Execution : View<gavel_execution> {
    using View::View;
    GAVEL_TYPED(Price, price)
    GAVEL_TYPED(Qty, qty)
    GAVEL_TYPED(Qty, leaves_qty)
    GAVEL_TYPED(Qty, cum_qty)
    GAVEL_TYPED(Price, last_px)
    GAVEL_TYPED(Qty, last_qty)
    constexpr Symbol symbol() const noexcept { return Symbol(raw_->symbol); }
    constexpr Side side() const noexcept { return static_cast<Side>(raw_->side); }
    constexpr bool is_quote() const noexcept {
        return raw_->cl_ord_id == GAVEL_QUOTE_CL_ORD_ID_FIRST + 2 * std::uint64_t{raw_->symbol} +
                                      (side() == Side::sell ? 1 : 0);
    }
    constexpr OrderRef order() const noexcept {
        return OrderRef::by_order_id(raw_->order_id, symbol(), side());
    }
};

struct Bust : View<gavel_bust> {
    using View::View;
    GAVEL_TYPED(Price, last_px)
    GAVEL_TYPED(Qty, last_qty)
    constexpr Side side() const noexcept { return static_cast<Side>(raw_->side); }
};

struct Instrument : View<gavel_instrument> {
    using View::View;
    GAVEL_TYPED(Price, tick)
    GAVEL_TYPED(Price, price_min)
    GAVEL_TYPED(Price, price_max)
    GAVEL_TYPED(Qty, lot)
    GAVEL_TYPED(Qty, qty_min)
    GAVEL_TYPED(Qty, qty_max)
    constexpr Symbol symbol() const noexcept { return Symbol(raw_->symbol, raw_->mark); }
};

struct InstrumentStatus : View<gavel_instrument_status> {
    using View::View;
    GAVEL_TYPED(Price, band_low)
    GAVEL_TYPED(Price, band_high)
    GAVEL_TYPED(Price, range_low)
    GAVEL_TYPED(Price, range_high)
    GAVEL_TYPED(Price, reference)
    GAVEL_TYPED(Price, last)
};

struct OpenOrder : View<gavel_open_order> {
    using View::View;
    GAVEL_TYPED(Price, price)
    GAVEL_TYPED(Price, stop_px)
    GAVEL_TYPED(Qty, qty)
    GAVEL_TYPED(Qty, leaves_qty)
    GAVEL_TYPED(Qty, display_qty)
    constexpr Side side() const noexcept { return static_cast<Side>(raw_->side); }
};

struct PastFill : View<gavel_past_fill> {
    using View::View;
    GAVEL_TYPED(Price, price)
    GAVEL_TYPED(Qty, qty)
    constexpr Side side() const noexcept { return static_cast<Side>(raw_->side); }
};

struct Level : View<gavel_level> {
    using View::View;
    GAVEL_TYPED(Price, price)
    GAVEL_TYPED(Qty, qty)
};

struct FeedEvent : View<gavel_feed_event> {
    using View::View;
    GAVEL_TYPED(Price, price)
    GAVEL_TYPED(Qty, qty)
    GAVEL_TYPED(Qty, surplus)
};

#undef GAVEL_TYPED

struct Depth : View<gavel_depth> {
    using View::View;
    // The level at this distance from the best, or none.
    constexpr Level bid(std::size_t at) const noexcept {
        return Level(at < raw_->bid_count ? raw_->bids + at : nullptr);
    }
    constexpr Level ask(std::size_t at) const noexcept {
        return Level(at < raw_->ask_count ? raw_->asks + at : nullptr);
    }
};

// An event, or none. It lasts until the client's next call of next. Each method gives the body if
// the event is of that kind, and otherwise none.
class Event : public View<gavel_event> {
public:
    using View::View;

    // Any execution report but a bust.
    constexpr Execution execution() const noexcept {
        const bool is_one =
            raw_ != nullptr && raw_->kind >= GAVEL_EVENT_NEW && raw_->kind <= GAVEL_EVENT_RESTATED;
        return Execution(is_one ? &raw_->body.execution : nullptr);
    }
    constexpr Execution fill() const noexcept {
        return Execution(when(GAVEL_EVENT_TRADE, &gavel_event_body::execution));
    }
    constexpr Bust bust() const noexcept {
        return Bust(when(GAVEL_EVENT_BUST, &gavel_event_body::bust));
    }
    constexpr Depth depth() const noexcept {
        return Depth(when(GAVEL_EVENT_DEPTH, &gavel_event_body::depth));
    }
    constexpr Instrument instrument() const noexcept {
        return Instrument(when(GAVEL_EVENT_INSTRUMENT, &gavel_event_body::instrument));
    }
    constexpr InstrumentStatus instrument_status() const noexcept {
        return InstrumentStatus(
            when(GAVEL_EVENT_INSTRUMENT_STATUS, &gavel_event_body::instrument_status));
    }
    constexpr OpenOrder open_order() const noexcept {
        return OpenOrder(when(GAVEL_EVENT_OPEN_ORDER, &gavel_event_body::open_order));
    }
    constexpr PastFill past_fill() const noexcept {
        return PastFill(when(GAVEL_EVENT_PAST_FILL, &gavel_event_body::past_fill));
    }
    constexpr const gavel_cancel_reject *cancel_reject() const noexcept {
        return when(GAVEL_EVENT_CANCEL_REJECT, &gavel_event_body::cancel_reject);
    }
    constexpr const gavel_business_reject *business_reject() const noexcept {
        return when(GAVEL_EVENT_BUSINESS_REJECT, &gavel_event_body::business_reject);
    }
    constexpr const gavel_mass_cancel *mass_cancel() const noexcept {
        return when(GAVEL_EVENT_MASS_CANCEL, &gavel_event_body::mass_cancel);
    }
    constexpr const gavel_balance *balance() const noexcept {
        return when(GAVEL_EVENT_BALANCE, &gavel_event_body::balance);
    }
    constexpr const gavel_limits *limits() const noexcept {
        return when(GAVEL_EVENT_LIMITS, &gavel_event_body::limits);
    }
    constexpr const gavel_mass_quote_ack *mass_quote_ack() const noexcept {
        return when(GAVEL_EVENT_MASS_QUOTE_ACK, &gavel_event_body::mass_quote_ack);
    }
    constexpr const gavel_protection *protection() const noexcept {
        return when(GAVEL_EVENT_PROTECTION, &gavel_event_body::protection);
    }
    constexpr const gavel_established *established() const noexcept {
        return when(GAVEL_EVENT_ESTABLISHED, &gavel_event_body::established);
    }
    constexpr const gavel_rollback *rollback() const noexcept {
        return when(GAVEL_EVENT_ROLLED_BACK, &gavel_event_body::rollback);
    }

    // The name of the reason of a reject or a cancel.
    std::string reason() const {
        char text[GAVEL_TEXT_BYTES];
        detail::check(gavel_event_reason(raw_, text, sizeof text));
        return text;
    }

private:
    template <class Body>
    constexpr const Body *when(std::uint32_t kind, Body gavel_event_body::*member) const noexcept {
        return raw_ != nullptr && raw_->kind == kind ? &(raw_->body.*member) : nullptr;
    }
};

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
