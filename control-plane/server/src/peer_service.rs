//! The peer service on the port between nodes: routes each request to the edge registry or the quota owner.

use std::{sync::Arc, time::Duration};

use tidegate_control_distribution::edges::{
    ANSWER_BYTES_MAX, AskError, EdgeDirectory, QUESTION_BYTES_MAX,
};
use tidegate_control_peers::Facts;
use tidegate_control_quota::Quotas;
use tidegate_proto::{
    admin::v1::{ListQuotasResponse, Quota},
    raft::v1::{
        AskPeerEdgeReply, AskPeerEdgeRequest, ClusterStamp, DescribeNodeRequest,
        GetPeerQuotaRequest, HandOverQuotasReply, HandOverQuotasRequest, ListPeerEdgesReply,
        ListPeerEdgesRequest, ListPeerQuotasRequest, NodeDescription,
        ask_peer_edge_reply::Kind as AskReply,
        peer_service_server::{PeerService, PeerServiceServer},
    },
    sync::v1::Answer,
};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

/// Answers peers with the edges and counters of this node.
#[derive(Debug, Clone)]
pub(crate) struct PeerEndpoint {
    facts: Arc<Facts>,
    directory: Arc<EdgeDirectory>,
    quotas: Arc<Quotas>,
}

/// The service to mount on the port between nodes.
pub(crate) fn service(
    facts: &Arc<Facts>,
    directory: &Arc<EdgeDirectory>,
    quotas: &Arc<Quotas>,
) -> PeerServiceServer<PeerEndpoint> {
    let endpoint = PeerEndpoint {
        facts: Arc::clone(facts),
        directory: Arc::clone(directory),
        quotas: Arc::clone(quotas),
    };
    PeerServiceServer::new(endpoint)
        .max_encoding_message_size(ANSWER_BYTES_MAX)
        .max_decoding_message_size(QUESTION_BYTES_MAX)
}

impl PeerEndpoint {
    fn check(&self, stamp: Option<&ClusterStamp>) -> Result<(), Status> {
        let stamp = stamp.ok_or_else(|| Status::invalid_argument("a message without a stamp"))?;
        self.facts.consensus.admit(stamp)
    }
}

#[tonic::async_trait]
impl PeerService for PeerEndpoint {
    /// Answers nodes of other clusters, too: who is to be added has to learn what is wrong with it.
    async fn describe_node(
        &self,
        _request: Request<DescribeNodeRequest>,
    ) -> Result<Response<NodeDescription>, Status> {
        Ok(Response::new(self.facts.describe()))
    }

    async fn list_edges(
        &self,
        request: Request<ListPeerEdgesRequest>,
    ) -> Result<Response<ListPeerEdgesReply>, Status> {
        self.check(request.into_inner().stamp.as_ref())?;
        Ok(Response::new(ListPeerEdgesReply {
            edges: self.directory.local_for_peer(),
        }))
    }

    async fn list_quotas(
        &self,
        request: Request<ListPeerQuotasRequest>,
    ) -> Result<Response<ListQuotasResponse>, Status> {
        let request = request.into_inner();
        self.check(request.stamp.as_ref())?;
        let listed = self.quotas.answer_list(request.request).await?;
        Ok(Response::new(listed))
    }

    async fn get_quota(
        &self,
        request: Request<GetPeerQuotaRequest>,
    ) -> Result<Response<Quota>, Status> {
        let request = request.into_inner();
        self.check(request.stamp.as_ref())?;
        Ok(Response::new(self.quotas.answer_get(request.request)?))
    }

    async fn reset_quota(
        &self,
        request: Request<GetPeerQuotaRequest>,
    ) -> Result<Response<Quota>, Status> {
        let request = request.into_inner();
        self.check(request.stamp.as_ref())?;
        let before = self.quotas.reset_own(request.request.unwrap_or_default());
        Ok(Response::new(before.await?))
    }

    async fn hand_over_quotas(
        &self,
        request: Request<HandOverQuotasRequest>,
    ) -> Result<Response<HandOverQuotasReply>, Status> {
        let request = request.into_inner();
        self.check(request.stamp.as_ref())?;
        self.quotas
            .hand_over(request.epoch, request.next_owners)
            .await;
        Ok(Response::new(HandOverQuotasReply {}))
    }

    async fn ask_edge(
        &self,
        request: Request<AskPeerEdgeRequest>,
    ) -> Result<Response<AskPeerEdgeReply>, Status> {
        let request = request.into_inner();
        self.check(request.stamp.as_ref())?;
        let question = request.ask.and_then(|ask| ask.kind);
        let deadline = Instant::now() + Duration::from_millis(request.deadline_ms.into());
        let answered = match question {
            Some(question) => {
                let directory = &self.directory;
                directory
                    .ask_own(&request.edge_id, question, deadline)
                    .await
            }
            // A newer node asks what this one does not know.
            None => Err(AskError::Unsupported),
        };
        let kind = match answered {
            Ok(answer) => AskReply::Answer(Answer {
                id: 0,
                kind: Some(answer),
            }),
            Err(error) => AskReply::Failed(error.code().to_owned()),
        };
        Ok(Response::new(AskPeerEdgeReply { kind: Some(kind) }))
    }
}
