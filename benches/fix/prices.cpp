// The QuickFIX program of prices.py: `prices SETTINGS SYMBOL`. Built as C++14.
//
// Every session subscribes to five levels of SYMBOL, and prints its name, its volume and its book
// after each message. The session FIRM also sends each input line "TYPE TAG=VALUE|...", and prints
// "answer" when it is accepted. Anything unexpected is printed after the word "wrong".

#include <quickfix/Application.h>
#include <quickfix/MessageStore.h>
#include <quickfix/Session.h>
#include <quickfix/SocketInitiator.h>

#include <cmath>
#include <iostream>

#include "requests.h"

struct Book {
  // The sizes of bids and offers, by price in units of 0.0001.
  std::map<long, long> sides[2];
  long volume = 0;

  // Returns false if the entry does not fit the book.
  bool apply(const FIX::FieldMap& entry) {
    int type = std::stoi(entry.getField(269));
    int action = entry.isSetField(279) ? std::stoi(entry.getField(279)) : 0;
    if (type == 2) {
      bool is_earlier = entry.isSetField(58) && entry.getField(58) == "Last trade";
      if (!is_earlier) volume += std::stol(entry.getField(271));
      return action == 0;
    }
    long price = std::lround(std::stod(entry.getField(270)) * 10000);
    bool was_there = sides[type].erase(price);
    if (action != 2) sides[type][price] = std::stol(entry.getField(271));
    return was_there == (action != 0) && sides[type].size() <= 5;
  }
};

struct Firm : FIX::NullApplication {
  std::map<std::string, Book> books;
  const char* symbol;

  static std::string type(const FIX::Message& message) { return message.getHeader().getField(35); }
  static void wrong(const FIX::Message& message) { std::cout << "wrong " << message << std::endl; }
  static void add(FIX::Message& message, int count, int tag, const char* value) {
    FIX::Group entry(count, tag);
    entry.setField(tag, value);
    message.addGroup(entry);
  }

  // Asks for the instrument's terms, so that the answer is validated too.
  void ask(const FIX::SessionID& session, const char* type, int by_symbol) {
    FIX::Message request;
    request.getHeader().setField(35, type);
    request.setField(320, type);
    request.setField(by_symbol, "0");
    request.setField(55, symbol);
    FIX::Session::sendToTarget(request, session);
  }

  void onLogon(const FIX::SessionID& session) override {
    FIX::Message request;
    request.getHeader().setField(35, "V");
    for (int tag : {262, 263}) request.setField(tag, "1");
    request.setField(264, "5");
    request.setField(265, session.getSenderCompID().getValue() == "FULL" ? "0" : "1");
    for (auto value : {"0", "1", "2"}) add(request, 267, 269, value);
    add(request, 146, 55, symbol);
    ask(session, "c", 321);
    if (session.getBeginString().getValue() != "FIX.4.2") ask(session, "x", 559);
    FIX::Session::sendToTarget(request, session);
  }
  void toAdmin(FIX::Message& message, const FIX::SessionID&) override {
    if (type(message) == "2" || type(message) == "3") wrong(message);
  }
  void fromAdmin(const FIX::Message& message, const FIX::SessionID&) throw() override {
    if (type(message) == "3" || type(message) == "5") wrong(message);
  }
  void fromApp(const FIX::Message& message, const FIX::SessionID& session) throw() override {
    if (type(message) == "d" || type(message) == "y") return;
    if (type(message) == "W" || type(message) == "X") show(message, session.getSenderCompID());
    else if (type(message) != "8" || message.getField(150) == "8") wrong(message);
    else if (message.getField(150) != "F") std::cout << "answer" << std::endl;
  }

  void show(const FIX::Message& message, const std::string& name) {
    Book& book = books[name];
    if (type(message) == "W")
      for (auto& side : book.sides) side.clear();
    for (size_t nth = 1; nth <= message.groupCount(268); ++nth)
      if (!book.apply(message.getGroupRef(nth, 268))) wrong(message);
    std::cout << name << ' ' << book.volume;
    for (int side : {0, 1})
      for (auto& level : book.sides[side])
        std::cout << ' ' << "BS"[side] << level.first << ':' << level.second;
    std::cout << std::endl;
  }
};

int main(int count, char** words) {
  if (count != 3) return 2;
  std::cin.tie(nullptr);
  Firm firm;
  firm.symbol = words[2];
  FIX::SessionSettings settings(words[1]);
  FIX::MemoryStoreFactory store;
  FIX::SocketInitiator initiator(firm, store, settings);
  initiator.start();
  send_requests();
  initiator.stop();
}
