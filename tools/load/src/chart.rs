//! The report's charts, as SVG. Axes of time hold the decimal logarithm of microseconds.

use crate::compare::Ratio;
use crate::drive::{Recording, Sample};
use crate::report::time;
use crate::results::{Percentiles, Stage, Summary, micros};
use crate::stalls::{Cause, Stall};
use anyhow::Result;
use hdrhistogram::Histogram;
use plotters::coord::types::RangedCoordf64;
use plotters::prelude::*;
use std::collections::BTreeMap;
use std::ops::Range;

const SIZE: (u32, u32) = (920, 320);
const FONT: (&str, u32) = ("sans-serif", 16);
/// Okabe and Ito's colours, which colour-blind readers tell apart.
const COLOURS: [RGBColor; 5] = [
    RGBColor(0, 114, 178),
    RGBColor(230, 159, 0),
    RGBColor(0, 158, 115),
    RGBColor(204, 121, 167),
    RGBColor(110, 110, 110),
];
/// Columns of the heat map.
const COLUMNS: f64 = 120.0;
const ROWS_A_DECADE: f64 = 10.0;
/// Steps of the timeline.
const STEPS: usize = 400;

type Chart<'a, 'b> = ChartContext<'a, SVGBackend<'b>, Cartesian2d<RangedCoordf64, RangedCoordf64>>;
type Line<'a> = (&'a str, Vec<(f64, f64)>);

struct Axis<'a> {
    range: Range<f64>,
    ticks: usize,
    label: Box<dyn Fn(&f64) -> String + 'a>,
}

impl<'a> Axis<'a> {
    fn linear(range: Range<f64>, label: impl Fn(&f64) -> String + 'a) -> Self {
        Self { range, ticks: 8, label: Box::new(label) }
    }

    /// An axis of whole decades that covers these logarithms.
    fn decades(values: impl Iterator<Item = f64> + Clone, label: fn(&f64) -> String) -> Self {
        let least = values.clone().reduce(f64::min).unwrap_or(0.0).floor();
        let most = values.fold(least + 1.0, f64::max).ceil();
        Self { range: least..most, ticks: (most - least) as usize + 1, label: Box::new(label) }
    }

    fn times(values: impl Iterator<Item = f64> + Clone) -> Self {
        Self::decades(values, |log| time(Some(10_f64.powf(*log))))
    }

    /// An axis of named rows; row n lies at -n.
    fn rows(names: Vec<&'a str>) -> Self {
        let range = 0.4 - names.len() as f64..0.6;
        let ticks = names.len().max(1);
        let label = move |y: &f64| names.get(-y as usize).copied().unwrap_or("").to_owned();
        Self { range, ticks, label: Box::new(label) }
    }

    fn seconds(end_ns: f64) -> Self {
        Self::linear(0.0..end_ns / 1e9, |s| format!("{} s", (s * 1e3).round() / 1e3))
    }
}

fn log_us(us: f64) -> f64 {
    us.max(1.0).log10()
}

fn draw(
    x: Axis<'_>,
    y: Axis<'_>,
    paint: impl for<'a> FnOnce(&mut Chart<'a, 'a>) -> Result<()>,
) -> Result<String> {
    let mut svg = String::new();
    {
        let area = SVGBackend::with_string(&mut svg, SIZE).into_drawing_area();
        let mut chart = ChartBuilder::on(&area)
            .margin(10)
            .margin_right(40)
            .x_label_area_size(28)
            .y_label_area_size(125)
            .build_cartesian_2d(x.range, y.range)?;
        chart
            .configure_mesh()
            .max_light_lines(0)
            .bold_line_style(RGBColor(230, 233, 238))
            .axis_style(RGBColor(170, 175, 185))
            .label_style(FONT)
            .x_labels(x.ticks)
            .y_labels(y.ticks)
            .x_label_formatter(&x.label)
            .y_label_formatter(&y.label)
            .draw()?;
        paint(&mut chart)?;
        area.present()?;
    }
    Ok(svg)
}

