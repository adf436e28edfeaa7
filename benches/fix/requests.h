// How the QuickFIX programs take their requests.

#include <quickfix/Session.h>

#include <algorithm>
#include <iostream>

// Reads fields by the session's dictionaries, which say what belongs to a repeating group.
inline FIX::Message with_groups(const FIX::SessionID& id, std::string type, std::string fields) {
  auto text = "8=" + id.getBeginString().getValue() + "|9=0|35=" + type + "|" + fields + "|10=000|";
  std::replace(text.begin(), text.end(), '|', '\1');
  auto& known = FIX::Session::lookupSession(id)->getDataDictionaryProvider();
  auto& transport = known.getSessionDataDictionary(id.getBeginString());
  if (!id.isFIXT()) return FIX::Message(text, transport, false);
  auto& application = known.getApplicationDataDictionary(FIX::ApplVerID(FIX::ApplVerID_FIX50SP2));
  return FIX::Message(text, transport, application, false);
}

// Sends each input line "TYPE TAG=VALUE|..." on the session FIRM, until the input ends.
inline void send_requests() {
  FIX::SessionID firm;
  for (auto& id : FIX::Session::getSessions())
    if (id.getSenderCompID().getValue() == "FIRM") firm = id;
  for (std::string type, fields; std::cin >> type >> fields;) {
    FIX::Message message;
    if (type == "i" || type == "Z") {
      message = with_groups(firm, type, fields);
    } else {
      message.getHeader().setField(35, type);
      std::istringstream all(fields);
      for (std::string field; std::getline(all, field, '|');)
        message.setField(std::stoi(field), field.substr(field.find('=') + 1));
      message.setField(FIX::TransactTime());
    }
    FIX::Session::sendToTarget(message, firm);
  }
}
