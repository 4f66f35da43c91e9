//! The embedded store of another node: its client and its server.

use std::{sync::Arc, time::Duration};

use tidegate_control_peers::Peers;
use tidegate_proto::{
    analytics::v1::{
        Cell, EdgeBatch, LogPage, LogQuery, PeerAggregateRequest, PeerSearchRequest,
        PeerStatusRequest, PeerStoreRequest, RollupQuery, StoreStatus,
        peer_store_service_client::PeerStoreServiceClient,
    },
    raft::v1::ClusterStamp,
};
use tonic::{Code, Response, Status, transport::Channel};

use crate::{Store, StoreError, store::QUERY_TIMEOUT};

/// Longer than a store takes to give up, so that an expensive query is told from a missing node.
const TIMEOUT: Duration = QUERY_TIMEOUT.saturating_add(Duration::from_secs(1));
pub(crate) const MESSAGE_BYTES_MAX: usize = 64 * 1024 * 1024;

/// The store of another member.
#[derive(Debug)]
pub(crate) struct PeerStore {
    peers: Arc<Peers>,
    node: u64,
}

impl PeerStore {
    pub(crate) fn new(peers: Arc<Peers>, node: u64) -> Self {
        Self { peers, node }
    }

    /// Returns `None` if the node stores no analytics.
    async fn call<T, F>(
        &self,
        send: impl FnOnce(PeerStoreServiceClient<Channel>, Option<ClusterStamp>) -> F,
    ) -> Result<Option<T>, StoreError>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let response = tokio::time::timeout(TIMEOUT, async {
            let (channel, stamp) = self.peers.member_channel(self.node)?;
            let client = PeerStoreServiceClient::new(channel);
            let client = client.max_decoding_message_size(MESSAGE_BYTES_MAX);
            let stamp = ClusterStamp {
                to_node: self.node,
                ..stamp
            };
            send(client, Some(stamp)).await
        });
        let timed_out = |_elapsed| Err(Status::unavailable("no response in time"));
        let status = match response.await.unwrap_or_else(timed_out) {
            Ok(response) => return Ok(Some(response.into_inner())),
            Err(status) => status,
        };
        let message = status.message();
        match status.code() {
            // A node that stores no analytics lacks the service.
            Code::Unimplemented => Ok(None),
            Code::OutOfRange => Err(StoreError::TooExpensive),
            Code::InvalidArgument => Err(StoreError::InvalidBatch(message.to_owned())),
            _ => Err(StoreError::Unavailable(format!(
                "node {}: {message}",
                self.node
            ))),
        }
    }
}

#[tonic::async_trait]
impl Store for PeerStore {
    async fn write(&self, batch: EdgeBatch) -> Result<(), StoreError> {
        let batch = Some(batch);
        let stored = self.call(|mut client, stamp| async move {
            client.store(PeerStoreRequest { stamp, batch }).await
        });
        let is_off = || StoreError::Unavailable(format!("node {} stores none", self.node));
        stored.await?.map(drop).ok_or_else(is_off)
    }

    async fn aggregate(&self, query: RollupQuery) -> Result<Vec<Cell>, StoreError> {
        let query = Some(query);
        let cells = self.call(|mut client, stamp| async move {
            client
                .aggregate(PeerAggregateRequest { stamp, query })
                .await
        });
        Ok(cells.await?.unwrap_or_default().cells)
    }

    async fn search(&self, query: LogQuery) -> Result<LogPage, StoreError> {
        let query = Some(query);
        let page = self.call(|mut client, stamp| async move {
            client.search(PeerSearchRequest { stamp, query }).await
        });
        Ok(page.await?.unwrap_or_default())
    }

    async fn status(&self) -> Result<StoreStatus, StoreError> {
        let status = self.call(|mut client, stamp| async move {
            client.get_status(PeerStatusRequest { stamp }).await
        });
        Ok(status.await?.unwrap_or_default())
    }

    fn bytes(&self) -> u64 {
        0
    }
}

impl From<StoreError> for Status {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Unavailable(_) => Self::unavailable(error.to_string()),
            StoreError::TooExpensive => Self::out_of_range(error.to_string()),
            StoreError::InvalidBatch(message) => Self::invalid_argument(message),
        }
    }
}
