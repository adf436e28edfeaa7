// The requests that a client sends. A program includes gavel.hpp.
// SPDX-License-Identifier: Apache-2.0

#ifndef GAVEL_REQUESTS_HPP
#define GAVEL_REQUESTS_HPP

#include <cstddef>
#include <cstdint>
#include <gavel/values.hpp>

namespace gavel {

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

}  // namespace gavel

#endif  // GAVEL_REQUESTS_HPP
