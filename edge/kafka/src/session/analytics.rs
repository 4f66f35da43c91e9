//! Counts a connection for analytics, once: when it has reached a broker, or has closed before.

use tidegate_edge_core::{
    analytics::{Counted, Dimensions},
    clock::now_ms,
    outcome::Outcome,
};
use tidegate_model::api::NATIVE_KAFKA;

use super::server::Server;
use crate::{close_reason::CloseReason, routes::KafkaApi, sessions::KafkaSession};

impl Server {
    /// `close_reason` is present if the connection has closed without reaching a broker.
    pub(super) fn count(
        &self,
        api: &KafkaApi,
        session: Option<&KafkaSession>,
        close_reason: Option<CloseReason>,
    ) -> Option<Counted> {
        let recorder = self.analytics.as_ref().filter(|_| self.is_logged(api))?;
        let plan = session.and_then(|session| session.plan.as_deref());
        let application = session.and_then(|session| session.application.as_deref());
        let error_key = close_reason.and_then(CloseReason::error_key);
        let dimensions = Dimensions {
            api: api.id.as_str(),
            entrypoint: NATIVE_KAFKA,
            plan: plan.unwrap_or_default(),
            application: application.unwrap_or_default(),
            error_key: error_key.as_deref().unwrap_or_default(),
            ..Dimensions::default()
        };
        let outcome = close_reason.map_or(Outcome::Success, CloseReason::outcome);
        Some(recorder.count(&dimensions, outcome, None, now_ms()))
    }
}
