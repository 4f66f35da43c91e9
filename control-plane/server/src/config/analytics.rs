//! The settings of the analytics store.

use std::time::Duration;

use tidegate_control_analytics::{Backend, OpenSearchSettings, Retention, Settings};
use tidegate_input::read_text;

use super::{error::ConfigError, raw::RawConfig};

const HOUR: Duration = Duration::from_secs(3600);
const ROLLUP_RETENTION: Duration = HOUR.saturating_mul(90 * 24);
const LOG_RETENTION: Duration = HOUR.saturating_mul(7 * 24);
/// Default size limit of the embedded store. A search engine has none by default.
const EMBEDDED_MIB: u64 = 4096;
/// The open files of the embedded store take a part of this, with their logs.
const MIB_MIN: u64 = 64;
const INDEX_PREFIX: &str = "tidegate";

/// Returns `None` if analytics are off.
pub(super) fn settings(raw: &RawConfig) -> Result<Option<Settings>, ConfigError> {
    let store = raw.analytics_store.as_deref().unwrap_or_default().trim();
    let backend = match store.to_ascii_lowercase().as_str() {
        "off" => return Ok(None),
        "" | "embedded" => Backend::Embedded,
        _ => {
            let prefix = raw
                .analytics_index_prefix
                .as_deref()
                .unwrap_or(INDEX_PREFIX);
            let authorities = raw
                .analytics_ca_file
                .as_deref()
                .map(read_text)
                .transpose()?;
            let settings = OpenSearchSettings::new(store, prefix, authorities);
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
        rollups: age("analytics-retention", raw.analytics_retention.as_deref())?
            .unwrap_or(ROLLUP_RETENTION),
        logs: age(
            "analytics-log-retention",
            raw.analytics_log_retention.as_deref(),
        )?
        .unwrap_or(LOG_RETENTION),
        bytes_max: mib.saturating_mul(1 << 20),
    };
    Ok(Some(Settings { backend, retention }))
}

fn age(setting: &'static str, text: Option<&str>) -> Result<Option<Duration>, ConfigError> {
    let reason = match text.map(humantime::parse_duration).transpose() {
        Ok(Some(age)) if age < HOUR => "must be at least 1h".to_owned(),
        Ok(age) => return Ok(age),
        Err(error) => error.to_string(),
    };
    Err(ConfigError::Invalid { setting, reason })
}

/// Returns the settings as lines of TOML. A URL may have a password, so only its host is named.
pub(super) fn describe(settings: Option<&Settings>) -> String {
    let Some(Settings { backend, retention }) = settings else {
        return "analytics-store = \"off\"\n".to_owned();
    };
    let store = match backend {
        Backend::Embedded => "analytics-store = \"embedded\"".to_owned(),
        Backend::OpenSearch(search) => {
            format!(
                "# analytics-store: {search}\nanalytics-index-prefix = {:?}",
                search.index_prefix()
            )
        }
    };
    let [rollups, logs] = [retention.rollups, retention.logs].map(|age| match age.as_secs() {
        seconds if seconds.is_multiple_of(86_400) => format!("{}d", seconds / 86_400),
        _ => humantime::format_duration(age).to_string(),
    });
    let size = match retention.bytes_max {
        u64::MAX => String::new(),
        bytes => format!("analytics-max-mib = {}\n", bytes >> 20),
    };
    format!(
        "{store}\nanalytics-retention = \"{rollups}\"\nanalytics-log-retention = \"{logs}\"\n{size}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn describe_file(text: &str) -> Result<String, String> {
        let raw: RawConfig = tidegate_input::parse_settings(text, &[]).unwrap();
        let settings = settings(&raw).map_err(|error| error.to_string())?;
        Ok(describe(settings.as_ref()))
    }

    #[test]
    fn one_setting_selects_a_search_engine_and_its_password_is_not_shown() {
        let shown = describe_file("analytics-store = 'https://user:hunter2@search:9200'").unwrap();
        assert!(shown.starts_with("# analytics-store: https://search:9200\n"));
        assert!(!shown.contains("hunter2") && !shown.contains("max-mib"));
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
