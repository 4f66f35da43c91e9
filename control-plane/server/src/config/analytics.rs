//! The settings of the analytics store.

use std::time::Duration;

use tidegate_control_analytics::{Backend, OpenSearchSettings, Retention, Settings};
use tidegate_input::read_text;

use super::{error::ConfigError, raw::RawConfig};

const HOUR: Duration = Duration::from_secs(3600);
/// Default size limit of the embedded store. A search engine has none by default.
const EMBEDDED_MIB: u64 = 4096;
/// The open files of the embedded store take a part of this, with their logs.
const MIB_MIN: u64 = 64;

/// Returns `None` if analytics are off.
pub(super) fn settings(raw: &RawConfig) -> Result<Option<Settings>, ConfigError> {
    let store = raw.analytics_store();
    let store = store.trim();
    let backend = match store.to_ascii_lowercase().as_str() {
        "off" => return Ok(None),
        "" | "embedded" => Backend::Embedded,
        _ => {
            let authorities = raw
                .analytics_ca_file
                .as_deref()
                .map(read_text)
                .transpose()?;
            let settings =
                OpenSearchSettings::new(store, &raw.analytics_index_prefix(), authorities);
            Backend::OpenSearch(settings.map_err(|error| ConfigError::Invalid {
                setting: error.setting,
                reason: error.reason,
            })?)
        }
    };
    let default_mib = (backend == Backend::Embedded).then_some(EMBEDDED_MIB);
    let mib = raw.analytics_max_mib.or(default_mib).unwrap_or(u64::MAX);
    if mib < MIB_MIN {
        return Err(ConfigError::Invalid {
            setting: "analytics-max-mib",
            reason: format!("must be at least {MIB_MIN}"),
        });
    }
    let retention = Retention {
        rollups: age("analytics-retention", &raw.analytics_retention())?,
        logs: age("analytics-log-retention", &raw.analytics_log_retention())?,
        bytes_max: mib.saturating_mul(1 << 20),
    };
    Ok(Some(Settings { backend, retention }))
}

fn age(setting: &'static str, text: &str) -> Result<Duration, ConfigError> {
    let reason = match humantime::parse_duration(text) {
        Ok(age) if age < HOUR => "must be at least 1h".to_owned(),
        Ok(age) => return Ok(age),
        Err(error) => error.to_string(),
    };
    Err(ConfigError::Invalid { setting, reason })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn describe_file(text: &str) -> Result<String, String> {
        let raw: RawConfig = tidegate_input::parse_settings(text, &[]).unwrap();
        let config = super::super::Config::validate(&raw).map_err(|error| error.to_string())?;
        Ok(config.describe(&raw).unwrap())
    }

    #[test]
    fn one_setting_selects_a_search_engine_and_its_password_is_not_shown() {
        let shown = describe_file("analytics-store = 'https://user:hunter2@search:9200'").unwrap();
        assert!(shown.contains("# analytics-store: https://search:9200\n"));
        assert!(!shown.contains("hunter2") && !shown.contains("analytics-max-mib"));
        let defaults = describe_file("").unwrap();
        assert_eq!(describe_file(&defaults).unwrap(), defaults);
    }

    #[test]
    fn errors_name_the_setting() {
        for text in [
            "analytics-store = 'user:hunter2@search'",
            "analytics-index-prefix = 'a*'\nanalytics-store = 'http://search'",
            "analytics-retention = '5s'",
            "analytics-log-retention = 'long'",
            "analytics-max-mib = 1",
        ] {
            let error = describe_file(text).unwrap_err();
            assert!(error.contains(text.split(' ').next().unwrap()), "{error}");
            assert!(!error.contains("hunter2"), "{error}");
        }
    }
}
