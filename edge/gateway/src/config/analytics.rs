//! The settings of analytics.

use std::{ops::RangeInclusive, time::Duration};

use tidegate_edge_analytics::OutboxSettings;

use super::{
    error::{ConfigError, invalid},
    load::duration,
    raw::RawConfig,
};

pub(super) const FLUSH_INTERVAL: Duration = Duration::from_secs(2);
/// The maximum is the interval of a rollup, each of which the edge must report.
const FLUSH_INTERVAL_BOUNDS: RangeInclusive<Duration> =
    Duration::from_millis(10)..=Duration::from_secs(10);
const RECORDS_PER_SECOND_MAX: u32 = 100_000;
/// Room for the batches in flight, and as much again.
const BUFFER_BYTES_MIN: usize = 4 * 1024 * 1024;

/// How an edge collects and sends analytics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct AnalyticsSettings {
    pub(crate) flush_interval: Duration,
    pub(crate) outbox: OutboxSettings,
}

/// Validates the settings of analytics; `None` if they are off.
pub(super) fn analytics(raw: &RawConfig) -> Result<Option<AnalyticsSettings>, ConfigError> {
    let (name, text) = (
        "analytics-flush-interval",
        raw.analytics_flush_interval.as_deref(),
    );
    let flush_interval = duration(name, text)?.unwrap_or(FLUSH_INTERVAL);
    if !FLUSH_INTERVAL_BOUNDS.contains(&flush_interval) {
        return Err(invalid(name, text.unwrap_or_default(), "10ms to 10s"));
    }
    let defaults = OutboxSettings::default();
    let rate = raw.analytics_records_per_second;
    let rate = rate.unwrap_or(defaults.records_per_second);
    if rate > RECORDS_PER_SECOND_MAX {
        let name = "analytics-records-per-second";
        return Err(invalid(name, &rate.to_string(), "0 to 100000"));
    }
    let bytes = raw.analytics_buffer_size.unwrap_or(defaults.buffer_bytes);
    if bytes < BUFFER_BYTES_MIN {
        let name = "analytics-buffer-size";
        return Err(invalid(name, &bytes.to_string(), "at least 4194304"));
    }
    let settings = AnalyticsSettings {
        flush_interval,
        outbox: OutboxSettings {
            records_per_second: rate,
            buffer_bytes: bytes,
        },
    };
    Ok(raw.analytics.unwrap_or(true).then_some(settings))
}

#[cfg(test)]
mod tests {
    use tidegate_input::parse_settings;

    use super::*;

    #[test]
    fn analytics_are_on_by_default_and_their_settings_are_bounded() {
        let check = |text: &str| analytics(&parse_settings(text, &[]).unwrap());
        assert_eq!(check("").unwrap().unwrap().flush_interval, FLUSH_INTERVAL);
        assert_eq!(check("analytics = false").unwrap(), None);
        for (name, value) in [
            ("analytics-flush-interval", "'0s'"),
            ("analytics-flush-interval", "'11s'"),
            ("analytics-records-per-second", "100001"),
            ("analytics-buffer-size", "64"),
        ] {
            let error = check(&format!("{name} = {value}")).unwrap_err();
            assert!(error.to_string().contains(name), "{error}");
        }
    }
}
