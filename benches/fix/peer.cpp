// The FIX programs that run.py sets against the gateway. Built with Debian's QuickFIX, as C++14.
//
//   peer initiator SETTINGS        sends each input line "TYPE TAG=VALUE|...", prints what comes
//   peer acceptor SETTINGS         answers each order with one report, until its input ends
//   peer load PORT NAME N WINDOW   times N orders from a bare socket, WINDOW at a time
//   peer crowd PORT COUNT N WINDOW sends N orders on each of COUNT sessions
//   peer takeover PORT OTHER PID N WINDOW MS
//                                  rests N orders, kills the gateway PID after MS milliseconds, and
//                                  times a Logon and a cancel at the port OTHER

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <quickfix/Application.h>
#include <quickfix/FileStore.h>
#include <quickfix/Session.h>
#include <quickfix/SocketAcceptor.h>
#include <quickfix/ThreadedSocketInitiator.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <iostream>
#include <mutex>
#include <numeric>
#include <thread>

#include "requests.h"

using Clock = std::chrono::steady_clock;

// Prints the Logons, the application's messages, and every Reject in either direction.
struct Firm : FIX::NullApplication {
  static void say(const std::string& line) {
    static std::mutex mutex;
    std::lock_guard<std::mutex> guard(mutex);
    std::cout << line << std::endl;
  }
  static void print(const FIX::Message& message) { say(message.toString()); }
  static std::string type(const FIX::Message& message) { return message.getHeader().getField(35); }

  void onLogon(const FIX::SessionID&) override { say("logon"); }
  void toAdmin(FIX::Message& message, const FIX::SessionID&) override {
    if (type(message) == "A") message.setField(554, "password");
    if (type(message) == "3") print(message);
  }
  void fromAdmin(const FIX::Message& message, const FIX::SessionID&) throw() override {
    if (type(message) == "3") print(message);
  }
  void fromApp(const FIX::Message& message, const FIX::SessionID&) throw() override {
    print(message);
  }
};

struct Venue : FIX::NullApplication {
  long orders = 0;

  void fromApp(const FIX::Message& order, const FIX::SessionID& session) throw() override {
    FIX::Message report;
    report.getHeader().setField(35, "8");
    for (int tag : {11, 38, 54, 55}) report.setField(tag, order.getField(tag));
    for (int tag : {17, 37}) report.setField(tag, std::to_string(++orders));
    for (int tag : {6, 14, 39, 150}) report.setField(tag, "0");
    report.setField(151, order.getField(38));
    FIX::Session::sendToTarget(report, session);
  }
};

void initiate(const FIX::SessionSettings& settings) {
  Firm firm;
  FIX::FileStoreFactory store(settings);
  // SocketInitiator forgets a session for good if another reuses the socket that it just closed.
  FIX::ThreadedSocketInitiator initiator(firm, store, settings);
  initiator.start();
  send_requests();
  initiator.stop();
}

void accept(const FIX::SessionSettings& settings) {
  Venue venue;
  FIX::FileStoreFactory store(settings);
  FIX::SocketAcceptor acceptor(venue, store, settings);
  acceptor.start();
  std::cout << "ready" << std::endl;
  std::cin.get();
  acceptor.stop(true);
}

// A session on a bare socket, so that the client costs little beside what it measures.
class Bare {
  int socket_ = socket(AF_INET, SOCK_STREAM, 0);
  std::string name_, input_, output_;
  std::string now_ = FIX::UtcTimeStampConvertor::convert(FIX::UtcTimeStamp());
  long number_;

