//! The settings of the developer portal.

use std::{net::SocketAddr, num::NonZeroU32};

use serde_json::json;
use tidegate_control_admin_portal::catalogue::PortalSettings;
use tidegate_model::parse_value;

use super::{error::ConfigError, raw::RawConfig};

/// Default anonymous calls per second from one address.
const RATE_LIMIT: u32 = 100;

/// Validated settings of the portal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Portal {
    /// Its own port.
    pub address: Option<SocketAddr>,
    pub settings: PortalSettings,
    /// As the operator wrote them.
    gateways: Option<String>,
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
                rate_limit: NonZeroU32::new(raw.portal_rate_limit.unwrap_or(RATE_LIMIT)),
            },
            gateways: raw.portal_gateways.clone(),
        })
    }

    /// Returns these settings as lines of TOML.
    pub(super) fn describe(&self) -> String {
        let address = self
            .address
            .map(|address| format!("portal = \"{address}\"\n"));
        let gateways = self.gateways.as_ref();
        // A JSON string is a TOML string.
        let gateways = gateways.map(|text| format!("portal-gateways = {}\n", json!(text)));
        let calls = self.settings.rate_limit.map_or(0, NonZeroU32::get);
        let limit = format!("portal-rate-limit = {calls}\n");
        address.into_iter().chain(gateways).chain([limit]).collect()
    }
}
