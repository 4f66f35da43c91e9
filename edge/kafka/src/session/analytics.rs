//! Counts a connection for analytics, once: when it has reached a broker, or has closed before.

use tidegate_edge_core::{
    analytics::{Counted, Dimensions, Outcome},
    clock::now_ms,
};
use tidegate_model::api::NATIVE_KAFKA;

use super::server::Server;
use crate::{routes::KafkaApi, sessions::KafkaSession};

impl Server {
    /// `error_key` tells why the connection has closed without reaching a broker.
    pub(super) fn count(
        &self,
        api: &KafkaApi,
        session: Option<&KafkaSession>,
        error_key: Option<&str>,
    ) -> Option<Counted> {
        let recorder = self.analytics.as_ref().filter(|_| self.is_logged(api))?;
        let plan = session.and_then(|session| session.plan.as_deref());
        let application = session.and_then(|session| session.application.as_deref());
        let dimensions = Dimensions {
            api: api.id.as_str(),
            entrypoint: NATIVE_KAFKA,
            plan: plan.unwrap_or_default(),
            application: application.unwrap_or_default(),
            error_key: error_key.unwrap_or_default(),
            ..Dimensions::default()
        };
        let outcome = Outcome {
            is_error: error_key.is_some(),
            latency: None,
        };
        Some(recorder.count(&dimensions, outcome, now_ms()))
    }
}
