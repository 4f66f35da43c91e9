//! Records edge rejections on their deployments, once per edge and object content. A missing secret is temporary, so
//! another reason replaces it.

use std::{
    collections::{HashSet, VecDeque},
    sync::Arc,
    time::Duration,
};

use tidegate_consensus::Consensus;
use tidegate_model::{ObjectKind, SECRET_PENDING, SECRET_UNAVAILABLE};
use tidegate_state::{
    AssetKind, DeploymentRecord, EnvironmentId, ReadError, Txn,
    op::{Op, RecordRejection},
    query,
};
use tidegate_sync::{
    node::{RejectedObject, Report},
    waves::replaced_kind,
};
use tidegate_telemetry::{clock::now_ms, tasks::Tasks};
use tidegate_view::Hash;
use tokio::sync::mpsc;

use super::fallback;
use crate::views::LatestView;

/// Maximum number of queued rejections. Further ones are dropped; the directory still shows them.
const QUEUE_MAX: usize = 1024;
/// Maximum number of recorded (edge, content) pairs cached by this node. The state has the rest.
const CACHED_MAX: usize = 16_384;
/// Number of deployments searched for the rejected content.
const DEPLOYMENTS_SEARCHED: usize = 32;
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug)]
struct Rejection {
    edge_id: Arc<str>,
    environment: EnvironmentId,
    /// Key of the deployment history: an API ID, or an asset's owner key.
    owner: String,
    object: RejectedObject,
    /// Whether the edge's view currently has exactly this content.
    is_live: bool,
}

impl Rejection {
    fn lacks_secret(&self) -> bool {
        self.object.code == SECRET_UNAVAILABLE
    }

    /// Identifies what is recorded only once for an edge.
    fn key(&self) -> Hash {
        if self.lacks_secret() {
            blake3::keyed_hash(&self.object.object_hash, SECRET_UNAVAILABLE.as_bytes()).into()
        } else {
            self.object.object_hash
        }
    }
}

/// Collects rejections from all streams of this node.
#[derive(Debug, Clone)]
pub(super) struct RejectionRecorder {
    queue: mpsc::Sender<Rejection>,
}

/// Rejection recorder of one stream.
#[derive(Debug)]
pub(super) struct EdgeRejections {
    edge_id: Arc<str>,
    environment: EnvironmentId,
    queue: mpsc::Sender<Rejection>,
}

impl RejectionRecorder {
    pub(super) fn start(consensus: Consensus, tasks: &Tasks) -> Self {
        let (queue, rejections) = mpsc::channel(QUEUE_MAX);
        tasks.spawn("sync rejections", record_all(consensus, rejections));
        Self { queue }
    }

    pub(super) fn for_edge(
        &self,
        edge_id: &Arc<str>,
        environment: &EnvironmentId,
    ) -> EdgeRejections {
        EdgeRejections {
            edge_id: Arc::clone(edge_id),
            environment: environment.clone(),
            queue: self.queue.clone(),
        }
    }
}

impl EdgeRejections {
    /// Queues the rejections in a report, ignoring pending objects and those outside the edge's view.
    pub(super) fn record_report(&self, report: &Report, newest: &LatestView) {
        let Report::Nacked { objects, .. } = report else {
            return;
        };
        let newest = newest.borrow().clone();
        let view = newest.as_deref();
        for object in objects
            .iter()
            .filter(|object| object.code != SECRET_PENDING)
        {
            // Another edge's rejection may already have ended the rollout, and removed the candidate.
            let kind = replaced_kind(&object.kind).map_or(&*object.kind, |kind| kind.as_str());
            let live = view.and_then(|view| view.tree.get(kind, &object.id));
            let (Some(live), Some(owner)) = (live, owner_of(object)) else {
                continue;
            };
            let rejection = Rejection {
                owner,
                edge_id: Arc::clone(&self.edge_id),
                environment: self.environment.clone(),
                object: object.clone(),
                is_live: live.object_hash == object.object_hash,
            };
            if self.queue.try_send(rejection).is_err() {
                tracing::warn!(edge_id = %self.edge_id, "rejection not recorded; the queue is full");
            }
        }
    }
}

/// Returns the key of the deployment history that an object belongs to.
fn owner_of(object: &RejectedObject) -> Option<String> {
    match replaced_kind(&object.kind).or_else(|| object.kind.parse().ok())? {
        ObjectKind::Api => Some(object.id.clone()),
        ObjectKind::SharedPolicyGroup => Some(AssetKind::SharedPolicyGroup.owner(&object.id)),
        ObjectKind::Organization => Some(AssetKind::Organization.owner(&object.id)),
        ObjectKind::Dictionary => Some(AssetKind::Dictionary.owner(&object.id)),
        ObjectKind::Subscription | ObjectKind::Properties => None,
    }
}

/// Bounded set of (edge, content) pairs that evicts the oldest.
#[derive(Debug, Default)]
struct RecentSet {
    entries: HashSet<(Arc<str>, Hash)>,
    order: VecDeque<(Arc<str>, Hash)>,
}

impl RecentSet {
    fn contains(&self, edge_id: &Arc<str>, hash: Hash) -> bool {
        self.entries.contains(&(Arc::clone(edge_id), hash))
    }

