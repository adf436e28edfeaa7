// Checks what the library does to the program around it. Arguments: SCENARIO ADDRESS.
//
// The program defines some functions of the C library itself, to count or to fail the SDK's calls.

#define _GNU_SOURCE  // NOLINT(bugprone-reserved-identifier): glibc asks for this name.
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <gavel.h>
#include <netdb.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>

#define CHECK(condition) check((condition), #condition, __LINE__)
#define OK(call) CHECK((call) == GAVEL_OK)
#define REFUSED(call, word) \
    CHECK((call) == GAVEL_ERROR_ARGUMENT && strstr(gavel_last_error(), word))
// Calls the C library's function of this name.
#define REAL(name) ((__typeof__(&(name)))dlsym(RTLD_NEXT, #name))

static const uint64_t SECOND_NS = 1000000000;
static const char *address;
static bool has_broken_clock;
static long waits;
static long allocations;

static void check(bool holds, const char *condition, int line) {
    if (!holds) {
        fprintf(stderr, "line %d: %s does not hold; %s\n", line, condition, gavel_last_error());
        exit(EXIT_FAILURE);
    }
}

// NOLINTBEGIN(bugprone-reserved-identifier): these are glibc's names for its own allocator.
#ifdef COUNT_ALLOCATIONS
void *__libc_malloc(size_t size);
void *__libc_calloc(size_t count, size_t size);
void *__libc_realloc(void *old, size_t size);

void *malloc(size_t size) {
    allocations++;
    return __libc_malloc(size);
}

void *calloc(size_t count, size_t size) {
    allocations++;
    return __libc_calloc(count, size);
}

void *realloc(void *old, size_t size) {
    allocations++;
    return __libc_realloc(old, size);
}
#endif
// NOLINTEND(bugprone-reserved-identifier)

// Rust's standard library panics if the clock fails.
int clock_gettime(clockid_t clock, struct timespec *time) {
    if (has_broken_clock) {
        errno = EINVAL;
        return -1;
    }
    return REAL(clock_gettime)(clock, time);
}

int epoll_wait(int queue, struct epoll_event *events, int count, int timeout) {
    waits++;
    return REAL(epoll_wait)(queue, events, count, timeout);
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *time,
                    struct timespec *left) {
    waits++;
    return REAL(clock_nanosleep)(clock, flags, time, left);
}

// Every name has two addresses on loopback. The node listens only on the second.
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                struct addrinfo **found) {
    static struct sockaddr_in addresses[2];
    static struct addrinfo list[2];
    (void)name;
    (void)service;
    (void)hints;
    for (int at = 0; at < 2; at++) {
        addresses[at].sin_family = AF_INET;
        addresses[at].sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1 - at);
        list[at].ai_addr = (struct sockaddr *)&addresses[at];
        list[at].ai_addrlen = sizeof addresses[at];
    }
    list[0].ai_next = &list[1];
    *found = list;
    return 0;
}

void freeaddrinfo(struct addrinfo *list) { (void)list; }

static const gavel_event *skip_to(gavel_client *client, uint32_t kind) {
    for (;;) {
        const gavel_event *event;
        OK(gavel_client_next(client, &event));
        if (event == NULL) {
            OK(gavel_client_wait(client, SECOND_NS));
        } else if (event->kind == kind) {
            return event;
        }
    }
}

static gavel_config usual_config(void) {
    gavel_config config = GAVEL_CONFIG_INIT;
    config.addresses = address;
    return config;
}

static gavel_client *establish(gavel_config config) {
    gavel_client *client;
    OK(gavel_client_open(&config, &client));
    skip_to(client, GAVEL_EVENT_ESTABLISHED);
    return client;
}

static gavel_order usual_order(uint64_t id) {
    gavel_order order = GAVEL_INIT(gavel_order);
    order.symbol = 1;
    order.cl_ord_id = id;
    order.side = id % 2 ? GAVEL_SIDE_BUY : GAVEL_SIDE_SELL;
    order.price = GAVEL_PRICE_ONE;
    order.qty = 1;
    return order;
}

static gavel_state state_of(gavel_client *client) {
    gavel_state state = GAVEL_INIT(gavel_state);
    OK(gavel_client_state(client, &state));
    return state;
}

