//! Passes each query to its handler.

use std::sync::Arc;

use tidegate_edge_http::{GatewaySettings, Live};
use tidegate_edge_kafka::KafkaSessions;
use tidegate_proto::sync::v1::{Answer, Ask, answer, ask};
use tidegate_view::VerifiedOrder;
use tokio::sync::Semaphore;

use super::{debug, endpoints, kafka};
use crate::{activation::Activation, node_state::NodeState};

/// Requests that are traced at a time: each has a thread, and nobody reads more.
const TRACES_MAX: usize = 2;

/// The state behind the queries that the sync protocol defines for one data plane only.
#[derive(Debug)]
pub(crate) struct QuerySources {
    /// The configuration beside which a draft is traced.
    pub(crate) trace_config: Arc<Live>,
    /// The settings with which a draft is traced.
    pub(crate) trace_settings: GatewaySettings,
    /// The open sessions of clients.
    pub(crate) sessions: KafkaSessions,
}

/// What answers are made of.
#[derive(Debug)]
pub(crate) struct Answers {
    activation: Arc<Activation>,
    state: Arc<NodeState>,
    sources: QuerySources,
    traces: Arc<Semaphore>,
}

impl Answers {
    /// Tells about the configuration that is active when it is asked.
    pub(crate) fn new(
        activation: &Arc<Activation>,
        state: &Arc<NodeState>,
        sources: QuerySources,
    ) -> Self {
        Self {
            activation: Arc::clone(activation),
            state: Arc::clone(state),
            sources,
            traces: Arc::new(Semaphore::new(TRACES_MAX)),
        }
    }

    /// Answers one question; one of a newer control plane gets an empty answer.
    pub(crate) async fn answer(&self, ask: Ask) -> Answer {
        let kind = match ask.kind {
            Some(ask::Kind::Endpoints(_)) => {
                let (data_plane, state) =
                    (self.activation.data_planes().clone(), self.state.clone());
                // A walk over all APIs: not for the threads that keep the stream alive.
                let report =
                    tokio::task::spawn_blocking(move || endpoints::report(&data_plane, &state));
                report.await.ok().map(answer::Kind::Endpoints)
            }
            Some(ask::Kind::KafkaSessions(asked)) => {
                let sessions = &self.sources.sessions;
                Some(answer::Kind::KafkaSessions(kafka::report(
                    sessions,
                    &asked.api_id,
                )))
            }
            // The session answers these itself, or makes an order of them.
            Some(ask::Kind::Challenge(_) | ask::Kind::Debug(_)) | None => None,
        };
        Answer { id: ask.id, kind }
    }

    /// Runs an order of the control plane and tells what became of it.
    pub(crate) async fn run(&self, id: u64, order: VerifiedOrder) -> Answer {
        let kind = match Arc::clone(&self.traces).try_acquire_owned() {
            Ok(permit) => {
                let ran = debug::run(&self.activation, &self.sources, &order, permit);
                answer::Kind::Debug(ran.await)
            }
            Err(_full) => answer::Kind::Busy(true),
        };
        Answer {
            id,
            kind: Some(kind),
        }
    }
}
