//! Counters of the whole cluster: each owner tells of its own.

use std::{sync::Arc, time::Duration};

use futures::future::join_all;
use tidegate_proto::{
    admin::v1::{GetQuotaRequest, ListQuotasRequest, ListQuotasResponse, Quota},
    raft::v1::{
        GetPeerQuotaRequest, ListPeerQuotasRequest, peer_service_client::PeerServiceClient,
    },
};
use tidegate_quota::shard::Shard;
use tidegate_state::ReadError;
use tokio::time::timeout;
use tonic::{Code, Request, Response, Status, transport::Channel};

use crate::{
    Quotas,
    listing::{listed, rank},
};

/// An owner that does not answer within this time is left out.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

impl Quotas {
    /// Lists the counters of an environment on all reachable owners, fullest first.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub async fn list(
        self: &Arc<Self>,
        request: &ListQuotasRequest,
    ) -> Result<ListQuotasResponse, ReadError> {
        let own = self.facts.node_id;
        let owners = Arc::clone(&self.owners.borrow());
        let others = owners.owners.iter().map(|owner| owner.node_id);
        let others = others.filter(|node_id| *node_id != own);
        let asked = others
            .map(|node_id| async move { (node_id, self.list_of(node_id, request.clone()).await) });
        let (of_own, of_others) = tokio::join!(self.list_own(request.clone()), join_all(asked));
        let mut all = of_own?;
        for (node_id, answer) in of_others {
            match answer {
                Ok(theirs) => {
                    all.quotas.extend(theirs.quotas);
                    all.total += theirs.total;
                }
                Err(error) => {
                    tracing::debug!(node_id, %error, "owner does not list its counters");
                    all.silent_nodes.push(node_id);
                }
            }
        }
        let fullest_first = |quota: &Quota| std::cmp::Reverse(rank(quota.spent, quota.limit));
        all.quotas.sort_by_key(fullest_first);
        all.quotas.truncate(listed(request));
        Ok(all)
    }

    async fn list_of(
        &self,
        node_id: u64,
        request: ListQuotasRequest,
    ) -> Result<ListQuotasResponse, Status> {
        let (mut client, stamp) = self.peers.member(node_id)?;
        let request = ListPeerQuotasRequest {
            stamp: Some(stamp),
            request: Some(request),
        };
        answered(client.list_quotas(timed(request))).await
    }

    /// One counter; `None` if no window of it runs.
    ///
    /// # Errors
    /// When this node's state cannot be read, or the owner does not answer.
    pub async fn get(&self, request: GetQuotaRequest) -> Result<Option<Quota>, GetError> {
        let Some(node_id) = self.owner(&request)? else {
            return Ok(None);
        };
        if node_id == self.facts.node_id {
            return Ok(self.get_own(&request)?);
        }
        let response = async {
            let (mut client, request) = self.forward(node_id, request)?;
            answered(client.get_quota(request)).await
        };
        found(response.await).map_err(|source| GetError::Silent { node_id, source })
    }

    /// Sets a counter to zero and returns it as it was before; `None` if no window of it runs.
    ///
    /// # Errors
    /// When this node's state cannot be read, or the owner does not confirm the reset.
    pub async fn reset(&self, request: GetQuotaRequest) -> Result<Option<Quota>, GetError> {
        let Some(node_id) = self.owner(&request)? else {
            return Ok(None);
        };
        let response = async {
            if node_id == self.facts.node_id {
                return self.reset_own(request).await;
            }
            let (mut client, request) = self.forward(node_id, request)?;
            answered(client.reset_quota(request)).await
        };
        found(response.await).map_err(|source| GetError::NotReset { node_id, source })
    }

    /// The node that owns the counter of a request, if any does.
    fn owner(&self, request: &GetQuotaRequest) -> Result<Option<u64>, ReadError> {
        let owners = Arc::clone(&self.owners.borrow());
        let nodes: Vec<u64> = owners.owners.iter().map(|owner| owner.node_id).collect();
        let counter = self.counter(request)?;
        Ok(counter.and_then(|counter| Shard::of(counter).owner(&nodes)))
    }

    fn forward(
        &self,
        node_id: u64,
        request: GetQuotaRequest,
    ) -> Result<(PeerServiceClient<Channel>, Request<GetPeerQuotaRequest>), Status> {
        let (client, stamp) = self.peers.member(node_id)?;
        let request = GetPeerQuotaRequest {
            stamp: Some(stamp),
            request: Some(request),
        };
        Ok((client, timed(request)))
    }

    /// Serves a peer's request to list this node's counters.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub async fn answer_list(
        self: &Arc<Self>,
        request: Option<ListQuotasRequest>,
    ) -> Result<ListQuotasResponse, Status> {
        let listed = self.list_own(request.unwrap_or_default()).await;
        listed.map_err(|error| unreadable(&error))
    }

    /// Serves a peer's request for one counter of this node.
    ///
    /// # Errors
    /// Fails with `NOT_FOUND` if this node has no such counter.
    pub fn answer_get(&self, request: Option<GetQuotaRequest>) -> Result<Quota, Status> {
        let found = self.get_own(&request.unwrap_or_default());
        let found = found.map_err(|error| unreadable(&error))?;
        found.ok_or_else(|| Status::not_found("no window of this counter runs here"))
    }
}

fn timed<T>(request: T) -> Request<T> {
    let mut request = Request::new(request);
    request.set_timeout(ANSWER_TIMEOUT);
    request
}

async fn answered<T>(call: impl Future<Output = Result<Response<T>, Status>>) -> Result<T, Status> {
    let answer = timeout(ANSWER_TIMEOUT, call).await;
    let answer = answer.map_err(|_elapsed| Status::unavailable("it does not answer in time"))?;
    answer.map(Response::into_inner)
}

fn found(response: Result<Quota, Status>) -> Result<Option<Quota>, Status> {
    match response {
        Err(status) if status.code() == Code::NotFound => Ok(None),
        response => response.map(Some),
    }
}

pub(crate) fn unreadable(error: &ReadError) -> Status {
    tracing::error!(%error, "counters cannot be listed");
    Status::internal("the state of this node cannot be read")
}

/// Why a counter cannot be shown or reset.
#[derive(Debug, thiserror::Error)]
pub enum GetError {
    #[error(transparent)]
    State(#[from] ReadError),
    #[error("node {node_id}, which owns the counter, does not answer")]
    Silent {
        node_id: u64,
        #[source]
        source: Status,
    },
    #[error("node {node_id}, which owns the counter, has not confirmed the reset: {}; try again", source.message())]
    NotReset {
        node_id: u64,
        #[source]
        source: Status,
    },
}
