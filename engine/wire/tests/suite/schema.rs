//! Compares the schema, from which clients are generated, with the structs: every offset, length
//! and enumeration value.

use gavel_types::*;
use gavel_wire::frame::{SCHEMA_ID, SCHEMA_VERSION};
use gavel_wire::layout::{FEED_TEMPLATES, Field, TEMPLATES};
use gavel_wire::numbers::Numbered;
use roxmltree::{Document, Node, ParsingOptions};
use std::collections::BTreeMap;

const SCHEMA: &str = include_str!("../../schema/gavel.xml");

fn schema() -> Document<'static> {
    Document::parse_with_options(SCHEMA, ParsingOptions::default()).expect("the schema is XML")
}

fn number<T: std::str::FromStr>(node: Node<'_, '_>, name: &str) -> T {
    let text = node.attribute(name).unwrap_or_else(|| panic!("{node:?} has no {name}"));
    text.parse().unwrap_or_else(|_| panic!("{name}={text} of {node:?} is no number"))
}

fn elements<'a, 'i>(node: Node<'a, 'i>, tag: &'static str) -> impl Iterator<Item = Node<'a, 'i>> {
    node.children().filter(move |child| child.tag_name().name() == tag)
}

fn primitive_bytes(name: &str) -> Option<usize> {
    Some(match name {
        "char" | "uint8" | "int8" => 1,
        "uint16" => 2,
        "uint32" | "int32" => 4,
        "uint64" | "int64" => 8,
        _ => return None,
    })
}

/// Bytes of every type of the schema.
fn type_bytes(doc: &Document<'_>) -> BTreeMap<String, usize> {
    let mut sizes = BTreeMap::new();
    for types in elements(doc.root_element(), "types") {
        for node in types.children().filter(Node::is_element) {
            let bytes = match node.tag_name().name() {
                "composite" => elements(node, "type")
                    .filter(|part| part.attribute("presence") != Some("constant"))
                    .map(|part| primitive_bytes(part.attribute("primitiveType").unwrap()).unwrap())
                    .sum(),
                "type" => primitive_bytes(node.attribute("primitiveType").unwrap()).unwrap(),
                "enum" => primitive_bytes(node.attribute("encodingType").unwrap()).unwrap(),
                other => panic!("{other} is not used by this schema"),
            };
            assert!(node.attribute("characterEncoding").is_none());
            let name = node.attribute("name").unwrap().to_owned();
            assert!(sizes.insert(name, bytes).is_none(), "a type is defined once");
        }
    }
    sizes
}

/// (name, offset, bytes) of every field, those of shared blocks in place.
fn flatten(fields: &[Field], base: usize, into: &mut Vec<(String, usize, usize)>) {
    for field in fields {
        if field.inner.is_empty() {
            into.push((field.name.replace('_', ""), base + field.offset_bytes, field.bytes));
        } else {
            flatten(field.inner, base + field.offset_bytes, into);
        }
    }
}

fn fields_match(doc: &Document<'_>, node: Node<'_, '_>, fields: &[Field], block_bytes: usize) {
    let sizes = type_bytes(doc);
    let mut ours = Vec::new();
    flatten(fields, 0, &mut ours);
    let theirs: Vec<_> = elements(node, "field")
        .map(|field| {
            let ty = field.attribute("type").unwrap();
            let bytes =
                primitive_bytes(ty).or_else(|| sizes.get(ty).copied()).expect("a known type");
            let name = field.attribute("name").unwrap().to_lowercase();
            (name, number::<usize>(field, "offset"), bytes)
        })
        .collect();
    assert_eq!(ours, theirs, "{node:?}");
    assert_eq!(number::<usize>(node, "blockLength"), block_bytes, "{node:?}");
    // Fields must be contiguous, because some third-party encoders ignore offsets.
    let mut end = 0;
    for (name, offset, bytes) in theirs {
        assert_eq!(offset, end, "{name} of {node:?} leaves no gap");
        end += bytes;
    }
    assert_eq!(end, block_bytes);
}

