//! Cluster-wide counter queries, forwarded to the owners.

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
    listing::{list_limit, rank},
    scope::CounterScope,
};

/// Timeout of a request to an owner. A slower owner is left out of listings.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

impl Quotas {
    /// Lists the counters of an environment on all reachable owners, fullest first.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub async fn list(
        self: &Arc<Self>,
        request: &ListQuotasRequest,
        scope: &CounterScope,
    ) -> Result<ListQuotasResponse, ReadError> {
        let own = self.context.node_id;
        let owners = Arc::clone(&self.owners.borrow());
        let others = owners.owners.iter().map(|owner| owner.node_id);
        let others = others.filter(|node_id| *node_id != own);
        let requests = others.map(|node_id| async move {
            (node_id, self.list_of(node_id, request.clone(), scope).await)
        });
        let (of_own, of_others) = tokio::join!(
            self.list_local(request.clone(), scope.clone()),
            join_all(requests)
        );
        let mut all = of_own?;
        for (node_id, response) in of_others {
            match response {
                Ok(theirs) => {
                    all.quotas.extend(theirs.quotas);
                    all.total += theirs.total;
                }
                Err(error) => {
                    tracing::debug!(node_id, %error, "cannot list the counters of an owner");
                    all.silent_nodes.push(node_id);
                }
            }
        }
        let fullest_first = |quota: &Quota| std::cmp::Reverse(rank(quota.spent, quota.limit));
        all.quotas.sort_by_key(fullest_first);
        all.quotas.truncate(list_limit(request));
        Ok(all)
    }

    async fn list_of(
        &self,
        node_id: u64,
        request: ListQuotasRequest,
        scope: &CounterScope,
    ) -> Result<ListQuotasResponse, Status> {
        let (mut client, stamp) = self.peers.member(node_id)?;
        let request = ListPeerQuotasRequest {
            stamp: Some(stamp),
            request: Some(request),
            plan_ids: scope.to_wire(),
        };
        with_timeout(client.list_quotas(timed(request))).await
    }

    /// Returns one counter; `None` if it has no active window.
    ///
    /// # Errors
    /// Fails if this node's state cannot be read, or the owner does not respond.
    pub async fn get(&self, request: GetQuotaRequest) -> Result<Option<Quota>, GetError> {
        let Some(node_id) = self.owner(&request)? else {
            return Ok(None);
        };
        if node_id == self.context.node_id {
            return Ok(self.get_local(&request)?);
        }
        let response = async {
            let (mut client, request) = self.forward(node_id, request)?;
            with_timeout(client.get_quota(request)).await
        };
        found(response.await).map_err(|source| GetError::OwnerUnreachable { node_id, source })
    }

    /// Resets a counter and returns its previous state; `None` if it has no active window.
    ///
    /// # Errors
    /// Fails if this node's state cannot be read, or the owner does not confirm the reset.
    pub async fn reset(&self, request: GetQuotaRequest) -> Result<Option<Quota>, GetError> {
        let Some(node_id) = self.owner(&request)? else {
            return Ok(None);
        };
        let response = async {
            if node_id == self.context.node_id {
                return self.reset_local(request).await;
            }
            let (mut client, request) = self.forward(node_id, request)?;
            with_timeout(client.reset_quota(request)).await
        };
        found(response.await).map_err(|source| GetError::NotReset { node_id, source })
    }

    /// Returns the node that owns the counter of a request, if any.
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
    pub async fn serve_list(
        self: &Arc<Self>,
        request: ListPeerQuotasRequest,
    ) -> Result<ListQuotasResponse, Status> {
        let scope = CounterScope::from_wire(request.plan_ids);
        let listed = self
            .list_local(request.request.unwrap_or_default(), scope)
            .await;
        listed.map_err(|error| unreadable(&error))
    }

    /// Serves a peer's request for one counter of this node.
    ///
    /// # Errors
    /// Fails with `NOT_FOUND` if this node has no such counter.
    pub fn serve_get(&self, request: Option<GetQuotaRequest>) -> Result<Quota, Status> {
        let found = self.get_local(&request.unwrap_or_default());
        let found = found.map_err(|error| unreadable(&error))?;
        found.ok_or_else(|| Status::not_found("this counter has no active window on this node"))
    }
}

fn timed<T>(request: T) -> Request<T> {
    let mut request = Request::new(request);
    request.set_timeout(REQUEST_TIMEOUT);
    request
}

async fn with_timeout<T>(
    call: impl Future<Output = Result<Response<T>, Status>>,
) -> Result<T, Status> {
    let response = timeout(REQUEST_TIMEOUT, call).await;
    let response =
        response.map_err(|_elapsed| Status::unavailable("it did not respond in time"))?;
    response.map(Response::into_inner)
}

fn found(response: Result<Quota, Status>) -> Result<Option<Quota>, Status> {
    match response {
        Err(status) if status.code() == Code::NotFound => Ok(None),
        response => response.map(Some),
    }
}

pub(crate) fn unreadable(error: &ReadError) -> Status {
    tracing::error!(%error, "cannot list counters");
    Status::internal("cannot read the state of this node")
}

/// Error reading or resetting a counter.
#[derive(Debug, thiserror::Error)]
pub enum GetError {
    #[error(transparent)]
    State(#[from] ReadError),
    #[error("node {node_id}, which owns the counter, does not respond")]
    OwnerUnreachable {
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
