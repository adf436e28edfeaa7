<?xml version="1.0" encoding="UTF-8" standalone="yes"?>
<!--
    Gavel's client protocol: FIX SBE 1.0, little endian, in SOFH frames, with sessions by FIXP 1.1.

    A frame is the SOFH header (u32 big endian: length of the frame, header included; u16 big
    endian: 0xEB50), messageHeader, the root block, groups. There is no variable-length data.

    Field ids are FIX tags; those from 20001 on are ours. Messages grow: what a newer version
    appends to a block is to be skipped by blockLength, and what an older one does not have is null
    (sinceVersion says which). Version 1 has more kinds of orders and reports, and steering; version
    2 has Redirect and NewLeaderEvent, by which a cluster's clients find the node that leads.
    Version 3 has instruments, busts, memos and two more codes of Terminate. The version in the
    node's headers differs from message to message, so do not check it.
    Version 4 has SecurityMark, and the messages by which a firm lists and cancels its orders. It
    also has contracts, tick tables and the ledger, and takes 0 as the StopPx of a replace.
    Version 5 has the AckRule Memory. Reports to older clients always wait for a disk.
    Version 6 has ReceiveTime in the answers to orders, cancels and replaces. It is null in an
    unsolicited report, and before version 6 of the venue's matching rules. It also has an
    instrument's status, a firm's limits and its fills of the day, and mass quotes with their
    protection. Its clients get reports from memory only if they ask for that AckRule.

    Codes are FIXP's and FIX's; those that neither has are numbered from 100 on. The version in the
    header of Negotiate and Establish says which messages a client reads, so what was generated from
    version 2 or later works as it did. A logon of version 0 or 1 gets Terminate with Unrecognized.

    Every sequenced message of the server begins with the same 50 bytes, MsgSeqNum to PossResend.
    Its envelope (from SenderTerm on) is stamped when it is sent; the rest is the same on every node
    and in every retransmission. Messages of the client carry no number: it is the place in the flow
    that Establish or the last Sequence opened.

    For the sake of generators every field has a named type (some decode no bare primitives), and no
    field needs its offset to be found.
