// The events that a client and a subscriber take. A program includes gavel.hpp.
// SPDX-License-Identifier: Apache-2.0

#ifndef GAVEL_EVENTS_HPP
#define GAVEL_EVENTS_HPP

#include <cstddef>
#include <cstdint>
#include <gavel/values.hpp>
#include <string>

namespace gavel {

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

}  // namespace gavel

#endif  // GAVEL_EVENTS_HPP
