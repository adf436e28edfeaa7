// Trades until its input ends, and writes each report to a file. Arguments: ADDRESSES FILE.
//
// It answers each byte of input, after some more answers of the venue, with its number of
// connections and its node.

#include <poll.h>
#include <unistd.h>

#include <fstream>

#include "check.hpp"

namespace {

constexpr std::uint32_t WINDOW = 64;
constexpr std::uint64_t ANSWERS_BETWEEN = 100;
// The time between two orders, which keeps the venue's export small.
constexpr std::chrono::microseconds PACE(500);

class Trader {
public:
    Trader(const gavel::Config &config, const char *path)
        : client_(connect(config)), reports_(path) {}

    void run() {
        do {
            while (const gavel::Event event = client_.next()) {
                hear(event);
            }
            if (accepted_ >= answers_at_) {
                std::cout << connections_ << ' ' << client_.state().address << std::endl;
                answers_at_ = UINT64_MAX;
            }
            submit();
        } while (await());
        client_.finish();
        for (auto event = take(client_); event->kind != GAVEL_EVENT_FINISHED;
             event = take(client_)) {
            hear(event);
        }
        std::cout << sent_ << ' ' << resent_ << ' ' << missed_ << std::endl;
    }

private:
    void hear(gavel::Event event) {
        if (const auto report = event.execution()) {
            reports_ << event->number << ' ' << event->kind << ' ' << report->cl_ord_id << ' '
                     << report->order_id << ' ' << report->trd_match_id << '\n';
            accepted_ += event->kind == GAVEL_EVENT_NEW;
        } else if (const auto *established = event.established()) {
            connections_++;
            resent_ += established->resent;
            missed_ += established->missing;
        } else {
            CHECK(event->kind == GAVEL_EVENT_DISCONNECTED);
        }
    }

    void submit() {
        const auto now = std::chrono::steady_clock::now();
        for (due_ = std::max(due_, now - WINDOW * PACE); due_ <= now; due_ += PACE) {
            const auto side = sent_ % 2 == 0 ? gavel::Side::buy : gavel::Side::sell;
            const gavel_status status = client_.try_submit(
                gavel::Order::limit(sent_ + 1, gavel::Symbol(1), side, gavel::Qty::from_units(1),
                                    gavel::Price::parse("100")));
            CHECK(status == GAVEL_OK || status == GAVEL_ERROR_FULL);
            sent_ += status == GAVEL_OK;
        }
    }

    // False at the end of the input. A full client is woken only by its descriptor and its
    // deadline.
    bool await() {
        auto timeout = client_.prepare_wait();
        if (client_.state().room > 0) {
            timeout = std::min<std::chrono::nanoseconds>(timeout, PACE);
        }
        const auto timeout_ms = std::chrono::ceil<std::chrono::milliseconds>(timeout).count();
        pollfd wanted[] = {{STDIN_FILENO, POLLIN, 0}, {descriptor_, POLLIN, 0}};
        if (poll(wanted, 2, static_cast<int>(timeout_ms)) <= 0 || wanted[0].revents == 0) {
            return true;
        }
        answers_at_ = sent_ + ANSWERS_BETWEEN;
        char byte = 0;
        return read(STDIN_FILENO, &byte, 1) == 1;
    }

    gavel::Client client_;
    const int descriptor_ = client_.descriptor();
    std::ofstream reports_;
    std::chrono::steady_clock::time_point due_;
    std::uint64_t sent_ = 0;
    std::uint64_t accepted_ = 0;
    std::uint64_t answers_at_ = UINT64_MAX;
    std::uint64_t connections_ = 1;
    std::uint64_t resent_ = 0;
    std::uint64_t missed_ = 0;
};

}  // namespace

int main(int argc, char **argv) {
    CHECK(argc == 3);
    gavel::Config config(argv[1]);
    config.in_flight_max = WINDOW;
    Trader(config, argv[2]).run();
}
