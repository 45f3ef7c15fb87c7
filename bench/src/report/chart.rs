//! SVG plots with a logarithmic vertical axis and evenly spaced points.

use std::ops::Range;

use anyhow::{Result, anyhow};
use plotters::coord::Shift;
use plotters::prelude::*;

use super::markdown::count;
use crate::parts::{Curve, Plot};

const SIZE: (u32, u32) = (880, 420);

/// The left edge of the legend.
const NAMES: i32 = 620;
const NAME_HEIGHT: i32 = 22;

/// Colours that most people can tell from one another (Okabe and Ito).
const COLOURS: [RGBColor; 6] = [
    RGBColor(0, 114, 178),
    RGBColor(213, 94, 0),
    RGBColor(0, 158, 115),
    RGBColor(204, 121, 167),
    RGBColor(230, 159, 0),
    RGBColor(86, 180, 233),
];

pub(super) type Failure = Box<dyn std::error::Error + Send + Sync>;
pub(super) type Area<'a> = DrawingArea<SVGBackend<'a>, Shift>;

/// Returns what `paint` draws on a white background.
pub(super) fn svg(size: (u32, u32), paint: impl FnOnce(&Area<'_>) -> Result<(), Failure>) -> Result<String> {
    let mut text = String::new();
    {
        let area = SVGBackend::with_string(&mut text, size).into_drawing_area();
        area.fill(&WHITE)?;
        paint(&area).map_err(|error| anyhow!("cannot draw a plot: {error}"))?;
        area.present()?;
    }
    Ok(text)
}

/// Draws a line through the medians, with bars for the ranges.
pub(super) fn draw(plot: &Plot) -> Result<String> {
    svg(SIZE, |area| draw_on(plot, area))
}

fn draw_on(plot: &Plot, area: &Area<'_>) -> Result<(), Failure> {
    let (curves, names) = area.split_horizontally(NAMES);
    draw_curves(plot, &curves)?;
    for (n, Curve { label, .. }) in (0..).zip(&plot.curves) {
        let y = 30 + n * NAME_HEIGHT;
        names.draw(&PathElement::new([(0, y), (20, y)], style(n as usize)))?;
        names.draw(&Text::new(label.clone(), (28, y - 7), ("sans-serif", 14)))?;
    }
    Ok(())
}

fn draw_curves(plot: &Plot, area: &Area<'_>) -> Result<(), Failure> {
    let points = || plot.curves.iter().flat_map(|curve| &curve.points);
    let mut places: Vec<f64> = points().map(|(x, _)| *x).collect();
    places.sort_by(f64::total_cmp);
    places.dedup();
    let place =
        |x: f64| places.iter().position(|place| *place == x).and_then(|n| i32::try_from(n).ok()).unwrap_or(0);
    let last = i32::try_from(places.len())?;
    let across = (-1..last).with_key_points((0..last).collect());
    let up = range(points().flat_map(|(_, y)| [y.min, y.max]));
    let mut chart = ChartBuilder::on(area)
        .margin(12)
        .x_label_area_size(40)
        .y_label_area_size(70)
        .build_cartesian_2d(across, up.clone().log_scale().with_key_points(marks(up)))?;
    chart
        .configure_mesh()
        .light_line_style(WHITE)
        .x_desc(plot.axis)
        .y_desc("puts per second")
        .x_label_formatter(&|n| {
            usize::try_from(*n).map_or(String::new(), |n| count(places[n].round() as u64))
        })
        .y_label_formatter(&|y| count(y.round() as u64))
        .label_style(("sans-serif", 14))
        .draw()?;
    for (n, Curve { points, .. }) in plot.curves.iter().enumerate() {
        let style = style(n);
        chart.draw_series(LineSeries::new(points.iter().map(|(x, y)| (place(*x), y.median)), style))?;
        chart
            .draw_series(points.iter().map(|(x, y)| Circle::new((place(*x), y.median), 3, style.filled())))?;
        let bar = |(x, y): &(f64, crate::results::Spread)| [(place(*x), y.min), (place(*x), y.max)];
        chart.draw_series(points.iter().map(|point| PathElement::new(bar(point), style.stroke_width(1))))?;
    }
    Ok(())
}

pub(super) fn style(n: usize) -> ShapeStyle {
    COLOURS[n % COLOURS.len()].stroke_width(2)
}

/// The range of some numbers, with a margin, for a logarithmic axis.
fn range(numbers: impl Iterator<Item = f64>) -> Range<f64> {
    let (mut least, mut most) = (f64::INFINITY, 1.0_f64);
    for x in numbers.filter(|x| *x > 0.0) {
        (least, most) = (least.min(x), most.max(x));
    }
    least.min(most) / 1.3..most * 1.3
}

/// The numbers 1, 2, 5, 10, 20 and so on that are in a range.
fn marks(range: Range<f64>) -> Vec<f64> {
    let all = (0..12).flat_map(|power| [1.0, 2.0, 5.0].map(|digit| digit * 10_f64.powi(power)));
    all.filter(|mark| range.contains(mark)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::results::Spread;

    #[test]
    fn a_plot_names_its_curves_and_their_points() {
        let spread = |x| Spread { min: x / 2.0, median: x, max: x * 2.0 };
        let points = vec![(1.0, spread(100.0)), (1024.0, spread(5000.0))];
        let curves = vec![Curve { label: "a cluster".into(), points }];
        let plot = Plot { file: "callers", axis: "callers", curves, faults: Vec::new() };
        let svg = draw(&plot).unwrap();
        for text in ["a cluster", "puts per second", "callers", "1,024", "5,000"] {
            assert!(svg.contains(text), "{text} is missing in {svg}");
        }
    }

    #[test]
    fn an_axis_has_marks_in_its_range() {
        assert_eq!(marks(90.0..600.0), [100.0, 200.0, 500.0]);
        assert_eq!(range([2.6, 13.0, 0.0].into_iter()), 2.0..16.900000000000002);
        assert!(!range(std::iter::empty()).is_empty());
    }
}
