//! The state of a certificate, as clients, `doctor` and metrics report it.

use serde::Serialize;
use tidegate_certificate::{Chain, ChainProblem, certificates};
use tidegate_control_admin_core::AdminError;
use tidegate_control_distribution::edges::{ObjectStatus, object_status};
use tidegate_model::{
    ShardingTags,
    certificate::{CERTIFICATE_KIND, Source},
};
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_state::{EnvironmentId, StateReader, query};

use crate::{
    progress::Replacement,
    stored::{CertificateRef, Stored},
};

/// The first that applies to a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    Expired,
    /// It is revoked, and its replacement is not issued yet.
    Revoked,
    /// Its last order has failed.
    Failing,
    /// It is ordered for the first time, for a changed manifest, or on request.
    Ordering,
    /// Clients cannot verify its chain, or an edge rejects it.
    Invalid,
    Expiring,
    /// Only edges can read it, and they report its problems.
    External,
    Valid,
}

/// Its JSON form is the `status` of the resource. Times are Unix milliseconds.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Status {
    #[serde(skip)]
    pub environment: EnvironmentId,
    #[serde(skip)]
    pub name: String,
    #[serde(skip)]
    pub tags: ShardingTags,
    #[serde(skip)]
    pub id: String,
    #[serde(skip)]
    pub hosts: Vec<String>,
    /// ID of the API that it belongs to.
    #[serde(skip)]
    pub api: Option<String>,
    /// The reference to its chain, if edges read that from a secret provider.
    #[serde(skip)]
    pub secret: Option<String>,
    pub state: State,
    /// Whether it expires soon or has expired, whatever its state.
    #[serde(skip)]
    pub is_expiring: bool,
    /// The distinguished name of its issuer; `None` unless the chain was checked.
    pub issuer: Option<String>,
    /// The start of its validity.
    pub starts_ms: Option<u64>,
    /// The expiry of what edges serve.
    pub expires_ms: Option<u64>,
    /// The time of the next order or attempt.
    pub renews_ms: Option<u64>,
    /// Consecutive failures of its order.
    pub failures: u32,
    /// The cause of the last of them.
    pub error: Option<String>,
    /// Why an edge rejects it, or why clients may reject its chain.
    pub chain_problem: Option<String>,
}

impl Status {
    pub(crate) fn of(stored: Stored, now_ms: u64) -> Self {
        let encoded = stored
            .chain()
            .map(|(pem, _)| certificates(pem))
            .unwrap_or_default();
        let chain = Chain::parse(&encoded);
        let problem = chain.as_ref().and_then(|chain| chain.problem(None, now_ms));
        let issuer = chain.as_ref().map(Chain::issuer);
        Self {
            issuer,
            ..Self::new(stored, problem, now_ms)
        }
    }

    pub(crate) fn with_rejection(mut self, rejection: Option<String>) -> Self {
        if rejection.is_some()
            && matches!(self.state, State::Expiring | State::External | State::Valid)
        {
            self.state = State::Invalid;
        }
        self.chain_problem = rejection.or(self.chain_problem);
        self
    }

    fn new(stored: Stored, problem: Option<ChainProblem>, now_ms: u64) -> Self {
        let replacement = stored
            .progress
            .issued
            .as_ref()
            .and_then(|issued| issued.replacement);
        let expires_ms = stored.chain().map(|(_, validity)| validity.expires_ms);
        let is_expiring = stored.notices_ms().any(|time_ms| time_ms <= now_ms);
        let state = match &stored.spec.source {
            _ if expires_ms.is_some_and(|time_ms| time_ms <= now_ms) => State::Expired,
            _ if replacement == Some(Replacement::Revoked) => State::Revoked,
            Source::Acme(_) if stored.progress.failure.is_some() => State::Failing,
            Source::Acme(_) if stored.issued().is_none() || replacement.is_some() => {
                State::Ordering
            }
            _ if problem.is_some_and(ChainProblem::is_fatal) => State::Invalid,
            _ if is_expiring => State::Expiring,
            Source::Secret { .. } => State::External,
            Source::Acme(_) | Source::Uploaded { .. } => State::Valid,
        };
        Self {
            issuer: None,
            starts_ms: stored.chain().map(|(_, validity)| validity.starts_ms),
            renews_ms: stored
                .order_ms()
                .filter(|time_ms| *time_ms > 0 && state != State::Ordering),
            chain_problem: problem.map(|problem| problem.to_string()),
            failures: stored
                .progress
                .failure
                .as_ref()
                .map_or(0, |failure| failure.count),
            error: stored.progress.failure.map(|failure| failure.message),
            environment: stored.reference.environment,
            name: stored.name,
            id: stored.reference.id,
            hosts: stored.spec.hosts,
            api: stored.spec.api.as_ref().map(ToString::to_string),
            secret: match stored.spec.source {
                Source::Secret { chain, .. } => Some(chain),
                Source::Acme(_) | Source::Uploaded { .. } => None,
            },
            tags: ShardingTags::matching(stored.spec.tags, stored.spec.tag_match),
            state,
            is_expiring,
            expires_ms,
        }
    }
}

/// Returns the first of `edges` by name that rejects the current version of a certificate, with its cause.
pub(crate) fn rejection(
    state: &dyn StateReader,
    CertificateRef { environment, id }: &CertificateRef,
    edges: &[PeerEdge],
) -> Result<Option<String>, AdminError> {
    let Some(live) = query::live(state, environment, CERTIFICATE_KIND, id)? else {
        return Ok(None);
    };
    let causes =
        edges
            .iter()
            .filter_map(|edge| match object_status(edge, &live.value.object_hash) {
                ObjectStatus::Rejected(Some(nack)) if !nack.message.is_empty() => {
                    Some((&edge.edge_id, nack.message.as_str()))
                }
                ObjectStatus::Rejected(_) => Some((&edge.edge_id, "rejected among many objects")),
                ObjectStatus::Accepted | ObjectStatus::Pending => None,
            });
    Ok(causes
        .min()
        .map(|(edge, cause)| format!("edge {edge}: {cause}")))
}

pub(crate) fn chain_problem(pem: &str, now_ms: u64) -> Option<ChainProblem> {
    Chain::parse(&certificates(pem))?.problem(None, now_ms)
}

/// Returns the statuses of the certificates of all environments, without the cost of checking their chains.
pub fn statuses(state: &dyn StateReader, now_ms: u64) -> Result<Vec<Status>, AdminError> {
    read_all(state, &|stored| Status::new(stored, None, now_ms))
}

/// Like [`statuses`], with the problems of chains.
pub fn checked_statuses(state: &dyn StateReader, now_ms: u64) -> Result<Vec<Status>, AdminError> {
    read_all(state, &|stored| Status::of(stored, now_ms))
}

fn read_all(
    state: &dyn StateReader,
    status: &dyn Fn(Stored) -> Status,
) -> Result<Vec<Status>, AdminError> {
    let mut all = Vec::new();
    for reference in CertificateRef::all(state)? {
        all.extend(reference.read(state)?.map(status));
    }
    Ok(all)
}
