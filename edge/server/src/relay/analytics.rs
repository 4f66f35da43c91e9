//! Forwards the analytics of relayed edges that reach no node. The relay stores nothing: acknowledgements come from the node.

use std::{
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    task::{Context, Poll},
};

use futures::{Stream, StreamExt as _, future::ready, stream::BoxStream};
use tidegate_proto::analytics::v1::{
    Batch, IngestResponse,
    ingest_service_client::IngestServiceClient,
    ingest_service_server::{IngestService, IngestServiceServer},
};
use tidegate_wire::analytics::{BATCH_BYTES_MAX, RELAYED_HEADER};
use tokio::{
    sync::{Semaphore, watch},
    time::timeout,
};
use tonic::{Code, Request, Response, Status, Streaming, metadata::MetadataValue};

use super::server::EDGES_MAX;
use crate::{
    analytics::{KEEPALIVE, Target},
    membership::Credentials,
};

type Responses = BoxStream<'static, Result<IngestResponse, Status>>;

#[derive(Debug)]
pub(super) struct Forwarder {
    credentials: watch::Receiver<Option<Arc<Credentials>>>,
    targets: watch::Receiver<Vec<Target>>,
    /// Counts the failures, and so selects the node.
    failures: Arc<AtomicUsize>,
    streams: Arc<Semaphore>,
}

pub(super) fn service(
    credentials: watch::Receiver<Option<Arc<Credentials>>>,
    targets: watch::Receiver<Vec<Target>>,
) -> IngestServiceServer<Forwarder> {
    let forwarder = Forwarder {
        credentials,
        targets,
        failures: Arc::default(),
        streams: Arc::new(Semaphore::new(EDGES_MAX)),
    };
    IngestServiceServer::new(forwarder).max_decoding_message_size(BATCH_BYTES_MAX)
}

#[tonic::async_trait]
impl IngestService for Forwarder {
    type IngestStream = Responses;

    async fn ingest(
        &self,
        request: Request<Streaming<Batch>>,
    ) -> Result<Response<Responses>, Status> {
        let permit = Arc::clone(&self.streams).try_acquire_owned();
        let permit = permit
            .map_err(|_full| Status::resource_exhausted("this relay has reached its edge limit"))?;
        let failures = self.failures.load(Ordering::Relaxed);
        let opened = timeout(KEEPALIVE.connect, self.open(failures, request)).await;
        let opened = opened.unwrap_or_else(|_elapsed| {
            Err(Status::unavailable("the relay's node does not respond"))
        });
        // Many edges fail at once, and must not skip a node between them.
        let counter = Arc::clone(&self.failures);
        let fail = move || _ = counter.fetch_max(failures + 1, Ordering::Relaxed);
        let responses = opened.inspect_err(|_| fail())?;
        // A node whose store is full fails only within its stream.
        let responses = responses.inspect(move |response| {
            let _held = &permit;
            if response
                .as_ref()
                .is_err_and(|status| status.code() == Code::Unavailable)
            {
                fail();
            }
        });
        Ok(Response::new(responses.boxed()))
    }
}

impl Forwarder {
    async fn open(
        &self,
        turn: usize,
        request: Request<Streaming<Batch>>,
    ) -> Result<Responses, Status> {
        let certificate = request
            .peer_certs()
            .and_then(|chain| Some(MetadataValue::from_bytes(chain.first()?)));
        let certificate = certificate
            .ok_or_else(|| Status::unauthenticated("a client certificate is required"))?;
        let node = self
            .targets
            .borrow()
            .iter()
            .filter(|target| !target.is_relay)
            .cycle()
            .nth(turn)
            .cloned();
        let credentials = self.credentials.borrow().clone();
        let (node, credentials) = node
            .zip(credentials)
            .ok_or_else(|| Status::unavailable("the relay knows no node"))?;
        let channel = credentials.connect(&node.url, KEEPALIVE).await;
        let mut client = IngestServiceClient::new(
            channel.map_err(|error| Status::unavailable(error.to_string()))?,
        );

        let mut upstream = Request::new(Batches::of(request.into_inner()));
        upstream
            .metadata_mut()
            .insert_bin(RELAYED_HEADER, certificate);
        Ok(client.ingest(upstream).await?.into_inner().boxed())
    }
}

/// The batches of an edge, up to the first error. It hides the trait object, whose lifetime the compiler fails to infer
/// inside the client's future.
struct Batches(BoxStream<'static, Batch>);

impl Batches {
    fn of(batches: Streaming<Batch>) -> Self {
        Self(batches.scan((), |(), batch| ready(batch.ok())).boxed())
    }
}

impl Stream for Batches {
    type Item = Batch;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Batch>> {
        self.0.poll_next_unpin(context)
    }
}