static int entries(const char *path) {
    DIR *folder = opendir(path);
    int count = 0;
    while (folder != NULL && readdir(folder) != NULL) {
        count++;
    }
    CHECK(folder != NULL && closedir(folder) == 0);
    return count;
}

static void bad_configs(void) {
    gavel_client *client;
    gavel_config config = usual_config();
    const gavel_checkpoint zeros = {{0}};
#define WITH(field, value) \
    (config = usual_config(), config.field = (value), gavel_client_open(&config, &client))
    REFUSED(gavel_client_open(NULL, &client), "null");
    REFUSED(gavel_client_open(&config, NULL), "null");
    REFUSED(WITH(size, 0), "size");
    REFUSED(WITH(api_version, 0), "api_version");
    REFUSED(WITH(addresses, NULL), "addresses");
    REFUSED(WITH(addresses, ""), "HOST:PORT");
    REFUSED(WITH(addresses, "127.0.0.1:99999"), "HOST:PORT");
    REFUSED(WITH(addresses, "\xff:1"), "UTF-8");
    REFUSED(WITH(flags, 1U << 31), "flags");
    REFUSED(WITH(flags, GAVEL_CONFIG_PLAINTEXT | GAVEL_CONFIG_ALWAYS_TLS), "excludes");
    REFUSED(WITH(fingerprints, ""), "64 hex digits");
    REFUSED(WITH(ack_rule, 257), "ack_rule");
    REFUSED(WITH(in_flight_max, UINT32_MAX), "in_flight_max");
    REFUSED(WITH(acknowledged_max, UINT32_MAX), "acknowledged_max");
    REFUSED(WITH(resume, &zeros), "session");
    CHECK(WITH(key_file, "/nonexistent/a.key") == GAVEL_ERROR_SYSTEM);
    CHECK(WITH(api_version, GAVEL_API_VERSION + 1) == GAVEL_ERROR_LIBRARY_TOO_OLD);
    CHECK(client == NULL);

    gavel_feed *feed;
    gavel_feed_config lines = GAVEL_FEED_CONFIG_INIT;
    REFUSED(gavel_feed_open(&lines, &feed), "lines");
    lines.lines = lines.rerequest = lines.glimpse = address;
    lines.channel = 2;
    REFUSED(gavel_feed_open(&lines, &feed), "channel");
}

static void bad_requests(void) {
    const gavel_config config = usual_config();
    gavel_client *client;
    gavel_order order = usual_order(1);
    OK(gavel_client_open(&config, &client));
    CHECK(gavel_client_order(client, &order, NULL) == GAVEL_ERROR_NOT_ESTABLISHED);
    CHECK(gavel_client_confirm_rollback(client) == GAVEL_ERROR_STATE);
    skip_to(client, GAVEL_EVENT_ESTABLISHED);
#define ORDER(field, value) \
    (order = usual_order(1), order.field = (value), gavel_client_order(client, &order, NULL))
    REFUSED(ORDER(size, 13), "size");
    REFUSED(ORDER(side, 0), "side");
    REFUSED(ORDER(ord_type, 255), "ord_type");
    REFUSED(ORDER(ord_type, GAVEL_ORD_TYPE_MARKET), "price");
    REFUSED(ORDER(stop_px, 1), "stop_px");
    REFUSED(ORDER(time_in_force, 1), "time_in_force");
    REFUSED(ORDER(stp, 6), "stp");
    REFUSED(ORDER(exec_inst, 256), "exec_inst");
    REFUSED(ORDER(mark, UINT32_MAX), "mark");
    gavel_selection one = GAVEL_INIT(gavel_selection);
    one.order_id = 1;
    REFUSED(gavel_client_mass_cancel(client, &one, NULL), "order_id");
    REFUSED(gavel_client_ask_instruments(client, 1, NULL, 3, false, NULL), "subscription");
    REFUSED(gavel_client_order(client, NULL, NULL), "null");
    REFUSED(gavel_client_next(client, NULL), "null");
    REFUSED(gavel_client_state(client, NULL), "null");
    REFUSED(gavel_client_checkpoint(client, NULL), "null");
    REFUSED(gavel_client_descriptor(client, NULL), "null");
    REFUSED(gavel_client_prepare_wait(client, NULL), "null");
    CHECK(state_of(client).in_flight == 0);

    // The venue refuses these, and the session goes on.
    OK(ORDER(cl_ord_id, 0));
    OK(ORDER(cl_ord_id, UINT64_MAX));
    OK(ORDER(qty, UINT64_MAX));
    OK(ORDER(price, INT64_MIN));
    OK(ORDER(symbol, UINT32_MAX));
    OK(ORDER(exec_inst, 255));
    OK(gavel_client_ask_depth(client, 0, 1, 255, NULL));
    OK(gavel_client_ask_instruments(client, 0, NULL, 0, true, NULL));
    OK(gavel_client_ask_limits(client, 0, 0, UINT32_MAX, NULL));
    OK(gavel_client_ask_balances(client, 0, 0, 0, UINT64_MAX, NULL));
    OK(gavel_client_ask_open_orders(client, &one, UINT64_MAX, NULL));
    OK(gavel_client_wait(client, UINT64_MAX));
    OK(gavel_client_ask_depth(client, 1, 1, 1, NULL));
    skip_to(client, GAVEL_EVENT_DEPTH);
    OK(gavel_client_close(client));
}

