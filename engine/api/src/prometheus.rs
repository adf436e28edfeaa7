//! The Prometheus text format 0.0.4. Values are ready-made, so no registry is needed.

use crate::histogram::Histogram;
use std::fmt::{Display, Write};

type Labels<'a> = &'a [(&'a str, &'a str)];

/// A page of metrics. Samples belong to the family that was declared last.
#[derive(Default)]
pub struct Text {
    text: String,
    /// Put before every name.
    prefix: &'static str,
    family: &'static str,
}

impl Text {
    #[must_use]
    pub fn with_prefix(prefix: &'static str) -> Self {
        Self { prefix, ..Self::default() }
    }

    pub fn gauge(&mut self, name: &'static str, help: &str) -> &mut Self {
        self.declare(name, "gauge", help)
    }

    pub fn counter(&mut self, name: &'static str, help: &str) -> &mut Self {
        self.declare(name, "counter", help)
    }

    pub fn histogram(&mut self, name: &'static str, help: &str) -> &mut Self {
        self.declare(name, "histogram", help)
    }

    pub fn value(&mut self, value: impl Display) {
        self.line("", &[], &value);
    }

    pub fn flag(&mut self, value: bool) {
        self.value(u8::from(value));
    }

    /// Writes a sample if the value is known.
    pub fn optional(&mut self, value: Option<impl Display>) {
        if let Some(value) = value {
            self.value(value);
        }
    }

    pub fn labelled(&mut self, labels: Labels<'_>, value: impl Display) {
        self.line("", labels, &value);
    }

    /// Writes a histogram's samples, with bounds and sum divided by `per_unit`.
    pub fn buckets(&mut self, labels: Labels<'_>, histogram: &Histogram, per_unit: f64) {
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

    #[must_use]
    pub fn into_string(self) -> String {
        self.text
    }

    fn declare(&mut self, name: &'static str, kind: &str, help: &str) -> &mut Self {
        self.family = name;
        let prefix = self.prefix;
        // Writing to a String cannot fail.
        let _ = writeln!(self.text, "# HELP {prefix}{name} {help}\n# TYPE {prefix}{name} {kind}");
        self
    }

    fn line(&mut self, suffix: &str, labels: Labels<'_>, value: &dyn Display) {
        let text = &mut self.text;
        text.extend([self.prefix, self.family, suffix]);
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
