//! Core-to-core latency as text and as a picture (SVG): near CPUs are light, far ones dark.

use super::between::Between;
use std::fmt::Write;

/// Side of one cell, and room for the numbers of CPUs.
const CELL: usize = 44;
const MARGIN: usize = 60;

/// A shade of blue, from light (0) to dark (100). In hex RGB, which every SVG viewer supports.
fn blue(dark: u64) -> String {
    let [red, green, blue] =
        [(226, 21), (236, 62), (248, 125)].map(|(light, deep)| light - (light - deep) * dark / 100);
    format!("#{red:02x}{green:02x}{blue:02x}")
}

/// The time between two CPUs, in either order; `None` if it was not measured.
fn between(pairs: &[Between], a: usize, b: usize) -> Option<u64> {
    let first = a.min(b);
    let second = a.max(b);
    let pair = pairs.iter().find(|pair| (pair.first, pair.second) == (first, second))?;
    Some(pair.one_way_ns)
}

fn cpus(pairs: &[Between]) -> Vec<usize> {
    let mut cpus: Vec<_> = pairs.iter().flat_map(|pair| [pair.first, pair.second]).collect();
    cpus.sort_unstable();
    cpus.dedup();
    cpus
}

/// A table with a row and a column for each CPU.
#[must_use]
pub(super) fn text(pairs: &[Between]) -> String {
    let cpus = cpus(pairs);
    let mut text = String::from("Core to core, ns one way\n      ");
    for cpu in &cpus {
        let _ = write!(text, "{cpu:>6}");
    }
    for &row in &cpus {
        let _ = write!(text, "\n{row:>6}");
        for &column in &cpus {
            match between(pairs, row, column) {
                Some(ns) => write!(text, "{ns:>6}"),
                None => write!(text, "{:>6}", "-"),
            }
            .expect("a string takes everything");
        }
    }
    text + "\n"
}

/// The latency table as an SVG heat map.
#[must_use]
pub(super) fn svg(pairs: &[Between]) -> String {
    let cpus = cpus(pairs);
    let times = || pairs.iter().map(|pair| pair.one_way_ns);
    let least = times().min().unwrap_or(0);
    let most = times().max().unwrap_or(0);
    let side = MARGIN + CELL * cpus.len() + CELL / 2;
    let width = side.max(330);
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{side}\" \
         font-family=\"sans-serif\" font-size=\"12\" text-anchor=\"middle\">\n\
         <rect width=\"100%\" height=\"100%\" fill=\"white\"/>\n\
         <text x=\"10\" y=\"20\" text-anchor=\"start\" font-size=\"14\">Core to core, ns one way: \
         {least} to {most}</text>\n"
    );
    let middle = |i: usize| MARGIN + i * CELL + CELL / 2;
    for (i, &row) in cpus.iter().enumerate() {
        let _ = writeln!(svg, "<text x=\"{}\" y=\"{}\">{row}</text>", middle(i), MARGIN - 8);
        let _ = writeln!(svg, "<text x=\"{}\" y=\"{}\">{row}</text>", MARGIN - 16, middle(i) + 4);
        for (j, &column) in cpus.iter().enumerate() {
            let Some(ns) = between(pairs, row, column) else { continue };
            let dark = (ns - least) * 100 / (most - least).max(1);
            let ink = if dark > 50 { "white" } else { "black" };
            let x = MARGIN + j * CELL;
            let y = MARGIN + i * CELL;
            let _ = writeln!(
                svg,
                "<rect x=\"{x}\" y=\"{y}\" width=\"{CELL}\" height=\"{CELL}\" \
                 fill=\"{}\" stroke=\"white\"/>\n\
                 <text x=\"{}\" y=\"{}\" fill=\"{ink}\">{ns}</text>",
                blue(dark),
                middle(j),
                middle(i) + 4
            );
        }
    }
    svg + "</svg>\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_pair_appears_on_both_sides_of_the_diagonal() {
        let pair = |first, second, one_way_ns| Between { first, second, one_way_ns };
        let pairs = [pair(0, 1, 50), pair(0, 4, 210), pair(1, 4, 90)];
        let expected = "\
Core to core, ns one way
           0     1     4
     0     -    50   210
     1    50     -    90
     4   210    90     -
";
        assert_eq!(text(&pairs), expected);
        let svg = svg(&pairs);
        assert_eq!(svg.matches("<rect x=").count(), 6);
        assert_eq!(svg.matches(">210</text>").count(), 2);
        assert!(svg.contains("#e2ecf8") && svg.contains("#153e7d"));
    }
}
