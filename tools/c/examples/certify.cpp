// A client that passes `gavel lab certify`, and an example of a program's own event loop.
//
//     c++ -std=c++17 certify.cpp $(pkg-config --cflags --libs gavel) -o certify
//     gavel lab certify -- ./certify

#include <poll.h>
#include <unistd.h>

#include <cstdlib>
#include <gavel.hpp>
#include <iostream>
#include <sstream>

namespace {

constexpr gavel::Symbol SYMBOL(1);
constexpr std::uint32_t ACCOUNT = 1;
constexpr std::uint32_t KEEPALIVE_MS = 1000;

gavel::Side side_of(const std::string &word) {
    return word == "buy" ? gavel::Side::buy : gavel::Side::sell;
}

gavel_status submit(gavel::Client &client, const std::string &line) {
    std::istringstream words(line);
    std::string verb;
    std::uint64_t id = 0;
    words >> verb >> id;
    if (verb == "cancel") {
        std::uint64_t original = 0;
        std::string side;
        words >> original >> side;
        return client.try_submit(
            gavel::Cancel(id, gavel::OrderRef::by_cl_ord_id(original, SYMBOL, side_of(side))));
    }
    gavel_qty qty = 0;
    gavel_price price = 0;
    words >> qty >> price;
    auto order = gavel::Order::limit(id, SYMBOL, side_of(verb), gavel::Qty::from_units(qty),
                                     gavel::Price::from_units(price));
    return client.try_submit(order.time_in_force(gavel::TimeInForce::gtc).account(ACCOUNT));
}

// Submits the whole lines of the input. Those that the client cannot take yet stay there.
void submit_lines(gavel::Client &client, std::string &input) {
    for (auto end = input.find('\n'); end != std::string::npos; end = input.find('\n')) {
        const gavel_status status = submit(client, input.substr(0, end));
        if (status == GAVEL_ERROR_FULL || status == GAVEL_ERROR_HALTED) {
            return;
        }
        if (status != GAVEL_OK) {
            throw gavel::Error(status);
        }
        input.erase(0, end + 1);
    }
}

void print(gavel::Event event) {
    const auto say = [&](const char *word, std::uint64_t id) -> std::ostream & {
        return std::cout << word << ' ' << event->number << ' ' << id;
    };
    if (const auto fill = event.fill()) {
        say("fill", fill->cl_ord_id)
            << ' ' << fill->last_qty << ' ' << fill->last_px << ' ' << fill->trd_match_id << '\n';
    } else if (const auto bust = event.bust()) {
        say("bust", bust->trd_match_id) << '\n';
    } else if (event->kind == GAVEL_EVENT_NEW) {
        say("accepted", event.execution()->cl_ord_id) << '\n';
    } else if (event->kind == GAVEL_EVENT_CANCELED) {
        say("canceled", event.execution()->cl_ord_id) << '\n';
    } else if (event->kind == GAVEL_EVENT_REJECTED) {
        say("rejected", event.execution()->cl_ord_id) << '\n';
    } else if (const auto *refusal = event.cancel_reject()) {
        say("rejected", refusal->cl_ord_id) << '\n';
    } else if (const auto *reject = event.business_reject()) {
        say("rejected", reject->ref_id) << '\n';
    } else if (const auto *rollback = event.rollback()) {
        std::cout << "rollback " << rollback->surviving_report << '\n';
    }
}

// Waits for the client or for input, and appends the input. False at its end.
bool await(gavel::Client &client, std::string &input) {
    const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(client.prepare_wait());
    pollfd wanted[] = {{STDIN_FILENO, POLLIN, 0}, {client.descriptor(), POLLIN, 0}};
    if (poll(wanted, 2, static_cast<int>(timeout.count())) <= 0 || wanted[0].revents == 0) {
        return true;
    }
    char bytes[4096];
    const ssize_t count = read(STDIN_FILENO, bytes, sizeof bytes);
    if (count > 0) {
        input.append(bytes, static_cast<std::size_t>(count));
    }
    return count > 0;
}

void run() {
    gavel::Config config(std::getenv("GAVEL_CONNECT"));
    config.key_file = std::getenv("GAVEL_KEY");
    config.keepalive_ms = KEEPALIVE_MS;
    // The certification expects an answer to every request.
    config.flags = GAVEL_CONFIG_SEND_CANCELLED_ORDERS;
    config.fingerprints = std::getenv("GAVEL_FINGERPRINT");
    if (config.fingerprints != nullptr) {
        config.flags |= GAVEL_CONFIG_ALWAYS_TLS;
    }
    gavel::Client client(config);
    bool is_ready = false;
    std::string input;
    do {
        while (const gavel::Event event = client.next()) {
            print(event);
            if (event.rollback()) {
                client.confirm_rollback();
            } else if (event.established() && !is_ready) {
                is_ready = true;
                std::cout << "ready\n";
            }
        }
        std::cout.flush();
        submit_lines(client, input);
    } while (await(client, input));
}

}  // namespace

int main() {
    try {
        run();
        return EXIT_SUCCESS;
    } catch (const std::exception &error) {
        std::cerr << "certify: " << error.what() << '\n';
        return EXIT_FAILURE;
    }
}
