//! Ejects the endpoints of one group whose calls fail.

use std::sync::Arc;

use parking_lot::Mutex;
use tidegate_edge_core::{clock::now_ms, endpoint::CompiledGroup};
use tidegate_model::{ApiId, api::Ejection};

use super::{blueprint::HttpEndpointFactory, compiled::CompiledEndpoint};

#[derive(Debug)]
pub(crate) struct Ejector {
    pub(super) api: ApiId,
    pub(super) rule: Ejection,
    /// All groups of the API, and the position of its own.
    pub(super) groups: Arc<[CompiledGroup<HttpEndpointFactory>]>,
    pub(super) position: usize,
    /// The positions of the groups in the traffic split.
    pub(super) split: Vec<usize>,
    /// Serialises the ejections of the API, so that their limits hold.
    pub(super) lock: Arc<Mutex<()>>,
}

impl Ejector {
    /// Records a call, with the cause of its failure if it has failed.
    pub(crate) fn record(&self, endpoint: &CompiledEndpoint, failure: Option<&'static str>) {
        let now_ms = now_ms();
        let is_due = endpoint
            .outlier
            .record(failure.is_some(), &self.rule, now_ms);
        let Some(cause) = failure.filter(|_| is_due) else {
            return;
        };
        let group = &self.groups[self.position];
        let mut members = group.endpoints();
        // The other groups of the split take over from a single endpoint, such as a canary.
        if members.len() == 1 && self.split.contains(&self.position) {
            members = self
                .split
                .iter()
                .flat_map(|position| self.groups[*position].endpoints())
                .collect();
        }
        let _serialised = self.lock.lock();
        let outliers = members.iter().map(|member| &member.outlier);
        if let Some(duration_ms) = endpoint.outlier.eject(outliers, &self.rule, cause, now_ms) {
            let (api, group, endpoint) = (self.api.as_str(), group.name(), &*endpoint.name);
            tracing::warn!(api, group, endpoint, duration_ms, cause, "endpoint ejected");
        }
    }
}
