//! Converts the OpenMetrics text format, as `prometheus-client` writes it, to OTLP metrics.

use opentelemetry_proto::tonic::{
    common::v1::{AnyValue, KeyValue, any_value},
    metrics::v1::{
        AggregationTemporality, Gauge, Histogram, HistogramDataPoint, Metric, NumberDataPoint, Sum,
        metric::Data, number_data_point,
    },
};

/// When counting began, and now, in nanoseconds since 1970.
#[derive(Clone, Copy, Debug)]
pub(super) struct Period {
    pub(super) start: u64,
    pub(super) now: u64,
}

struct Sample<'t> {
    name: &'t str,
    labels: Vec<KeyValue>,
    /// The label `le` of a histogram bucket.
    upper_bound: Option<f64>,
    value: f64,
}

/// Returns the counters, gauges and histograms that have samples.
pub(super) fn convert(text: &str, period: Period) -> Vec<Metric> {
    let mut metrics: Vec<Metric> = Vec::new();
    let mut description = "";
    for line in text.lines() {
        let after_name = |prefix| {
            line.strip_prefix(prefix)
                .and_then(|rest: &str| rest.split_once(' '))
        };
        if let Some((_, help)) = after_name("# HELP ") {
            description = help;
        } else if let Some((name, kind)) = after_name("# TYPE ") {
            metrics.push(family(name, kind, std::mem::take(&mut description)));
        } else if let Some(sample) = parse_sample(line)
            && let Some(Metric {
                data: Some(data), ..
            }) = metrics.last_mut()
        {
            add(data, sample, period);
        }
    }
    metrics.retain(|metric| points(metric) > 0);
    metrics.iter_mut().for_each(separate_buckets);
    metrics
}

/// Returns the number of data points.
pub(super) fn points(metric: &Metric) -> usize {
    match &metric.data {
        Some(Data::Gauge(Gauge { data_points }) | Data::Sum(Sum { data_points, .. })) => {
            data_points.len()
        }
        Some(Data::Histogram(histogram)) => histogram.data_points.len(),
        _ => 0,
    }
}

fn family(name: &str, kind: &str, description: &str) -> Metric {
    let aggregation_temporality = AggregationTemporality::Cumulative.into();
    let data = match kind {
        "gauge" => Some(Data::Gauge(Gauge::default())),
        "counter" => Some(Data::Sum(Sum {
            data_points: Vec::new(),
            aggregation_temporality,
            is_monotonic: true,
        })),
        "histogram" => Some(Data::Histogram(Histogram {
            data_points: Vec::new(),
            aggregation_temporality,
        })),
        _ => None,
    };
    let unit = [("_seconds", "s"), ("_bytes", "By")]
        .into_iter()
        .find(|(suffix, _)| name.ends_with(suffix));
    Metric {
        name: name.to_owned(),
        description: description.to_owned(),
        unit: unit.map(|(_, unit)| unit.to_owned()).unwrap_or_default(),
        data,
        ..Metric::default()
    }
}

fn add(data: &mut Data, sample: Sample<'_>, period: Period) {
    match data {
        Data::Gauge(Gauge { data_points }) | Data::Sum(Sum { data_points, .. }) => data_points
            .push(NumberDataPoint {
                attributes: sample.labels,
                start_time_unix_nano: period.start,
                time_unix_nano: period.now,
                value: Some(number_data_point::Value::AsDouble(sample.value)),
                ..NumberDataPoint::default()
            }),
        Data::Histogram(histogram) => add_to_histogram(&mut histogram.data_points, sample, period),
        _ => {}
    }
}

/// The samples of one histogram follow each other.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "counts are whole and not negative"
)]
fn add_to_histogram(points: &mut Vec<HistogramDataPoint>, sample: Sample<'_>, period: Period) {
    if points
        .last()
        .is_none_or(|point| point.attributes != sample.labels)
    {
        points.push(HistogramDataPoint {
            attributes: sample.labels,
            start_time_unix_nano: period.start,
            time_unix_nano: period.now,
            ..HistogramDataPoint::default()
        });
    }
    let Some(point) = points.last_mut() else {
        return;
    };
    match sample.upper_bound {
        Some(bound) => {
            point
                .explicit_bounds
                .extend(Some(bound).filter(|bound| bound.is_finite()));
            point.bucket_counts.push(sample.value as u64);
        }
        None if sample.name.ends_with("_sum") => point.sum = Some(sample.value),
        None => {}
    }
}

