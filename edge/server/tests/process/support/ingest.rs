//! The analytics service of a node, whose streams a test serves itself. Until a test asks for one,
//! it rejects the call.

use std::sync::{Arc, Mutex, PoisonError};

use tidegate_proto::analytics::v1::{
    Ack, Batch, IngestResponse, Welcome, ingest_response::Kind,
    ingest_service_server::IngestService,
};
use tidegate_testkit::TEST_TIMEOUT;
use tokio::{
    sync::{mpsc, oneshot},
    time::timeout,
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use super::Outcome;

#[derive(Clone, Default)]
pub(crate) struct ScriptedIngest(Arc<Mutex<Option<oneshot::Sender<IngestStream>>>>);

/// The node's end of one stream.
pub(crate) struct IngestStream {
    batches: Streaming<Batch>,
    responses: mpsc::Sender<Result<IngestResponse, Status>>,
}

impl ScriptedIngest {
    /// Waits for the next stream, and welcomes it as the node `node_id`.
    pub(crate) async fn accept(&self, node_id: u64) -> Outcome<IngestStream> {
        let (sender, accepted) = oneshot::channel();
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(sender);
        let stream = timeout(TEST_TIMEOUT, accepted).await??;
        stream.send(Kind::Welcome(Welcome {
            node_id,
            ..Welcome::default()
        }))?;
        Ok(stream)
    }
}

impl IngestStream {
    pub(crate) async fn next(&mut self) -> Outcome<Batch> {
        let batch = timeout(TEST_TIMEOUT, self.batches.message()).await??;
        Ok(batch.ok_or("the stream is closed")?)
    }

    pub(crate) fn acknowledge(&self, batch: &Batch) -> Outcome {
        let sequence = batch.sequence;
        self.send(Kind::Ack(Ack { sequence }))
    }

    pub(crate) fn fail(&self, status: Status) -> Outcome {
        Ok(self.responses.try_send(Err(status))?)
    }

    fn send(&self, kind: Kind) -> Outcome {
        let response = IngestResponse { kind: Some(kind) };
        Ok(self.responses.try_send(Ok(response))?)
    }
}

#[tonic::async_trait]
impl IngestService for ScriptedIngest {
    type IngestStream = ReceiverStream<Result<IngestResponse, Status>>;

    async fn ingest(
        &self,
        request: Request<Streaming<Batch>>,
    ) -> Result<Response<Self::IngestStream>, Status> {
        let test = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        let test = test.ok_or_else(|| Status::unimplemented(""))?;
        let (responses, outbound) = mpsc::channel(64);
        let batches = request.into_inner();
        // A test that has stopped waiting needs no stream.
        let _ = test.send(IngestStream { batches, responses });
        Ok(Response::new(ReceiverStream::new(outbound)))
    }
}
