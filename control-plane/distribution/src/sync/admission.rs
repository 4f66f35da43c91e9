//! Admission of an edge, from `Hello` to an open session: entitlement, registration of a new view,
//! and waiting until this node has caught up with the edge.

use std::{sync::Arc, time::Duration};

use tidegate_consensus::Consensus;
use tidegate_control_credentials::{AuthError, EdgeIdentity, keys::keysets};
use tidegate_model::TagSelector;
use tidegate_proto::{
    raft::v1::PeerEdge,
    sync::v1::{self as wire, Hello, Reject, Source},
};
use tidegate_state::{
    EnvironmentId, ReadError, Reply, Txn,
    op::{Op, RegisterView},
    query,
};
use tidegate_sync::{
    EntitlementError, granted,
    limits::{KEYSET_CHAIN_MAX, SOURCES_MAX, TAGS_MAX, shorten},
    node::{HelloError, SessionParams, ValidHello, check_hello},
    view_id,
};
use tidegate_telemetry::clock::now_ms;
use tidegate_view::{Keyset, SignedKeyset};
use tokio::{
    sync::{OwnedSemaphorePermit, watch},
    time::{Instant, timeout, timeout_at},
};
use tonic::Status;

use super::{
    service::{SyncParts, SyncState},
    view_limit::PER_EDGE_MAX,
};
use crate::views::LatestView;

/// How long an edge waits for a full transfer permit before it is sent to another node.
const TRANSFER_WAIT: Duration = Duration::from_secs(5);
/// The same when there is no other node, since reconnecting costs both sides more than waiting. An
/// edge gives up after 25 seconds without a message, some of which it may have spent connecting.
const TRANSFER_WAIT_STANDALONE: Duration = Duration::from_secs(15);