#[test]
fn every_template_has_the_layout_of_its_struct() {
    let doc = schema();
    let messages: Vec<_> = elements(doc.root_element(), "message").collect();
    assert_eq!(messages.len(), TEMPLATES.len() + FEED_TEMPLATES.len());
    for (node, layout) in messages.into_iter().zip(TEMPLATES.iter().chain(FEED_TEMPLATES)) {
        assert_eq!(node.attribute("name"), Some(layout.name));
        assert_eq!(number::<u16>(node, "id"), layout.id);
        fields_match(&doc, node, layout.fields, layout.block_bytes);
        let groups: Vec<_> = elements(node, "group").collect();
        assert_eq!(groups.len(), layout.groups.len(), "{}", layout.name);
        for (group, ours) in groups.into_iter().zip(layout.groups) {
            assert_eq!(group.attribute("name"), Some(ours.name));
            assert_eq!(group.attribute("dimensionType"), Some("groupSizeEncoding"));
            fields_match(&doc, group, ours.fields, ours.entry_bytes);
        }
        assert_eq!(elements(node, "data").count(), 0, "no data of variable length");
    }
}

fn since(node: Node<'_, '_>) -> u16 {
    node.attribute("sinceVersion").map_or(0, |version| version.parse().unwrap())
}

/// Generated codecs rely on sinceVersion to decode the shorter blocks of older senders.
#[test]
fn messages_grow_at_their_end_and_say_when() {
    let doc = schema();
    let mut grown = Vec::new();
    for (node, layout) in elements(doc.root_element(), "message").zip(TEMPLATES) {
        assert!(since(node) <= SCHEMA_VERSION, "{}", layout.name);
        let versions: Vec<u16> = elements(node, "field").map(since).collect();
        assert!(versions.is_sorted(), "{} grows at its end", layout.name);
        let added = elements(node, "field").find(|field| since(*field) > since(node).max(1));
        let first_bytes = added.map_or(layout.block_bytes, |field| number(field, "offset"));
        assert_eq!(first_bytes, layout.first_bytes, "{}", layout.name);
        grown.extend(added.map(|_| layout.name));
        assert_eq!(added.map_or(0, since), layout.grown_in, "{}", layout.name);
        // The ids that version 0 had.
        let is_old = matches!(layout.id, 0..=22 | 100..=105 | 110..=121);
        assert_eq!(since(node) == 0, is_old, "{}", layout.name);
    }
    let expected = [
        "NewOrderSingle",
        "OrderCancelReplaceRequest",
        "OrderMassActionRequest",
        "OrderReduceRequest",
        "ExecutionReportNew",
        "ExecutionReportCanceled",
        "ExecutionReportReplaced",
        "ExecutionReportRejected",
        "OrderCancelReject",
        "BusinessMessageReject",
        "ExecutionReportRestated",
        "SecurityDefinition",
    ];
    assert_eq!(grown, expected);
}

#[test]
fn ids_are_unique_where_they_must_be() {
    let doc = schema();
    assert!(TEMPLATES.windows(2).all(|pair| pair[0].id < pair[1].id), "templates ascend");
    for message in elements(doc.root_element(), "message") {
        let mut ids: Vec<u16> = message
            .descendants()
            .filter(|node| matches!(node.tag_name().name(), "field" | "group"))
            .filter(|node| node.parent() == Some(message))
            .map(|node| number(node, "id"))
            .collect();
        let count = ids.len();
        ids.sort_unstable();
        ids.dedup();
        assert_eq!(ids.len(), count, "a field id occurs once in {message:?}");
    }
    // A field name has one id in the whole schema, except Code, whose enumeration varies by
    // message.
    let mut names: BTreeMap<&str, u16> = BTreeMap::new();
    for field in doc.descendants().filter(|node| node.tag_name().name() == "field") {
        let name = field.attribute("name").unwrap();
        let id = number(field, "id");
        assert!(name == "Code" || *names.entry(name).or_insert(id) == id, "{name} has one id");
    }
}

