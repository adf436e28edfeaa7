// Runs a workload through geseq/cpp-orderbook, timed as benches/matching times Gavel: operations
// are converted a block at a time, and full reports are read, while the clock is stopped.
//
//     geseq WORKLOAD counter|reports ORDERS_MAX  ->  CPU_NS TRADES VOLUME HASH
#include <cstdio>
#include <ctime>
#include <string>
#include <vector>

#include "orderbook.hpp"

using namespace orderbook;

constexpr size_t BLOCK = 1024, RING_SLOTS = 4096, LEVELS = 32768, TICKS = 1 << 18;
constexpr uint64_t TICK = 100000000;  // 1 as a Decimal

// The file format of benches/matching/src/workload.rs. Kinds above CANCEL amend an order.
enum Kind : uint8_t { GTC, IOC, CANCEL };
struct Header { uint64_t magic; uint32_t prefill, total; };
struct Op { Kind kind; uint8_t side; uint16_t uid; uint32_t qty; uint64_t id, price; };
struct Call { Kind kind; Side side; OrderID id; Decimal qty, price; };

template <bool FULL_REPORTS>
struct Sink : NotificationInterface<Sink<FULL_REPORTS>> {
    uint64_t trades = 0, volume = 0, hash = 0, written = 0, drained = 0;
    bool canceled = false;
    std::vector<ExecutionReport> ring = std::vector<ExecutionReport>(RING_SLOTS);

    [[gnu::always_inline]] void onExecutionReport(const ExecutionReport& report) {
        if (report.exec_type == ExecType::Canceled) canceled = true;
        if (FULL_REPORTS) ring[written++ % RING_SLOTS] = report;
        else count(report);
    }

    [[gnu::always_inline]] void count(const ExecutionReport& report) {
        if (report.exec_type != ExecType::Trade) return;
        uint64_t qty = report.last_qty.to_int(), price = report.last_price.to_int();
        uint64_t maker = report.maker_order_id * 0x9E3779B97F4A7C15;
        uint64_t taker = report.taker_order_id * 0xC2B2AE3D27D4EB4F;
        trades += 1;
        volume += qty;
        hash += (maker ^ taker) + price * 2654435761 * qty;
    }

    void drain() {
        while (drained < written) count(ring[drained++ % RING_SLOTS]);
    }
};

static uint64_t thread_cpu_ns() {
    timespec time;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return time.tv_sec * 1000000000 + time.tv_nsec;
}

// Applies the operations from `next` to `end`; returns the CPU time of the book's calls.
template <class S>
[[gnu::noinline]] uint64_t apply(OrderBook<S>& book, S& sink, const Op* next, const Op* end) {
    uint64_t cpu_ns = 0;
    std::vector<Call> block;
    while (next < end) {
        for (block.clear(); next < end && block.size() < BLOCK; next++) {
            block.push_back({next->kind, next->side ? Side::Sell : Side::Buy, next->id,
                             Decimal(uint64_t(next->qty), 0), Decimal(next->price, 0)});
        }
        uint64_t began = thread_cpu_ns();
        for (const Call& call : block) {
            if (call.kind >= CANCEL) {
                sink.canceled = false;
                book.cancelOrder(call.id);
                if (call.kind == CANCEL || !sink.canceled) continue;
            }
            Flag flag = call.kind == IOC ? IoC : None;
            book.addOrder(call.id, Type::Limit, call.side, call.qty, call.price, flag);
        }
        cpu_ns += thread_cpu_ns() - began;
        sink.drain();
    }
    return cpu_ns;
}

template <class S>
void run(const std::vector<Op>& ops, size_t prefill, size_t orders_max) {
    S sink;
    // Never freed: taking a million orders apart only makes a round longer.
    auto& book = *new OrderBook<S>(sink, LEVELS, orders_max, 2 * orders_max, 0, TICK, TICKS);
    apply(book, sink, ops.data(), ops.data() + prefill);
    uint64_t cpu_ns = apply(book, sink, ops.data() + prefill, ops.data() + ops.size());
    printf("%lu %lu %lu %016lx\n", cpu_ns, sink.trades, sink.volume, sink.hash);
}

int main(int argc, char** argv) {
    Header header;
    FILE* file = argc == 4 ? fopen(argv[1], "rb") : nullptr;
    if (!file || fread(&header, sizeof header, 1, file) != 1) return 2;
    std::vector<Op> ops(header.total);
    if (fread(ops.data(), sizeof(Op), ops.size(), file) != ops.size()) return 2;
    auto chosen = std::string(argv[2]) == "reports" ? run<Sink<true>> : run<Sink<false>>;
    chosen(ops, header.prefill, std::stoul(argv[3]));
}
