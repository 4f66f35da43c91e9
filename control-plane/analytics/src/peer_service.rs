//! Serves this node's store to the other nodes.

use std::sync::Arc;

use tidegate_proto::{
    analytics::v1::{
        Cells, LogPage, PeerAggregateRequest, PeerSearchRequest, PeerStatusRequest,
        PeerStoreRequest, PeerStoreResponse, StoreStatus,
        peer_store_service_server::{PeerStoreService, PeerStoreServiceServer},
    },
    raft::v1::ClusterStamp,
};
use tonic::{Request, Response, Status};

use crate::{analytics::Analytics, peer::MESSAGE_BYTES_MAX, store::Store};

/// Serves this node's store to the others.
#[derive(Debug)]
pub struct PeerEndpoint(Arc<Analytics>);

/// Returns the service to mount on the port between nodes.
pub fn service(analytics: Arc<Analytics>) -> PeerStoreServiceServer<PeerEndpoint> {
    PeerStoreServiceServer::new(PeerEndpoint(analytics))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
}

impl PeerEndpoint {
    fn admit(&self, stamp: Option<ClusterStamp>) -> Result<&dyn Store, Status> {
        let admitted = self.0.node.consensus.admit(&stamp.unwrap_or_default());
        admitted.map_err(|status| Status::unavailable(status.message()))?;
        Ok(&*self.0.store)
    }
}

#[tonic::async_trait]
impl PeerStoreService for PeerEndpoint {
    async fn aggregate(
        &self,
        request: Request<PeerAggregateRequest>,
    ) -> Result<Response<Cells>, Status> {
        let PeerAggregateRequest { stamp, query } = request.into_inner();
        let cells = self.admit(stamp)?.aggregate(query.unwrap_or_default());
        Ok(Response::new(Cells {
            cells: cells.await?,
        }))
    }

    async fn search(
        &self,
        request: Request<PeerSearchRequest>,
    ) -> Result<Response<LogPage>, Status> {
        let PeerSearchRequest { stamp, query } = request.into_inner();
        let page = self.admit(stamp)?.search(query.unwrap_or_default());
        Ok(Response::new(page.await?))
    }

    async fn store(
        &self,
        request: Request<PeerStoreRequest>,
    ) -> Result<Response<PeerStoreResponse>, Status> {
        let PeerStoreRequest { stamp, batch } = request.into_inner();
        self.admit(stamp)?.write(batch.unwrap_or_default()).await?;
        Ok(Response::new(PeerStoreResponse {}))
    }

    async fn get_status(
        &self,
        request: Request<PeerStatusRequest>,
    ) -> Result<Response<StoreStatus>, Status> {
        Ok(Response::new(
            self.admit(request.into_inner().stamp)?.status().await?,
        ))
    }
}