#[test]
fn the_schema_names_itself() {
    let doc = schema();
    let root = doc.root_element();
    assert_eq!(number::<u16>(root, "id"), SCHEMA_ID);
    assert_eq!(number::<u16>(root, "version"), SCHEMA_VERSION);
    assert_eq!(root.attribute("byteOrder"), Some("littleEndian"));
    let exponents: Vec<_> = doc
        .descendants()
        .filter(|node| node.attribute("name") == Some("exponent"))
        .map(|node| node.text().unwrap().parse::<i8>().unwrap())
        .collect();
    assert_eq!(exponents, [-9, -9]);
    let null = doc
        .descendants()
        .find_map(|node| {
            node.attribute("nullValue").filter(|_| node.attribute("name") == Some("mantissa"))
        })
        .unwrap();
    assert_eq!(null.parse(), Ok(Price::NULL.0));
}

fn named<T: Copy + std::fmt::Debug>(all: &[T], code: fn(T) -> u8) -> Vec<(String, u8)> {
    all.iter().map(|&value| (format!("{value:?}"), code(value))).collect()
}

fn numbered<T: Numbered + std::fmt::Debug>(all: &[T]) -> Vec<(String, u8)> {
    all.iter().map(|&value| (format!("{value:?}"), value.number())).collect()
}

/// Names and codes of our enumerations, by the schema's names.
macro_rules! values {
    ($($schema:literal = $ty:ty),+ $(,)?) => {
        [$(($schema, named(<$ty>::ALL, <$ty>::code))),+]
    };
}

#[test]
fn every_enumeration_has_the_values_of_ours() {
    let mut ours: BTreeMap<&str, Vec<(String, u8)>> = values! {
        "EstablishmentRejectCode" = EstablishmentRejectCode,
        "RetransmitRejectCode" = RetransmitRejectCode,
        "TerminationCode" = TerminationCode,
        "IntakeState" = IntakeState,
        "IntakeReason" = IntakeReason,
        "AckRule" = AckRule,
        "Side" = Side,
        "OrdType" = OrdType,
        "TimeInForce" = TimeInForce,
        "ExecType" = ExecType,
        "OrdStatus" = OrdStatus,
        "OrdRejReason" = OrderRejectReason,
        "BusinessRejectReason" = BusinessRejectReason,
        "MassActionType" = MassActionType,
        "MassActionScope" = MassActionScope,
        "MassActionResponse" = MassActionResponse,
        "TradingPhase" = TradingPhase,
        "AuctionCause" = AuctionCause,
        "QuoteRejectReason" = QuoteRejectReason,
        "ProtectionAction" = ProtectionAction,
        "TripCause" = TripCause,
        "BandAction" = BandAction,
        "RiskScope" = RiskScope,
        "KillScope" = KillScope,
        "KillAction" = KillAction,
        "SteeringResult" = SteeringResult,
        "SystemEventCode" = SystemEventCode,
        "TradingState" = TradingState,
        "TransferKind" = TransferKind,
        "TransferResult" = TransferResult,
        "CrossType" = CrossType,
        "ImbalanceSide" = ImbalanceSide,
    }
    .into();
    ours.get_mut("AckRule").unwrap().insert(0, ("Memory".into(), gavel_wire::server::MEMORY_CODE));
    // Enumerations whose wire values differ from their values in gavel-types.
    ours.extend([
        ("FlowType", numbered(FlowType::ALL)),
        ("NegotiationRejectCode", numbered(NegotiationRejectCode::ALL)),
        ("SMPInstruction", numbered(StpInstruction::ALL)),
        ("ExecRestatementReason", numbered(CancelReason::ALL)),
        ("SecurityStatus", numbered(gavel_types::Listing::ALL)),
        ("CxlRejReason", numbered(CancelRejectReason::ALL)),
        ("MassActionRejectReason", numbered(MassActionRejectReason::ALL)),
    ]);
    ours.entry("ExecRestatementReason").or_default().push(("PartialDecline".to_owned(), 5));
    ours.entry("ExecRestatementReason").or_default().push(("InsufficientFunds".to_owned(), 112));
    ours.entry("ExecRestatementReason").or_default().push(("CorporateAction".to_owned(), 113));
    ours.entry("ExecRestatementReason").or_default().push(("Protection".to_owned(), 114));
    ours.entry("ExecType").or_default().push(("Expired".to_owned(), b'C'));
    ours.entry("ExecType").or_default().push(("TradeCancel".to_owned(), b'H'));
    // Enumerations that gavel-types stores as plain bytes.
    let plain = |values: &[(&str, u8)]| values.iter().map(|&(n, v)| (n.to_owned(), v)).collect();
    ours.insert("SecurityListRequestType", plain(&[("Symbol", 0), ("AllSecurities", 4)]));
    ours.insert(
        "SubscriptionRequestType",
        plain(&[("Snapshot", b'0'), ("Subscribe", b'1'), ("Unsubscribe", b'2')]),
    );
    ours.insert("Holder", plain(&[("Session", 0), ("Account", 1), ("Firm", 2)]));
    ours.insert("Flag", plain(&[("No", 0), ("Yes", 1)]));
    ours.insert("StatusRejReason", plain(&[("None", 120), ("UnknownOrder", 5)]));
    ours.insert("SideOrBoth", plain(&[("Both", 0), ("Buy", b'1'), ("Sell", b'2')]));
    ours.insert("YesNo", plain(&[("Yes", b'Y'), ("No", b'N')]));
    ours.insert(
        "CxlRejResponseTo",
        plain(&[("OrderCancelRequest", b'1'), ("OrderCancelReplaceRequest", b'2')]),
    );
    ours.insert(
        "CancelOnDisconnectType",
        plain(&[
            ("DoNotCancel", 0),
            ("CancelOnDisconnectOnly", 1),
            ("CancelOnTerminateOnly", 2),
            ("CancelOnDisconnectOrTerminate", 3),
        ]),
    );
    ours.values_mut().for_each(|values| values.sort());
    let doc = schema();
    let mut seen = 0;
    for node in doc.descendants().filter(|node| node.tag_name().name() == "enum") {
        let name = node.attribute("name").unwrap();
        let is_char = node.attribute("encodingType") == Some("char");
        let mut theirs: Vec<_> = elements(node, "validValue")
            .map(|value| {
                let text = value.text().unwrap();
                let code = if is_char {
                    assert_eq!(text.len(), 1);
                    text.as_bytes()[0]
                } else {
                    text.parse().unwrap()
                };
                (value.attribute("name").unwrap().to_owned(), code)
            })
            .collect();
        theirs.sort();
        assert_eq!(ours.get(name), Some(&theirs), "{name}");
        seen += 1;
    }
    assert_eq!(seen, ours.len(), "the schema has every enumeration of ours");
}

