// The C++ firm of `gavel lab drill venue`. Its arguments are the nodes and a key file.
//
// Each line of its input is a limit order. It prints `answered` for each, and a line for each fill.

#include <poll.h>
#include <unistd.h>

#include <gavel.hpp>
#include <iostream>
#include <map>
#include <set>
#include <sstream>

namespace {

constexpr std::uint32_t GIVE_UP_AFTER_MS = 600000;

class Firm {
public:
    explicit Firm(const gavel::Config &config) : client_(config) {}

    void run() {
        do {
            while (const gavel::Event event = client_.next()) {
                hear(event);
            }
            std::cout.flush();
            submit_lines();
        } while (await());
    }

private:
    void hear(gavel::Event event) {
        if (event->number != 0 && event->number != ++last_report_) {
            std::cout << "report " << event->number << " in place of " << last_report_ << '\n';
        }
        if (const auto instrument = event.instrument()) {
            instruments_.insert_or_assign(instrument->symbol,
                                          Definition{instrument.symbol(), instrument->qty_scale});
        } else if (const auto fill = event.fill()) {
            executions_[event->number] = fill->exec_id;
            print(fill);
        } else if (event->kind == GAVEL_EVENT_NEW || event->kind == GAVEL_EVENT_REJECTED) {
            answer(event.execution()->cl_ord_id);
        } else if (const auto *reject = event.business_reject()) {
            answer(reject->ref_id);
        } else if (const auto *rollback = event.rollback()) {
            undo_after(rollback->surviving_report);
        } else if (event.established()) {
            must_subscribe_ |= !has_instruments_;
        } else if (event->kind == GAVEL_EVENT_INSTRUMENTS_END) {
            has_instruments_ = true;
        } else if (event->kind == GAVEL_EVENT_HISTORY_LOST) {
            std::cout << "HistoryLost\n";
        }
    }

    static void print(gavel::Execution fill) {
        std::string fee = " ";
        if (const gavel_settlement *moved = fill->settlement) {
            fee = gavel::to_string(moved->fee, moved->quote.decimals) + ' ' + moved->quote.name;
        }
        std::cout << "execution " << fill->exec_id << ": " << fill->order_id << ' '
                  << fill->last_qty << ' ' << fill->last_px << ' ' << fee << '\n';
    }

    // After a rollback an answer may come again.
    void answer(std::uint64_t cl_ord_id) {
        if (unanswered_.erase(cl_ord_id) > 0) {
            std::cout << "answered\n";
        }
    }

    void undo_after(std::uint64_t surviving) {
        const auto lost = executions_.upper_bound(surviving);
        for (auto it = lost; it != executions_.end(); ++it) {
            std::cout << "void execution " << it->second << '\n';
        }
        executions_.erase(lost, executions_.end());
        last_report_ = surviving;
        has_instruments_ = false;
        client_.confirm_rollback();
        std::cout << "RolledBack\n";
    }

    void submit_lines() {
        if (must_subscribe_ && client_.state().room > 0) {
            client_.ask_instruments(UINT32_MAX, gavel::Subscription::begin);
            must_subscribe_ = false;
        }
        while (has_instruments_ && input_.find('\n') != std::string::npos &&
               client_.state().room > 0) {
            std::istringstream words(input_.substr(0, input_.find('\n')));
            input_.erase(0, input_.find('\n') + 1);
            std::uint64_t id = 0;
            std::uint32_t symbol = 0;
            std::string side;
            std::string qty;
            std::string price;
            words >> id >> symbol >> side >> qty >> price;
            const Definition &known = instruments_.at(symbol);
            client_.submit(gavel::Order::limit(
                id, known.symbol, side == "Buy" ? gavel::Side::buy : gavel::Side::sell,
                gavel::Qty::parse(qty, known.qty_scale), gavel::Price::parse(price)));
            unanswered_.insert(id);
        }
    }

    // Waits for the client or for input. False at the end of the input.
    bool await() {
        const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(client_.prepare_wait());
        pollfd wanted[] = {{STDIN_FILENO, POLLIN, 0}, {client_.descriptor(), POLLIN, 0}};
        if (poll(wanted, 2, static_cast<int>(timeout.count())) <= 0 || wanted[0].revents == 0) {
            return true;
        }
        char bytes[4096];
        const ssize_t count = read(STDIN_FILENO, bytes, sizeof bytes);
        if (count > 0) {
            input_.append(bytes, static_cast<std::size_t>(count));
        }
        return count > 0;
    }

    struct Definition {
        gavel::Symbol symbol;
        std::uint8_t qty_scale;
    };

    gavel::Client client_;
    std::string input_;
    std::map<std::uint32_t, Definition> instruments_;
    bool has_instruments_ = false;
    bool must_subscribe_ = false;
    std::set<std::uint64_t> unanswered_;
    // The ExecID of each fill, by the number of its report.
    std::map<std::uint64_t, std::uint64_t> executions_;
    std::uint64_t last_report_ = 0;
};

}  // namespace

int main(int argc, char **argv) {
    if (argc != 3) {
        return 2;
    }
    gavel::Config config(argv[1]);
    config.key_file = argv[2];
    config.give_up_after_ms = GIVE_UP_AFTER_MS;
    Firm(config).run();
}