/// Why an edge is not admitted. The code and message go into `Reject`.
#[derive(Debug, thiserror::Error)]
pub(super) enum AdmissionError {
    #[error(transparent)]
    Hello(#[from] HelloError),
    #[error("the edge ID {claimed:?} does not match its certificate, which is for {certified:?}")]
    NameMismatch { claimed: String, certified: String },
    #[error("the token of this edge was for the environment {0:?}")]
    Environment(String),
    #[error("there is no environment {0:?}")]
    UnknownEnvironment(String),
    #[error(transparent)]
    Tags(#[from] EntitlementError),
    #[error("the edge holds revision {edge} of epoch {epoch}, this node has not reached it yet")]
    EdgeAhead { epoch: u64, edge: u64 },
    #[error("this edge created {PER_EDGE_MAX} new views within a day: its tags change too often")]
    TooManyViews,
    #[error("the view of this edge cannot be registered: {0}")]
    NotRegistered(String),
    #[error("timed out building the view of this edge")]
    ViewNotReady,
    #[error("this node has reached its limit of full view transfers; retry later")]
    Busy,
    #[error("this node has reached its limit of edges")]
    Full,
    #[error(transparent)]
    Identity(#[from] AuthError),
    #[error("{}", .0.message())]
    Closed(Status),
    #[error("the relay has the view {0:?}, but the tags of this edge select another")]
    ViewMismatch(String),
    #[error("cannot read the state of this node")]
    State(#[from] ReadError),
    #[error("this node cannot derive the key of encrypted properties")]
    PropertyKey(#[from] tidegate_view::SignError),
    #[error("a stored keyset is malformed")]
    Keyset(#[from] tidegate_view::Malformed),
}

impl AdmissionError {
    /// Returns whether retrying cannot help, on any node.
    fn needs_operator(&self) -> bool {
        matches!(
            self,
            Self::Hello(_)
                | Self::NameMismatch { .. }
                | Self::Environment(_)
                | Self::UnknownEnvironment(_)
                | Self::Tags(_)
                | Self::TooManyViews
        )
    }

    pub(super) fn code(&self) -> &'static str {
        match self {
            Self::Hello(rejection) => rejection.code(),
            Self::NameMismatch { .. } => "BAD_NAME",
            Self::Environment(_) => "BAD_ENVIRONMENT",
            Self::UnknownEnvironment(_) => "UNKNOWN_ENVIRONMENT",
            Self::Tags(_) => "BAD_TAGS",
            Self::EdgeAhead { .. } => "EDGE_AHEAD",
            Self::Busy => "BUSY",
            Self::Full => "FULL",
            Self::Identity(_) | Self::Closed(_) => "IDENTITY",
            Self::ViewMismatch(_) => "OTHER_VIEW",
            Self::TooManyViews => "TOO_MANY_VIEWS",
            Self::NotRegistered(_)
            | Self::ViewNotReady
            | Self::State(_)
            | Self::PropertyKey(_)
            | Self::Keyset(_) => "UNAVAILABLE",
        }
    }
}

/// An admitted edge.
#[derive(Debug)]
pub(super) struct Admitted {
    pub(super) hello: ValidHello,
    pub(super) view_id: String,
    pub(super) newest: LatestView,
    pub(super) params: SessionParams,
    /// Changes when a keyset is added after the initial ones.
    pub(super) keysets: watch::Receiver<u64>,
    pub(super) keyset_version: u64,
    /// Whether the edge gets tagged objects only because the feature level has not been raised yet.
    pub(super) awaits_level: bool,
}

/// Admits or rejects an edge, within the admission timeout.
///
/// An edge that is rejected for its own settings is listed with the reason.
pub(super) async fn admit(
    shared: &SyncState,
    identity: &EdgeIdentity,
    hello: Hello,
) -> Result<Admitted, AdmissionError> {
    let listed = PeerEdge {
        edge_id: identity.name.clone(),
        environment: identity.environment.to_string(),
        region: shorten(&hello.region),
        tags: hello
            .tags
            .iter()
            .take(TAGS_MAX)
            .map(|tag| shorten(tag))
            .collect(),
        version: shorten(&hello.version),
        ..PeerEdge::default()
    };
    let admitted = try_admit(shared, identity, hello).await;
    if let Err(rejection) = &admitted
        && rejection.needs_operator()
    {
        let mut reason = format!("{}: {rejection}", rejection.code());
        if matches!(
            rejection,
            AdmissionError::Tags(EntitlementError::NothingAllowed)
        ) {
            reason = format!("{reason}, only {}", identity.allowed_tags.join(","));
        }
        shared.parts.edges.reject(listed, reason);
    }
    admitted
}

async fn try_admit(
    shared: &SyncState,
    identity: &EdgeIdentity,
    hello: Hello,
) -> Result<Admitted, AdmissionError> {
    let parts = &shared.parts;
    let deadline = Instant::now() + parts.settings.admission;
    let hello = verify_hello(check_hello(hello)?, identity)?;
    let state = parts.consensus.state();
    let wanted = granted(&hello.tags, &identity.allowed_tags)?.untagged_only(hello.untagged_only);
    let selector = wanted.clone().at_level(query::feature_level(&state)?);
    let view_id = view_id(&hello.environment, &selector);
    // From here on, use the granted tags instead of the requested ones: other components derive the
    // edge's entitlement from them.
    let hello = ValidHello {
        tags: selector.to_list(),
        untagged_only: wanted.is_untagged_only(),
        ..hello
    };
    let environment_id = EnvironmentId::unchecked(&hello.environment);
    let environment = query::environment(&state, &environment_id)?
        .ok_or_else(|| AdmissionError::UnknownEnvironment(hello.environment.clone()))?;
    // A view that is already registered only has to be built here, as after every restart of this
    // node.
    if !parts.views.has(&view_id) && query::view(&state, &view_id)?.is_none() {
        register_within_limit(
            shared,
            &hello.edge_id,
            &environment_id,
            &view_id,
            &selector,
            deadline,
        )
        .await?;
    }
    wait_for_view(parts, &view_id, deadline).await?;
    let epoch = query::cluster(&state)?.map_or(0, |cluster| cluster.value.epoch);
    catch_up_with_edge(parts, &hello, epoch, deadline).await?;
    let newest = parts.views.watch(&view_id);
    let mut newest = newest.ok_or(AdmissionError::ViewNotReady)?;
    // Read before the keysets, so that they include the key that signed it.
    let first = newest.borrow_and_update().clone();
    let known = hello.keysets_known_in(epoch);
    let keysets_added = parts.views.keysets();
    let (keysets, keyset_version) = keysets_after(&parts.consensus, known)?;
    let stream_id = uuid::Uuid::new_v4();
    let params = SessionParams {
        stream_id: stream_id.to_string(),
        view_id: view_id.clone(),
        held: hello.held_of(&view_id),
        newest: first,
        keysets,
        api_key_pepper: environment.value.api_key_pepper,
        property_key: bytes::Bytes::copy_from_slice(&parts.property_keys.secret(&environment_id)?),
        sources: sources(&parts.consensus)?,
        beat_ms: parts.settings.beat_ms,
        seed: stream_id.as_u64_pair().0,
    };
    Ok(Admitted {
        hello,
        view_id,
        newest,
        params,
        keysets: keysets_added,
        keyset_version,
        awaits_level: selector != wanted,
    })
}

/// Registers a view. Only a success counts towards the edge's limit.
async fn register_within_limit(
    shared: &SyncState,
    edge_id: &str,
    environment: &EnvironmentId,
    view_id: &str,
    selector: &TagSelector,
    deadline: Instant,
) -> Result<(), AdmissionError> {
    let consensus = &shared.parts.consensus;
    let now = Instant::now();
    if !shared.view_limiter.try_acquire(edge_id, now) {
        return Err(AdmissionError::TooManyViews);
    }
    let registered = register(consensus, environment, view_id, selector, deadline).await;
    if registered.is_err() {
        shared.view_limiter.release(edge_id, now);
    }
    registered
}

/// Checks `hello` against the edge's identity, whose region takes precedence.
fn verify_hello(hello: ValidHello, identity: &EdgeIdentity) -> Result<ValidHello, AdmissionError> {
    if hello.edge_id != identity.name {
        return Err(AdmissionError::NameMismatch {
            claimed: hello.edge_id,
            certified: identity.name.clone(),
        });
    }
    if hello.environment != identity.environment {
        return Err(AdmissionError::Environment(
            identity.environment.to_string(),
        ));
    }
    let region = match identity.region.as_str() {
        "" => hello.region,
        region => region.to_owned(),
    };
    Ok(ValidHello { region, ..hello })
}

/// Waits for a permit if the edge needs a full view. All other transfers are small.
pub(super) async fn acquire_transfer_permit(
    shared: &SyncState,
    params: &SessionParams,
) -> Result<Option<OwnedSemaphorePermit>, AdmissionError> {
    let newest = params.newest.as_ref();
    if params.held.is_some() || newest.is_none_or(|newest| newest.tree.is_empty()) {
        return Ok(None);
    }
    let wait = if other_nodes(shared.parts.consensus.status()).is_empty() {
        TRANSFER_WAIT_STANDALONE
    } else {
        TRANSFER_WAIT
    };
    let permit = Arc::clone(&shared.full_transfers).acquire_owned();
    match timeout(wait, permit).await {
        Ok(Ok(permit)) => Ok(Some(permit)),
        Ok(Err(_)) | Err(_) => Err(AdmissionError::Busy),
    }
}

async fn register(
    consensus: &Consensus,
    environment: &EnvironmentId,
    view_id: &str,
    selector: &TagSelector,
    deadline: Instant,
) -> Result<(), AdmissionError> {
    let op = RegisterView {
        environment: environment.to_owned(),
        view_id: view_id.to_owned(),
        inclusions: selector.inclusions().iter().cloned().collect(),
        exclusions: selector.exclusions().iter().cloned().collect(),
        is_untagged_only: selector.is_untagged_only(),
    };
    let txn = Txn {
        // Registering twice is allowed, and a removed view may come back: never the same key.
        idempotency_key: uuid::Uuid::new_v4().to_string(),
        actor: "sync".to_owned(),
        time_ms: now_ms(),
        ops: vec![Op::from(op)],
        ..Txn::default()
    };
    let timeout = deadline
        .saturating_duration_since(Instant::now())
        .max(Duration::from_millis(1));
    match consensus.propose(txn, timeout).await {
        Ok(Reply::Done { .. }) => Ok(()),
        Ok(Reply::Rejected { message, .. }) => Err(AdmissionError::NotRegistered(message)),
        Ok(Reply::Conflict { .. }) => Err(AdmissionError::NotRegistered("conflict".to_owned())),
        Err(error) => Err(AdmissionError::NotRegistered(error.to_string())),
    }
}

async fn wait_for_view(
    parts: &SyncParts,
    view_id: &str,
    deadline: Instant,
) -> Result<(), AdmissionError> {
    let mut built_index = parts.views.built_index();
    let waited = timeout_at(
        deadline,
        built_index.wait_for(|_index| parts.views.has(view_id)),
    )
    .await;
    match waited {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(_)) | Err(_) => Err(AdmissionError::ViewNotReady),
    }
}

/// Waits for this node to catch up with an edge that comes from a more advanced node. The edge's
/// revision was committed, so this node reaches it unless it is partitioned, in which case the edge
/// should go elsewhere.
async fn catch_up_with_edge(
    parts: &SyncParts,
    hello: &ValidHello,
    epoch: u64,
    deadline: Instant,
) -> Result<(), AdmissionError> {
    let Some(held) = hello.held else {
        return Ok(());
    };
    let ahead = || AdmissionError::EdgeAhead {
        epoch: held.epoch,
        edge: held.revision,
    };
    if held.epoch < epoch {
        // Disaster recovery restarted the revisions.
        return Ok(());
    }
    if held.epoch > epoch {
        return Err(ahead());
    }
    let mut built_index = parts.views.built_index();
    match timeout_at(
        deadline,
        built_index.wait_for(|index| *index >= held.revision),
    )
    .await
    {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(_)) | Err(_) => Err(ahead()),
    }
}

/// Returns the keysets from `version` to the latest, oldest first, and the latest version.
pub(super) fn keysets_after(
    consensus: &Consensus,
    version: u64,
) -> Result<(Vec<wire::SignedKeyset>, u64), AdmissionError> {
    let state = consensus.state();
    let records = keysets(&state, version)?;
    let newest = records.last().map_or(version, |newest| newest.version);
    let chain = records
        .iter()
        .map(|record| SignedKeyset::decode(&record.bytes));
    let chain = chain.collect::<Result<Vec<_>, _>>()?;
    let needed = match query::keyset(&state, 1)? {
        // A new edge knows only the roots of the first keyset, and one that was offline for long
        // does not need every keyset either.
        Some(first) if version == 0 || chain.len() > KEYSET_CHAIN_MAX => {
            let first = SignedKeyset::decode(&first.bytes)?;
            Keyset::decode(&first.keyset)?.pin().required_suffix(&chain)
        }
        _ => &chain[..],
    };
    let keysets = needed.iter().map(tidegate_sync::keyset_to_wire);
    Ok((keysets.collect(), newest))
}

/// Returns all nodes with their regions, so that an edge can pick a nearby one.
fn sources(consensus: &Consensus) -> Result<Vec<Source>, ReadError> {
    let records = query::nodes(&consensus.state())?;
    let members = consensus.status().members.into_iter();
    let sources = members.take(SOURCES_MAX).map(|member| {
        let record = records.iter().find(|record| record.id == member.id);
        Source {
            url: format!("https://{}", member.grpc_address),
            region: record.map_or_else(String::new, |record| record.region.clone()),
        }
    });
    Ok(sources.collect())
}

/// Builds the `Reject` message for an edge.
pub(super) fn reject(consensus: &Consensus, rejection: &AdmissionError) -> Reject {
    Reject {
        code: rejection.code().to_owned(),
        detail: rejection.to_string(),
        addresses: other_nodes(consensus.status()),
    }
}

/// Returns the URLs of the other nodes.
pub(super) fn other_nodes(status: tidegate_consensus::Status) -> Vec<String> {
    let own = status.node_id;
    let others = status.members.into_iter().filter(|member| member.id != own);
    others
        .map(|member| format!("https://{}", member.grpc_address))
        .collect()
}

/// Helpers for logs and tests.
impl Admitted {
    pub(super) fn edge_id(&self) -> Arc<str> {
        Arc::from(self.hello.edge_id.as_str())
    }
}

#[cfg(test)]
mod tests {
    use tidegate_consensus::{Member, Status};

    use super::other_nodes;

    #[test]
    fn lists_other_nodes() {
        let member = |id| Member {
            id,
            raft_address: format!("node-{id}:7401"),
            grpc_address: format!("node-{id}:7400"),
        };
        let status = Status {
            node_id: 2,
            members: (1..4).map(member).collect(),
            ..Status::default()
        };
        let others = ["https://node-1:7400", "https://node-3:7400"];
        assert_eq!(other_nodes(status), others);
    }
}
