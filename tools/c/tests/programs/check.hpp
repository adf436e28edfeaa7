// What the C++ test programs share.

#ifndef CHECK_HPP
#define CHECK_HPP

#include <cstdlib>
#include <gavel.hpp>
#include <iostream>

#define CHECK(condition) check((condition), #condition, __LINE__)

inline void check(bool holds, const char *condition, int line) {
    if (!holds) {
        std::cerr << "line " << line << ": " << condition << " does not hold\n";
        std::_Exit(EXIT_FAILURE);
    }
}

// Waits for the next event.
inline gavel::Event take(gavel::Client &client) {
    for (;;) {
        if (const gavel::Event event = client.next()) {
            return event;
        }
        client.wait(std::chrono::seconds(1));
    }
}

inline gavel::Client connect(const gavel::Config &config) {
    gavel::Client client(config);
    while (!take(client).established()) {
    }
    return client;
}

#endif
