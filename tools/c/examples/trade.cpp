// Sends a buy and a sell that fill each other, and prints the reports.
//
//     c++ -std=c++17 trade.cpp $(pkg-config --cflags --libs gavel) -o trade
//     ./trade HOST:PORT[,HOST:PORT...] [KEY_FILE]

#include <algorithm>
#include <cstdlib>
#include <gavel.hpp>
#include <iostream>

namespace {

using gavel::Price;
using gavel::Qty;
using gavel::Side;

enum : std::uint32_t {
    SYMBOL = 1,
    BUY_ID = 1,
    SELL_ID,
    QUERY_ID,
    CANCEL_ID,
    LOTS = 10,
    CONNECT_MS = 5000
};

class Trader {
public:
    explicit Trader(const gavel::Config &config) : client_(config) {}

    // True if the two orders have filled each other.
    bool trade() {
        take_until(GAVEL_EVENT_ESTABLISHED);
        client_.ask_instrument(QUERY_ID, symbol_);
        client_.ask_depth(QUERY_ID, symbol_, 1);
        take_until(GAVEL_EVENT_DEPTH);

        client_.submit(gavel::Order::limit(BUY_ID, symbol_, Side::buy, qty_, price_));
        client_.submit(gavel::Order::limit(SELL_ID, symbol_, Side::sell, qty_, price_));
        // This leaves no order behind. Its answer comes after all reports of the two orders.
        client_.mass_cancel(gavel::Selection(CANCEL_ID));
        client_.flush();
        take_until(GAVEL_EVENT_MASS_CANCEL);

        client_.finish();
        take_until(GAVEL_EVENT_FINISHED);
        return filled_ > Qty() && filled_ == qty_ + qty_;
    }

private:
    void take_until(std::uint32_t kind) {
        for (;;) {
            const gavel::Event event = client_.next();
            if (!event) {
                client_.wait(std::chrono::seconds(1));
                continue;
            }
            hear(event);
            if (event->kind == kind) {
                return;
            }
        }
    }

    void hear(gavel::Event event) {
        if (const auto instrument = event.instrument()) {
            symbol_ = instrument.symbol();
            tick_ = instrument.tick();
            qty_ = Qty::from_units(LOTS * instrument.lot().units());
        } else if (const auto depth = event.depth()) {
            // A price inside the spread makes the orders meet each other.
            if (const auto bid = depth.bid(0)) {
                price_ = std::max(price_, bid.price() + tick_);
            }
            if (const auto ask = depth.ask(0)) {
                price_ = std::min(price_, ask.price() - tick_);
            }
        } else if (event->kind == GAVEL_EVENT_NEW) {
            std::cout << "order " << event.execution()->cl_ord_id << " is accepted\n";
        } else if (const auto fill = event.fill()) {
            filled_ += fill.last_qty();
            std::cout << "order " << fill->cl_ord_id << " trades " << fill.last_qty().units()
                      << " at " << fill.last_px().to_string() << '\n';
        } else if (event->kind == GAVEL_EVENT_CANCELED) {
            std::cout << "order " << event.execution()->cl_ord_id
                      << " is cancelled: " << event.reason() << '\n';
        } else if (event->kind == GAVEL_EVENT_REJECTED || event.business_reject()) {
            throw std::runtime_error("a request is rejected: " + event.reason());
        } else if (event.rollback()) {
            throw std::runtime_error("the venue was rolled back; run the example again");
        }
    }

    gavel::Client client_;
    gavel::Symbol symbol_{SYMBOL};
    Price price_ = Price::parse("100");
    Price tick_;
    Qty qty_;
    Qty filled_;
};

}  // namespace

int main(int argc, char **argv) {
    if (argc < 2 || argc > 3) {
        std::cerr << "usage: trade HOST:PORT[,HOST:PORT...] [KEY_FILE]\n";
        return 2;
    }
    gavel::Config config(argv[1]);
    config.key_file = argv[2];
    config.flags = GAVEL_CONFIG_FOLLOW_ANY | GAVEL_CONFIG_CANCEL_ON_CLOSE;
    config.give_up_after_ms = CONNECT_MS;
    try {
        if (Trader(config).trade()) {
            return EXIT_SUCCESS;
        }
        std::cerr << "trade: the orders did not fill each other\n";
    } catch (const std::exception &error) {
        std::cerr << "trade: " << error.what() << '\n';
    }
    return EXIT_FAILURE;
}
