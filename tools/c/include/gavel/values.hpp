// Errors, prices, quantities and the names of orders. A program includes gavel.hpp.
// SPDX-License-Identifier: Apache-2.0

#ifndef GAVEL_VALUES_HPP
#define GAVEL_VALUES_HPP

#include <gavel.h>

#include <chrono>
#include <cstdint>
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

}  // namespace gavel

#endif  // GAVEL_VALUES_HPP
