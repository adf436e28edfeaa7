// Sends a buy and a sell that fill each other, and prints the reports.
//
//     cc trade.c $(pkg-config --cflags --libs gavel) -o trade
//     ./trade HOST:PORT[,HOST:PORT...] [KEY_FILE]

#include <gavel.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { SYMBOL = 1, BUY_ID = 1, SELL_ID, QUERY_ID, CANCEL_ID, LOTS = 10, CONNECT_MS = 5000 };
static const uint64_t SECOND_NS = 1000000000;

// What the reports have said so far.
struct seen {
    gavel_price tick;
    gavel_qty lot;
    gavel_price best_bid;
    gavel_price best_ask;
    gavel_qty filled;
};

static gavel_client *client;

static void check(gavel_status status) {
    if (status != GAVEL_OK) {
        fprintf(stderr, "trade: %s\n", gavel_last_error());
        gavel_client_close(client);
        exit(EXIT_FAILURE);
    }
}

static void hear(const gavel_event *event, struct seen *seen) {
    const gavel_execution *report = &event->body.execution;
    const gavel_depth *depth = &event->body.depth;
    char text[GAVEL_TEXT_BYTES];
    switch (event->kind) {
        case GAVEL_EVENT_INSTRUMENT:
            seen->tick = event->body.instrument.tick;
            seen->lot = event->body.instrument.lot;
            break;
        case GAVEL_EVENT_DEPTH:
            seen->best_bid = depth->bid_count > 0 ? depth->bids[0].price : GAVEL_PRICE_NULL;
            seen->best_ask = depth->ask_count > 0 ? depth->asks[0].price : GAVEL_PRICE_NULL;
            break;
        case GAVEL_EVENT_NEW:
            printf("order %" PRIu64 " is accepted\n", report->cl_ord_id);
            break;
        case GAVEL_EVENT_TRADE:
            seen->filled += report->last_qty;
            check(gavel_price_format(report->last_px, text, sizeof text));
            printf("order %" PRIu64 " trades %" PRIu64 " at %s\n", report->cl_ord_id,
                   report->last_qty, text);
            break;
        case GAVEL_EVENT_CANCELED:
            check(gavel_event_reason(event, text, sizeof text));
            printf("order %" PRIu64 " is cancelled: %s\n", report->cl_ord_id, text);
            break;
        case GAVEL_EVENT_REJECTED:
        case GAVEL_EVENT_BUSINESS_REJECT:
            check(gavel_event_reason(event, text, sizeof text));
            printf("a request is rejected: %s\n", text);
            break;
        case GAVEL_EVENT_ROLLED_BACK:
            fprintf(stderr, "trade: the venue was rolled back; run the example again\n");
            gavel_client_close(client);
            exit(EXIT_FAILURE);
        default:
            break;
    }
}

// Takes events until one of this kind has come, or a reject in its place.
static void take_until(uint32_t kind, struct seen *seen) {
    for (;;) {
        const gavel_event *event;
        check(gavel_client_next(client, &event));
        if (event == NULL) {
            check(gavel_client_wait(client, SECOND_NS));
            continue;
        }
        hear(event, seen);
        if (event->kind == kind || event->kind == GAVEL_EVENT_BUSINESS_REJECT) {
            return;
        }
    }
}

// The price nearest to 100 that lies inside the spread, so that the orders meet each other.
static gavel_price free_price(const struct seen *seen) {
    gavel_price price = 100 * GAVEL_PRICE_ONE;
    if (seen->best_bid != GAVEL_PRICE_NULL && price <= seen->best_bid) {
        price = seen->best_bid + seen->tick;
    }
    return price < seen->best_ask ? price : seen->best_ask - seen->tick;
}

int main(int argc, char **argv) {
    if (argc < 2 || argc > 3) {
        fprintf(stderr, "usage: trade HOST:PORT[,HOST:PORT...] [KEY_FILE]\n");
        return 2;
    }
    gavel_config config = GAVEL_CONFIG_INIT;
    config.addresses = argv[1];
    config.key_file = argv[2];
    config.flags = GAVEL_CONFIG_FOLLOW_ANY;
    config.give_up_after_ms = CONNECT_MS;
    check(gavel_client_open(&config, &client));
    struct seen seen = {0, 0, GAVEL_PRICE_NULL, GAVEL_PRICE_NULL, 0};
    take_until(GAVEL_EVENT_ESTABLISHED, &seen);

    const uint32_t symbol = SYMBOL;
    check(gavel_client_ask_instruments(client, QUERY_ID, &symbol, GAVEL_SUBSCRIPTION_KEEP, false,
                                       NULL));
    check(gavel_client_ask_depth(client, QUERY_ID, SYMBOL, 1, NULL));
    take_until(GAVEL_EVENT_DEPTH, &seen);

    gavel_order order = GAVEL_INIT(gavel_order);
    order.symbol = SYMBOL;
    order.price = free_price(&seen);
    order.qty = LOTS * seen.lot;
    order.cl_ord_id = BUY_ID;
    order.side = GAVEL_SIDE_BUY;
    check(gavel_client_order(client, &order, NULL));
    order.cl_ord_id = SELL_ID;
    order.side = GAVEL_SIDE_SELL;
    check(gavel_client_order(client, &order, NULL));

    // This leaves no order behind. Its answer comes after all reports of the two orders.
    gavel_selection rest = GAVEL_INIT(gavel_selection);
    rest.request_id = CANCEL_ID;
    check(gavel_client_mass_cancel(client, &rest, NULL));
    check(gavel_client_flush(client));
    take_until(GAVEL_EVENT_MASS_CANCEL, &seen);

    check(gavel_client_finish(client));
    take_until(GAVEL_EVENT_FINISHED, &seen);
    gavel_client_close(client);
    if (seen.filled == 0 || seen.filled != 2 * order.qty) {
        fprintf(stderr, "trade: the orders did not fill each other\n");
        return EXIT_FAILURE;
    }
    return EXIT_SUCCESS;
}
