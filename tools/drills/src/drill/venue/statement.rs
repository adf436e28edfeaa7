//! The common form of all that a party is told, and its comparison with what the log says.

use gavel_types::{Product, Settlement};
use std::collections::{HashMap, HashSet};

/// One fact, such as a report or a row of an export.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Statement {
    /// What the statement is about, such as "execution 17". A party hears of each subject once.
    pub(super) subject: String,
    pub(super) content: String,
}

/// What a product adds to the statement of its instrument's notice.
pub(super) fn product_words(product: &Product) -> String {
    format!(" {:?} {}", product.contract, product.ticks)
}

/// What a settlement adds to the statement of its fill or bust.
pub(super) fn settlement_words(settled: Option<Settlement>) -> String {
    settled.map(|it| format!(" {it:?}")).unwrap_or_default()
}

/// What the statement of an answer says of its request's receive time.
pub(super) fn received_words(received: Option<gavel_types::Nanos>) -> String {
    received.map(|it| format!(" received {it}")).unwrap_or_default()
}

/// Describes the first difference between what a party was `told` and what is `logged` for it. The
/// party must have the first `owed` statements; later ones may still be on their way.
pub(super) fn difference(told: &[Statement], logged: &[Statement], owed: usize) -> Option<String> {
    let at = agreed(told, logged);
    if at == told.len() && at >= owed {
        return None;
    }
    let heard: HashSet<_> = told.iter().map(|it| &it.subject).collect();
    let contents: HashMap<_, _> = logged.iter().map(|it| (&it.subject, &it.content)).collect();
    if let Some(Statement { subject, content }) = told.get(at) {
        let Some(&right) = contents.get(subject) else {
            return Some(format!("has {subject}, which the log lacks: {content}"));
        };
        if told[..at].iter().any(|it| it.subject == *subject) {
            return Some(format!("has {subject} twice: {content}"));
        } else if content != right {
            return Some(format!("has {subject} as \"{content}\", and the log as \"{right}\""));
        } else if heard.contains(&logged[at].subject) {
            return Some(format!("has {subject} before {}", logged[at].subject));
        }
    }
    let more = logged.iter().take(owed).skip(at + 1).filter(|it| !heard.contains(&it.subject));
    let Statement { subject, content } = &logged[at];
    Some(format!("lacks {subject} and {} later ones: {content}", more.count()))
}

/// The number of statements before the first that differs.
pub(super) fn agreed(told: &[Statement], logged: &[Statement]) -> usize {
    told.iter().zip(logged).take_while(|(told, logged)| told == logged).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn statements(text: &str) -> Vec<Statement> {
        let one = |word: &str| Statement { subject: word[..1].into(), content: word[1..].into() };
        text.split_whitespace().map(one).collect()
    }

    #[test]
    fn each_way_of_telling_wrongly_is_named() {
        for (told, expected) in [
            ("a1 b2 c3 d4", None),
            ("a1 b2 c3", None),
            ("a1", Some("lacks b and 1 later ones: 2")),
            ("a1 c3 d4", Some("lacks b and 0 later ones: 2")),
            ("a1 b2 b2 c3", Some("has b twice: 2")),
            ("a1 b2 c3 d4 a1", Some("has a twice: 1")),
            ("a1 c3 b2", Some("has c before b")),
            ("a1 b9 c3", Some("has b as \"9\", and the log as \"2\"")),
            ("a1 b2 c3 d4 e5", Some("has e, which the log lacks: 5")),
        ] {
            let found = difference(&statements(told), &statements("a1 b2 c3 d4"), 3);
            assert_eq!(found.as_deref(), expected, "{told}");
        }
    }
}