static void numbers(void) {
    char text[GAVEL_TEXT_BYTES];
    int64_t units;
    OK(gavel_money_format((gavel_money){UINT64_MAX, INT64_MAX}, 0, text, sizeof text));
    CHECK(strcmp(text, "170141183460469231731687303715884105727") == 0);
    OK(gavel_money_format((gavel_money){0, INT64_MIN}, 18, text, sizeof text));
    CHECK(strcmp(text, "-170141183460469231731.687303715884105728") == 0);
    OK(gavel_price_format(-GAVEL_PRICE_ONE / 4, text, 6));
    CHECK(strcmp(text, "-0.25") == 0);
    REFUSED(gavel_price_format(-GAVEL_PRICE_ONE / 4, text, 5), "fit");
    REFUSED(gavel_price_format(1, text, 0), "fit");
    OK(gavel_decimal_parse("-9223372036.854775808", 9, &units));
    CHECK(units == INT64_MIN);
    REFUSED(gavel_decimal_parse("9223372036.854775808", 9, &units), "64-bit");
    REFUSED(gavel_decimal_parse("0.001", 2, &units), "2 decimals");
    REFUSED(gavel_decimal_parse("1", 255, &units), "64-bit");
    REFUSED(gavel_decimal_parse("1e3", 2, &units), "1e3");

    gavel_event newer = {.kind = GAVEL_EVENT_REJECTED, .body.execution.reason = 250};
    OK(gavel_event_reason(&newer, text, sizeof text));
    CHECK(strcmp(text, "250") == 0);
}

// A copy of a struct as another header would have it, in a block of exactly that size.
static void *resized(const void *from, size_t from_size, uint32_t size) {
    char *copy = calloc(1, size);
    memcpy(copy, from, size < from_size ? size : from_size);
    memcpy(copy, &size, sizeof size);
    return copy;
}

static void other_headers(void) {
    gavel_client *client;
    const gavel_config config = usual_config();
    gavel_config *old_config = resized(&config, sizeof config, offsetof(gavel_config, key_file));
    OK(gavel_client_open(old_config, &client));
    skip_to(client, GAVEL_EVENT_ESTABLISHED);
    const gavel_order order = usual_order(1);
    gavel_order *old_order = resized(&order, sizeof order, offsetof(gavel_order, min_qty));
    OK(gavel_client_order(client, old_order, NULL));
    gavel_state *old_state = resized("", 0, offsetof(gavel_state, room));
    OK(gavel_client_state(client, old_state));
    CHECK(old_state->in_flight == 1 && old_state->size == offsetof(gavel_state, room));
    CHECK(skip_to(client, GAVEL_EVENT_NEW)->body.execution.qty == 1);

    gavel_order *new_order = resized(&order, sizeof order, sizeof order + 8);
    OK(gavel_client_order(client, new_order, NULL));
    ((char *)new_order)[sizeof order] = 1;
    CHECK(gavel_client_order(client, new_order, NULL) == GAVEL_ERROR_LIBRARY_TOO_OLD);
    OK(gavel_client_close(client));
    free(old_config);
    free(old_order);
    free(old_state);
    free(new_order);
}