    fn add(&mut self, edge_id: Arc<str>, hash: Hash) {
        if self.entries.insert((Arc::clone(&edge_id), hash)) {
            self.order.push_back((edge_id, hash));
        }
        if self.order.len() > CACHED_MAX
            && let Some(oldest) = self.order.pop_front()
        {
            self.entries.remove(&oldest);
        }
    }
}

async fn record_all(consensus: Consensus, mut rejections: mpsc::Receiver<Rejection>) {
    let (mut recorded, mut with_fallback) = (RecentSet::default(), RecentSet::default());
    while let Some(rejection) = rejections.recv().await {
        let hash = rejection.key();
        // A fallback would outlast the missing secret. Months later, during an outage of the provider, a new edge
        // would serve that old version.
        if rejection.object.kept_deployment.is_some()
            && !rejection.lacks_secret()
            && replaced_kind(&rejection.object.kind).is_none()
            && !with_fallback.contains(&rejection.edge_id, hash)
        {
            let (environment, owner) = (&rejection.environment, &rejection.owner);
            match fallback::publish(&consensus, environment, owner, &rejection.object).await {
                Ok(true) => with_fallback.add(Arc::clone(&rejection.edge_id), hash),
                Ok(false) => {}
                Err(error) => {
                    tracing::warn!(id = rejection.object.id, ?error, "fallback not published")
                }
            }
        }
        if recorded.contains(&rejection.edge_id, hash) {
            continue;
        }
        let edge_id = Arc::clone(&rejection.edge_id);
        match record(&consensus, &rejection).await {
            Ok(()) => recorded.add(edge_id, hash),
            Err(error) => {
                let error = error.as_ref();
                tracing::warn!(%edge_id, error, "rejection not recorded; the edge will repeat it");
            }
        }
    }
}

async fn record(
    consensus: &Consensus,
    rejection: &Rejection,
) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
    let object = &rejection.object;
    let Some(number) = unrecorded_deployment(consensus, rejection)? else {
        return Ok(());
    };
    let hash = blake3::Hash::from(object.object_hash);
    let txn = Txn {
        idempotency_key: format!(
            "refusal/{}/{}/{number}/{}",
            rejection.edge_id,
            rejection.owner,
            blake3::Hash::from(rejection.key())
        ),
        request_digest: bytes::Bytes::copy_from_slice(hash.as_bytes()),
        actor: format!("edge:{}", rejection.edge_id),
        time_ms: now_ms(),
        ops: vec![Op::from(RecordRejection {
            environment: rejection.environment.clone(),
            api_id: rejection.owner.clone(),
            number,
            edge_id: rejection.edge_id.to_string(),
            object_hash: bytes::Bytes::copy_from_slice(hash.as_bytes()),
            code: object.code.clone(),
            path: object.path.clone(),
            message: object.message.clone(),
        })],
        ..Txn::default()
    };
    // If the transaction is rejected, the API or deployment is gone and there is nothing to record
    // on.
    consensus.propose(txn, PROPOSE_TIMEOUT).await?;
    Ok(())
}

/// Returns the deployment to record a rejection on; `None` if it is already recorded or belongs to
/// none.
fn unrecorded_deployment(
    consensus: &Consensus,
    rejection: &Rejection,
) -> Result<Option<u64>, ReadError> {
    let state = consensus.state();
    let page = query::deployments(
        &state,
        &rejection.environment,
        &rejection.owner,
        None,
        DEPLOYMENTS_SEARCHED,
    )?;
    let Some(deployment) = deployment_of(&page.items, rejection) else {
        return Ok(None);
    };
    let is_recorded = deployment.rejections.iter().any(|known| {
        known.edge_id == *rejection.edge_id
            && known.object_hash.as_ref() == rejection.object.object_hash
            && (known.code != SECRET_UNAVAILABLE || rejection.lacks_secret())
    });
    Ok(if is_recorded {
        None
    } else {
        Some(deployment.number)
    })
}

/// Finds the deployment with the rejected content. After a start or stop, the live object differs
/// from all of them and belongs to the newest. Any other content is ignored, or an edge could write
/// to the log without limit.
fn deployment_of<'a>(
    deployments: &'a [DeploymentRecord],
    rejection: &Rejection,
) -> Option<&'a DeploymentRecord> {
    let has_content =
        |record: &&DeploymentRecord| record.object_hash.as_ref() == rejection.object.object_hash;
    let newest = deployments.first().filter(|_| rejection.is_live);
    deployments.iter().find(has_content).or(newest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ignores_rejection_of_undeployed_content() {
        let deployments = [2, 1].map(|number: u8| DeploymentRecord {
            number: number.into(),
            object_hash: vec![number; 32].into(),
            ..DeploymentRecord::default()
        });
        for (hash, is_live, expected) in [
            (1, false, Some(1)),
            (2, true, Some(2)),
            (3, true, Some(2)),
            (3, false, None),
        ] {
            let rejection = Rejection {
                edge_id: "edge".into(),
                environment: "DEFAULT".into(),
                owner: "shop".to_owned(),
                object: RejectedObject {
                    kind: "api".to_owned(),
                    id: "shop".to_owned(),
                    object_hash: [hash; 32],
                    code: String::new(),
                    path: String::new(),
                    message: String::new(),
                    kept_deployment: None,
                },
                is_live,
            };
            let found = deployment_of(&deployments, &rejection).map(|found| found.number);
            assert_eq!(found, expected, "{hash} {is_live}");
        }
    }
}
