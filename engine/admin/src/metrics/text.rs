//! The Prometheus text format 0.0.4. Values are ready-made, so no registry is needed.

use crate::call::Reply;
use crate::histogram::Histogram;
use std::fmt::{Display, Write};

type Labels<'a> = &'a [(&'a str, &'a str)];

/// A page of metrics. Samples belong to the family that was declared last.
#[derive(Default)]
pub(super) struct Text {
    text: String,
    family: &'static str,
}

impl Text {
    pub(super) fn gauge(&mut self, name: &'static str, help: &str) -> &mut Self {
        self.declare(name, "gauge", help)
    }

    pub(super) fn counter(&mut self, name: &'static str, help: &str) -> &mut Self {
        self.declare(name, "counter", help)
    }

    pub(super) fn histogram(&mut self, name: &'static str, help: &str) -> &mut Self {
        self.declare(name, "histogram", help)
    }

    pub(super) fn value(&mut self, value: impl Display) {
        self.line("", &[], &value);
    }

    pub(super) fn flag(&mut self, value: bool) {
        self.value(u8::from(value));
    }

    /// Writes a sample if the value is known.
    pub(super) fn optional(&mut self, value: Option<impl Display>) {
        if let Some(value) = value {
            self.value(value);
        }
    }

    pub(super) fn labelled(&mut self, labels: Labels<'_>, value: impl Display) {
        self.line("", labels, &value);
    }

    /// Writes a histogram's samples, with bounds and sum divided by `per_unit`.
    pub(super) fn buckets(&mut self, labels: Labels<'_>, histogram: &Histogram, per_unit: f64) {
        let mut below = 0;
        for (bound, count) in histogram.bounds.iter().zip(histogram.counts) {
            below += count;
            let bound = (*bound as f64 / per_unit).to_string();
            self.line("_bucket", &[labels, &[("le", &bound)]].concat(), &below);
        }
        self.line("_bucket", &[labels, &[("le", "+Inf")]].concat(), &histogram.count);
        self.line("_sum", labels, &(histogram.sum as f64 / per_unit));
        self.line("_count", labels, &histogram.count);
    }

    pub(super) fn into_reply(self) -> Reply {
        Reply::new(200, "text/plain; version=0.0.4; charset=utf-8", self.text.into())
    }

    fn declare(&mut self, name: &'static str, kind: &str, help: &str) -> &mut Self {
        self.family = name;
        // Writing to a String cannot fail.
        let _ = writeln!(self.text, "# HELP {name} {help}\n# TYPE {name} {kind}");
        self
    }

    fn line(&mut self, suffix: &str, labels: Labels<'_>, value: &dyn Display) {
        let text = &mut self.text;
        text.extend([self.family, suffix]);
        for (nth, (name, value)) in labels.iter().enumerate() {
            text.extend([if nth == 0 { "{" } else { "," }, name, "=\""]);
            for letter in value.chars() {
                match letter {
                    '\\' | '"' | '\n' => text.extend(letter.escape_default()),
                    _ => text.push(letter),
                }
            }
            text.push('"');
        }
        let _ = writeln!(text, "{} {value}", if labels.is_empty() { "" } else { "}" });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buckets_are_cumulative_and_labels_are_escaped() {
        let mut histogram = Histogram::default();
        histogram.record(100_000, 3);
        histogram.record(100_001, 1);
        histogram.record(2_000_000_000, 1);
        let mut page = Text::default();
        page.histogram("t", "Help.").buckets(&[("a", "\"}\n\\é")], &histogram, 1e9);
        for (bound, count) in [("0.00005", 0), ("0.0001", 3), ("1", 4), ("+Inf", 5)] {
            let line = format!(r#"t_bucket{{a="\"}}\n\\é",le="{bound}"}} {count}"#);
            assert!(page.text.lines().any(|each| each == line), "{line} in {}", page.text);
        }
    }
}
