// Sends orders and takes their reports, for a count of instructions. Arguments: ADDRESS ROUNDS
// BURST.

#include <poll.h>

#include "check.hpp"

constexpr int PATIENCE_MS = 30000;

// Waits outside the SDK, so that the count does not depend on the node's speed.
static void await_bytes(int socket) {
    pollfd wanted{socket, POLLIN, 0};
    CHECK(poll(&wanted, 1, PATIENCE_MS) == 1);
}

[[gnu::noinline]] void counted_rounds(gavel::Client &client, int socket, std::uint64_t rounds,
                                      std::uint64_t burst) {
    std::uint64_t sent = 0;
    std::uint64_t accepted = 0;
    for (std::uint64_t round = 0; round < rounds; round++) {
        for (std::uint64_t order = 0; order < burst; order++) {
            client.submit(gavel::Order::limit(++sent, gavel::Symbol(1), gavel::Side::buy,
                                              gavel::Qty::from_units(1),
                                              gavel::Price::from_units(GAVEL_PRICE_ONE)));
        }
        client.flush();
        await_bytes(socket);
        while (accepted < sent) {
            if (const gavel::Event event = client.next()) {
                CHECK(event->kind == GAVEL_EVENT_NEW);
                accepted = event.execution()->cl_ord_id;
            } else {
                await_bytes(socket);
            }
        }
    }
}

int main(int argc, char **argv) {
    CHECK(argc == 4);
    gavel::Client client = connect(gavel::Config(argv[1]));
    counted_rounds(client, client.state().socket, std::stoull(argv[2]), std::stoull(argv[3]));
}
