//! The settings of the mail server and of webhook notifiers.

use tidegate_control_notify::{Settings, Smtp};
use tidegate_input::read_text;
use tidegate_net::InvalidNetwork;

use super::{error::ConfigError, raw::RawConfig};

pub(super) fn settings(raw: &RawConfig) -> Result<Settings, ConfigError> {
    let networks = raw
        .webhook_allowed_networks
        .as_deref()
        .unwrap_or_default()
        .parse();
    Ok(Settings {
        smtp: raw
            .smtp_url
            .as_deref()
            .filter(|url| !url.is_empty())
            .map(|url| smtp(url, raw))
            .transpose()?,
        networks: networks.map_err(|error: InvalidNetwork| ConfigError::Invalid {
            setting: "webhook-allowed-networks",
            reason: error.to_string(),
        })?,
    })
}

fn smtp(url: &str, raw: &RawConfig) -> Result<Smtp, ConfigError> {
    let from = raw.smtp_from.as_deref().ok_or(ConfigError::Missing {
        setting: "smtp-from",
        reason: "with smtp-url",
    })?;
    let authorities = raw.smtp_ca_file.as_deref().map(read_text).transpose()?;
    Smtp::new(url, from, authorities).map_err(|error| ConfigError::Invalid {
        setting: error.setting,
        reason: error.to_string(),
    })
}
