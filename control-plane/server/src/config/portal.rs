//! The settings of the developer portal.

use std::{net::SocketAddr, num::NonZeroU32};

use serde_json::json;
use tidegate_control_admin_portal::catalogue::PortalSettings;
use tidegate_model::parse_value;

use super::{error::ConfigError, raw::RawConfig};

/// Validated settings of the portal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Portal {
    /// Its own port.
    pub address: Option<SocketAddr>,
    pub settings: PortalSettings,
}

impl Portal {
    pub(super) fn validate(raw: &RawConfig) -> Result<Self, ConfigError> {
        let invalid = |reason| ConfigError::Invalid {
            setting: "portal-gateways",
            reason,
        };
        let text = raw.portal_gateways.as_deref().unwrap_or("[]");
        let gateways = parse_value("portal-gateways", text.as_bytes());
        let gateways = gateways.map_err(|violation| invalid(violation.to_string()))?;
        let portal = tidegate_model::portal::Portal::read(&json!({ "gateways": gateways }));
        let portal = portal.map_err(|violations| {
            let reasons: Vec<_> = violations.iter().map(ToString::to_string).collect();
            invalid(reasons.join("; "))
        })?;
        Ok(Self {
            address: raw.portal,
            settings: PortalSettings {
                gateways: portal.gateways.into(),
                rate_limit: NonZeroU32::new(raw.portal_rate_limit()),
            },
        })
    }
}