/// The codes of FIXP 1.1 and FIX 5.0 SP2 that this schema uses, under our names.
const STANDARD: &[(&str, &[(u8, &str)])] = &[
    ("FlowType", &[(0, "Recoverable"), (1, "Idempotent"), (2, "Unsequenced"), (3, "None")]),
    (
        "NegotiationRejectCode",
        &[(0, "Credentials"), (1, "FlowTypeNotSupported"), (2, "DuplicateId"), (3, "Unspecified")],
    ),
    (
        "EstablishmentRejectCode",
        &[
            (0, "Unnegotiated"),
            (1, "AlreadyEstablished"),
            (2, "SessionBlocked"),
            (3, "KeepaliveInterval"),
            (4, "Credentials"),
            (5, "Unspecified"),
        ],
    ),
    (
        "RetransmitRejectCode",
        &[(0, "OutOfRange"), (1, "InvalidSession"), (2, "RequestLimitExceeded")],
    ),
    (
        "TerminationCode",
        &[
            (0, "Finished"),
            (1, "UnspecifiedError"),
            (2, "ReRequestOutOfBounds"),
            (3, "ReRequestInProgress"),
        ],
    ),
    // Tag 378: partial decline of OrderQty, cancel on connection loss, trade price violation.
    (
        "ExecRestatementReason",
        &[(5, "PartialDecline"), (12, "CancelOnDisconnect"), (15, "PriceBand")],
    ),
    // Tag 103.
    (
        "OrdRejReason",
        &[
            (1, "UnknownSymbol"),
            (2, "ExchangeClosed"),
            (3, "OrderExceedsLimit"),
            (4, "TooLateToEnter"),
            (5, "UnknownOrder"),
            (6, "DuplicateOrder"),
            (11, "UnsupportedOrderCharacteristic"),
            (13, "IncorrectQuantity"),
            (16, "PriceExceedsBand"),
            (18, "InvalidPriceIncrement"),
        ],
    ),
    ("StatusRejReason", &[(5, "UnknownOrder")]),
    // Tag 102.
    (
        "CxlRejReason",
        &[
            (0, "TooLateToCancel"),
            (1, "UnknownOrder"),
            (6, "DuplicateClOrdId"),
            (8, "PriceExceedsBand"),
            (18, "InvalidPriceIncrement"),
        ],
    ),
    // Tag 380.
    (
        "BusinessRejectReason",
        &[
            (0, "Other"),
            (2, "UnknownSymbol"),
            (3, "UnsupportedMessageType"),
            (5, "ConditionallyRequiredFieldMissing"),
            (6, "NotAuthorized"),
            (8, "ThrottleLimitExceeded"),
        ],
    ),
    // Tags 1373 to 1376.
    ("MassActionType", &[(3, "CancelOrders")]),
    ("MassActionScope", &[(1, "Security"), (7, "AllOrders")]),
    ("MassActionResponse", &[(0, "Rejected"), (2, "Completed")]),
    ("MassActionRejectReason", &[(1, "UnknownSecurity")]),
    // Tag 326.
    (
        "TradingPhase",
        &[(2, "Halt"), (17, "Continuous"), (18, "Closed"), (21, "PreOpen"), (22, "OpeningAuction")],
    ),
    // Tag 2329.
    ("KillAction", &[(0, "Suspend"), (1, "HaltTrading"), (2, "Reinstate")]),
    // Tag 2964; 0 is no instruction.
    (
        "SMPInstruction",
        &[(0, "Default"), (1, "CancelAggressor"), (2, "CancelResting"), (3, "CancelBoth")],
    ),
];

