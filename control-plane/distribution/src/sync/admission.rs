//! From `Hello` to an open session: entitlement, registration of a new view, and waiting until
//! this node is at least as far as the edge.

use std::{sync::Arc, time::Duration};

use tidegate_consensus::Consensus;
use tidegate_control_auth::{AuthError, EdgeIdentity, keys::keysets};
use tidegate_model::TagSelector;
use tidegate_proto::{
    raft::v1::PeerEdge,
    sync::v1::{self as wire, Hello, Reject, Source},
};
use tidegate_state::{
    ReadError, Reply, Txn,
    op::{Op, RegisterView},
    query,
};
use tidegate_sync::{
    TagsRefused, granted,
    limits::{KEYSET_CHAIN_MAX, SOURCES_MAX, TAGS_MAX, shorten},
    node::{HelloRefused, Opening, ValidHello, check_hello},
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
    new_views::PER_EDGE_MAX,
    service::{Shared, SyncParts},
};
use crate::views::Newest;

/// How long an edge waits here for its whole view before it is sent elsewhere.
const TURN_WAIT: Duration = Duration::from_secs(5);
/// The same if there is no other node: reconnecting costs both sides more than waiting. An edge that hears nothing gives up
/// after 25 seconds, some of which it may have needed to connect.
const TURN_WAIT_ALONE: Duration = Duration::from_secs(15);