-->
<sbe:messageSchema xmlns:sbe="http://fixprotocol.io/2016/sbe" package="gavel" id="18262"
        version="6" semanticVersion="FIX.5.0SP2" byteOrder="littleEndian"
        headerType="messageHeader" description="Gavel order entry">
    <types>
        <composite name="messageHeader" description="in front of every root block">
            <type name="blockLength" primitiveType="uint16"/>
            <type name="templateId" primitiveType="uint16"/>
            <type name="schemaId" primitiveType="uint16"/>
            <type name="version" primitiveType="uint16"/>
        </composite>
        <composite name="groupSizeEncoding" description="in front of every group">
            <type name="blockLength" primitiveType="uint16"/>
            <type name="numInGroup" primitiveType="uint16"/>
        </composite>
        <composite name="Price" description="units of 10^-9 of the quote currency">
            <type name="mantissa" primitiveType="int64"/>
            <type name="exponent" primitiveType="int8" presence="constant">-9</type>
        </composite>
        <composite name="OptionalPrice" description="units of 10^-9 of the quote currency">
            <type name="mantissa" primitiveType="int64" presence="optional"
                  nullValue="9223372036854775807"/>
            <type name="exponent" primitiveType="int8" presence="constant">-9</type>
        </composite>
        <composite name="UUID" description="16 bytes, as two numbers">
            <type name="head" primitiveType="uint64" description="bytes 0 to 7"/>
            <type name="tail" primitiveType="uint64" description="bytes 8 to 15"/>
        </composite>
        <composite name="IPAddress" sinceVersion="2"
                   description="IPv6, or ::ffff:a.b.c.d for IPv4: 16 bytes, as two numbers">
            <type name="head" primitiveType="uint64" description="bytes 0 to 7"/>
            <type name="tail" primitiveType="uint64" description="bytes 8 to 15"/>
        </composite>
        <composite name="Bytes32" description="32 bytes, as four numbers">
            <type name="w0" primitiveType="uint64"/>
            <type name="w1" primitiveType="uint64"/>
            <type name="w2" primitiveType="uint64"/>
            <type name="w3" primitiveType="uint64"/>
        </composite>
        <composite name="Bytes64" description="64 bytes, as eight numbers">
            <type name="w0" primitiveType="uint64"/>
            <type name="w1" primitiveType="uint64"/>
            <type name="w2" primitiveType="uint64"/>
            <type name="w3" primitiveType="uint64"/>
            <type name="w4" primitiveType="uint64"/>
            <type name="w5" primitiveType="uint64"/>
            <type name="w6" primitiveType="uint64"/>
            <type name="w7" primitiveType="uint64"/>
        </composite>
        <composite name="Bytes88" sinceVersion="3" description="88 bytes, as eleven numbers">
            <type name="w0" primitiveType="uint64"/>
            <type name="w1" primitiveType="uint64"/>
            <type name="w2" primitiveType="uint64"/>
            <type name="w3" primitiveType="uint64"/>
            <type name="w4" primitiveType="uint64"/>
            <type name="w5" primitiveType="uint64"/>
            <type name="w6" primitiveType="uint64"/>
            <type name="w7" primitiveType="uint64"/>
            <type name="w8" primitiveType="uint64"/>
            <type name="w9" primitiveType="uint64"/>
            <type name="w10" primitiveType="uint64"/>
        </composite>
        <composite name="Text12" sinceVersion="4"
                   description="12 bytes of UTF-8 without control characters, padded with zeros">
            <type name="w0" primitiveType="uint64"/>
            <type name="w1" primitiveType="uint32"/>
        </composite>
        <composite name="Text36" sinceVersion="4"
                   description="36 bytes of UTF-8 without control characters, padded with zeros">
            <type name="w0" primitiveType="uint64"/>
            <type name="w1" primitiveType="uint64"/>
            <type name="w2" primitiveType="uint64"/>
            <type name="w3" primitiveType="uint64"/>
            <type name="w4" primitiveType="uint32"/>
        </composite>
        <composite name="Money" sinceVersion="4"
                   description="(high * 2^64 + low) / 10^decimals of an asset">
            <type name="low" primitiveType="uint64"/>
            <type name="high" primitiveType="int64"/>
            <type name="decimals" primitiveType="uint8"/>
        </composite>
        <type name="AssetID" primitiveType="uint16" sinceVersion="4"/>
        <type name="FeeRate" primitiveType="int32" sinceVersion="4"
              description="billionths of a fill's value; below 0 for a rebate"/>
        <type name="SeqNum" primitiveType="uint64" description="sequence number, from 1"/>
        <type name="Term" primitiveType="uint64" description="leader's term, from 1"/>
        <type name="Index" primitiveType="uint64" description="place in the log, from 1"/>
        <type name="Count" primitiveType="uint64"/>
        <type name="OrderCount" primitiveType="uint32"/>
        <type name="ID" primitiveType="uint64" description="an identifier, not 0"/>
        <type name="Qty" primitiveType="uint64" description="smallest units of the instrument"/>
        <type name="SecurityID" primitiveType="uint32" description="the instrument"/>
        <type name="Account" primitiveType="uint32"/>
        <type name="Tag" primitiveType="uint32" description="a field id"/>
        <type name="TemplateID" primitiveType="uint16"/>
        <type name="Depth" primitiveType="uint8" description="levels"/>
        <type name="Bits" primitiveType="uint8"/>
        <type name="Scale" primitiveType="uint8" sinceVersion="1"
              description="decimals of a quantity"/>
        <type name="Amount" primitiveType="uint64" sinceVersion="1"
              description="units of 10^-9 of the quote currency"/>
        <type name="Target" primitiveType="uint32" sinceVersion="1"
              description="an account, a session's slot or an instrument"/>
        <type name="Rate" primitiveType="uint32" sinceVersion="1"/>
        <type name="Port" primitiveType="uint16" sinceVersion="2" description="TCP port"/>
        <type name="Generation" primitiveType="uint32" sinceVersion="2"
              description="from 0; rises when a cluster is founded again"/>
        <type name="Millis" primitiveType="uint32" description="ms"/>
        <type name="LongMillis" primitiveType="uint64" description="ms"/>
        <type name="UTCNanos" primitiveType="uint64" description="since the Unix epoch"/>
        <type name="OptionalTime" primitiveType="uint64" presence="optional" nullValue="0"
              description="ns since the Unix epoch"/>
        <type name="OptionalID" primitiveType="uint64" presence="optional" nullValue="0"/>
        <type name="OptionalQty" primitiveType="uint64" presence="optional" nullValue="0"/>
        <type name="OptionalAmount" primitiveType="uint64" presence="optional" nullValue="0"
              sinceVersion="1" description="units of 10^-9 of the quote currency"/>
        <type name="Currency" primitiveType="uint64" presence="optional" nullValue="0"
              sinceVersion="4" description="8 bytes of text, padded with zeros, as a number"/>
        <type name="RowCount" primitiveType="uint8" sinceVersion="4"/>
        <type name="Mark" primitiveType="uint64" presence="optional" nullValue="0" sinceVersion="4"
              description="the SecurityDefinition that the sender means. The scale part is QtyScale
                           + 1. The name part is 32 * (1 + Symbol mod 524099), with Symbol read as
                           one little-endian number. A part that is 0 is not checked"/>
        <type name="Position" primitiveType="uint32" sinceVersion="6"/>
        <type name="OptionalSize" primitiveType="uint64" presence="optional"
              nullValue="18446744073709551615" sinceVersion="6"
              description="smallest units of the instrument"/>
        <type name="ShortMark" primitiveType="uint32" presence="optional" nullValue="0"
              sinceVersion="6" description="as Mark"/>
        <type name="Millionths" primitiveType="uint64" sinceVersion="6"
              description="units of 10^-6 of a whole unit, whatever an instrument's QtyScale"/>
        <type name="TripNumber" primitiveType="uint32" sinceVersion="6"/>
        <type name="EntryCount" primitiveType="uint8" sinceVersion="6"/>
        <enum name="QuoteRejectReason" encodingType="uint8" sinceVersion="6">
            <validValue name="None">0</validValue>
            <validValue name="UnknownSymbol">1</validValue>
            <validValue name="ExchangeClosed">2</validValue>
            <validValue name="OrderExceedsLimit">3</validValue>
            <validValue name="DuplicateOrder">6</validValue>
            <validValue name="IncorrectQuantity">13</validValue>
            <validValue name="PriceExceedsBand">16</validValue>
            <validValue name="InvalidPriceIncrement">18</validValue>
            <validValue name="BookFull">100</validValue>
            <validValue name="PostOnly">103</validValue>
            <validValue name="Killed">110</validValue>
            <validValue name="RiskRate">111</validValue>
            <validValue name="RiskQty">112</validValue>
            <validValue name="RiskNotional">113</validValue>
            <validValue name="RiskOpenOrders">114</validValue>
            <validValue name="RiskPosition">115</validValue>
            <validValue name="RiskCollar">116</validValue>
            <validValue name="RiskDuplicate">117</validValue>
            <validValue name="Crossed">120</validValue>
            <validValue name="ProtectionTripped">121</validValue>
        </enum>
        <enum name="ProtectionAction" encodingType="uint8" sinceVersion="6">
            <validValue name="Status">0</validValue>
            <validValue name="Set">1</validValue>
            <validValue name="Reset">2</validValue>
        </enum>
        <enum name="TripCause" encodingType="uint8" sinceVersion="6">
            <validValue name="None">0</validValue>
            <validValue name="Volume">1</validValue>
            <validValue name="Net">2</validValue>
            <validValue name="Fills">3</validValue>
        </enum>
        <enum name="AuctionCause" encodingType="uint8" sinceVersion="6">
            <validValue name="None">0</validValue>
            <validValue name="Scheduled">1</validValue>
            <validValue name="Volatility">2</validValue>
        </enum>
        <enum name="Holder" encodingType="uint8" sinceVersion="6">
            <validValue name="Session">0</validValue>
            <validValue name="Account">1</validValue>
            <validValue name="Firm">2</validValue>
        </enum>
        <enum name="FlowType" encodingType="uint8">
            <validValue name="Recoverable">0</validValue>
            <validValue name="Idempotent">1</validValue>
            <validValue name="Unsequenced">2</validValue>
            <validValue name="None">3</validValue>
        </enum>
        <enum name="NegotiationRejectCode" encodingType="uint8">
            <validValue name="Credentials">0</validValue>
            <validValue name="FlowTypeNotSupported">1</validValue>
            <validValue name="DuplicateId">2</validValue>
            <validValue name="Unspecified">3</validValue>
            <validValue name="NoRoom">100</validValue>
        </enum>
        <enum name="EstablishmentRejectCode" encodingType="uint8">
            <validValue name="Unnegotiated">0</validValue>
            <validValue name="AlreadyEstablished">1</validValue>
            <validValue name="SessionBlocked">2</validValue>
            <validValue name="KeepaliveInterval">3</validValue>
            <validValue name="Credentials">4</validValue>
            <validValue name="Unspecified">5</validValue>
            <validValue name="RolledBack">100</validValue>
            <validValue name="CodTimeoutWindow">101</validValue>
        </enum>
        <enum name="CancelOnDisconnectType" encodingType="uint8">
            <validValue name="DoNotCancel">0</validValue>
            <validValue name="CancelOnDisconnectOnly">1</validValue>
            <validValue name="CancelOnTerminateOnly">2</validValue>
            <validValue name="CancelOnDisconnectOrTerminate">3</validValue>
        </enum>
        <enum name="RetransmitRejectCode" encodingType="uint8">
            <validValue name="OutOfRange">0</validValue>
            <validValue name="InvalidSession">1</validValue>
            <validValue name="RequestLimitExceeded">2</validValue>
        </enum>
        <enum name="TerminationCode" encodingType="uint8">
            <validValue name="Finished">0</validValue>
            <validValue name="UnspecifiedError">1</validValue>
            <validValue name="ReRequestOutOfBounds">2</validValue>
            <validValue name="ReRequestInProgress">3</validValue>
            <validValue name="KeepaliveTimeout">100</validValue>
            <validValue name="Unrecognized">101</validValue>
            <validValue name="InvalidState">102</validValue>
            <validValue name="SlowReader">103</validValue>
            <validValue name="ShuttingDown">104</validValue>
            <validValue name="NoRoom">105</validValue>
            <validValue name="KeyWithdrawn" sinceVersion="3">106</validValue>
            <validValue name="OperatorRequest" sinceVersion="3">107</validValue>
        </enum>
        <enum name="IntakeState" encodingType="uint8">
            <validValue name="Open">0</validValue>
            <validValue name="Stopped">1</validValue>
        </enum>
        <enum name="IntakeReason" encodingType="uint8">
            <validValue name="None">0</validValue>
            <validValue name="DiskFull">1</validValue>
        </enum>
        <enum name="AckRule" encodingType="uint8">
            <validValue name="Memory" sinceVersion="5">0</validValue>
            <validValue name="Local">1</validValue>
            <validValue name="Held" sinceVersion="2">2</validValue>
            <validValue name="Quorum" sinceVersion="2">3</validValue>
        </enum>
        <enum name="Flag" encodingType="uint8">
            <validValue name="No">0</validValue>
            <validValue name="Yes">1</validValue>
        </enum>
        <enum name="YesNo" encodingType="char">
            <validValue name="Yes">Y</validValue>
            <validValue name="No">N</validValue>
        </enum>
        <enum name="Side" encodingType="char">
            <validValue name="Buy">1</validValue>
            <validValue name="Sell">2</validValue>
        </enum>
        <enum name="OrdType" encodingType="char">
            <validValue name="Market">1</validValue>
            <validValue name="Limit">2</validValue>
            <validValue name="Stop" sinceVersion="1">3</validValue>
            <validValue name="StopLimit" sinceVersion="1">4</validValue>
        </enum>
        <enum name="TimeInForce" encodingType="char">
            <validValue name="Day">0</validValue>
            <validValue name="Gtc">1</validValue>
            <validValue name="Ioc">3</validValue>
            <validValue name="Fok" sinceVersion="1">4</validValue>
            <validValue name="Gtd" sinceVersion="1">6</validValue>
        </enum>
        <enum name="SMPInstruction" encodingType="uint8">
            <validValue name="Default">0</validValue>
            <validValue name="CancelAggressor" sinceVersion="1">1</validValue>
            <validValue name="CancelResting" sinceVersion="1">2</validValue>
            <validValue name="CancelBoth" sinceVersion="1">3</validValue>
            <validValue name="Decrement" sinceVersion="1">100</validValue>
            <validValue name="Allow" sinceVersion="1">101</validValue>
        </enum>
        <enum name="ExecType" encodingType="char">
            <validValue name="New">0</validValue>
            <validValue name="Canceled">4</validValue>
            <validValue name="Replaced">5</validValue>
            <validValue name="Rejected">8</validValue>
            <validValue name="Trade">F</validValue>
            <validValue name="OrderStatus">I</validValue>
            <validValue name="Triggered" sinceVersion="1">L</validValue>
            <validValue name="Restated" sinceVersion="1">D</validValue>
            <validValue name="Expired" sinceVersion="2">C</validValue>
            <validValue name="TradeCancel" sinceVersion="3">H</validValue>
        </enum>
        <enum name="OrdStatus" encodingType="char">
            <validValue name="New">0</validValue>
            <validValue name="PartiallyFilled">1</validValue>
            <validValue name="Filled">2</validValue>
            <validValue name="Canceled">4</validValue>
            <validValue name="Rejected">8</validValue>
            <validValue name="Expired">C</validValue>
        </enum>
        <enum name="OrdRejReason" encodingType="uint8">
            <validValue name="UnknownSymbol">1</validValue>
            <validValue name="ExchangeClosed" sinceVersion="1">2</validValue>
            <validValue name="OrderExceedsLimit">3</validValue>
            <validValue name="TooLateToEnter" sinceVersion="1">4</validValue>
            <validValue name="UnknownOrder">5</validValue>
            <validValue name="DuplicateOrder">6</validValue>
            <validValue name="UnsupportedOrderCharacteristic">11</validValue>
            <validValue name="IncorrectQuantity">13</validValue>
            <validValue name="PriceExceedsBand" sinceVersion="1">16</validValue>
            <validValue name="InvalidPriceIncrement">18</validValue>
            <validValue name="BookFull">100</validValue>
            <validValue name="NoLiquidity">101</validValue>
            <validValue name="FillOrKill" sinceVersion="1">102</validValue>
            <validValue name="PostOnly" sinceVersion="1">103</validValue>
            <validValue name="MinQty" sinceVersion="1">104</validValue>
            <validValue name="Killed" sinceVersion="1">110</validValue>
            <validValue name="RiskRate" sinceVersion="1">111</validValue>
            <validValue name="RiskQty" sinceVersion="1">112</validValue>
            <validValue name="RiskNotional" sinceVersion="1">113</validValue>
            <validValue name="RiskOpenOrders" sinceVersion="1">114</validValue>
            <validValue name="RiskPosition" sinceVersion="1">115</validValue>
            <validValue name="RiskCollar" sinceVersion="1">116</validValue>
            <validValue name="RiskDuplicate" sinceVersion="1">117</validValue>
        </enum>
        <enum name="StatusRejReason" encodingType="uint8">
            <validValue name="None">120</validValue>
            <validValue name="UnknownOrder">5</validValue>
        </enum>
        <enum name="ExecRestatementReason" encodingType="uint8">
            <validValue name="PartialDecline" sinceVersion="2">5</validValue>
            <validValue name="CancelOnDisconnect">12</validValue>
            <validValue name="PriceBand" sinceVersion="1">15</validValue>
            <validValue name="Requested">100</validValue>
            <validValue name="ImmediateOrCancel">101</validValue>
            <validValue name="ReplacedToFilled">102</validValue>
            <validValue name="MassAction">103</validValue>
            <validValue name="SelfTrade" sinceVersion="1">105</validValue>
            <validValue name="Expired" sinceVersion="1">106</validValue>
            <validValue name="FillOrKill" sinceVersion="1">107</validValue>
            <validValue name="NoLiquidity" sinceVersion="1">108</validValue>
            <validValue name="Killed" sinceVersion="1">110</validValue>
            <validValue name="BookFull" sinceVersion="1">111</validValue>
            <validValue name="InsufficientFunds" sinceVersion="6">112</validValue>
            <validValue name="CorporateAction" sinceVersion="6">113</validValue>
            <validValue name="Protection" sinceVersion="6">114</validValue>
        </enum>
        <enum name="CxlRejReason" encodingType="uint8">
            <validValue name="TooLateToCancel">0</validValue>
            <validValue name="UnknownOrder">1</validValue>
            <validValue name="DuplicateClOrdId">6</validValue>
            <validValue name="InvalidPriceIncrement">18</validValue>
            <validValue name="IncorrectQuantity">100</validValue>
            <validValue name="BookFull">101</validValue>
            <validValue name="Mismatch">102</validValue>
            <validValue name="ExchangeClosed" sinceVersion="1">103</validValue>
            <validValue name="PriceExceedsBand" sinceVersion="1">8</validValue>
            <validValue name="Unsupported" sinceVersion="1">105</validValue>
            <validValue name="PostOnly" sinceVersion="1">106</validValue>
            <validValue name="Killed" sinceVersion="1">110</validValue>
            <validValue name="RiskRate" sinceVersion="1">111</validValue>
            <validValue name="RiskQty" sinceVersion="1">112</validValue>
            <validValue name="RiskNotional" sinceVersion="1">113</validValue>
            <validValue name="RiskPosition" sinceVersion="1">115</validValue>
            <validValue name="RiskCollar" sinceVersion="1">116</validValue>
        </enum>
        <enum name="CxlRejResponseTo" encodingType="char">
            <validValue name="OrderCancelRequest">1</validValue>
            <validValue name="OrderCancelReplaceRequest">2</validValue>
        </enum>
        <enum name="BusinessRejectReason" encodingType="uint8">
            <validValue name="Other">0</validValue>
            <validValue name="UnsupportedMessageType">3</validValue>
            <validValue name="ConditionallyRequiredFieldMissing">5</validValue>
            <validValue name="NotAuthorized">6</validValue>
            <validValue name="ThrottleLimitExceeded">8</validValue>
            <validValue name="ValueIncorrect">100</validValue>
            <validValue name="UnknownSymbol">2</validValue>
        </enum>
        <enum name="MassActionType" encodingType="uint8">
            <validValue name="CancelOrders">3</validValue>
        </enum>
        <enum name="MassActionScope" encodingType="uint8">
            <validValue name="Security">1</validValue>
            <validValue name="AllOrders">7</validValue>
        </enum>
        <enum name="MassActionResponse" encodingType="uint8">
            <validValue name="Rejected">0</validValue>
            <validValue name="Completed">2</validValue>
        </enum>
        <enum name="MassActionRejectReason" encodingType="uint8">
            <validValue name="None">100</validValue>
            <validValue name="UnknownSecurity">1</validValue>
        </enum>
        <enum name="SideOrBoth" encodingType="uint8">
            <validValue name="Both">0</validValue>
            <validValue name="Buy">49</validValue>
            <validValue name="Sell">50</validValue>
        </enum>
        <enum name="TradingPhase" encodingType="uint8" sinceVersion="1">
            <validValue name="Halt">2</validValue>
            <validValue name="Continuous">17</validValue>
            <validValue name="Closed">18</validValue>
            <validValue name="PreOpen">21</validValue>
            <validValue name="OpeningAuction">22</validValue>
            <validValue name="ClosingAuction">100</validValue>
        </enum>
        <enum name="BandAction" encodingType="uint8" sinceVersion="1">
            <validValue name="Reject">0</validValue>
            <validValue name="Halt">1</validValue>
        </enum>
        <enum name="RiskScope" encodingType="uint8" sinceVersion="1">
            <validValue name="Account">1</validValue>
            <validValue name="Session">2</validValue>
        </enum>
        <enum name="KillScope" encodingType="uint8" sinceVersion="1">
            <validValue name="Venue">0</validValue>
            <validValue name="Account">1</validValue>
            <validValue name="Session">2</validValue>
            <validValue name="Symbol">3</validValue>
        </enum>
        <enum name="KillAction" encodingType="uint8" sinceVersion="1">
            <validValue name="Suspend">0</validValue>
            <validValue name="HaltTrading">1</validValue>
            <validValue name="Reinstate">2</validValue>
        </enum>
        <enum name="SteeringResult" encodingType="uint8" sinceVersion="1">
            <validValue name="Done">0</validValue>
            <validValue name="UnknownSymbol">1</validValue>
            <validValue name="UnknownSession">2</validValue>
            <validValue name="ValueIncorrect">3</validValue>
            <validValue name="OrdersLive">4</validValue>
            <validValue name="NoRoom">5</validValue>
        </enum>
        <enum name="SystemEventCode" encodingType="char" sinceVersion="3">
            <validValue name="StartOfMessages">O</validValue>
            <validValue name="StartOfSystemHours">S</validValue>
            <validValue name="StartOfMarketHours">Q</validValue>
            <validValue name="EndOfMarketHours">M</validValue>
            <validValue name="EndOfSystemHours">E</validValue>
            <validValue name="EndOfMessages">C</validValue>
        </enum>
        <enum name="TradingState" encodingType="uint8" sinceVersion="3">
            <validValue name="Halted">2</validValue>
            <validValue name="Trading">17</validValue>
            <validValue name="Closed">18</validValue>
            <validValue name="Call">21</validValue>
            <validValue name="Delisted">100</validValue>
        </enum>
        <enum name="CrossType" encodingType="char" sinceVersion="3">
            <validValue name="Opening">O</validValue>
            <validValue name="Closing">C</validValue>
            <validValue name="Halt">H</validValue>
        </enum>
        <enum name="ImbalanceSide" encodingType="char" sinceVersion="3">
            <validValue name="Buy">B</validValue>
            <validValue name="Sell">S</validValue>
            <validValue name="Balanced">N</validValue>
            <validValue name="NoCross">O</validValue>
        </enum>
        <enum name="SecurityListRequestType" encodingType="uint8" sinceVersion="3">
            <validValue name="Symbol">0</validValue>
            <validValue name="AllSecurities">4</validValue>
        </enum>
        <enum name="SubscriptionRequestType" encodingType="char" sinceVersion="3">
            <validValue name="Snapshot">0</validValue>
            <validValue name="Subscribe">1</validValue>
            <validValue name="Unsubscribe">2</validValue>
        </enum>
        <enum name="SecurityStatus" encodingType="uint8" sinceVersion="3">
            <validValue name="Listed">1</validValue>
            <validValue name="Delisted">5</validValue>
            <validValue name="Suspended">9</validValue>
        </enum>
        <enum name="TransferKind" encodingType="uint8" sinceVersion="4">
            <validValue name="Deposit">1</validValue>
            <validValue name="Withdraw">2</validValue>
            <validValue name="Move">3</validValue>
            <validValue name="Reserve">4</validValue>
            <validValue name="Complete">5</validValue>
            <validValue name="Release">6</validValue>
        </enum>
        <enum name="TransferResult" encodingType="uint8" sinceVersion="4">
            <validValue name="Done">0</validValue>
            <validValue name="UnknownAsset">1</validValue>
            <validValue name="BadAmount">2</validValue>
            <validValue name="BadAccount">3</validValue>
            <validValue name="InsufficientFunds">4</validValue>
            <validValue name="Owes">5</validValue>
            <validValue name="UnknownReservation">6</validValue>
            <validValue name="NotAsReserved">7</validValue>
            <validValue name="NoId">16</validValue>
            <validValue name="IdReused">17</validValue>
            <validValue name="TooOld">18</validValue>
            <validValue name="Unreconciled">19</validValue>
            <validValue name="IdsFull">20</validValue>
            <validValue name="SendersFull">21</validValue>
            <validValue name="BalancesFull">22</validValue>
            <validValue name="ReservationsFull">23</validValue>
        </enum>
    </types>

    <!-- Session: FIXP 1.1, with its numbers. 21 and 22 are ours.

         Credentials. An engine with a key file says Challenge first on every connection. Negotiate
         and Establish then carry the client's Ed25519 public key, and its signature of 74 bytes: the
         sixteen characters GAVEL-SESSION-01, Nonce (32), SessionID (16), Timestamp (uint64, little
         endian), the template id of the message that carries the signature (uint16, little endian).
         An engine without one says no Challenge, and wants both fields zero.

         An operator's session. A venue whose session slots or connections are all taken has a
         few more reserved for operators: a key with the role admin; or, where there are no keys, a
         client whose SessionID begins with the bytes 6f 70 65 72 61 74 8f 72.

         A cancel-only session. If its SessionID begins with the ASCII text GAVELCXL, a session can
         enter no order. A firm gets one at a time, also where others are refused with NoRoom.

         Duplicates. An application message whose sequence number was already applied or skipped is
         ignored and not answered. Its original result is available by RetransmitRequest or
         OrderStatusRequest.

         The end of a session. FinishedSending says that no application message follows; numbers up
         to LastSeqNo that never came are answered by NotApplied. FinishedReceiving says that the log
         holds that, and how many reports came before it. An application message after it ends the
         connection; the session may be established again to fetch reports. A finished session
         without live orders expires a while after its last connection. If all slots are taken, a new
         session evicts one without live orders: a finished one first, then the one disconnected
         longest. Establish for an expired or evicted session is answered Unnegotiated. -->
    <sbe:message name="Negotiate" id="1" blockLength="121"
            description="registers a session id; once per session">
        <field name="SessionID" id="20010" type="UUID" offset="0"
               description="the client's name for the session"/>
        <field name="Timestamp" id="20011" type="UTCNanos" offset="16"
               description="the client's clock; echoed in the answer"/>
        <field name="ClientFlow" id="20013" type="FlowType" offset="24"
               description="Idempotent; any other is refused"/>
        <field name="PublicKey" id="20015" type="Bytes32" offset="25"
               description="Ed25519; all zero: no credentials"/>
        <field name="Signature" id="20016" type="Bytes64" offset="57"
               description="of the challenge; all zero: no credentials"/>
    </sbe:message>
    <sbe:message name="NegotiationResponse" id="2" blockLength="25"
            description="the session id is known now">
        <field name="SessionID" id="20010" type="UUID" offset="0"
               description="the client's name for the session"/>
        <field name="RequestTimestamp" id="20012" type="UTCNanos" offset="16"
               description="Timestamp of the request"/>
        <field name="ServerFlow" id="20014" type="FlowType" offset="24" description="Recoverable"/>
    </sbe:message>
    <sbe:message name="NegotiationReject" id="3" blockLength="25"
            description="the session id is not accepted">
        <field name="SessionID" id="20010" type="UUID" offset="0"
               description="the client's name for the session"/>
        <field name="RequestTimestamp" id="20012" type="UTCNanos" offset="16"
               description="Timestamp of the request"/>
        <field name="Code" id="20028" type="NegotiationRejectCode" offset="24"/>
    </sbe:message>
    <sbe:message name="Establish" id="5" blockLength="165"
            description="binds a session to this connection">
        <field name="SessionID" id="20010" type="UUID" offset="0"
               description="the client's name for the session"/>
        <field name="Timestamp" id="20011" type="UTCNanos" offset="16"
               description="the client's clock; echoed in the answer"/>
        <field name="KeepaliveInterval" id="20017" type="Millis" offset="24"
               description="ms; neither side is silent for longer"/>
        <field name="NextSeqNo" id="20018" type="SeqNum" offset="28"
               description="number of the first message that the client will send"/>
        <field name="CancelOnDisconnectType" id="20019" type="CancelOnDisconnectType" offset="36"
               description="when the session's live orders are cancelled"/>
        <field name="CODTimeoutWindow" id="20020" type="LongMillis" offset="37"
               description="ms from disconnect to cancel; reconnecting in time keeps the orders"/>
        <field name="LastTerm" id="20021" type="Term" offset="45"
               description="LogTerm of the last report that the client has; 0 if none"/>
        <field name="LastIndex" id="20022" type="Index" offset="53"
               description="its LogIndex; 0 if none"/>
        <field name="LastSeqNum" id="20023" type="SeqNum" offset="61"
               description="its MsgSeqNum; 0 if none"/>
        <field name="PublicKey" id="20015" type="Bytes32" offset="69"
               description="Ed25519; all zero: no credentials"/>
        <field name="Signature" id="20016" type="Bytes64" offset="101"
               description="of the challenge; all zero: no credentials"/>
    </sbe:message>
    <sbe:message name="EstablishmentAck" id="6" blockLength="44"
            description="the session is bound; TermRuns is the history of the log, oldest first">
        <field name="SessionID" id="20010" type="UUID" offset="0"
               description="the client's name for the session"/>
        <field name="RequestTimestamp" id="20012" type="UTCNanos" offset="16"
               description="Timestamp of the request"/>
        <field name="KeepaliveInterval" id="20017" type="Millis" offset="24"
               description="ms; neither side is silent for longer"/>
        <field name="NextSeqNo" id="20018" type="SeqNum" offset="28"
               description="number of the session's next report"/>
        <field name="NextExpectedSeqNo" id="20024" type="SeqNum" offset="36"
               description="number that the engine expects next from the client"/>
        <group name="TermRuns" id="20025" dimensionType="groupSizeEncoding" blockLength="16">
            <field name="RunTerm" id="20026" type="Term" offset="0" description="a term"/>
            <field name="FirstIndex" id="20027" type="Index" offset="8"
                   description="index of its first record"/>
        </group>
    </sbe:message>
    <sbe:message name="EstablishmentReject" id="7" blockLength="49"
            description="the session is not bound; TermRuns is the history of the log">
        <field name="SessionID" id="20010" type="UUID" offset="0"
               description="the client's name for the session"/>
        <field name="RequestTimestamp" id="20012" type="UTCNanos" offset="16"
               description="Timestamp of the request"/>
        <field name="Code" id="20029" type="EstablishmentRejectCode" offset="24"/>
        <field name="NextSeqNo" id="20018" type="SeqNum" offset="25"
               description="number of the session's next report; 0: there is no such session"/>
        <field name="NextExpectedSeqNo" id="20024" type="SeqNum" offset="33"
               description="number expected next of the client; 0: there is no such session"/>
        <field name="LogIndex" id="20001" type="Index" offset="41"
               description="the log's newest record; 0: refused without asking the log"/>
        <group name="TermRuns" id="20025" dimensionType="groupSizeEncoding" blockLength="16">
            <field name="RunTerm" id="20026" type="Term" offset="0" description="a term"/>
            <field name="FirstIndex" id="20027" type="Index" offset="8"
                   description="index of its first record"/>
        </group>
    </sbe:message>
    <sbe:message name="Sequence" id="8" blockLength="8"
            description="opens a flow and is its heartbeat">
        <field name="NextSeqNo" id="20018" type="SeqNum" offset="0"
               description="number of the sender's next sequenced message"/>
    </sbe:message>
    <sbe:message name="UnsequencedHeartbeat" id="10" blockLength="0" description="a sign of life"/>
    <sbe:message name="RetransmitRequest" id="11" blockLength="40"
            description="asks for reports again; one request in flight">
        <field name="SessionID" id="20010" type="UUID" offset="0"
               description="the client's name for the session"/>
        <field name="Timestamp" id="20011" type="UTCNanos" offset="16"
               description="the client's clock; echoed in the answer"/>
        <field name="FromSeqNo" id="20032" type="SeqNum" offset="24" description="first number"/>
        <field name="Count" id="20033" type="Count" offset="32" description="how many numbers"/>
    </sbe:message>
    <sbe:message name="Retransmission" id="12" blockLength="40"
            description="the requested reports follow">
        <field name="SessionID" id="20010" type="UUID" offset="0"
               description="the client's name for the session"/>
        <field name="RequestTimestamp" id="20012" type="UTCNanos" offset="16"
               description="Timestamp of the request"/>
        <field name="NextSeqNo" id="20018" type="SeqNum" offset="24"
               description="number of the first message that follows"/>
        <field name="Count" id="20033" type="Count" offset="32" description="how many numbers"/>
    </sbe:message>
    <sbe:message name="RetransmitReject" id="13" blockLength="33"
            description="the requested reports are not available">
        <field name="SessionID" id="20010" type="UUID" offset="0"
               description="the client's name for the session"/>
        <field name="RequestTimestamp" id="20012" type="UTCNanos" offset="16"
               description="Timestamp of the request"/>
        <field name="OldestSeqNo" id="20034" type="SeqNum" offset="24"
               description="oldest number that can be asked for"/>
        <field name="Code" id="20030" type="RetransmitRejectCode" offset="32"/>
    </sbe:message>
    <sbe:message name="Terminate" id="14" blockLength="17" description="ends the connection">
        <field name="SessionID" id="20010" type="UUID" offset="0"
               description="the client's name for the session"/>
        <field name="Code" id="20031" type="TerminationCode" offset="16"/>
    </sbe:message>
    <sbe:message name="FinishedSending" id="15" blockLength="24"
            description="the client will send no more application messages">
        <field name="SessionID" id="20010" type="UUID" offset="0"
               description="the client's name for the session"/>
        <field name="LastSeqNo" id="20037" type="SeqNum" offset="16"
               description="number of its last one; 0 if it sent none"/>
    </sbe:message>
    <sbe:message name="FinishedReceiving" id="16" blockLength="24"
            description="the client's flow is finished">
        <field name="SessionID" id="20010" type="UUID" offset="0"
               description="the client's name for the session"/>
        <field name="NextSeqNo" id="20018" type="SeqNum" offset="16"
               description="reports below this number were made before the end"/>
    </sbe:message>
    <sbe:message name="NotApplied" id="18" blockLength="66"
            description="skipped client sequence numbers, which cannot be used again">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="FromSeqNo" id="20032" type="SeqNum" offset="50" description="first number"/>
        <field name="Count" id="20033" type="Count" offset="58" description="how many numbers"/>
    </sbe:message>
    <sbe:message name="IntakeStatus" id="21" blockLength="2"
            description="whether application messages are read now">
        <field name="Status" id="20035" type="IntakeState" offset="0"/>
        <field name="Reason" id="20036" type="IntakeReason" offset="1"/>
    </sbe:message>
    <sbe:message name="Challenge" id="22" blockLength="32"
            description="first on every connection, if the engine asks for credentials">
        <field name="Nonce" id="20040" type="Bytes32" offset="0"
               description="never used before; good for this connection"/>
    </sbe:message>
    <sbe:message name="Redirect" id="23" blockLength="46" sinceVersion="2"
            description="this node does not lead: connect to the one that does; last on a connection">
        <field name="SessionID" id="20010" type="UUID" offset="0"
               description="the client's name for the session"/>
        <field name="PrimaryAddress" id="20061" type="IPAddress" offset="16"
               description="where clients reach the node that leads"/>
        <field name="PrimaryPort" id="20062" type="Port" offset="32"/>
        <field name="PrimaryTerm" id="20063" type="Term" offset="34" description="its term"/>
        <field name="Generation" id="20064" type="Generation" offset="42"
               description="the cluster's generation; ignore a node that names an older one"/>
    </sbe:message>
    <sbe:message name="NewLeaderEvent" id="24" blockLength="46" sinceVersion="2"
            description="this node does not lead any more; last on a connection">
        <field name="SessionID" id="20010" type="UUID" offset="0"
               description="the client's name for the session"/>
        <field name="PrimaryAddress" id="20061" type="IPAddress" offset="16"
               description="where clients reach the node that leads"/>
        <field name="PrimaryPort" id="20062" type="Port" offset="32"/>
        <field name="PrimaryTerm" id="20063" type="Term" offset="34" description="its term"/>
        <field name="Generation" id="20064" type="Generation" offset="42"
               description="the cluster's generation; ignore a node that names an older one"/>
        <group name="TermRuns" id="20025" dimensionType="groupSizeEncoding" blockLength="16">
            <field name="RunTerm" id="20026" type="Term" offset="0" description="a term"/>
            <field name="FirstIndex" id="20027" type="Index" offset="8"
                   description="index of its first record in this node's log"/>
        </group>
    </sbe:message>
    <sbe:message name="AckRuleRequest" id="25" blockLength="1" sinceVersion="2"
            description="from the client, before Establish; holds for this connection">
        <field name="AckRule" id="20005" type="AckRule" offset="0"
               description="reports wait for this rule where the cluster's own is weaker; Memory
                            accepts reports of orders that are on no disk yet"/>
    </sbe:message>
    <sbe:message name="TradeCaptureReportRequest" id="26" blockLength="20" semanticType="AD"
            sinceVersion="6"
            description="asks for a page of the firm's fills of the day; takes no number">
        <field name="RequestID" id="20059" type="ID" offset="0"/>
        <field name="CursorIndex" id="20150" type="Index" offset="8"
               description="0 for the first page; then that of the last TradeCaptureReportEnd"/>
        <field name="CursorPosition" id="20151" type="Position" offset="16"/>
    </sbe:message>
    <sbe:message name="TradeCaptureReport" id="27" blockLength="123" semanticType="AE"
            sinceVersion="6"
            description="a fill of any of the firm's sessions; has no MsgSeqNum">
        <field name="RequestID" id="20059" type="ID" offset="0"/>
        <field name="SessionID" id="20010" type="UUID" offset="8"
               description="the session that entered the order"/>
        <field name="OrderID" id="37" type="ID" offset="24"/>
        <field name="ClOrdID" id="11" type="ID" offset="32"/>
        <field name="ExecID" id="17" type="ID" offset="40"
               description="that of the fill's ExecutionReportTrade"/>
        <field name="TrdMatchID" id="880" type="ID" offset="48"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="56"/>
        <field name="LastPx" id="31" type="Price" offset="64"/>
        <field name="LastQty" id="32" type="Qty" offset="72"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="80"/>
        <field name="Account" id="1" type="Account" offset="84"/>
        <field name="Side" id="54" type="Side" offset="88"/>
        <field name="QtyScale" id="20042" type="Scale" offset="89"/>
        <field name="IsAggressor" id="20152" type="Flag" offset="90"/>
        <field name="IsBusted" id="20153" type="Flag" offset="91"/>
        <field name="FeeAsset" id="20154" type="Text12" offset="92"
               description="empty unless the instrument is funded"/>
        <field name="FeeAssetID" id="20155" type="AssetID" offset="104"/>
        <field name="Fee" id="12" type="Money" offset="106"/>
    </sbe:message>
    <sbe:message name="TradeCaptureReportEnd" id="28" blockLength="22"
            sinceVersion="6"
            description="follows a page of fills, which may be empty">
        <field name="RequestID" id="20059" type="ID" offset="0"/>
        <field name="CursorIndex" id="20150" type="Index" offset="8"
               description="asks for the next page; unchanged if the node is busy"/>
        <field name="CursorPosition" id="20151" type="Position" offset="16"/>
        <field name="IsLast" id="20156" type="Flag" offset="20"/>
        <field name="HasGap" id="20157" type="Flag" offset="21"
               description="the node lacks some of the day's trades, so fills may be missing"/>
    </sbe:message>

    <!-- Application, from clients: each takes the next number of the client's flow. -->
    <sbe:message name="NewOrderSingle" id="100" blockLength="101" semanticType="D">
        <field name="ClOrdID" id="11" type="ID" offset="0"
               description="not 0; unique among the session's live orders"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="Side" id="54" type="Side" offset="12"/>
        <field name="OrdType" id="40" type="OrdType" offset="13"/>
        <field name="TimeInForce" id="59" type="TimeInForce" offset="14"/>
        <field name="ExecInst" id="18" type="Bits" offset="15"
               description="bit set: 1 post-only; 2 post-only with a sliding price; 4 all or none;
                            16 for the opening auction only; 32 for the closing auction only;
                            64 market-maker protection covers it"/>
        <field name="Price" id="44" type="OptionalPrice" offset="16" presence="optional"
               description="null in a Market or Stop order"/>
        <field name="OrderQty" id="38" type="Qty" offset="24"/>
        <field name="StopPx" id="99" type="OptionalPrice" offset="32" presence="optional"
               description="of Stop and StopLimit orders, else null"/>
        <field name="MinQty" id="110" type="OptionalQty" offset="40" presence="optional"
               description="trades at least so much at once, or not at all"/>
        <field name="DisplayQty" id="1138" type="OptionalQty" offset="48" presence="optional"
               description="null: all of it is displayed"/>
        <field name="ExpireTime" id="126" type="OptionalTime" offset="56" presence="optional"
               description="of Gtd orders, else null"/>
        <field name="SMPID" id="2362" type="OptionalID" offset="64" presence="optional"
               description="owner for self-trade prevention; null: the account, else the session"/>
        <field name="Account" id="1" type="Account" offset="72"
               description="venue-wide account number; 0: none, so no account limits apply"/>
        <field name="SMPInstruction" id="2964" type="SMPInstruction" offset="76"/>
        <field name="TransactTime" id="60" type="OptionalTime" offset="77" presence="optional"
               description="the client's note; the engine does not read it"/>
        <field name="CashOrderQty" id="152" type="OptionalAmount" offset="85" presence="optional"
               sinceVersion="1"
               description="of a Market order that fills or is killed: the most that a buy may
                            cost, the least that a sale must bring. With OrderQty 0, in a funded
                            instrument: the amount that a Market order spends or receives"/>
        <field name="SecurityMark" id="20090" type="Mark" offset="93" presence="optional"
               sinceVersion="4" description="name part plus scale part; null: unchecked"/>
    </sbe:message>
    <sbe:message name="OrderCancelRequest" id="101" blockLength="29" semanticType="F">
        <field name="ClOrdID" id="11" type="ID" offset="0"
               description="name of this request, not 0"/>
        <field name="OrigClOrdID" id="41" type="OptionalID" offset="8" presence="optional"
               description="the order, if OrderID is null"/>
        <field name="OrderID" id="37" type="OptionalID" offset="16" presence="optional"
               description="the order, if not null"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="24"/>
        <field name="Side" id="54" type="Side" offset="28"/>
    </sbe:message>
    <sbe:message name="OrderCancelReplaceRequest" id="102" blockLength="63" semanticType="G">
        <field name="ClOrdID" id="11" type="ID" offset="0"
               description="the order's new ClOrdID, not 0"/>
        <field name="OrigClOrdID" id="41" type="OptionalID" offset="8" presence="optional"
               description="the order, if OrderID is null"/>
        <field name="OrderID" id="37" type="OptionalID" offset="16" presence="optional"
               description="the order, if not null"/>
        <field name="Price" id="44" type="OptionalPrice" offset="24" presence="optional"
               description="null for an order without a limit"/>
        <field name="OrderQty" id="38" type="Qty" offset="32"
               description="total quantity, including the filled quantity"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="40"/>
        <field name="Side" id="54" type="Side" offset="44"/>
        <field name="TimeInForce" id="59" type="TimeInForce" offset="45"/>
        <field name="ExecInst" id="18" type="Bits" offset="46" sinceVersion="1"
               description="bit set: 8 goes to the end of its queue in any case"/>
        <field name="StopPx" id="99" type="OptionalPrice" offset="47" presence="optional"
               sinceVersion="1" description="for an untriggered stop order; null: unchanged"/>
        <field name="SecurityMark" id="20090" type="Mark" offset="55" presence="optional"
               sinceVersion="4" description="the scale part alone; null: unchecked"/>
    </sbe:message>
    <sbe:message name="OrderMassActionRequest" id="103" blockLength="27" semanticType="CA"
            description="cancels the session's live orders that match">
        <field name="ClOrdID" id="11" type="ID" offset="0"
               description="name of this request, not 0"/>
        <field name="MassActionType" id="1373" type="MassActionType" offset="8"/>
        <field name="MassActionScope" id="1374" type="MassActionScope" offset="9"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="10"
               description="0 if the scope is all orders"/>
        <field name="Account" id="1" type="Account" offset="14" description="0: every account"/>
        <field name="Side" id="54" type="SideOrBoth" offset="18"/>
        <field name="SecurityMark" id="20090" type="Mark" offset="19" presence="optional"
               sinceVersion="4" description="the name part alone; null: unchecked"/>
    </sbe:message>
    <sbe:message name="OrderStatusRequest" id="104" blockLength="21" semanticType="H">
        <field name="ClOrdID" id="11" type="OptionalID" offset="0" presence="optional"
               description="the order, if OrderID is null"/>
        <field name="OrderID" id="37" type="OptionalID" offset="8" presence="optional"
               description="the order, if not null"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="16"/>
        <field name="Side" id="54" type="Side" offset="20"/>
    </sbe:message>
    <sbe:message name="MarketDataRequest" id="105" blockLength="13" semanticType="V"
            description="one snapshot">
        <field name="MDReqID" id="262" type="ID" offset="0" description="not 0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="MarketDepth" id="264" type="Depth" offset="12"
               description="levels a side, 1 to 64"/>
    </sbe:message>
    <sbe:message name="OrderReduceRequest" id="106" blockLength="45" sinceVersion="1"
            description="reduces an order's open quantity, keeping its priority">
        <field name="ClOrdID" id="11" type="ID" offset="0"
               description="name of this request, not 0"/>
        <field name="OrigClOrdID" id="41" type="OptionalID" offset="8" presence="optional"
               description="the order, if OrderID is null"/>
        <field name="OrderID" id="37" type="OptionalID" offset="16" presence="optional"
               description="the order, if not null"/>
        <field name="ReduceQty" id="20041" type="Qty" offset="24"
               description="the reduction; LeavesQty or more cancels the order"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="32"/>
        <field name="Side" id="54" type="Side" offset="36"/>
        <field name="SecurityMark" id="20090" type="Mark" offset="37" presence="optional"
               sinceVersion="4" description="the scale part alone; null: unchecked"/>
    </sbe:message>
    <sbe:message name="SecurityListRequest" id="107" blockLength="14" semanticType="x"
            sinceVersion="3"
            description="answered by a SecurityDefinition for each instrument, then SecurityListEnd">
        <field name="SecurityReqID" id="320" type="ID" offset="0"
               description="name of this request, not 0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"
               description="0 if the request is for all"/>
        <field name="SecurityListRequestType" id="559" type="SecurityListRequestType" offset="12"/>
        <field name="SubscriptionRequestType" id="263" type="SubscriptionRequestType" offset="13"
               description="a subscription is to all instruments, and outlasts the connection"/>
    </sbe:message>
    <sbe:message name="Memo" id="108" blockLength="88" sinceVersion="3"
            description="keeps bytes in the log; answered by MemoReport">
        <field name="MemoData" id="20080" type="Bytes88" offset="0"
               description="the client's own; the node does not read them"/>
    </sbe:message>
    <sbe:message name="SecurityMassStatusRequest" id="109" blockLength="14" semanticType="CN"
            sinceVersion="6"
            description="as SecurityListRequest; an InstrumentStatus precedes each SecurityDefinition">
        <field name="SecurityReqID" id="320" type="ID" offset="0"
               description="name of this request, not 0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"
               description="0 if the request is for all"/>
        <field name="SecurityListRequestType" id="559" type="SecurityListRequestType" offset="12"/>
        <field name="SubscriptionRequestType" id="263" type="SubscriptionRequestType" offset="13"/>
    </sbe:message>

    <!-- Application, from the server. -->
    <sbe:message name="ExecutionReportNew" id="110" blockLength="121" semanticType="8">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="OrderID" id="37" type="ID" offset="50"
               description="the engine's name for the order"/>
        <field name="ClOrdID" id="11" type="ID" offset="58"/>
        <field name="ExecID" id="17" type="ID" offset="66"/>
        <field name="Price" id="44" type="OptionalPrice" offset="74" presence="optional"
               description="null in a Market or Stop order"/>
        <field name="OrderQty" id="38" type="Qty" offset="82"/>
        <field name="LeavesQty" id="151" type="Qty" offset="90"/>
        <field name="CumQty" id="14" type="Qty" offset="98"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="106"/>
        <field name="Side" id="54" type="Side" offset="110"/>
        <field name="OrdStatus" id="39" type="OrdStatus" offset="111"/>
        <field name="ExecType" id="150" type="ExecType" offset="112"/>
        <field name="ReceiveTime" id="20143" type="OptionalTime" offset="113" presence="optional"
               sinceVersion="6" description="when the node received the request"/>
    </sbe:message>
    <sbe:message name="ExecutionReportTrade" id="111" blockLength="138" semanticType="8">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="OrderID" id="37" type="ID" offset="50"
               description="the engine's name for the order"/>
        <field name="ClOrdID" id="11" type="ID" offset="58"/>
        <field name="ExecID" id="17" type="ID" offset="66"/>
        <field name="Price" id="44" type="OptionalPrice" offset="74" presence="optional"
               description="null in a Market or Stop order"/>
        <field name="OrderQty" id="38" type="Qty" offset="82"/>
        <field name="LeavesQty" id="151" type="Qty" offset="90"/>
        <field name="CumQty" id="14" type="Qty" offset="98"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="106"/>
        <field name="Side" id="54" type="Side" offset="110"/>
        <field name="OrdStatus" id="39" type="OrdStatus" offset="111"/>
        <field name="ExecType" id="150" type="ExecType" offset="112"/>
        <field name="LastPx" id="31" type="Price" offset="113"/>
        <field name="LastQty" id="32" type="Qty" offset="121"/>
        <field name="TrdMatchID" id="880" type="ID" offset="129"
               description="one match; both sides' reports carry it"/>
        <field name="AggressorIndicator" id="1057" type="YesNo" offset="137"/>
    </sbe:message>
    <sbe:message name="ExecutionReportCanceled" id="112" blockLength="130" semanticType="8">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="OrderID" id="37" type="ID" offset="50"
               description="the engine's name for the order"/>
        <field name="ClOrdID" id="11" type="ID" offset="58"
               description="the request's, or the order's own if the cancel is unsolicited"/>
        <field name="ExecID" id="17" type="ID" offset="66"/>
        <field name="Price" id="44" type="OptionalPrice" offset="74" presence="optional"
               description="null in a Market or Stop order"/>
        <field name="OrderQty" id="38" type="Qty" offset="82"/>
        <field name="LeavesQty" id="151" type="Qty" offset="90"/>
        <field name="CumQty" id="14" type="Qty" offset="98"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="106"/>
        <field name="Side" id="54" type="Side" offset="110"/>
        <field name="OrdStatus" id="39" type="OrdStatus" offset="111"/>
        <field name="ExecType" id="150" type="ExecType" offset="112"/>
        <field name="OrigClOrdID" id="41" type="ID" offset="113" description="the order's"/>
        <field name="ExecRestatementReason" id="378" type="ExecRestatementReason" offset="121"/>
        <field name="ReceiveTime" id="20143" type="OptionalTime" offset="122" presence="optional"
               sinceVersion="6" description="when the node received the request"/>
    </sbe:message>
    <sbe:message name="ExecutionReportReplaced" id="113" blockLength="129" semanticType="8">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="OrderID" id="37" type="ID" offset="50"
               description="the engine's name for the order"/>
        <field name="ClOrdID" id="11" type="ID" offset="58"
               description="the order's new ClOrdID"/>
        <field name="ExecID" id="17" type="ID" offset="66"/>
        <field name="Price" id="44" type="OptionalPrice" offset="74" presence="optional"
               description="null in a Market or Stop order"/>
        <field name="OrderQty" id="38" type="Qty" offset="82"/>
        <field name="LeavesQty" id="151" type="Qty" offset="90"/>
        <field name="CumQty" id="14" type="Qty" offset="98"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="106"/>
        <field name="Side" id="54" type="Side" offset="110"/>
        <field name="OrdStatus" id="39" type="OrdStatus" offset="111"/>
        <field name="ExecType" id="150" type="ExecType" offset="112"/>
        <field name="OrigClOrdID" id="41" type="ID" offset="113"
               description="the order's previous ClOrdID"/>
        <field name="ReceiveTime" id="20143" type="OptionalTime" offset="121" presence="optional"
               sinceVersion="6" description="when the node received the request"/>
    </sbe:message>
    <sbe:message name="ExecutionReportRejected" id="114" blockLength="122" semanticType="8">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="OrderID" id="37" type="OptionalID" offset="50" presence="optional"
               description="null: a rejected order has no id"/>
        <field name="ClOrdID" id="11" type="ID" offset="58"/>
        <field name="ExecID" id="17" type="ID" offset="66"/>
        <field name="Price" id="44" type="OptionalPrice" offset="74" presence="optional"
               description="null in a Market or Stop order"/>
        <field name="OrderQty" id="38" type="Qty" offset="82"/>
        <field name="LeavesQty" id="151" type="Qty" offset="90"/>
        <field name="CumQty" id="14" type="Qty" offset="98"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="106"/>
        <field name="Side" id="54" type="Side" offset="110"/>
        <field name="OrdStatus" id="39" type="OrdStatus" offset="111"/>
        <field name="ExecType" id="150" type="ExecType" offset="112"/>
        <field name="OrdRejReason" id="103" type="OrdRejReason" offset="113"/>
        <field name="ReceiveTime" id="20143" type="OptionalTime" offset="114" presence="optional"
               sinceVersion="6" description="when the node received the request"/>
    </sbe:message>
    <sbe:message name="OrderCancelReject" id="117" blockLength="85" semanticType="9">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="ClOrdID" id="11" type="ID" offset="50"/>
        <field name="OrigClOrdID" id="41" type="OptionalID" offset="58" presence="optional"/>
        <field name="OrderID" id="37" type="OptionalID" offset="66" presence="optional"/>
        <field name="CxlRejReason" id="102" type="CxlRejReason" offset="74"/>
        <field name="OrdStatus" id="39" type="OrdStatus" offset="75"/>
        <field name="CxlRejResponseTo" id="434" type="CxlRejResponseTo" offset="76"/>
        <field name="ReceiveTime" id="20143" type="OptionalTime" offset="77" presence="optional"
               sinceVersion="6" description="when the node received the request"/>
    </sbe:message>
    <sbe:message name="OrderMassActionReport" id="118" blockLength="83" semanticType="BZ"
            description="follows the ExecutionReportCanceled of each order">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="ClOrdID" id="11" type="ID" offset="50" description="the request's"/>
        <field name="MassActionReportID" id="1369" type="ID" offset="58"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="66"
               description="0 if the scope is all orders"/>
        <field name="Account" id="1" type="Account" offset="70" description="0: every account"/>
        <field name="TotalAffectedOrders" id="533" type="OrderCount" offset="74"/>
        <field name="MassActionType" id="1373" type="MassActionType" offset="78"/>
        <field name="MassActionScope" id="1374" type="MassActionScope" offset="79"/>
        <field name="MassActionResponse" id="1375" type="MassActionResponse" offset="80"/>
        <field name="MassActionRejectReason" id="1376" type="MassActionRejectReason" offset="81"/>
        <field name="Side" id="54" type="SideOrBoth" offset="82"/>
    </sbe:message>
    <sbe:message name="BusinessMessageReject" id="119" blockLength="81" semanticType="j">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="RefSeqNum" id="45" type="SeqNum" offset="50"
               description="number of the message in the client's flow"/>
        <field name="BusinessRejectRefID" id="379" type="ID" offset="58"
               description="ClOrdID or MDReqID of the message; 0 if it has none"/>
        <field name="RefTagID" id="371" type="Tag" offset="66"
               description="field that is wrong; 0 if none in particular"/>
        <field name="RefMsgType" id="372" type="TemplateID" offset="70"
               description="template id of the message"/>
        <field name="BusinessRejectReason" id="380" type="BusinessRejectReason" offset="72"/>
        <field name="ReceiveTime" id="20143" type="OptionalTime" offset="73" presence="optional"
               sinceVersion="6" description="when the node received the request"/>
    </sbe:message>
    <sbe:message name="MarketDataSnapshotFullRefresh" id="120" blockLength="62" semanticType="W"
            description="best first; empty levels are left out">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="MDReqID" id="262" type="ID" offset="50"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="58"/>
        <group name="Bids" id="20038" dimensionType="groupSizeEncoding" blockLength="16">
            <field name="MDEntryPx" id="270" type="Price" offset="0"/>
            <field name="MDEntrySize" id="271" type="Qty" offset="8"/>
        </group>
        <group name="Asks" id="20039" dimensionType="groupSizeEncoding" blockLength="16">
            <field name="MDEntryPx" id="270" type="Price" offset="0"/>
            <field name="MDEntrySize" id="271" type="Qty" offset="8"/>
        </group>
    </sbe:message>
    <sbe:message name="ExecutionReportStatus" id="121" blockLength="114" semanticType="8"
            description="answers OrderStatusRequest; nothing was executed">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="OrderID" id="37" type="OptionalID" offset="50" presence="optional"
               description="the engine's name for the order"/>
        <field name="ClOrdID" id="11" type="OptionalID" offset="58" presence="optional"/>
        <field name="ExecID" id="17" type="OptionalID" offset="66" presence="optional"
               description="null: it is no execution"/>
        <field name="Price" id="44" type="OptionalPrice" offset="74" presence="optional"
               description="null in a Market or Stop order"/>
        <field name="OrderQty" id="38" type="Qty" offset="82"/>
        <field name="LeavesQty" id="151" type="Qty" offset="90"/>
        <field name="CumQty" id="14" type="Qty" offset="98"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="106"/>
        <field name="Side" id="54" type="Side" offset="110"/>
        <field name="OrdStatus" id="39" type="OrdStatus" offset="111"
               description="Rejected if the order is unknown"/>
        <field name="ExecType" id="150" type="ExecType" offset="112"/>
        <field name="OrdRejReason" id="103" type="StatusRejReason" offset="113"/>
    </sbe:message>
    <sbe:message name="ExecutionReportTriggered" id="122" blockLength="113" semanticType="8"
            sinceVersion="1" description="the stop price was reached: a Market or Limit order now">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="OrderID" id="37" type="ID" offset="50"
               description="the engine's name for the order"/>
        <field name="ClOrdID" id="11" type="ID" offset="58"/>
        <field name="ExecID" id="17" type="ID" offset="66"/>
        <field name="Price" id="44" type="OptionalPrice" offset="74" presence="optional"
               description="null in a Market or Stop order"/>
        <field name="OrderQty" id="38" type="Qty" offset="82"/>
        <field name="LeavesQty" id="151" type="Qty" offset="90"/>
        <field name="CumQty" id="14" type="Qty" offset="98"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="106"/>
        <field name="Side" id="54" type="Side" offset="110"/>
        <field name="OrdStatus" id="39" type="OrdStatus" offset="111"/>
        <field name="ExecType" id="150" type="ExecType" offset="112"/>
    </sbe:message>
    <sbe:message name="ExecutionReportRestated" id="123" blockLength="114" semanticType="8"
            sinceVersion="1" description="self-trade prevention, funds or a move changed the order">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="OrderID" id="37" type="ID" offset="50"
               description="the engine's name for the order"/>
        <field name="ClOrdID" id="11" type="ID" offset="58"/>
        <field name="ExecID" id="17" type="ID" offset="66"/>
        <field name="Price" id="44" type="OptionalPrice" offset="74" presence="optional"
               description="null in a Market or Stop order"/>
        <field name="OrderQty" id="38" type="Qty" offset="82"/>
        <field name="LeavesQty" id="151" type="Qty" offset="90"/>
        <field name="CumQty" id="14" type="Qty" offset="98"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="106"/>
        <field name="Side" id="54" type="Side" offset="110"/>
        <field name="OrdStatus" id="39" type="OrdStatus" offset="111"/>
        <field name="ExecType" id="150" type="ExecType" offset="112"/>
        <field name="ExecRestatementReason" id="378" type="ExecRestatementReason" offset="113"
               sinceVersion="2" description="PartialDecline"/>
    </sbe:message>
    <sbe:message name="SteeringReport" id="124" blockLength="69" sinceVersion="1"
            description="answers each administrative request">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="RequestID" id="20059" type="ID" offset="50" description="the request's"/>
        <field name="TotalAffectedOrders" id="533" type="Count" offset="58"
               description="orders that the request cancelled"/>
        <field name="RefMsgType" id="372" type="TemplateID" offset="66"
               description="template id of the request"/>
        <field name="SteeringResult" id="20060" type="SteeringResult" offset="68"/>
    </sbe:message>

    <!-- Notices: only for a session whose last Establish had version 3 or later. An older client
         that resumes such a session gets, for each notice made before, a BusinessMessageReject with
         RefSeqNum 0. -->
    <sbe:message name="SecurityDefinition" id="125" blockLength="220" semanticType="d"
            sinceVersion="3"
            description="an instrument as it is now: on request, and to subscribers at each change">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="50"/>
        <field name="Symbol" id="55" type="Bytes32" offset="54"
               description="the instrument's name in UTF-8, padded with zeros"/>
        <field name="TickIncrement" id="1208" type="Price" offset="86"
               description="with TickRules, the greatest common divisor of their ticks"/>
        <field name="StartTickPriceRange" id="1206" type="Price" offset="94"/>
        <field name="EndTickPriceRange" id="1207" type="Price" offset="102"/>
        <field name="RoundLot" id="561" type="Qty" offset="110"/>
        <field name="MaxTradeVol" id="1140" type="Qty" offset="118"/>
        <field name="MarketProtection" id="20043" type="Price" offset="126"/>
        <field name="QtyScale" id="20042" type="Scale" offset="134"/>
        <field name="SMPInstruction" id="2964" type="SMPInstruction" offset="135"/>
        <field name="SecurityTradingStatus" id="326" type="TradingPhase" offset="136"/>
        <field name="SecurityStatus" id="965" type="SecurityStatus" offset="137"/>
        <field name="ExpireTime" id="126" type="OptionalTime" offset="138"
               presence="optional" sinceVersion="4"
               description="when the instrument closes for good"/>
        <field name="ContractMultiplier" id="231" type="OptionalAmount" offset="146"
               presence="optional" sinceVersion="4"
               description="a value is price times quantity times this; null: 1"/>
        <field name="MinTradeVol" id="562" type="OptionalQty" offset="154"
               presence="optional" sinceVersion="4"
               description="the least quantity of an order"/>
        <field name="MinTradeValue" id="20110" type="OptionalAmount" offset="162"
               presence="optional" sinceVersion="4"
               description="the least value of an order"/>
        <field name="Currency" id="15" type="Currency" offset="170"
               presence="optional" sinceVersion="4"
               description="of prices and values"/>
        <field name="BaseAsset" id="20132" type="Text12" offset="178" sinceVersion="4"
               description="what quantities count; empty unless the instrument is funded"/>
        <field name="BaseAssetID" id="20133" type="AssetID" offset="190" sinceVersion="4"/>
        <field name="BaseDecimals" id="20138" type="Scale" offset="192" sinceVersion="4"/>
        <field name="QuoteAsset" id="20134" type="Text12" offset="193" sinceVersion="4"/>
        <field name="QuoteAssetID" id="20135" type="AssetID" offset="205" sinceVersion="4"/>
        <field name="QuoteDecimals" id="20139" type="Scale" offset="207" sinceVersion="4"/>
        <field name="MakerFee" id="20140" type="FeeRate" offset="208" sinceVersion="4"
               description="a firm may have other rates than these three"/>
        <field name="TakerFee" id="20141" type="FeeRate" offset="212" sinceVersion="4"/>
        <field name="AuctionFee" id="20142" type="FeeRate" offset="216" sinceVersion="4"/>
        <group name="TickRules" id="1205" dimensionType="groupSizeEncoding" blockLength="16"
               sinceVersion="4">
            <field name="StartTickPriceRange" id="1206" type="Price" offset="0"
                   description="the tick holds for absolute prices from here to the next row's"/>
            <field name="TickIncrement" id="1208" type="Price" offset="8"/>
        </group>
    </sbe:message>
    <sbe:message name="SecurityListEnd" id="126" blockLength="66" semanticType="y"
            sinceVersion="3"
            description="ends the answer to SecurityListRequest">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="SecurityReqID" id="320" type="ID" offset="50"/>
        <field name="TotNoRelatedSym" id="393" type="Count" offset="58"
               description="instruments in the answer; 0 if the one asked for is unknown"/>
    </sbe:message>
    <sbe:message name="ExecutionReportTradeCancel" id="127" blockLength="116" semanticType="8"
            sinceVersion="3"
            description="an operator has busted a fill; the order and its CumQty are unchanged">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="OrderID" id="37" type="ID" offset="50"/>
        <field name="ClOrdID" id="11" type="ID" offset="58"
               description="at the time of the fill"/>
        <field name="ExecID" id="17" type="ID" offset="66"/>
        <field name="ExecRefID" id="19" type="ID" offset="74"
               description="ExecID of the fill"/>
        <field name="TrdMatchID" id="880" type="ID" offset="82"
               description="the trade's id"/>
        <field name="LastPx" id="31" type="Price" offset="90"/>
        <field name="LastQty" id="32" type="Qty" offset="98"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="106"/>
        <field name="Account" id="1" type="Account" offset="110"/>
        <field name="Side" id="54" type="Side" offset="114"/>
        <field name="ExecType" id="150" type="ExecType" offset="115"
               description="TradeCancel"/>
    </sbe:message>
    <sbe:message name="MemoReport" id="128" blockLength="138" sinceVersion="3"
            description="a Memo of this session is in the log">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="MemoData" id="20080" type="Bytes88" offset="50"/>
    </sbe:message>

    <!-- Steering, from clients: the venue itself, its symbols, phases and limits. Each takes the
         next number of the client's flow, and is answered by SteeringReport. Where keys are
         configured, only those with the role admin may send them. -->
    <sbe:message name="SecurityDefinitionRequest" id="130" blockLength="62" semanticType="c"
            sinceVersion="1" description="adds an instrument (Closed at first), or changes one">
        <field name="SecurityReqID" id="320" type="ID" offset="0"
               description="name of this request, not 0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="TickIncrement" id="1208" type="Price" offset="12"
               description="smallest price step"/>
        <field name="StartTickPriceRange" id="1206" type="Price" offset="20"
               description="lowest price accepted"/>
        <field name="EndTickPriceRange" id="1207" type="Price" offset="28"
               description="highest price accepted"/>
        <field name="RoundLot" id="561" type="Qty" offset="36" description="smallest step"/>
        <field name="MaxTradeVol" id="1140" type="Qty" offset="44"
               description="largest quantity of one order"/>
        <field name="MarketProtection" id="20043" type="Price" offset="52"
               description="how far from the best price a market order trades; 0: any distance"/>
        <field name="QtyScale" id="20042" type="Scale" offset="60"
               description="a quantity of 1 is 10^-scale units of the instrument; at most 18"/>
        <field name="SMPInstruction" id="2964" type="SMPInstruction" offset="61"
               description="what an order's Default means here; not Default"/>
    </sbe:message>
    <sbe:message name="SecurityStatusRequest" id="131" blockLength="21" semanticType="e"
            sinceVersion="1" description="moves an instrument to a phase">
        <field name="SecurityStatusReqID" id="324" type="ID" offset="0"
               description="name of this request, not 0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="SecurityTradingStatus" id="326" type="TradingPhase" offset="12"/>
        <field name="TradingReferencePrice" id="1150" type="OptionalPrice" offset="13"
               presence="optional" description="null leaves it as it is"/>
    </sbe:message>
    <sbe:message name="PriceBandsRequest" id="132" blockLength="37" sinceVersion="1"
            description="an instrument's bands from here on">
        <field name="PriceBandsReqID" id="20044" type="ID" offset="0"
               description="name of this request, not 0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="LowLimitPrice" id="1148" type="Price" offset="12"
               description="no limit price below; 0 for none"/>
        <field name="HighLimitPrice" id="1149" type="OptionalPrice" offset="20"
               presence="optional" description="no limit price above; null for none"/>
        <field name="DynamicBand" id="20045" type="Price" offset="28"
               description="no trade further from the last one; 0 for any distance"/>
        <field name="BandAction" id="20046" type="BandAction" offset="36"/>
    </sbe:message>
    <sbe:message name="PartyRiskLimitsRequest" id="133" blockLength="61" semanticType="CL"
            sinceVersion="1" description="replaces the party's risk limits; 0: no limit">
        <field name="RiskLimitRequestID" id="1666" type="ID" offset="0"
               description="name of this request, not 0"/>
        <field name="RiskScope" id="20047" type="RiskScope" offset="8"/>
        <field name="RiskTarget" id="20048" type="Target" offset="9"
               description="the account, or the session's slot"/>
        <field name="OrderQtyMax" id="20049" type="Qty" offset="13"
               description="largest quantity of one order"/>
        <field name="NotionalMax" id="20050" type="Amount" offset="21"
               description="largest price times quantity of one order"/>
        <field name="PositionMax" id="20051" type="Qty" offset="29"
               description="largest position, counting live orders as filled; accounts only"/>
        <field name="PriceCollar" id="20052" type="Price" offset="37"
               description="furthest price from the last trade"/>
        <field name="OpenOrdersMax" id="20053" type="OrderCount" offset="45"
               description="most live orders"/>
        <field name="OrderRate" id="20054" type="Rate" offset="49"
               description="orders and replaces a second"/>
        <field name="OrderBurst" id="20055" type="Rate" offset="53"
               description="orders and replaces at once; at least 1 if there is a rate"/>
        <field name="DuplicateWindow" id="20056" type="Millis" offset="57"
               description="ms within which the same order again is refused"/>
    </sbe:message>
    <sbe:message name="PartyActionRequest" id="134" blockLength="14" semanticType="DH"
            sinceVersion="1" description="a kill switch">
        <field name="PartyActionRequestID" id="2328" type="ID" offset="0"
               description="name of this request, not 0"/>
        <field name="KillScope" id="20057" type="KillScope" offset="8"/>
        <field name="PartyActionType" id="2329" type="KillAction" offset="9"/>
        <field name="KillTarget" id="20058" type="Target" offset="10"
               description="the account, the session's slot or the instrument; 0 for the venue"/>
    </sbe:message>
    <sbe:message name="OpenOrdersRequest" id="140" blockLength="50" sinceVersion="4"
            description="asks for a page of the live orders of all of the firm's sessions">
        <field name="RequestID" id="20059" type="ID" offset="0"
               description="name of this request, not 0"/>
        <field name="OrderID" id="37" type="OptionalID" offset="8" presence="optional"
               description="null: any order"/>
        <field name="OrigClOrdID" id="41" type="OptionalID" offset="16" presence="optional"
               description="the order's present ClOrdID; null: any"/>
        <field name="MassActionScope" id="1374" type="MassActionScope" offset="24"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="25"
               description="0 if the scope is all orders"/>
        <field name="Account" id="1" type="Account" offset="29"
               description="0: every account"/>
        <field name="Side" id="54" type="SideOrBoth" offset="33"/>
        <field name="SecurityMark" id="20090" type="Mark" offset="34" presence="optional"
               description="the name part alone; null: unchecked"/>
        <field name="Cursor" id="20091" type="OptionalID" offset="42" presence="optional"
               description="from OpenOrdersEnd; null for the first page"/>
    </sbe:message>
    <sbe:message name="FirmCancelRequest" id="141" blockLength="42" sinceVersion="4"
            description="cancels orders of the firm's sessions; answered by OrderMassActionReport">
        <field name="RequestID" id="20059" type="ID" offset="0"
               description="name of this request, not 0"/>
        <field name="OrderID" id="37" type="OptionalID" offset="8" presence="optional"
               description="null: any order"/>
        <field name="OrigClOrdID" id="41" type="OptionalID" offset="16" presence="optional"
               description="the order's present or former ClOrdID; null: any"/>
        <field name="MassActionScope" id="1374" type="MassActionScope" offset="24"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="25"
               description="0 if the scope is all orders"/>
        <field name="Account" id="1" type="Account" offset="29"
               description="0: every account"/>
        <field name="Side" id="54" type="SideOrBoth" offset="33"/>
        <field name="SecurityMark" id="20090" type="Mark" offset="34" presence="optional"
               description="the name part alone; null: unchecked"/>
    </sbe:message>
    <sbe:message name="OpenOrder" id="142" blockLength="151" sinceVersion="4"
            description="a live order in the answer to OpenOrdersRequest">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="SessionID" id="20010" type="UUID" offset="50"
               description="the session that owns the order"/>
        <field name="OrderID" id="37" type="ID" offset="66"/>
        <field name="ClOrdID" id="11" type="ID" offset="74"/>
        <field name="Price" id="44" type="OptionalPrice" offset="82" presence="optional"
               description="null in a Market or Stop order"/>
        <field name="OrderQty" id="38" type="Qty" offset="90"/>
        <field name="LeavesQty" id="151" type="Qty" offset="98"/>
        <field name="StopPx" id="99" type="OptionalPrice" offset="106" presence="optional"
               description="of an untriggered stop order, else null"/>
        <field name="DisplayQty" id="1138" type="OptionalQty" offset="114" presence="optional"/>
        <field name="ExpireTime" id="126" type="OptionalTime" offset="122" presence="optional"/>
        <field name="SMPID" id="2362" type="OptionalID" offset="130" presence="optional"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="138"/>
        <field name="Account" id="1" type="Account" offset="142"/>
        <field name="Side" id="54" type="Side" offset="146"/>
        <field name="TimeInForce" id="59" type="TimeInForce" offset="147"/>
        <field name="ExecInst" id="18" type="Bits" offset="148"
               description="as in NewOrderSingle"/>
        <field name="SMPInstruction" id="2964" type="SMPInstruction" offset="149"/>
        <field name="QtyScale" id="20042" type="Scale" offset="150"/>
    </sbe:message>
    <sbe:message name="OpenOrdersEnd" id="143" blockLength="74" sinceVersion="4"
            description="ends the answer to OpenOrdersRequest">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="RequestID" id="20059" type="ID" offset="50"/>
        <field name="TotNumReports" id="911" type="Count" offset="58"
               description="orders in this page"/>
        <field name="Cursor" id="20091" type="OptionalID" offset="66" presence="optional"
               description="asks for the next page; null if the list is complete"/>
    </sbe:message>

    <!-- The ledger. A TransferReport is sent only once its record is committed, under any AckRule.

         The key of a Reserve is the FNV-1a hash of 128 bits over the 44 bytes of its Number and
         TransferID, with the two halves combined by exclusive or; 1 in place of 0.

         A client of a version before 4 gets a funded fill or bust as a plain one. -->
    <sbe:message name="TransferRequest" id="150" blockLength="90"
            sinceVersion="4"
            description="moves money; the key must be that of a custodian">
        <field name="Number" id="20120" type="OptionalID" offset="0" presence="optional"
               description="one of its sender's rising numbers; null for a text id"/>
        <field name="TransferID" id="20121" type="Text36" offset="8"
               description="a text id, or with Number the name of the sender"/>
        <field name="Kind" id="20122" type="TransferKind" offset="44"/>
        <field name="Account" id="1" type="Account" offset="45"/>
        <field name="Amount" id="20123" type="Money" offset="49"/>
        <field name="Asset" id="20124" type="Text12" offset="66"/>
        <field name="ToAccount" id="20125" type="Account" offset="78"
               description="of a Move; else 0"/>
        <field name="Reservation" id="20126" type="OptionalID" offset="82" presence="optional"
               description="of a Complete or Release: the key of its Reserve"/>
    </sbe:message>
    <sbe:message name="BalanceRequest" id="151" blockLength="21"
            sinceVersion="4"
            description="asks for a page of the balances that are not zero">
        <field name="RequestID" id="20059" type="ID" offset="0"
               description="name of this request, not 0"/>
        <field name="Cursor" id="20091" type="OptionalID" offset="8" presence="optional"
               description="from BalancesEnd; null for the first page"/>
        <field name="Account" id="1" type="Account" offset="16"
               description="0: every account of the firm"/>
        <field name="SubscriptionRequestType" id="263" type="SubscriptionRequestType" offset="20"
               description="for changes of all accounts that the session may see"/>
    </sbe:message>
    <sbe:message name="TransferReport" id="152" blockLength="142"
            sinceVersion="4"
            description="answers TransferRequest; only the Result Done has moved money">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="Number" id="20120" type="OptionalID" offset="50" presence="optional"/>
        <field name="TransferID" id="20121" type="Text36" offset="58"/>
        <field name="Kind" id="20122" type="TransferKind" offset="94"/>
        <field name="Account" id="1" type="Account" offset="95"/>
        <field name="Amount" id="20123" type="Money" offset="99"/>
        <field name="Asset" id="20124" type="Text12" offset="116"/>
        <field name="ToAccount" id="20125" type="Account" offset="128"/>
        <field name="Reservation" id="20126" type="OptionalID" offset="132" presence="optional"/>
        <field name="Result" id="20127" type="TransferResult" offset="140"/>
        <field name="IsRepeat" id="20128" type="Flag" offset="141"
               description="the id had this result before, and nothing was done now"/>
    </sbe:message>
    <sbe:message name="BalanceReport" id="153" blockLength="110"
            sinceVersion="4"
            description="what an account has of an asset">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="RequestID" id="20059" type="OptionalID" offset="50" presence="optional"
               description="null in the news of a change"/>
        <field name="Account" id="1" type="Account" offset="58"/>
        <field name="Asset" id="20124" type="Text12" offset="62"/>
        <field name="AssetID" id="20129" type="AssetID" offset="74"/>
        <field name="Available" id="20130" type="Money" offset="76"
               description="below 0 if the account owes"/>
        <field name="Held" id="20131" type="Money" offset="93"
               description="for live orders and reserved withdrawals"/>
    </sbe:message>
    <sbe:message name="BalancesEnd" id="154" blockLength="74"
            sinceVersion="4"
            description="follows a page of balances">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="RequestID" id="20059" type="ID" offset="50"/>
        <field name="TotNumReports" id="911" type="Count" offset="58"
               description="balances in this page"/>
        <field name="Cursor" id="20091" type="OptionalID" offset="66" presence="optional"
               description="asks for the next page; null if the list is complete"/>
    </sbe:message>
    <sbe:message name="ExecutionReportFundedTrade" id="155" blockLength="221"
            sinceVersion="4"
            description="a fill in a funded instrument, with what it has moved">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="OrderID" id="37" type="ID" offset="50"
               description="the engine's name for the order"/>
        <field name="ClOrdID" id="11" type="ID" offset="58"/>
        <field name="ExecID" id="17" type="ID" offset="66"/>
        <field name="Price" id="44" type="OptionalPrice" offset="74" presence="optional"
               description="null in a Market or Stop order"/>
        <field name="OrderQty" id="38" type="Qty" offset="82"/>
        <field name="LeavesQty" id="151" type="Qty" offset="90"/>
        <field name="CumQty" id="14" type="Qty" offset="98"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="106"/>
        <field name="Side" id="54" type="Side" offset="110"/>
        <field name="OrdStatus" id="39" type="OrdStatus" offset="111"/>
        <field name="ExecType" id="150" type="ExecType" offset="112"/>
        <field name="LastPx" id="31" type="Price" offset="113"/>
        <field name="LastQty" id="32" type="Qty" offset="121"/>
        <field name="TrdMatchID" id="880" type="ID" offset="129"
               description="one match; both sides' reports carry it"/>
        <field name="AggressorIndicator" id="1057" type="YesNo" offset="137"/>
        <field name="Account" id="1" type="Account" offset="138"/>
        <field name="BaseAsset" id="20132" type="Text12" offset="142"/>
        <field name="BaseAssetID" id="20133" type="AssetID" offset="154"/>
        <field name="BaseAmount" id="20136" type="Money" offset="156"
               description="what the account gains of BaseAsset; below 0 if it gives"/>
        <field name="QuoteAsset" id="20134" type="Text12" offset="173"/>
        <field name="QuoteAssetID" id="20135" type="AssetID" offset="185"/>
        <field name="QuoteAmount" id="20137" type="Money" offset="187"
               description="what the account gains of QuoteAsset, before Fee"/>
        <field name="Fee" id="12" type="Money" offset="204"
               description="in QuoteAsset; below 0 if the account receives it"/>
    </sbe:message>
    <sbe:message name="ExecutionReportFundedTradeCancel" id="156" blockLength="195"
            sinceVersion="4"
            description="a bust in a funded instrument, with what it has moved back">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="OrderID" id="37" type="ID" offset="50"/>
        <field name="ClOrdID" id="11" type="ID" offset="58"
               description="at the time of the fill"/>
        <field name="ExecID" id="17" type="ID" offset="66"/>
        <field name="ExecRefID" id="19" type="ID" offset="74"
               description="ExecID of the fill"/>
        <field name="TrdMatchID" id="880" type="ID" offset="82"
               description="the trade's id"/>
        <field name="LastPx" id="31" type="Price" offset="90"/>
        <field name="LastQty" id="32" type="Qty" offset="98"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="106"/>
        <field name="Account" id="1" type="Account" offset="110"/>
        <field name="Side" id="54" type="Side" offset="114"/>
        <field name="ExecType" id="150" type="ExecType" offset="115"
               description="TradeCancel"/>
        <field name="BaseAsset" id="20132" type="Text12" offset="116"/>
        <field name="BaseAssetID" id="20133" type="AssetID" offset="128"/>
        <field name="BaseAmount" id="20136" type="Money" offset="130"
               description="what the account gains of BaseAsset; below 0 if it gives"/>
        <field name="QuoteAsset" id="20134" type="Text12" offset="147"/>
        <field name="QuoteAssetID" id="20135" type="AssetID" offset="159"/>
        <field name="QuoteAmount" id="20137" type="Money" offset="161"
               description="what the account gains of QuoteAsset, before Fee"/>
        <field name="Fee" id="12" type="Money" offset="178"
               description="in QuoteAsset; below 0 if the account receives it"/>
    </sbe:message>
    <sbe:message name="InstrumentStatus" id="160" blockLength="104" semanticType="f"
            sinceVersion="6"
            description="an instrument's prices, and the cause of its auction">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="LowLimitPrice" id="1148" type="OptionalPrice" offset="50" presence="optional"
               description="an order with a price outside the limits is rejected"/>
        <field name="HighLimitPrice" id="1149" type="OptionalPrice" offset="58" presence="optional"/>
        <field name="LowRangePrice" id="20158" type="OptionalPrice" offset="66" presence="optional"
               description="trades within the range interrupt nothing"/>
        <field name="HighRangePrice" id="20159" type="OptionalPrice" offset="74" presence="optional"/>
        <field name="TradingReferencePrice" id="1150" type="OptionalPrice" offset="82" presence="optional"/>
        <field name="LastPx" id="31" type="OptionalPrice" offset="90" presence="optional"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="98"/>
        <field name="SecurityTradingStatus" id="326" type="TradingPhase" offset="102"/>
        <field name="AuctionCause" id="20160" type="AuctionCause" offset="103"/>
    </sbe:message>
    <sbe:message name="LimitsRequest" id="161" blockLength="16"
            sinceVersion="6"
            description="from the client; answered by LimitsReport">
        <field name="RequestID" id="20059" type="ID" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="Account" id="1" type="Account" offset="12"
               description="0 for the firm's default account"/>
    </sbe:message>
    <sbe:message name="LimitsReport" id="162" blockLength="78"
            sinceVersion="6"
            description="the fee rates and risk limits of an account in an instrument">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="RequestID" id="20059" type="ID" offset="50"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="58"/>
        <field name="Account" id="1" type="Account" offset="62"/>
        <field name="MakerFee" id="20140" type="FeeRate" offset="66"/>
        <field name="TakerFee" id="20141" type="FeeRate" offset="70"/>
        <field name="AuctionFee" id="20142" type="FeeRate" offset="74"/>
        <group name="Limits" id="20161" dimensionType="groupSizeEncoding" blockLength="50"
               description="an order must meet all entries; 0 is no limit">
            <field name="OrderQtyMax" id="20049" type="Qty" offset="0"/>
            <field name="NotionalMax" id="20050" type="Amount" offset="8"/>
            <field name="PositionMax" id="20051" type="Qty" offset="16"/>
            <field name="PriceCollar" id="20052" type="Price" offset="24"/>
            <field name="OpenOrdersMax" id="20053" type="OrderCount" offset="32"/>
            <field name="OrderRate" id="20054" type="Rate" offset="36"/>
            <field name="OrderBurst" id="20055" type="Rate" offset="40"/>
            <field name="DuplicateWindow" id="20056" type="Millis" offset="44"/>
            <field name="Holder" id="20162" type="Holder" offset="48"/>
            <field name="IsBlocked" id="20163" type="Flag" offset="49"
                   description="a kill switch is on, or order entry is stopped"/>
        </group>
    </sbe:message>
    <sbe:message name="MassQuote" id="163" blockLength="13" semanticType="i" sinceVersion="6"
            description="from the client; answered by MassQuoteAck">
        <field name="QuoteID" id="117" type="ID" offset="0"/>
        <field name="Account" id="1" type="Account" offset="8"
               description="0 for the firm's default account"/>
        <field name="QuoteOptions" id="20164" type="Bits" offset="12"
               description="bit set: 1 post-only; 2 ends when an auction begins; 4 a report for each side"/>
        <group name="QuoteEntries" id="295" dimensionType="groupSizeEncoding" blockLength="40"
               description="at most 100, applied in their order">
            <field name="BidPx" id="132" type="OptionalPrice" offset="0" presence="optional"/>
            <field name="BidSize" id="134" type="OptionalSize" offset="8" presence="optional"
                   description="what shall rest; 0 cancels; null leaves the side as it is"/>
            <field name="OfferPx" id="133" type="OptionalPrice" offset="16" presence="optional"/>
            <field name="OfferSize" id="135" type="OptionalSize" offset="24" presence="optional"/>
            <field name="SecurityID" id="48" type="SecurityID" offset="32"/>
            <field name="SecurityMark" id="20090" type="ShortMark" offset="36" presence="optional"
                   description="null: unchecked"/>
        </group>
    </sbe:message>
    <sbe:message name="MassQuoteAck" id="164" blockLength="75" semanticType="b" sinceVersion="6"
            description="follows all other reports that the MassQuote has caused at once">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="QuoteID" id="117" type="ID" offset="50"/>
        <field name="ReceiveTime" id="20143" type="OptionalTime" offset="58" presence="optional"/>
        <field name="Account" id="1" type="Account" offset="66"/>
        <field name="TripNumber" id="20165" type="TripNumber" offset="70"
               description="0 unless the protection of the account is tripped now"/>
        <field name="TotNoQuoteEntries" id="304" type="EntryCount" offset="74"/>
        <group name="RejectedEntries" id="20166" dimensionType="groupSizeEncoding" blockLength="3"
               description="a refused side has no quote afterwards">
            <field name="EntryPosition" id="20167" type="EntryCount" offset="0"
                   description="from 0"/>
            <field name="BidRejectReason" id="20168" type="QuoteRejectReason" offset="1"/>
            <field name="OfferRejectReason" id="20169" type="QuoteRejectReason" offset="2"/>
        </group>
    </sbe:message>
    <sbe:message name="QuoteCancel" id="165" blockLength="26" semanticType="Z" sinceVersion="6"
            description="cancels the session's quotes that match; answered by OrderMassActionReport">
        <field name="ClOrdID" id="11" type="ID" offset="0"
               description="name of this request, not 0"/>
        <field name="MassActionScope" id="1374" type="MassActionScope" offset="8"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="9"
               description="0 if the scope is all quotes"/>
        <field name="Account" id="1" type="Account" offset="13"
               description="0: every account"/>
        <field name="Side" id="54" type="SideOrBoth" offset="17"/>
        <field name="SecurityMark" id="20090" type="Mark" offset="18" presence="optional"
               description="the name part alone; null: unchecked"/>
    </sbe:message>
    <sbe:message name="ProtectionRequest" id="166" blockLength="41" sinceVersion="6"
            description="from the client; answered by ProtectionReport">
        <field name="RequestID" id="20059" type="ID" offset="0"/>
        <field name="Account" id="1" type="Account" offset="8"
               description="0 for the firm's default account"/>
        <field name="ProtectionAction" id="20170" type="ProtectionAction" offset="12"/>
        <field name="TripNumber" id="20165" type="TripNumber" offset="13"
               description="the trip that Reset ends"/>
        <field name="VolumeMax" id="20171" type="Millionths" offset="17"
               description="of bought plus sold; 0 is no limit"/>
        <field name="NetMax" id="20172" type="Millionths" offset="25"
               description="of the difference of bought and sold; 0 is no limit"/>
        <field name="FillsMax" id="20173" type="OrderCount" offset="33"
               description="0 is no limit"/>
        <field name="Window" id="20174" type="Millis" offset="37"
               description="for how long a fill counts"/>
    </sbe:message>
    <sbe:message name="ProtectionReport" id="167" blockLength="120" sinceVersion="6"
            description="an account's market-maker protection, with the limits in force and the venue's">
        <field name="MsgSeqNum" id="34" type="SeqNum" offset="0"
               description="number in the session's server flow"/>
        <field name="LogIndex" id="20001" type="Index" offset="8"
               description="record that it answers"/>
        <field name="LogTerm" id="20002" type="Term" offset="16"
               description="term of that record"/>
        <field name="TransactTime" id="60" type="UTCNanos" offset="24"
               description="time of that record"/>
        <field name="SenderTerm" id="20003" type="Term" offset="32"
               description="envelope: term in which the sender leads"/>
        <field name="CommitIndex" id="20004" type="Index" offset="40"
               description="envelope: the sender's commit index"/>
        <field name="AckRule" id="20005" type="AckRule" offset="48"
               description="envelope: rule under which it was released"/>
        <field name="PossResend" id="97" type="Flag" offset="49"
               description="envelope: it was sent before"/>
        <field name="RequestID" id="20059" type="OptionalID" offset="50" presence="optional"
               description="null in the report of a trip, which answers no request"/>
        <field name="Account" id="1" type="Account" offset="58"/>
        <field name="TripNumber" id="20165" type="TripNumber" offset="62"
               description="of the latest trip; 0 if there was none"/>
        <field name="TotalAffectedOrders" id="533" type="OrderCount" offset="66"
               description="in the report of a trip, what it has cancelled"/>
        <field name="SteeringResult" id="20060" type="SteeringResult" offset="70"/>
        <field name="TripCause" id="20175" type="TripCause" offset="71"
               description="None unless the protection is tripped now"/>
        <field name="VolumeMax" id="20171" type="Millionths" offset="72"
               description="of bought plus sold; 0 is no limit"/>
        <field name="NetMax" id="20172" type="Millionths" offset="80"
               description="of the difference of bought and sold; 0 is no limit"/>
        <field name="FillsMax" id="20173" type="OrderCount" offset="88"
               description="0 is no limit"/>
        <field name="Window" id="20174" type="Millis" offset="92"
               description="for how long a fill counts"/>
        <field name="VenueVolumeMax" id="20176" type="Millionths" offset="96"/>
        <field name="VenueNetMax" id="20177" type="Millionths" offset="104"/>
        <field name="VenueFillsMax" id="20178" type="OrderCount" offset="112"/>
        <field name="VenueWindow" id="20179" type="Millis" offset="116"/>
    </sbe:message>
    <sbe:message name="KillSwitchRequest" id="168" blockLength="9" sinceVersion="6"
            description="turns the firm's own kill switch on or off; answered by OrderMassActionReport">
        <field name="RequestID" id="20059" type="ID" offset="0"/>
        <field name="IsOn" id="20180" type="Flag" offset="8"/>
    </sbe:message>

    <!-- The feed's wide channel. Each message of a MoldUDP64 packet, or of a snapshot, is
         messageHeader and the root block, without SOFH. They mean what the ITCH 5.0 messages
         mean that their descriptions name. SecurityID is 0 where no instrument is meant. -->
    <sbe:message name="FeedSystemEvent" id="200" blockLength="13" sinceVersion="3"
            description="a step of the session; ITCH S">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="SystemEventCode" id="20100" type="SystemEventCode" offset="12"/>
    </sbe:message>
    <sbe:message name="FeedInstrument" id="201" blockLength="61" sinceVersion="3"
            description="names an instrument; ITCH R">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="TickIncrement" id="1208" type="Price" offset="12"/>
        <field name="RoundLot" id="561" type="Qty" offset="20"/>
        <field name="QtyScale" id="20042" type="Scale" offset="28"/>
        <field name="Symbol" id="55" type="Bytes32" offset="29"/>
    </sbe:message>
    <sbe:message name="FeedTradingAction" id="202" blockLength="13" sinceVersion="3"
            description="the state of an instrument; ITCH H">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="TradingState" id="20101" type="TradingState" offset="12"/>
    </sbe:message>
    <sbe:message name="FeedOrderAdded" id="203" blockLength="37" sinceVersion="3"
            description="an order rests; ITCH A">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="OrderRef" id="20102" type="ID" offset="12"/>
        <field name="Side" id="54" type="Side" offset="20"/>
        <field name="MDEntrySize" id="271" type="Qty" offset="21"/>
        <field name="MDEntryPx" id="270" type="Price" offset="29"/>
    </sbe:message>
    <sbe:message name="FeedOrderExecuted" id="204" blockLength="36" sinceVersion="3"
            description="an order traded at its price; ITCH E">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="OrderRef" id="20102" type="ID" offset="12"/>
        <field name="LastQty" id="32" type="Qty" offset="20"/>
        <field name="TrdMatchID" id="880" type="ID" offset="28"/>
    </sbe:message>
    <sbe:message name="FeedOrderCrossed" id="205" blockLength="44" sinceVersion="3"
            description="an order traded in an auction; ITCH C">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="OrderRef" id="20102" type="ID" offset="12"/>
        <field name="LastQty" id="32" type="Qty" offset="20"/>
        <field name="TrdMatchID" id="880" type="ID" offset="28"/>
        <field name="LastPx" id="31" type="Price" offset="36"/>
    </sbe:message>
    <sbe:message name="FeedOrderReduced" id="206" blockLength="28" sinceVersion="3"
            description="an order displays less; ITCH X">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="OrderRef" id="20102" type="ID" offset="12"/>
        <field name="ReducedQty" id="20103" type="Qty" offset="20"/>
    </sbe:message>
    <sbe:message name="FeedOrderDeleted" id="207" blockLength="20" sinceVersion="3"
            description="an order left the book; ITCH D">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="OrderRef" id="20102" type="ID" offset="12"/>
    </sbe:message>
    <sbe:message name="FeedOrderReplaced" id="208" blockLength="44" sinceVersion="3"
            description="an order lost its place; ITCH U">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="OrderRef" id="20102" type="ID" offset="12"/>
        <field name="NewOrderRef" id="20104" type="ID" offset="20"/>
        <field name="MDEntrySize" id="271" type="Qty" offset="28"/>
        <field name="MDEntryPx" id="270" type="Price" offset="36"/>
    </sbe:message>
    <sbe:message name="FeedHiddenTrade" id="209" blockLength="36" sinceVersion="3"
            description="a hidden order traded; ITCH P">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="LastQty" id="32" type="Qty" offset="12"/>
        <field name="LastPx" id="31" type="Price" offset="20"/>
        <field name="TrdMatchID" id="880" type="ID" offset="28"/>
    </sbe:message>
    <sbe:message name="FeedCross" id="210" blockLength="37" sinceVersion="3"
            description="the result of an auction; ITCH Q">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="LastQty" id="32" type="Qty" offset="12"/>
        <field name="LastPx" id="31" type="Price" offset="20"/>
        <field name="TrdMatchID" id="880" type="ID" offset="28"/>
        <field name="CrossType" id="20105" type="CrossType" offset="36"/>
    </sbe:message>
    <sbe:message name="FeedTradeBroken" id="211" blockLength="20" sinceVersion="3"
            description="a trade was busted; ITCH B">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="TrdMatchID" id="880" type="ID" offset="12"/>
    </sbe:message>
    <sbe:message name="FeedImbalance" id="212" blockLength="38" sinceVersion="3"
            description="what an auction would do now; ITCH I">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="PairedQty" id="20106" type="Qty" offset="12"/>
        <field name="ImbalanceQty" id="20107" type="Qty" offset="20"/>
        <field name="ImbalanceSide" id="20108" type="ImbalanceSide" offset="28"/>
        <field name="IndicativePx" id="20109" type="Price" offset="29"/>
        <field name="CrossType" id="20105" type="CrossType" offset="37"/>
    </sbe:message>
    <sbe:message name="FeedSnapshotEnd" id="213" blockLength="20" sinceVersion="3"
            description="where to join the feed; GLIMPSE G">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="NextSeqNo" id="20018" type="SeqNum" offset="12"/>
    </sbe:message>
    <sbe:message name="FeedContract" id="214" blockLength="53" sinceVersion="4"
            description="follows each FeedInstrument that has a contract or a tick table">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="ExpireTime" id="126" type="OptionalTime" offset="12"
               presence="optional"
               description="when the instrument closes for good"/>
        <field name="ContractMultiplier" id="231" type="OptionalAmount" offset="20"
               presence="optional"
               description="a value is price times quantity times this; null: 1"/>
        <field name="MinTradeVol" id="562" type="OptionalQty" offset="28"
               presence="optional"
               description="the least quantity of an order"/>
        <field name="MinTradeValue" id="20110" type="OptionalAmount" offset="36"
               presence="optional"
               description="the least value of an order"/>
        <field name="Currency" id="15" type="Currency" offset="44"
               presence="optional"
               description="of prices and values"/>
        <field name="NoTickRules" id="1205" type="RowCount" offset="52"
               description="so many FeedTickRule follow"/>
    </sbe:message>
    <sbe:message name="FeedTickRule" id="215" blockLength="28" sinceVersion="4"
            description="the next row of an instrument's tick table">
        <field name="TransactTime" id="60" type="UTCNanos" offset="0"/>
        <field name="SecurityID" id="48" type="SecurityID" offset="8"/>
        <field name="StartTickPriceRange" id="1206" type="Price" offset="12"
               description="the tick holds for absolute prices from here to the next row's"/>
        <field name="TickIncrement" id="1208" type="Price" offset="20"/>
    </sbe:message>
</sbe:messageSchema>
