//! Checks a message against QuickFIX's stock dictionaries, as a strict engine would: tags, values,
//! required fields, and the order and count of groups.

use super::{Received, quickfix_folder};
use crate::Version;
use crate::codec::{BadDecimal, decimal, is_session_message, timestamp};
use roxmltree::{Document, Node};
use std::collections::{HashMap, HashSet};
use std::sync::OnceLock;

/// A field that a message may have. If it counts a repeating group, `group` has the group's fields.
struct Member {
    tag: String,
    is_required: bool,
    group: Vec<Member>,
}

struct Dictionary {
    /// The type and the allowed values, by tag.
    fields: HashMap<String, (String, Vec<String>)>,
    /// The allowed fields by MsgType, and under the keys `header` and `trailer`.
    messages: HashMap<String, Vec<Member>>,
}

/// The MsgTypes that the gateway sends. Only these are loaded, because loading all takes seconds.
const SENT: &str = "0 1 2 3 4 5 8 9 A AE AQ B BA BG BZ CM D W X Y b d f j r y";

fn elements<'a>(node: Node<'a, 'a>) -> impl Iterator<Item = Node<'a, 'a>> {
    node.children().filter(Node::is_element)
}

fn attribute(node: Node<'_, '_>, name: &str) -> String {
    node.attribute(name).unwrap().to_owned()
}

type Named<'a> = HashMap<(&'a str, &'a str), Node<'a, 'a>>;

fn members<'a>(of: Node<'a, 'a>, is_required: bool, named: &Named<'a>) -> Vec<Member> {
    let expand = |node: Node<'a, 'a>| {
        let is_required = is_required && node.attribute("required") == Some("Y");
        let name = node.attribute("name").unwrap();
        if node.has_tag_name("component") {
            return members(named[&("component", name)], is_required, named);
        }
        let tag = attribute(named[&("field", name)], "number");
        vec![Member { tag, is_required, group: members(node, true, named) }]
    };
    elements(of).flat_map(expand).collect()
}

fn load(name: &str) -> Option<Dictionary> {
    let text = std::fs::read_to_string(quickfix_folder()?.join(format!("dictionaries/{name}.xml")));
    let text = text.unwrap();
    let document = Document::parse(&text).unwrap();
    let section = |name| elements(document.root_element()).filter(move |it| it.has_tag_name(name));
    let definitions = section("fields").chain(section("components")).flat_map(elements);
    let named: Named<'_> =
        definitions.map(|it| ((it.tag_name().name(), it.attribute("name").unwrap()), it)).collect();
    let fields = section("fields").flat_map(elements).map(|field| {
        let values = elements(field).map(|value| attribute(value, "enum")).collect();
        (attribute(field, "number"), (attribute(field, "type"), values))
    });
    let messages = section("messages").flat_map(elements).map(|it| (attribute(it, "msgtype"), it));
    let messages = messages.filter(|(kind, _)| SENT.split(' ').any(|sent| sent == kind));
    let frame = section("header").chain(section("trailer"));
    let all = messages.chain(frame.map(|it| (it.tag_name().name().to_owned(), it)));
    let messages = all.map(|(kind, node)| (kind, members(node, true, &named))).collect();
    Some(Dictionary { fields: fields.collect(), messages })
}

fn dictionary(nth: usize) -> Option<&'static Dictionary> {
    static LOADED: [OnceLock<Option<Dictionary>>; 4] = [const { OnceLock::new() }; 4];
    LOADED[nth].get_or_init(|| load(["FIX42", "FIX44", "FIXT11", "FIX50SP2"][nth])).as_ref()
}