/// A Prometheus bucket includes all lower ones; an OTLP bucket does not.
fn separate_buckets(metric: &mut Metric) {
    let Some(Data::Histogram(histogram)) = &mut metric.data else {
        return;
    };
    for point in &mut histogram.data_points {
        for count in &mut point.bucket_counts {
            *count = count.saturating_sub(point.count);
            point.count += *count;
        }
    }
}

fn parse_sample(line: &str) -> Option<Sample<'_>> {
    let (name, mut rest) = line.split_at(line.find(['{', ' ']).filter(|_| !line.starts_with('#'))?);
    let (mut labels, mut upper_bound) = (Vec::new(), None);
    while let Some(label) = rest
        .strip_prefix(['{', ','])
        .filter(|label| !label.starts_with('}'))
    {
        let (key, quoted) = label.split_once("=\"")?;
        let value;
        (value, rest) = unquote(quoted)?;
        match key {
            "le" => upper_bound = Some(value.parse().ok()?),
            _ => labels.push(attribute(key, value)),
        }
    }
    let value = rest
        .trim_start_matches(['{', '}'])
        .split_whitespace()
        .next()?
        .parse()
        .ok()?;
    Some(Sample {
        name,
        labels,
        upper_bound,
        value,
    })
}

/// Reads a label value up to its closing quote, and returns it with the text after that.
fn unquote(text: &str) -> Option<(String, &str)> {
    let (mut value, mut chars) = (String::new(), text.chars());
    loop {
        value.push(match chars.next()? {
            '"' => return Some((value, chars.as_str())),
            '\\' => match chars.next()? {
                'n' => '\n',
                escaped => escaped,
            },
            other => other,
        });
    }
}

pub(super) fn attribute(key: &str, value: String) -> KeyValue {
    KeyValue {
        key: key.to_owned(),
        value: Some(AnyValue {
            value: Some(any_value::Value::StringValue(value)),
        }),
        ..KeyValue::default()
    }
}

#[cfg(test)]
mod tests {
    use prometheus_client::{
        encoding::text::encode,
        metrics::{counter::Counter, family::Family, gauge, histogram},
        registry::Registry,
    };

    use super::*;

    #[test]
    fn converts_what_the_prometheus_client_writes() {
        const AWKWARD: &str = "a\"},b=\\\n c";
        type Labels = [(&'static str, &'static str); 1];
        let requests = Family::<Labels, Counter>::default();
        requests.get_or_create(&[("api", AWKWARD)]).inc_by(3);
        let times =
            Family::<Labels, _>::new_with_constructor(|| histogram::Histogram::new([1.0, 2.0]));
        for (api, seconds) in [("a", 0.5), ("a", 0.5), ("a", 5.0), ("b", 1.5)] {
            times.get_or_create(&[("api", api)]).observe(seconds);
        }
        let mut registry = Registry::default();
        registry.register("requests", "Requests", requests);
        registry.register("unused", "Unused", Family::<Labels, Counter>::default());
        registry.register("open", "Open", gauge::Gauge::<i64>::default());
        registry.register("time_seconds", "Time", times);
        let mut text = String::new();
        encode(&mut text, &registry).unwrap();

        let metrics = convert(&text, Period { start: 1, now: 2 });
        let data: Vec<_> = metrics
            .iter()
            .filter_map(|metric| metric.data.clone())
            .collect();
        let [Data::Sum(requests), Data::Gauge(_), Data::Histogram(times)] = &*data else {
            panic!("{metrics:?}");
        };
        assert_eq!(
            (
                &*metrics[0].name,
                &*metrics[0].description,
                &*metrics[2].unit
            ),
            ("requests", "Requests.", "s")
        );
        assert_eq!(
            requests.data_points[0].attributes,
            [attribute("api", AWKWARD.to_owned())]
        );
        assert_eq!(
            requests.data_points[0].value,
            Some(number_data_point::Value::AsDouble(3.0))
        );
        let points = times
            .data_points
            .iter()
            .map(|point| (point.count, point.sum, &*point.bucket_counts));
        let mut points: Vec<_> = points.collect();
        points.sort_by_key(|(count, ..)| *count);
        assert_eq!(
            points,
            [
                (1, Some(1.5), &[0, 1, 0][..]),
                (3, Some(6.0), &[2, 0, 1][..])
            ]
        );
        assert_eq!(times.data_points[0].explicit_bounds, [1.0, 2.0]);
    }
}