#[test]
fn codes_below_100_are_those_of_the_standards() {
    let doc = schema();
    for (name, standard) in STANDARD {
        let node = doc
            .descendants()
            .find(|node| node.tag_name().name() == "enum" && node.attribute("name") == Some(name));
        let mut ours: Vec<(u8, &str)> = elements(node.unwrap(), "validValue")
            .map(|value| (value.text().unwrap().parse().unwrap(), value.attribute("name").unwrap()))
            .filter(|(code, _)| *code < 100)
            .collect();
        ours.sort_unstable();
        assert_eq!(&ours, standard, "{name}");
    }
}

/// The relevant part of SBE 1.0's `sbe.xsd`: each element, its attributes and its child elements.
const FORM: &[(&str, &str, &str)] = &[
    (
        "messageSchema",
        "package id version semanticVersion description byteOrder headerType",
        "types message",
    ),
    ("types", "", "type composite enum set"),
    (
        "type",
        "name nullValue minValue maxValue length primitiveType characterEncoding offset presence \
         valueRef semanticType description sinceVersion deprecated",
        "",
    ),
    (
        "composite",
        "name offset semanticType description sinceVersion deprecated",
        "type enum set composite ref",
    ),
    (
        "enum",
        "name encodingType offset semanticType description sinceVersion deprecated",
        "validValue",
    ),
    ("validValue", "name description sinceVersion deprecated", ""),
    (
        "message",
        "name id blockLength semanticType description sinceVersion deprecated",
        "field group data",
    ),
    (
        "group",
        "name id blockLength dimensionType semanticType description sinceVersion deprecated",
        "field group data",
    ),
    (
        "field",
        "name id type epoch timeUnit offset presence valueRef semanticType description \
         sinceVersion deprecated",
        "",
    ),
];

#[test]
fn the_schema_has_the_form_of_the_standard() {
    let doc = schema();
    for node in doc.descendants().filter(Node::is_element) {
        let tag = node.tag_name().name();
        let (_, attributes, inner) = FORM
            .iter()
            .find(|(name, ..)| *name == tag)
            .unwrap_or_else(|| panic!("{tag} is no SBE"));
        let may = |list: &str, name: &str| list.split_whitespace().any(|allowed| allowed == name);
        for attribute in node.attributes() {
            assert!(may(attributes, attribute.name()), "{} of {node:?}", attribute.name());
        }
        for child in node.children().filter(Node::is_element) {
            assert!(may(inner, child.tag_name().name()), "{child:?} within {tag}");
        }
    }
}