impl Dictionary {
    fn check_value(&self, (tag, value): (&str, &str)) -> Result<(), String> {
        let (kind, values) = &self.fields[tag];
        let has_format = match kind.as_str() {
            _ if value.is_empty() => false,
            "INT" | "LENGTH" | "SEQNUM" | "NUMINGROUP" => value.parse::<i32>().is_ok(),
            "QTY" | "PRICE" | "FLOAT" | "AMT" => {
                decimal(value.as_bytes(), 0) != Err(BadDecimal::Format)
            }
            "UTCTIMESTAMP" => timestamp(value.as_bytes()).is_some(),
            "CHAR" => value.len() == 1,
            "BOOLEAN" => matches!(value, "Y" | "N"),
            _ => true,
        };
        let is_listed = |value: &str| values.is_empty() || values.iter().any(|it| it == value);
        let is_allowed = if kind.starts_with("MULTIPLE") {
            value.split(' ').all(is_listed)
        } else {
            is_listed(value)
        };
        if has_format && is_allowed { Ok(()) } else { Err(format!("{tag}={value} is invalid")) }
    }

    /// Checks and removes the leading `members` of `rest`. With `is_group`, their order matters.
    fn take(
        &self,
        members: &[Member],
        is_group: bool,
        rest: &mut &[(&str, &str)],
    ) -> Result<(), String> {
        let mut seen = HashSet::new();
        let mut least = 0;
        while let Some(field @ (tag, value)) = rest.first().copied()
            && let Some(nth) = members.iter().position(|member| member.tag == tag)
            && (!is_group || nth >= least && (least == 0) == (nth == 0))
        {
            *rest = &rest[1..];
            least = nth + 1;
            self.check_value(field)?;
            if !seen.insert(tag) {
                return Err(format!("{tag} is repeated"));
            }
            let group = &members[nth].group;
            for _ in 0..if group.is_empty() { 0 } else { value.parse().unwrap() } {
                if rest.first().is_none_or(|field| field.0 != group[0].tag) {
                    return Err(format!("group {tag} lacks an entry"));
                }
                self.take(group, true, rest)?;
            }
        }
        let missing = members.iter().find(|it| it.is_required && !seen.contains(it.tag.as_str()));
        missing.map_or(Ok(()), |member| Err(format!("{} is missing", member.tag)))
    }
}

fn judge(version: Version, message: &Received) -> Option<Result<(), String>> {
    let session = dictionary(version as usize)?;
    let kind = message.get("35").unwrap();
    let is_apart = version == Version::Fixt11 && !is_session_message(kind.as_bytes());
    let body = if is_apart { dictionary(3)? } else { session };
    let fields: Vec<_> = message.fields().collect();
    let mut rest = &fields[..];
    let mut parts = [(session, "header"), (body, kind), (session, "trailer")].into_iter();
    Some(parts.try_for_each(|(dictionary, part)| {
        let members = dictionary.messages.get(part).ok_or("the version lacks this message")?;
        dictionary
            .take(members, false, &mut rest)
            .map_err(|it| format!("{it}, at {:?}", rest.first()))
    }))
}

/// Panics if the dictionaries are there and refuse the message.
#[track_caller]
pub(super) fn check(version: Version, message: &Received) {
    if let Some(Err(fault)) = judge(version, message) {
        panic!("{fault}: {}", message.0);
    }
}

#[test]
fn the_check_refuses_what_quickfix_refuses() {
    let report = |more: &str| {
        let head = "8=FIX.4.4|9=1|35=8|34=1|49=A|52=20260621-12:00:00|56=B";
        judge(
            Version::Fix44,
            &Received(format!("{head}|37=1|17=1|39=0|54=1|151=1|14=0|{more}|10=000|")),
        )
    };
    let Some(valid) = report("150=0|6=0|453=1|448=A|452=1") else {
        return println!("SKIPPED: GAVEL_DATA has no data/quickfix; no dictionary is checked");
    };
    assert_eq!(valid, Ok(()));
    for more in [
        "150=0",
        "150=L|6=0",
        "150=0|6=0|880=1",
        "150=0|6=0|103=100",
        "150=0|6=0|6=0",
        "150=0|6=x",
        "150=0|6=0|453=2|448=A",
        "150=0|6=0|453=1|448=A|452=1|447=D",
    ] {
        assert!(report(more).unwrap().is_err(), "{more}");
    }
}