 public:
  Bare(int port, std::string name, long sent = 0) : name_(name), number_(sent) {
    sockaddr_in to{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    int on = 1;
    setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (connect(socket_, (sockaddr*)&to, sizeof to)) throw std::runtime_error("no connection");
  }
  const std::string& now() const { return now_; }

  void queue(const std::string& type, const std::string& fields) {
    auto body = "35=" + type + "|34=" + std::to_string(++number_) + "|49=" + name_ + "|52=" + now_ +
                "|56=GAVEL|" + fields;
    auto text = "8=FIX.4.4|9=" + std::to_string(body.size()) + "|" + body;
    std::replace(text.begin(), text.end(), '|', '\1');
    auto sum = std::accumulate(text.begin(), text.end(), 0) % 256;
    output_ += text + "10=" + std::to_string(1000 + sum).substr(1) + '\1';
  }

  // Returns when the connection has ended, which is how a firm learns that its gateway has died.
  void await_end() {
    for (char piece[1 << 12]; read(socket_, piece, sizeof piece) > 0;) continue;
  }

  void flush() {
    if (!output_.empty() && write(socket_, output_.data(), output_.size()) != (long)output_.size())
      throw std::runtime_error("the connection failed");
    output_.clear();
  }

  void read_clock() { now_ = FIX::UtcTimeStampConvertor::convert(FIX::UtcTimeStamp()); }

  // Queues the order with this number. Every second one trades.
  void queue_order(long n) {
    auto side = std::to_string(1 + n % 2), id = std::to_string(n);
    queue("D", "11=" + id + "|38=1|40=2|44=100|54=" + side + "|55=GVL2|59=1|60=" + now_ + "|");
  }

  // Sends what is queued, reads once, and counts the messages that have this field.
  long exchange(const std::string& field) {
    static char piece[1 << 16];
    flush();
    auto bytes = read(socket_, piece, sizeof piece);
    if (bytes <= 0) throw std::runtime_error("the connection ended");
    input_.append(piece, bytes);
    long count = 0;
    for (size_t at = 0; (at = input_.find(field, at)) != std::string::npos; ++at) ++count;
    input_.erase(0, input_.size() - std::min(input_.size(), field.size() - 1));
    return count;
  }
};

// An order's time ends with the report that accepts it.
void load(int port, const std::string& name, long orders, long window) {
  Bare session(port, name);
  session.queue("A", "98=0|108=600|141=Y|");
  while (!session.exchange("\00135=A\001")) continue;
  std::vector<Clock::time_point> sent;
  std::vector<double> times;
  while ((long)times.size() < orders) {
    for (long n = sent.size(); n < std::min(orders, (long)times.size() + window); ++n) {
      session.queue_order(n);
      sent.push_back(Clock::now());
    }
    for (long count = session.exchange("\001150=0\001"); count > 0; --count)
      times.push_back(std::chrono::duration<double>(Clock::now() - sent[times.size()]).count());
  }
  auto seconds = std::chrono::duration<double>(Clock::now() - sent[0]).count();
  std::sort(times.begin(), times.end());
  std::cout << "{\"p50_us\":" << times[orders / 2] * 1e6 << ",\"orders_per_s\":" << orders / seconds
            << "}\n";
}

// All sessions trade at once. None answers a TestRequest, so the gateway owes them every report.
void crowd(int port, long count, long orders, long window) {
  std::vector<Bare> sessions;
  for (long n = 0; n < count; ++n) {
    sessions.emplace_back(port, "CROWD" + std::to_string(n));
    sessions.back().queue("A", "98=0|108=600|");
    while (!sessions.back().exchange("\00135=A\001")) continue;
  }
  for (long sent = 0; sent < orders; sent += window) {
    for (auto& session : sessions) {
      session.read_clock();
      for (long n = sent; n < sent + window; ++n) session.queue_order(n);
      session.flush();
    }
    for (auto& session : sessions)
      for (long left = window; left > 0;) left -= session.exchange("\001150=0\001");
  }
}

void takeover(int port, int other, int gateway, long orders, long window, long rest_ms) {
  Bare before(port, "LARGE");
  before.queue("A", "98=0|108=600|");
  while (!before.exchange("\00135=A\001")) continue;
  auto terms = "|38=1|54=1|55=GVL2|60=" + before.now() + "|";
  for (long sent = 0, answered = 0; answered < orders;) {
    for (; sent < std::min(orders, answered + window); ++sent)
      before.queue("D", "11=order-" + std::to_string(sent) + terms + "40=2|44=100|59=1|");
    answered += before.exchange("\00135=8\001");
  }
  std::this_thread::sleep_for(std::chrono::milliseconds(rest_ms));
  if (kill(gateway, SIGKILL)) throw std::runtime_error("the gateway has ended already");
  before.await_end();
  auto began = Clock::now();
  Bare after(other, "LARGE", orders + 1);
  after.queue("A", "98=0|108=600|");
  while (!after.exchange("\00135=A\001")) continue;
  // The last order would be the first to be rejected for lack of room. The Logout then ends the
  // wait for its cancel with an error.
  after.queue("F", "11=cancel|41=order-" + std::to_string(orders - 1) + terms);
  after.queue("5", "");
  while (!after.exchange("\001150=4\001")) continue;
  std::chrono::duration<double, std::milli> time = Clock::now() - began;
  std::cout << "{\"cancel_ms\":" << time.count() << "}\n";
}

int main(int count, char** words) {
  std::string verb = count > 2 ? words[1] : "";
  std::cin.tie(nullptr);
  if (verb == "initiator") initiate(FIX::SessionSettings(words[2]));
  else if (verb == "acceptor") accept(FIX::SessionSettings(words[2]));
  else if (verb == "load" && count == 6)
    load(std::stoi(words[2]), words[3], std::stol(words[4]), std::stol(words[5]));
  else if (verb == "crowd" && count == 6)
    crowd(std::stoi(words[2]), std::stol(words[3]), std::stol(words[4]), std::stol(words[5]));
  else if (verb == "takeover" && count == 8)
    takeover(std::stoi(words[2]), std::stoi(words[3]), std::stoi(words[4]), std::stol(words[5]),
             std::stol(words[6]), std::stol(words[7]));
  else return 2;
}
