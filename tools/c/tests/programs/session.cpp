// Uses every request and reads its events. Arguments: SCENARIO ADDRESSES [MORE...].

#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>
#include <map>
#include <thread>
#include <vector>

#include "check.hpp"

namespace {

using namespace gavel;
using Arguments = std::vector<const char *>;

constexpr Symbol GVL1(1);
constexpr Side BUY = Side::buy;
constexpr Side SELL = Side::sell;

Qty qty(gavel_qty units) { return Qty::from_units(units); }
Price px(const char *text) { return Price::parse(text); }

// The next event, which must be of this kind.
Event expect(Client &client, std::uint32_t kind, int line = __builtin_LINE()) {
    const Event event = take(client);
    const std::string found = "kind " + std::to_string(event->kind) + " " + event.reason();
    check(event->kind == kind, found.c_str(), line);
    return event;
}

Event skip_to(Client &client, std::uint32_t kind) {
    for (;;) {
        if (const Event event = take(client); event->kind == kind) {
            return event;
        }
    }
}

// Prints a line, and waits until the test has acted on it.
void hand_over(const std::string &line) {
    std::cout << line << std::endl;
    std::string answer;
    CHECK(!std::getline(std::cin, answer).fail());
}

void changes(const Arguments &args) {
    Client client = connect(Config(args[0]));
    CHECK(!client.next().fill() && !client.next().execution());
    CHECK(client.submit(Order::limit(1, GVL1, BUY, qty(10), px("99.5"))) == 1);
    const Event first = expect(client, GAVEL_EVENT_NEW);
    CHECK(first->number == 1 && first->ack_rule != 0 && !first.fill() && !first.bust());
    CHECK(first.execution()->receive_time_ns != 0 && first->time_ns != 0);
    CHECK(first.execution().price() == px("99.50") && first.execution().side() == BUY);
    const OrderRef by_id = first.execution().order();

    client.submit(
        Replace(2, OrderRef::by_cl_ord_id(1, GVL1, BUY), qty(20), px("99"), TimeInForce::gtc));
    Execution report = expect(client, GAVEL_EVENT_REPLACED).execution();
    CHECK(report->cl_ord_id == 2 && report->orig_cl_ord_id == 1 && report.price() == px("99"));
    client.submit(Reduce(3, OrderRef::by_cl_ord_id(2, GVL1, BUY), qty(5)));
    CHECK(expect(client, GAVEL_EVENT_REPLACED).execution().leaves_qty() == qty(15));
    client.submit(StatusRequest(by_id));
    CHECK(expect(client, GAVEL_EVENT_ORDER_STATUS).execution()->cl_ord_id == 2);
    client.ask_depth(4, GVL1, 64);
    const Depth depth = expect(client, GAVEL_EVENT_DEPTH).depth();
    CHECK(depth.bid(0).price() == px("99") && depth.bid(0).qty() == qty(15));
    CHECK(depth->request_id == 4 && !depth.bid(1) && !depth.ask(0));

    client.submit(Cancel(5, by_id));
    const Event canceled = expect(client, GAVEL_EVENT_CANCELED);
    CHECK(canceled.execution()->request_cl_ord_id == 5 && canceled.execution()->cl_ord_id == 2);
    CHECK(canceled.reason() == "Requested");
    client.submit(Cancel(6, OrderRef::by_cl_ord_id(77, GVL1, BUY)));
    const Event refusal = expect(client, GAVEL_EVENT_CANCEL_REJECT);
    CHECK(refusal.reason() == "UnknownOrder" && refusal.cancel_reject()->orig_cl_ord_id == 77);
    client.submit(Order::limit(7, GVL1, BUY, qty(1), px("99.00001")));
    CHECK(expect(client, GAVEL_EVENT_REJECTED).reason() == "InvalidPriceIncrement");
    const auto seq = client.submit(Order::market(8, GVL1, BUY, qty(1)).post_only());
    const auto *reject = expect(client, GAVEL_EVENT_BUSINESS_REJECT).business_reject();
    CHECK(reject->ref_seq == seq && reject->ref_id == 8 && reject->ref_tag == 18);

    client.submit(Order::limit(9, GVL1, BUY, qty(1), px("99")));
    client.submit(Order::limit(10, GVL1, SELL, qty(1), px("101")));
    client.mass_cancel(Selection(11).symbol(GVL1).side(SELL));
    CHECK(skip_to(client, GAVEL_EVENT_CANCELED).execution()->cl_ord_id == 10);
    const auto *done = expect(client, GAVEL_EVENT_MASS_CANCEL).mass_cancel();
    CHECK(done->request_id == 11 && done->total_affected == 1 && !done->is_rejected);
    client.finish();
    expect(client, GAVEL_EVENT_FINISHED);
    CHECK(client.try_submit(Order::market(12, GVL1, BUY, qty(1))) == GAVEL_ERROR_STATE);
    client.close();
    CHECK(client.try_submit(Order::market(12, GVL1, BUY, qty(1))) == GAVEL_ERROR_ARGUMENT);
}

void kinds(const Arguments &args) {
    Client client = connect(Config(args[0]));
    constexpr std::uint64_t FAR_NS = 4000000000000000000;
    const auto ask = [](std::uint64_t id) {
        return Order::limit(id, GVL1, SELL, qty(10), px("100"));
    };
    client.submit(ask(1).display_qty(qty(2)).account(7).stp_id(9).self_trade(GAVEL_STP_ALLOW));
    client.submit(ask(2).expire_time(FAR_NS).post_only());
    client.submit(ask(3).all_or_none().time_in_force(TimeInForce::gtc));
    client.submit(Order::stop(4, GVL1, BUY, qty(1), px("105")));
    client.submit(Order::stop_limit(5, GVL1, BUY, qty(1), px("106"), px("90")));
    client.submit(Order::limit(6, GVL1, BUY, qty(1), px("100")).post_only_slide());
    client.submit(
        Replace(7, OrderRef::by_cl_ord_id(5, GVL1, BUY), qty(1), px("90"), TimeInForce::day)
            .stop_px(px("100")));
    client.ask_open_orders(Selection(8));
    std::map<std::uint64_t, gavel_open_order> open;
    for (Event event = take(client); event->kind != GAVEL_EVENT_OPEN_ORDERS_END;
         event = take(client)) {
        CHECK(event.reason().empty());
        if (const auto order = event.open_order()) {
            open[order->cl_ord_id] = *order;
        }
    }
    CHECK(open.size() == 6 && std::memcmp(open[1].session, client.state().session, 16) == 0);
    CHECK(open[1].display_qty == 2 && open[1].account == 7 && open[1].stp_id == 9);
    CHECK(open[1].stp == GAVEL_STP_ALLOW && open[1].time_in_force == GAVEL_TIME_IN_FORCE_DAY);
    CHECK(open[2].expire_time_ns == FAR_NS && open[2].exec_inst == GAVEL_EXEC_INST_POST_ONLY);
    CHECK(open[3].exec_inst == GAVEL_EXEC_INST_ALL_OR_NONE);
    CHECK(open[4].price == GAVEL_PRICE_NULL && open[4].stop_px == px("105").units());
    CHECK(open[7].price == px("90").units() && open[7].stop_px == px("100").units());
    CHECK(open[6].price < px("100").units());

    client.submit(Order::limit(9, GVL1, BUY, qty(99), px("100"))
                      .time_in_force(TimeInForce::ioc)
                      .min_qty(qty(98)));
    CHECK(expect(client, GAVEL_EVENT_REJECTED).reason() == "MinQty");
    client.submit(
        Order::market(10, GVL1, BUY, qty(1)).time_in_force(TimeInForce::fok).cash_order_qty(1));
    CHECK(expect(client, GAVEL_EVENT_REJECTED).reason() == "FillOrKill");
    client.submit(Order::market(11, GVL1, BUY, qty(1)));
    CHECK(skip_to(client, GAVEL_EVENT_TRIGGERED).execution()->cl_ord_id == 7);

    // Another session of the firm cancels one of these orders.
    Client other = connect(Config(args[0]));
    other.cancel_firm_orders(Selection(1).order_id(0));
    CHECK(expect(other, GAVEL_EVENT_MASS_CANCEL).mass_cancel()->total_affected == 0);
    other.cancel_firm_orders(Selection(2).order_id(open[3].order_id));
    CHECK(expect(other, GAVEL_EVENT_MASS_CANCEL).mass_cancel()->total_affected == 1);
    CHECK(skip_to(client, GAVEL_EVENT_CANCELED).execution()->cl_ord_id == 3);
}

// The test has listed the funded instrument 100, and paid into the accounts 1 and 2.
void money(const Arguments &args) {
    Client client = connect(Config(args[0]));
    client.ask_instrument(1, Symbol(100), Subscription::begin, true);
    const auto status = expect(client, GAVEL_EVENT_INSTRUMENT_STATUS).instrument_status();
    CHECK(status.band_low() == px("10") && status.band_high() == px("60000"));
    CHECK(status.last() == Price::null() && status->phase == GAVEL_PHASE_CONTINUOUS);
    const Instrument instrument = expect(client, GAVEL_EVENT_INSTRUMENT).instrument();
    CHECK(std::string(instrument->name) == "BTC-USD" && instrument.tick() == px("0.01"));
    CHECK(std::string(instrument->base.name) == "BTC" && instrument->fees.taker == 2000000);
    const Symbol coin = instrument.symbol();
    const Qty half = Qty::parse("0.5", instrument->qty_scale);
    CHECK(half == qty(5000) && half.to_string(instrument->qty_scale) == "0.5");
    CHECK(expect(client, GAVEL_EVENT_INSTRUMENTS_END)->body.list_end.request_id == 1);
    client.ask_limits(2, coin, 2);
    const gavel_limits *limits = expect(client, GAVEL_EVENT_LIMITS).limits();
    CHECK(limits->of_account->orders_max == 17 && limits->of_session->orders_max == 0);
    CHECK(limits->fees.maker == 1000000 && limits->account == 2);

    client.submit(
        Order::limit(3, Symbol(coin.id, coin.mark + 1), SELL, half, px("50000")).account(1));
    expect(client, GAVEL_EVENT_BUSINESS_REJECT);
    client.submit(Order::limit(4, coin, SELL, half, px("50000")).account(1));
    client.submit(
        Order::by_amount(5, coin, BUY, 25050 * std::uint64_t{GAVEL_PRICE_ONE}).account(2));
    Execution fill = skip_to(client, GAVEL_EVENT_TRADE).fill();
    if (!fill->is_aggressor) {
        fill = expect(client, GAVEL_EVENT_TRADE).fill();
    }
    // The fill stays readable while the program responds to it.
    client.submit(Order::limit(6, coin, opposite(fill.side()), qty(1), fill.last_px()).account(2));
    client.flush();
    CHECK(fill->cl_ord_id == 5 && fill.last_qty() == half && fill->is_aggressor);
    const gavel_settlement moved = *fill->settlement;
    CHECK(to_string(moved.fee, moved.quote.decimals) == "50");
    CHECK(to_string(moved.quote_amount, moved.quote.decimals) == "-25000");
    const std::uint64_t trade = fill->trd_match_id;
    CHECK(skip_to(client, GAVEL_EVENT_NEW).execution()->cl_ord_id == 6);

    client.ask_balances(7, 1);
    std::map<std::string, std::string> balances;
    while (const gavel_balance *balance = take(client).balance()) {
        balances[balance->asset.name] = to_string(balance->available, balance->asset.decimals);
    }
    CHECK(balances["BTC"] == "1.5" && balances["USD"] == "24975");

    // The test busts the trade, and then halts the instrument.
    hand_over(std::to_string(trade));
    const Bust bust = skip_to(client, GAVEL_EVENT_BUST).bust();
    CHECK(bust->trd_match_id == trade && bust.last_qty() == half && bust->settlement != nullptr);
    expect(client, GAVEL_EVENT_BUST);
    CHECK(skip_to(client, GAVEL_EVENT_INSTRUMENT).instrument()->phase == GAVEL_PHASE_HALT);
    client.ask_fills(8);
    for (int side = 0; side < 2; side++) {
        const PastFill past = expect(client, GAVEL_EVENT_PAST_FILL).past_fill();
        CHECK(past->trd_match_id == trade && past->is_busted && past.price() == px("50000"));
    }
    CHECK(!expect(client, GAVEL_EVENT_FILLS_END)->body.list_end.has_gap);
}

// A checkpoint does not cover a report that was queued but not taken.
void resume(const Arguments &args) {
    Config config(args[0]);
    config.session[0] = 1;
    config.flags = GAVEL_CONFIG_CANCEL_ON_CLOSE;
    Client first = connect(config);
    first.submit(Order::limit(1, GVL1, BUY, qty(1), px("99")));
    first.submit(Order::limit(2, GVL1, BUY, qty(1), px("98")));
    expect(first, GAVEL_EVENT_NEW);
    const gavel_checkpoint checkpoint = first.checkpoint();
    first.close();
    // A session that is back before the venue has cancelled its orders keeps them.
    Client observer = connect(Config(args[0]));
    do {
        observer.ask_depth(1, GVL1, 1);
    } while (expect(observer, GAVEL_EVENT_DEPTH).depth().bid(0));
    config.resume = &checkpoint;
    Client second = connect(config);
    const Event missed = expect(second, GAVEL_EVENT_NEW);
    CHECK(missed->number == 2 && missed.execution()->cl_ord_id == 2);
    CHECK(expect(second, GAVEL_EVENT_CANCELED).reason() == "CancelOnDisconnect");
}

// The venue's confirmation of the end may overtake reports, but its event must not.
void finish(const Arguments &args) {
    constexpr std::uint64_t ORDERS = 500;
    Config config(args[0]);
    config.session[0] = 1;
    for (int process = 1; process <= 2; process++) {
        Client client = connect(config);
        for (std::uint64_t id = 1; id <= ORDERS; id++) {
            client.submit(Order::limit(process * ORDERS + id, GVL1, BUY, qty(1), px("99")));
        }
        client.finish();
        for (std::uint64_t number = 1; number <= process * ORDERS; number++) {
            CHECK(expect(client, GAVEL_EVENT_NEW)->number == number);
        }
        expect(client, GAVEL_EVENT_FINISHED);
    }
}

// The test stops the node, and starts it from a copy that lacks the second order.
void rollback(const Arguments &args) {
    Client client = connect(Config(args[0]));
    const int descriptor = client.descriptor();
    for (std::uint64_t id = 1; id <= 2; id++) {
        client.submit(Order::limit(id, GVL1, BUY, qty(1), px("99")));
        skip_to(client, GAVEL_EVENT_NEW);
        hand_over("restart");
        CHECK(std::strlen(expect(client, GAVEL_EVENT_DISCONNECTED)->body.disconnected.text) > 0);
    }
    const gavel_rollback *loss = skip_to(client, GAVEL_EVENT_ROLLED_BACK).rollback();
    CHECK(client.try_submit(Order::market(3, GVL1, BUY, qty(1))) == GAVEL_ERROR_HALTED);
    client.confirm_rollback();
    CHECK(gavel_client_confirm_rollback(client.get()) == GAVEL_ERROR_STATE);
    CHECK(loss->surviving_report == 1 && loss->last_report == 2 && loss->is_complete);
    CHECK(loss->lost_count == 1 && loss->lost[0].id == 2 && loss->lost[0].report == 2);
    skip_to(client, GAVEL_EVENT_ESTABLISHED);
    client.submit(Order::limit(3, GVL1, BUY, qty(1), px("99")));
    CHECK(expect(client, GAVEL_EVENT_NEW)->number == 2 && client.descriptor() == descriptor);
}

// Two threads with a client each do not see each other's errors.
void threads(const Arguments &args) {
    std::thread other([&] {
        Client client = connect(Config(args[0]));
        CHECK(gavel_client_order(client.get(), nullptr, nullptr) == GAVEL_ERROR_ARGUMENT);
    });
    Client client = connect(Config(args[0]));
    other.join();
    CHECK(*gavel_last_error() == 0);
    // A client may move to another thread.
    std::thread([moved = std::move(client)]() mutable { moved.close(); }).join();
}

// Under the rule `memory`, only a client that has asked for it gets reports that no disk holds.
void memory(const Arguments &args) {
    constexpr std::uint64_t ORDERS = 200;
    const auto weakest_rule = [&](std::uint32_t flags) {
        Config config(args[0]);
        config.flags = flags;
        Client client = connect(config);
        std::uint8_t weakest = GAVEL_ACK_RULE_QUORUM;
        for (std::uint64_t id = 1; id <= ORDERS; id++) {
            client.submit(Order::limit(id, GVL1, BUY, qty(1), px("99")));
            weakest = std::min(weakest, skip_to(client, GAVEL_EVENT_NEW)->ack_rule);
        }
        return weakest;
    };
    CHECK(weakest_rule(0) > GAVEL_ACK_RULE_LOCAL);
    CHECK(weakest_rule(GAVEL_CONFIG_ACCEPT_MEMORY) == GAVEL_ACK_RULE_LOCAL);
}

FeedEvent skip_to(Feed &feed, std::uint32_t kind) {
    for (;;) {
        while (const FeedEvent event = feed.next()) {
            if (event->kind == kind) {
                return event;
            }
        }
        const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(feed.prepare_wait());
        pollfd wanted{feed.descriptor(), POLLIN, 0};
        poll(&wanted, 1, static_cast<int>(timeout.count()));
    }
}

void feed(const Arguments &args) {
    Client client = connect(Config(args[0]));
    Feed feed(FeedConfig(args[1], args[2], args[3]));
    CHECK(!feed.is_current());
    feed.wait(std::chrono::seconds(1));
    skip_to(feed, GAVEL_FEED_SNAPSHOT_END);
    CHECK(feed.is_current());
    client.submit(Order::limit(1, GVL1, BUY, qty(10), px("99")));
    client.submit(Order::limit(2, GVL1, SELL, qty(4), px("99")));
    client.flush();
    const gavel_feed_event added = *skip_to(feed, GAVEL_FEED_ADDED);
    CHECK(added.side == GAVEL_SIDE_BUY && added.qty == 10 && added.changes[0].qty == 10);
    const FeedEvent trade = skip_to(feed, GAVEL_FEED_EXECUTED);
    CHECK(trade->is_trade && trade.price() == px("99") && trade.qty() == qty(4));
    CHECK(trade->order_ref == added.order_ref && trade->number == added.number + 1);
    CHECK(trade->change_count == 1 && trade->changes[0].qty == 6);
    gavel_level levels[2];
    CHECK(feed.levels(added.instrument, BUY, levels, 2) == 1 && levels[0].qty == 6);
    CHECK(feed.levels(added.instrument, BUY, nullptr, 0) == 0);
    CHECK(feed.levels(added.instrument, SELL, levels, 2) == 0);
}

// The node ends at the first hand-over, and is back after the second.
void outage(const Arguments &args) {
    Config config(args[0]);
    config.give_up_after_ms = 2'000;
    Client closing = connect(config);
    Client leaving = connect(config);
    hand_over("connected");
    closing.submit(Order::limit(1, GVL1, BUY, qty(1), px("99")));
    try {
        closing.close();
        CHECK(false);
    } catch (const Error &error) {
        CHECK(error.status() == GAVEL_ERROR_UNANSWERED);
    }
    const Order order = Order::limit(2, GVL1, BUY, qty(1), px("99"));
    leaving.submit(order);
    const gavel_event *event = nullptr;
    while (gavel_client_next(leaving.get(), &event) == GAVEL_OK) {
        leaving.wait(std::chrono::seconds::max());
    }
    hand_over("gave up");
    CHECK(leaving.try_submit(order) == GAVEL_ERROR_HALTED);
    Client witness = connect(config);
    CHECK(gavel_client_next(leaving.get(), &event) == GAVEL_ERROR_GAVE_UP);
    witness.ask_depth(3, GVL1, 1);
    CHECK(!expect(witness, GAVEL_EVENT_DEPTH).depth().bid(0));
}

void split(const Arguments &args) {
    Client client = connect(Config(args[0]));
    client.submit(Order::limit(1, GVL1, BUY, qty(1), px("99")));
    expect(client, GAVEL_EVENT_NEW);
    hand_over("resting");
    CHECK(expect(client, GAVEL_EVENT_CANCELED).reason() == "CorporateAction");
}

void hosts(const Arguments &args) {
    Client client = connect(Config(args[0]));
    const pid_t child = fork();
    if (child == 0) {
        client.close();
        _exit(0);
    }
    CHECK(waitpid(child, nullptr, 0) == child);
    client.submit(Order::limit(1, GVL1, BUY, qty(1), px("99")));
    client.flush();
    pollfd answer{client.state().socket, POLLIN, 0};
    CHECK(poll(&answer, 1, -1) == 1);
    CHECK(client.prepare_wait().count() == 0 && client.prepare_wait().count() == 0);
    const OrderRef order = expect(client, GAVEL_EVENT_NEW).execution().order();
    Replace vague(2, order, qty(2), px("99"), TimeInForce::gtc);
    vague.raw.time_in_force = 0;
    CHECK(client.try_submit(vague) == GAVEL_ERROR_ARGUMENT);
}

void quotes(const Arguments &args) {
    constexpr std::uint32_t MAKER = 7;
    Client client = connect(Config(args[0]));
    client.submit(ProtectionRequest(1, MAKER).set({20'000'000, 0, 0, 60'000}));
    const auto *state = expect(client, GAVEL_EVENT_PROTECTION).protection();
    CHECK(!state->is_rejected && state->request_id == 1 && state->limits.window_ms == 60'000);

    const QuoteEntry both = QuoteEntry(GVL1).bid(qty(50), px("99")).ask(qty(50), px("101"));
    std::vector<QuoteEntry> entries(GAVEL_QUOTE_ENTRIES_MAX + 1, both);
    CHECK(client.try_submit(MassQuote(2, entries.data(), entries.size())) == GAVEL_ERROR_ARGUMENT);
    CHECK(client.try_submit(MassQuote(2, nullptr, 1)) == GAVEL_ERROR_ARGUMENT);
    entries[99] = QuoteEntry(Symbol(999)).ask(qty(1), px("1"));
    client.submit(MassQuote(2, entries.data(), GAVEL_QUOTE_ENTRIES_MAX).account(MAKER));
    const auto *ack = expect(client, GAVEL_EVENT_MASS_QUOTE_ACK).mass_quote_ack();
    CHECK(ack->quote_id == 2 && ack->account == MAKER && ack->receive_time_ns != 0);
    CHECK(ack->rejected_count == 1 && ack->rejected->position == 99);
    CHECK(ack->rejected->bid_reason == GAVEL_QUOTE_REJECT_NONE);
    CHECK(ack->rejected->ask_reason == GAVEL_QUOTE_REJECT_UNKNOWN_SYMBOL);

    Client taker = connect(Config(args[0]));
    const auto buy = [&](std::uint64_t id, gavel_qty units) {
        taker.submit(Order::limit(id, GVL1, BUY, qty(units), px("101")));
        taker.flush();
        const Execution fill = expect(client, GAVEL_EVENT_TRADE).fill();
        CHECK(fill.is_quote() && fill.last_qty() == qty(units));
    };
    const MassQuote again = MassQuote(3, &both, 1).account(MAKER);
    buy(1, 5);
    client.submit(again);
    CHECK(expect(client, GAVEL_EVENT_CANCELED).execution().cum_qty() == qty(5));
    CHECK(expect(client, GAVEL_EVENT_MASS_QUOTE_ACK).mass_quote_ack()->rejected_count == 0);
    buy(2, 15);
    CHECK(expect(client, GAVEL_EVENT_CANCELED).reason() == "Protection");
    state = skip_to(client, GAVEL_EVENT_PROTECTION).protection();
    CHECK(state->request_id == 0 && state->trip == 1 && state->total_affected == 2);
    CHECK(state->cause == GAVEL_TRIP_CAUSE_VOLUME);
    client.submit(Order::limit(4, GVL1, BUY, qty(1), px("99")).account(MAKER).under_protection());
    expect(client, GAVEL_EVENT_REJECTED);
    client.submit(again);
    ack = expect(client, GAVEL_EVENT_MASS_QUOTE_ACK).mass_quote_ack();
    CHECK(ack->trip == 1 && ack->rejected->bid_reason == GAVEL_QUOTE_REJECT_PROTECTION_TRIPPED);
    client.submit(ProtectionRequest(5, MAKER).reset(2));
    CHECK(expect(client, GAVEL_EVENT_PROTECTION).protection()->is_rejected);
    client.submit(ProtectionRequest(6, MAKER).reset(1));
    CHECK(expect(client, GAVEL_EVENT_PROTECTION).protection()->cause == GAVEL_TRIP_CAUSE_NONE);

    client.submit(again.post_only().until_auction().with_reports());
    CHECK(expect(client, GAVEL_EVENT_NEW).execution().is_quote());
    client.cancel_quotes(Selection(7).symbol(GVL1));
    CHECK(skip_to(client, GAVEL_EVENT_MASS_CANCEL).mass_cancel()->total_affected == 2);
    // A session without a firm has no kill switch.
    client.turn_kill_switch(8, true);
    expect(client, GAVEL_EVENT_BUSINESS_REJECT);
}

// Arguments: the addresses, a key file, and the venue's fingerprint.
void tls(const Arguments &args) {
    const std::string venue = args[2];
    const std::string other(venue.size(), '5');
    const auto fingerprint_after_order = [](const Config &config) {
        Client client = connect(config);
        client.submit(Order::limit(1, GVL1, BUY, qty(1), px("1")));
        expect(client, GAVEL_EVENT_NEW);
        return std::string(client.state().fingerprint);
    };
    Config config(args[0]);
    config.key_file = args[1];
    config.flags = GAVEL_CONFIG_PLAINTEXT;
    CHECK(fingerprint_after_order(config).empty());
    config.flags = GAVEL_CONFIG_ALWAYS_TLS;
    const std::string both = other + "," + venue;
    config.fingerprints = both.c_str();
    CHECK(fingerprint_after_order(config) == venue);

    config.fingerprints = other.c_str();
    Client deceived(config);
    const auto gone = expect(deceived, GAVEL_EVENT_DISCONNECTED)->body.disconnected;
    const std::string reason = gone.whole_text;
    CHECK(reason.find(gone.text) == 0);
    CHECK(reason.find(venue + ", which is not the venue's") != std::string::npos);
    CHECK(reason.find(other) != std::string::npos);
    CHECK(reason.find("add it there") != std::string::npos);
    // The header of release 0.5.0 lacks the field, so the library trusts the first venue.
    config.size = offsetof(gavel_config, fingerprints);
    config.api_version = 1;
    CHECK(fingerprint_after_order(config) == venue);
}

static_assert(sizeof(QuoteEntry) == sizeof(gavel_quote_entry));
static_assert(sizeof(Price) == sizeof(gavel_price) && sizeof(Order) == sizeof(gavel_order));
static_assert(sizeof(Client) == sizeof(void *) && sizeof(Event) == sizeof(void *));
static_assert(!std::is_convertible_v<int, Price> && !std::is_convertible_v<Qty, Price>);
static_assert(!std::is_invocable_v<std::plus<>, Price, Qty>);
static_assert(!std::is_copy_constructible_v<Client> && std::is_nothrow_move_assignable_v<Client>);
static_assert(Order::market(1, GVL1, BUY, Qty()).at_close().raw.exec_inst ==
              GAVEL_EXEC_INST_AT_CLOSE);

}  // namespace

int main(int argc, char **argv) {
    const std::map<std::string, void (*)(const Arguments &)> scenarios = {
        {"changes", changes}, {"kinds", kinds},   {"money", money},
        {"resume", resume},   {"finish", finish}, {"rollback", rollback},
        {"threads", threads}, {"memory", memory}, {"feed", feed},
        {"outage", outage},   {"hosts", hosts},   {"split", split},
        {"quotes", quotes},   {"tls", tls}};
    CHECK(argc >= 3);
    scenarios.at(argv[1])(Arguments(argv + 2, argv + argc));
}
