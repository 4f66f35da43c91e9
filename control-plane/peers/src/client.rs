//! The client for the peer service of the other nodes.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures::{StreamExt as _, stream};
use parking_lot::Mutex;
use tidegate_control_auth::tls::{Material, Tls};
use tidegate_proto::raft::v1::{
    ClusterStamp, DescribeNodeRequest, NodeDescription, peer_service_client::PeerServiceClient,
};
use tidegate_telemetry::clock::now_ms;
use tonic::{
    Request, Status,
    transport::{Channel, Endpoint},
};

use crate::Facts;

/// A peer that does not answer within this time is left out of a listing.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// Peers asked at the same time.
pub const ASKED_AT_ONCE: usize = 8;

/// The other nodes of the cluster.
pub struct Peers {
    own: Arc<Facts>,
    stamp: ClusterStamp,
    tls: Tls,
    channels: Mutex<Channels>,
}

/// Open connections, and the certificates they were made with.
#[derive(Default)]
struct Channels {
    material: Option<Arc<Material>>,
    open: BTreeMap<String, Channel>,
}

impl std::fmt::Debug for Peers {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("Peers")
            .field("stamp", &self.stamp)
            .finish_non_exhaustive()
    }
}

impl Peers {
    /// Reaches peers at the addresses of the membership.
    pub fn new(own: Arc<Facts>, tls: Tls) -> Self {
        let stamp = ClusterStamp {
            cluster_id: own.cluster_id.clone(),
            from_node: own.node_id,
            ..ClusterStamp::default()
        };
        Self {
            own,
            stamp,
            tls,
            channels: Mutex::default(),
        }
    }

    /// How this node is.
    pub fn own(&self) -> Described {
        Described {
            node: self.own.describe(),
            clock_ahead_ms: 0,
        }
    }

    /// Returns the ids of all members but this node.
    pub fn other_members(&self) -> Vec<u64> {
        let members = self.own.consensus.status().members.into_iter();
        let ids = members.map(|member| member.id);
        ids.filter(|id| *id != self.own.node_id).collect()
    }

    /// Returns a client for a member, and the stamp that identifies this node.
    ///
    /// # Errors
    /// Fails if `node` is not a member, or if its address is invalid.
    pub fn member(&self, node: u64) -> Result<(PeerServiceClient<Channel>, ClusterStamp), Status> {
        let members = self.own.consensus.status().members;
        let member = members.into_iter().find(|member| member.id == node);
        let member = member.ok_or_else(|| Status::unavailable("it is no member"))?;
        let channel = self.channel(&member.raft_address)?;
        Ok((PeerServiceClient::new(channel), self.stamp.clone()))
    }

    /// Queries the identity and status of the node at `address`, which may be a non-member or this node.
    ///
    /// # Errors
    /// Fails if the node is unreachable or does not respond in time.
    pub async fn describe(&self, address: &str) -> Result<Described, Status> {
        let mut client = PeerServiceClient::new(self.channel(address)?);
        let mut request = Request::new(DescribeNodeRequest {
            stamp: Some(self.stamp.clone()),
        });
        request.set_timeout(ANSWER_TIMEOUT);
        let asked_ms = now_ms();
        let answer = tokio::time::timeout(ANSWER_TIMEOUT, client.describe_node(request)).await;
        let node = answer
            .map_err(|_elapsed| Status::unavailable(format!("silent for {ANSWER_TIMEOUT:?}")))??
            .into_inner();
        // Its clock was read about half-way between question and answer.
        let clock_ahead_ms = difference(node.time_ms, asked_ms.midpoint(now_ms()));
        Ok(Described {
            node,
            clock_ahead_ms,
        })
    }

    /// Asks every member how it is; those that do not answer in time are missing.
    pub async fn describe_members(&self) -> BTreeMap<u64, Described> {
        let members = self.own.consensus.status().members;
        let asked = members.into_iter().map(|member| async move {
            if member.id == self.own.node_id {
                return Some((member.id, self.own()));
            }
            match self.describe(&member.raft_address).await {
                // Somebody else at the address of a member is not that member.
                Ok(described) if described.node.node_id == member.id => {
                    Some((member.id, described))
                }
                Ok(_) => None,
                Err(error) => {
                    tracing::debug!(node = member.id, %error, "member does not say how it is");
                    None
                }
            }
        });
        let answers: Vec<_> = stream::iter(asked)
            .buffer_unordered(ASKED_AT_ONCE)
            .collect()
            .await;
        answers.into_iter().flatten().collect()
    }

    fn channel(&self, address: &str) -> Result<Channel, Status> {
        let mut channels = self.channels.lock();
        let material = self.tls.current();
        let known = channels.material.as_ref();
        if !known.is_some_and(|known| Arc::ptr_eq(known, &material)) {
            // What is under way ends on the connections it has.
            channels.open.clear();
        } else if let Some(channel) = channels.open.get(address) {
            return Ok(channel.clone());
        }
        let channel = Endpoint::from_shared(format!("https://{address}"))
            .and_then(|endpoint| endpoint.tls_config(material.client_config()))
            .map_err(|error| Status::internal(error.to_string()))?
            .connect_timeout(ANSWER_TIMEOUT)
            .tcp_nodelay(true)
            .connect_lazy();
        channels.open.insert(address.to_owned(), channel.clone());
        channels.material = Some(material);
        Ok(channel)
    }
}

/// How a node is, and how far its clock is from this node's.
#[derive(Debug, Clone)]
pub struct Described {
    pub node: NodeDescription,
    pub clock_ahead_ms: i64,
}

fn difference(theirs_ms: u64, ours_ms: u64) -> i64 {
    let apart = i64::try_from(theirs_ms.abs_diff(ours_ms)).unwrap_or(i64::MAX);
    if theirs_ms < ours_ms { -apart } else { apart }
}