/// Lines of times over a logarithmic axis, with a legend and perhaps a vertical mark.
fn lines(lines: &[Line<'_>], label: fn(&f64) -> String, mark: Option<f64>) -> Result<String> {
    let points = lines.iter().flat_map(|(_, points)| points);
    let x = Axis::decades(points.clone().map(|point| point.0), label);
    draw(x, Axis::times(points.map(|point| point.1)), |chart| {
        for ((name, points), colour) in lines.iter().zip(COLOURS) {
            let style = colour.stroke_width(2);
            let series = LineSeries::new(points.iter().copied(), style).point_size(1);
            let key = move |(x, y)| PathElement::new([(x, y), (x + 18, y)], style);
            chart.draw_series(series)?.label(*name).legend(key);
        }
        let y = chart.y_range();
        chart.draw_series(mark.map(|x| PathElement::new([(x, y.start), (x, y.end)], BLACK)))?;
        let mut legend = chart.configure_series_labels();
        legend.position(SeriesLabelPosition::UpperLeft).background_style(WHITE.mix(0.85));
        Ok(legend.label_font(FONT).draw()?)
    })
}

/// Percentile curves. The x axis is the number of nines: 1 is p90, 2 is p99, and so on.
pub(crate) fn percentiles(curves: &[(&str, &Histogram<u64>)]) -> Result<String> {
    let curves = curves.iter().map(|&(name, times)| {
        let nines = (0..).map(|step| f64::from(step) / 20.0);
        let nines = nines.take_while(|nines| *nines <= (times.len() as f64).log10());
        (name, nines.map(|x| (x, log_us(micros(times, 1.0 - 10_f64.powf(-x))))).collect())
    });
    let label = |x: &f64| format!("{:.*} %", (x - 2.0) as usize, 100.0 - 10_f64.powf(2.0 - x));
    lines(&curves.collect::<Vec<Line<'_>>>(), label, None)
}

pub(crate) fn against_rate(runs: &[Summary], knee: Option<u64>) -> Result<String> {
    let x = |rate: u64| (rate as f64).log10();
    let curves: [Line<'_>; 5] = std::array::from_fn(|at| {
        let point = |run: &Summary| Some((x(run.rate), log_us(run.response.all()[at]?)));
        (Percentiles::NAMES[at], runs.iter().filter(|run| run.valid).filter_map(point).collect())
    });
    lines(&curves, |x| format!("{:.0}/s", 10_f64.powf(*x)), knee.map(x))
}

fn end_ns(samples: &[Sample]) -> f64 {
    samples.last().map_or(1e9, |sample| sample.answered as f64 + 1.0)
}

pub(crate) fn heat_map(samples: &[Sample]) -> Result<String> {
    let width_ns = end_ns(samples) / COLUMNS;
    let mut cells = BTreeMap::<(u32, u32), f64>::new();
    for sample in samples {
        let row = log_us(sample.response_ns() as f64 / 1e3) * ROWS_A_DECADE;
        *cells.entry(((sample.intended as f64 / width_ns) as u32, row as u32)).or_default() += 1.0;
    }
    let most = cells.values().copied().fold(2.0, f64::max);
    let corner = |x, y| (f64::from(x) * width_ns / 1e9, f64::from(y) / ROWS_A_DECADE);
    let y = Axis::times(cells.keys().map(|(_, row)| (f64::from(*row) + 0.5) / ROWS_A_DECADE));
    draw(Axis::seconds(end_ns(samples)), y, |chart| {
        chart.draw_series(cells.iter().map(|(&(x, y), count)| {
            let colour = HSLColor(0.57, 0.75, 0.85 - 0.68 * count.log(most));
            Rectangle::new([corner(x, y), corner(x + 1, y + 1)], colour.filled())
        }))?;
        Ok(())
    })
}

pub(crate) fn timeline(run: &Recording, stalls: &[Stall]) -> Result<String> {
    let samples = &run.samples;
    let step_s = end_ns(samples) / 1e9 / STEPS as f64;
    let mut rates = [0.0; STEPS];
    for sample in samples {
        rates[(sample.answered as f64 / 1e9 / step_s) as usize] += 1.0 / step_s;
    }
    // The upper third is for the marks.
    let top = 1.5 * rates.into_iter().fold(1.0, f64::max);
    let y = Axis::linear(0.0..top, |y| format!("{y:.0}/s"));
    draw(Axis::seconds(end_ns(samples)), y, |chart| {
        let points = (0..).zip(rates).map(|(step, rate)| (f64::from(step) * step_s, rate));
        chart.draw_series(LineSeries::new(points, COLOURS[0]))?;
        let rows = [(0.93, COLOURS[1]), (0.82, COLOURS[2]), (0.71, COLOURS[4])];
        for (cause, (height, colour)) in Cause::ALL.into_iter().zip(rows) {
            let mut stalls = stalls.iter().filter(|stall| stall.cause == cause).peekable();
            let y = height * top;
            let name = Text::new(cause.name(), (6, -19), FONT);
            chart.draw_series(stalls.peek().map(|_| EmptyElement::at((0.0, y)) + name))?;
            chart.draw_series(stalls.map(|it| Circle::new((it.at_s, y), 4, colour.filled())))?;
        }
        if let Some(x) = run.killed.map(|ns| ns as f64 / 1e9) {
            let name = Text::new("primary killed", (-95, 0), FONT);
            chart.draw_series([PathElement::new([(x, 0.0), (x, top)], BLACK)])?;
            chart.draw_series([EmptyElement::at((x, 0.6 * top)) + name])?;
        }
        Ok(())
    })
}

pub(crate) fn waterfall(stages: &[Stage]) -> Result<String> {
    let total: f64 = stages.iter().map(|stage| stage.mean_us).sum();
    let x = Axis::linear(0.0..1.1 * total, |us| time(Some(*us)));
    draw(x, Axis::rows(stages.iter().map(|stage| stage.name.as_str()).collect()), |chart| {
        let mut from = 0.0;
        for (row, stage) in stages.iter().enumerate() {
            let y = -(row as f64);
            let to = from + stage.mean_us;
            let colour = COLOURS[usize::from(row == 0 || row + 1 == stages.len())];
            let bar = [(from, y - 0.35), (to.max(from + total / 400.0), y + 0.35)];
            let label = Text::new(time(Some(stage.mean_us)), (8, -5), FONT);
            chart.draw_series([Rectangle::new(bar, colour.filled())])?;
            chart.draw_series([EmptyElement::at((to, y)) + label])?;
            from = to;
        }
        Ok(())
    })
}

pub(crate) fn forest(ratios: &[Ratio]) -> Result<String> {
    let ends = ratios.iter().flat_map(|ratio| [ratio.low, ratio.high]);
    let reach = 1.1 * ends.map(|end| end.log2().abs()).fold(0.1, f64::max);
    let x = Axis::linear(-reach..reach, |x| format!("{:.2}", x.exp2()));
    draw(x, Axis::rows(ratios.iter().map(|ratio| ratio.percentile).collect()), |chart| {
        let rows = chart.y_range();
        chart.draw_series([PathElement::new([(0.0, rows.start), (0.0, rows.end)], BLACK)])?;
        for (row, ratio) in ratios.iter().enumerate() {
            let at = |x: f64| (x.log2(), -(row as f64));
            let interval = [at(ratio.low), at(ratio.high)];
            chart.draw_series([PathElement::new(interval, COLOURS[0].stroke_width(3))])?;
            chart.draw_series([Circle::new(at(ratio.ratio), 6, COLOURS[0].filled())])?;
        }
        Ok(())
    })
}