static void panic(void) {
    gavel_client *client = establish(usual_config());
    const gavel_order order = usual_order(1);
    has_broken_clock = true;
    CHECK(gavel_client_order(client, &order, NULL) == GAVEL_ERROR_INTERNAL);
    has_broken_clock = false;
    CHECK(gavel_client_flush(client) == GAVEL_ERROR_INTERNAL);
    OK(gavel_client_close(client));
    OK(gavel_client_close(establish(usual_config())));
}

static void broken_pipe(void) {
    signal(SIGPIPE, SIG_DFL);
    gavel_client *client = establish(usual_config());
    const gavel_order order = usual_order(1);
    CHECK(shutdown(state_of(client).socket, SHUT_WR) == 0);
    OK(gavel_client_order(client, &order, NULL));
    OK(gavel_client_flush(client));
    skip_to(client, GAVEL_EVENT_DISCONNECTED);
    skip_to(client, GAVEL_EVENT_NEW);
    OK(gavel_client_close(client));
    CHECK(signal(SIGPIPE, SIG_DFL) == SIG_DFL);
}

static void resources(void) {
    const int descriptors = entries("/proc/self/fd");
    const int threads = entries("/proc/self/task");
    gavel_client *client = establish(usual_config());
    int descriptor;
    OK(gavel_client_descriptor(client, &descriptor));
    CHECK(fcntl(descriptor, F_GETFD) & fcntl(state_of(client).socket, F_GETFD) & FD_CLOEXEC);
    CHECK(entries("/proc/self/task") == threads);
    OK(gavel_client_close(client));
    CHECK(entries("/proc/self/fd") == descriptors);
}

static void second_address(void) {
    char name[64];
    snprintf(name, sizeof name, "venue.invalid%s", strrchr(address, ':'));
    gavel_config config = usual_config();
    config.addresses = name;
    gavel_client *client = establish(config);
    CHECK(strcmp(state_of(client).address, address) == 0);
    OK(gavel_client_close(client));
}

// Prints the status with which a client ends that gets no session.
static void no_session(void) {
    gavel_config config = usual_config();
    config.answer_timeout_ms = 200;
    config.give_up_after_ms = 1000;
    gavel_client *client;
    const gavel_event *event;
    gavel_status status;
    OK(gavel_client_open(&config, &client));
    while ((status = gavel_client_next(client, &event)) == GAVEL_OK) {
        OK(gavel_client_wait(client, SECOND_NS));
    }
    CHECK(event == NULL);
    printf("%d %s\n", status, gavel_last_error());
    OK(gavel_client_close(client));
}

// Sends orders until the client is full, and polls until it has taken their fills.
static void order_path(void) {
    enum { ROUNDS = 10, WINDOW = 64 };
    gavel_config config = usual_config();
    config.in_flight_max = WINDOW;
    gavel_client *client = establish(config);
    CHECK(fcntl(state_of(client).socket, F_GETFL) & O_NONBLOCK);
    CHECK(allocations > 0 && waits > 0);
    allocations = 0;
    waits = 0;
    uint64_t id = 1;
    for (int round = 0; round < ROUNDS; round++) {
        gavel_order order = usual_order(id);
        while (gavel_client_order(client, &order, NULL) == GAVEL_OK) {
            order = usual_order(++id);
        }
        CHECK(gavel_client_order(client, &order, NULL) == GAVEL_ERROR_FULL);
        OK(gavel_client_flush(client));
        for (int fills = 0; fills < WINDOW;) {
            const gavel_event *event;
            OK(gavel_client_next(client, &event));
            fills += event != NULL && event->kind == GAVEL_EVENT_TRADE;
        }
    }
    CHECK(id == ROUNDS * WINDOW + 1 && allocations == 0 && waits == 0);
    OK(gavel_client_close(client));
}

int main(int argc, char **argv) {
    CHECK(argc == 3);
    address = argv[2];
#define SCENARIO(name)                 \
    if (strcmp(argv[1], #name) == 0) { \
        name();                        \
        return EXIT_SUCCESS;           \
    }
    SCENARIO(bad_configs)
    SCENARIO(bad_requests)
    SCENARIO(numbers)
    SCENARIO(other_headers)
    SCENARIO(panic)
    SCENARIO(broken_pipe)
    SCENARIO(resources)
    SCENARIO(second_address)
    SCENARIO(no_session)
    SCENARIO(order_path)
    return EXIT_FAILURE;
}