/// Why an edge is not taken; `code` and text go into `Reject`.
#[derive(Debug, thiserror::Error)]
pub(super) enum Refused {
    #[error(transparent)]
    Hello(#[from] HelloRefused),
    #[error("the edge calls itself {said:?}, its certificate says {joined:?}")]
    Name { said: String, joined: String },
    #[error("the token of this edge was for the environment {0:?}")]
    Environment(String),
    #[error("there is no environment {0:?}")]
    UnknownEnvironment(String),
    #[error(transparent)]
    Tags(#[from] TagsRefused),
    #[error("the edge holds revision {edge} of epoch {epoch}, this node has not reached it yet")]
    EdgeAhead { epoch: u64, edge: u64 },
    #[error("this edge had {PER_EDGE_MAX} new views made within a day: its tags change too often")]
    NewViews,
    #[error("the view of this edge cannot be registered: {0}")]
    NotRegistered(String),
    #[error("the view of this edge is not grown in time")]
    NotGrown,
    #[error(
        "this node gives as many edges their whole view as it can; it is this edge's turn later"
    )]
    Busy,
    #[error("this node serves all the edges it can")]
    Full,
    #[error(transparent)]
    Identity(#[from] AuthError),
    #[error("{}", .0.message())]
    Ended(Status),
    #[error("the relay has the view {0:?}, and the tags of this edge give it another")]
    OtherView(String),
    #[error("the state of this node cannot be read")]
    State(#[from] ReadError),
    #[error("this node cannot derive the key of encrypted properties")]
    PropertyKey(#[from] tidegate_view::SignError),
    #[error("a stored keyset is malformed")]
    Keyset(#[from] tidegate_view::Malformed),
}

impl Refused {
    /// True if retrying cannot help, on any node.
    fn needs_operator(&self) -> bool {
        matches!(
            self,
            Self::Hello(_)
                | Self::Name { .. }
                | Self::Environment(_)
                | Self::UnknownEnvironment(_)
                | Self::Tags(_)
                | Self::NewViews
        )
    }

    pub(super) fn code(&self) -> &'static str {
        match self {
            Self::Hello(refused) => refused.code(),
            Self::Name { .. } => "BAD_NAME",
            Self::Environment(_) => "BAD_ENVIRONMENT",
            Self::UnknownEnvironment(_) => "UNKNOWN_ENVIRONMENT",
            Self::Tags(_) => "BAD_TAGS",
            Self::EdgeAhead { .. } => "EDGE_AHEAD",
            Self::Busy => "BUSY",
            Self::Full => "FULL",
            Self::Identity(_) | Self::Ended(_) => "IDENTITY",
            Self::OtherView(_) => "OTHER_VIEW",
            Self::NewViews => "TOO_MANY_VIEWS",
            Self::NotRegistered(_)
            | Self::NotGrown
            | Self::State(_)
            | Self::PropertyKey(_)
            | Self::Keyset(_) => "UNAVAILABLE",
        }
    }
}

/// An edge that may be served.
#[derive(Debug)]
pub(super) struct Admitted {
    pub(super) hello: ValidHello,
    pub(super) view_id: String,
    pub(super) newest: Newest,
    pub(super) opening: Opening,
    /// Changes when a keyset is added after those of the opening.
    pub(super) keysets: watch::Receiver<u64>,
    pub(super) keyset_version: u64,
}

/// Admits an edge, or says why not. Takes at most the admission time of the settings.
///
/// An edge that is rejected for its own settings is listed with the reason.
pub(super) async fn admit(
    shared: &Shared,
    identity: &EdgeIdentity,
    hello: Hello,
) -> Result<Admitted, Refused> {
    let listed = PeerEdge {
        edge_id: identity.name.clone(),
        environment: identity.environment.clone(),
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
    if let Err(refused) = &admitted
        && refused.needs_operator()
    {
        let mut reason = format!("{}: {refused}", refused.code());
        if matches!(refused, Refused::Tags(TagsRefused::NothingAllowed)) {
            reason = format!("{reason}, only {}", identity.allowed_tags.join(","));
        }
        shared.parts.edges.reject(listed, reason);
    }
    admitted
}

async fn try_admit(
    shared: &Shared,
    identity: &EdgeIdentity,
    hello: Hello,
) -> Result<Admitted, Refused> {
    let parts = &shared.parts;
    let deadline = Instant::now() + parts.settings.admission;
    let hello = vouched(check_hello(hello)?, identity)?;
    let selector = granted(&hello.tags, &identity.allowed_tags)?;
    let view_id = view_id(&hello.environment, &selector);
    // From here on the edge has the tags it was granted, whatever it asked for: by them others decide what it may see.
    let hello = ValidHello {
        tags: selector.to_list(),
        ..hello
    };
    let state = parts.consensus.state();
    let environment = query::environment(&state, &hello.environment)?
        .ok_or_else(|| Refused::UnknownEnvironment(hello.environment.clone()))?;
    // One that is registered only has to grow here, as after every start of this node.
    if !parts.views.has(&view_id) && query::view(&state, &view_id)?.is_none() {
        let now = Instant::now();
        if !shared.new_views.count(&hello.edge_id, now) {
            return Err(Refused::NewViews);
        }
        let registered = register(
            &parts.consensus,
            &hello.environment,
            &view_id,
            &selector,
            deadline,
        )
        .await;
        if registered.is_err() {
            shared.new_views.take_back(&hello.edge_id, now);
        }
        registered?;
    }
    wait_until_grown(parts, &view_id, deadline).await?;
    let epoch = query::cluster(&state)?.map_or(0, |cluster| cluster.value.epoch);
    wait_for_edge(parts, &hello, epoch, deadline).await?;
    let newest = parts.views.watch(&view_id);
    let mut newest = newest.ok_or(Refused::NotGrown)?;
    // Before the keysets are read: they must hold the key that signed it.
    let first = newest.borrow_and_update().clone();
    let known = hello.keysets_known_in(epoch);
    let keysets_added = parts.views.keysets();
    let (keysets, keyset_version) = keysets_after(&parts.consensus, known)?;
    let stream_id = uuid::Uuid::new_v4();
    let opening = Opening {
        stream_id: stream_id.to_string(),
        view_id: view_id.clone(),
        held: hello.held_of(&view_id),
        newest: first,
        keysets,
        api_key_pepper: environment.value.api_key_pepper,
        property_key: bytes::Bytes::copy_from_slice(
            &parts.property_keys.secret(&hello.environment)?,
        ),
        sources: sources(&parts.consensus)?,
        beat_ms: parts.settings.beat_ms,
        seed: stream_id.as_u64_pair().0,
    };
    Ok(Admitted {
        hello,
        view_id,
        newest,
        opening,
        keysets: keysets_added,
        keyset_version,
    })
}

/// What an edge says of itself, where its token left it a choice.
fn vouched(hello: ValidHello, identity: &EdgeIdentity) -> Result<ValidHello, Refused> {
    if hello.edge_id != identity.name {
        return Err(Refused::Name {
            said: hello.edge_id,
            joined: identity.name.clone(),
        });
    }
    if hello.environment != identity.environment {
        return Err(Refused::Environment(identity.environment.clone()));
    }
    let region = match identity.region.as_str() {
        "" => hello.region,
        region => region.to_owned(),
    };
    Ok(ValidHello { region, ..hello })
}

/// Waits for a turn if the edge needs a whole view; everything else it gets is small.
pub(super) async fn wait_for_turn(
    shared: &Shared,
    opening: &Opening,
) -> Result<Option<OwnedSemaphorePermit>, Refused> {
    let newest = opening.newest.as_ref();
    if opening.held.is_some() || newest.is_none_or(|newest| newest.tree.is_empty()) {
        return Ok(None);
    }
    let patience = match other_nodes(shared.parts.consensus.status()).is_empty() {
        true => TURN_WAIT_ALONE,
        false => TURN_WAIT,
    };
    let turn = Arc::clone(&shared.full_transfers).acquire_owned();
    match timeout(patience, turn).await {
        Ok(Ok(turn)) => Ok(Some(turn)),
        Ok(Err(_)) | Err(_) => Err(Refused::Busy),
    }
}

async fn register(
    consensus: &Consensus,
    environment: &str,
    view_id: &str,
    selector: &TagSelector,
    deadline: Instant,
) -> Result<(), Refused> {
    let op = RegisterView {
        environment: environment.to_owned(),
        view_id: view_id.to_owned(),
        inclusions: selector.inclusions().iter().cloned().collect(),
        exclusions: selector.exclusions().iter().cloned().collect(),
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
        Ok(Reply::Rejected { message, .. }) => Err(Refused::NotRegistered(message)),
        Ok(Reply::Conflict { .. }) => Err(Refused::NotRegistered("conflict".to_owned())),
        Err(error) => Err(Refused::NotRegistered(error.to_string())),
    }
}

async fn wait_until_grown(
    parts: &SyncParts,
    view_id: &str,
    deadline: Instant,
) -> Result<(), Refused> {
    let mut grown = parts.views.grown();
    let waited = timeout_at(deadline, grown.wait_for(|_index| parts.views.has(view_id))).await;
    match waited {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(_)) | Err(_) => Err(Refused::NotGrown),
    }
}

/// An edge may come from a node that is further. What it holds was committed, so this node gets
/// there unless it is cut off; then the edge is better served elsewhere.
async fn wait_for_edge(
    parts: &SyncParts,
    hello: &ValidHello,
    epoch: u64,
    deadline: Instant,
) -> Result<(), Refused> {
    let Some(held) = hello.held else {
        return Ok(());
    };
    let ahead = || Refused::EdgeAhead {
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
    let mut grown = parts.views.grown();
    match timeout_at(deadline, grown.wait_for(|index| *index >= held.revision)).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(_)) | Err(_) => Err(ahead()),
    }
}

/// Keysets that lead an edge from `version` to the newest one, oldest first, and the version they lead to.
pub(super) fn keysets_after(
    consensus: &Consensus,
    version: u64,
) -> Result<(Vec<wire::SignedKeyset>, u64), Refused> {
    let state = consensus.state();
    let records = keysets(&state, version)?;
    let newest = records.last().map_or(version, |newest| newest.version);
    let chain = records
        .iter()
        .map(|record| SignedKeyset::decode(&record.bytes));
    let chain = chain.collect::<Result<Vec<_>, _>>()?;
    let needed = match query::keyset(&state, 1)? {
        // A newcomer knows the roots of the first one only, and whoever was away for long need not see all of them either.
        Some(first) if version == 0 || chain.len() > KEYSET_CHAIN_MAX => {
            let first = SignedKeyset::decode(&first.bytes)?;
            Keyset::decode(&first.keyset)?.pin().needed(&chain)
        }
        _ => &chain[..],
    };
    let keysets = needed.iter().map(tidegate_sync::keyset_to_wire);
    Ok((keysets.collect(), newest))
}

/// All nodes with their regions, so that an edge finds a near one.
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

/// What an edge that is not taken is told.
pub(super) fn reject(consensus: &Consensus, refused: &Refused) -> Reject {
    Reject {
        code: refused.code().to_owned(),
        detail: refused.to_string(),
        addresses: other_nodes(consensus.status()),
    }
}

/// Other nodes an edge may use, as URLs.
pub(super) fn other_nodes(status: tidegate_consensus::Status) -> Vec<String> {
    let own = status.node_id;
    let others = status.members.into_iter().filter(|member| member.id != own);
    others
        .map(|member| format!("https://{}", member.grpc_address))
        .collect()
}

/// Shared by tests and logs: names an admitted edge.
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
    fn an_edge_is_sent_to_the_other_nodes() {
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
