//! The `EdgeService` handlers.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use prost::Message as _;
use serde_json::Value;
use tidegate_control_distribution::edges::{AskError, EdgeDirectory};
use tidegate_proto::{
    admin::v1::{
        Edge, EdgeKafkaSessions, GetEdgeRequest, ListEdgesRequest, ListEdgesResponse,
        ListKafkaSessionsRequest, ListKafkaSessionsResponse, ListTagsRequest, ListTagsResponse,
        RevokeEdgeRequest, RevokeEdgeResponse, TagUse, edge_service_server,
    },
    raft::v1::PeerEdge,
    report::v1::EndpointReport,
    sync::v1::{EndpointsAsk, KafkaSessionsAsk, answer, ask},
};
use tidegate_state::{ResourceKind, StateReader, op::RevokeIdentity, query};
use tidegate_telemetry::clock::now_ms;
use tokio::time::{Instant, timeout_at};
use tonic::{Request, Response, Status};

use super::render;
use crate::{Call, Decision, Fault, Intent, Store, environment, lookup};

/// APIs read at once while counting tags.
const PAGE: usize = 200;
/// Time an edge has to tell about its endpoints; what else is known of it is shown without.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// Serves `tidegate.admin.v1.EdgeService`.
#[derive(Debug)]
pub(crate) struct EdgeService {
    store: Store,
    edges: Arc<EdgeDirectory>,
}

impl EdgeService {
    pub(crate) fn new(store: Store, edges: Arc<EdgeDirectory>) -> Self {
        Self { store, edges }
    }

    async fn list(&self, call: &Call) -> Result<Vec<(u64, PeerEdge)>, Fault> {
        let mut edges = timeout_at(call.deadline.at(), self.edges.list())
            .await
            .map_err(|_elapsed| Fault::Deadline)?;
        edges.sort_by(|(_, a), (_, b)| a.edge_id.cmp(&b.edge_id));
        Ok(edges)
    }

    /// What an edge knows of its endpoints: asked for when somebody wants to see it, and kept nowhere.
    async fn watched(
        &self,
        call: &Call,
        node: u64,
        edge: &PeerEdge,
    ) -> Result<EndpointReport, AskError> {
        let deadline = call.deadline.at().min(Instant::now() + ANSWER_TIMEOUT);
        let question = ask::Kind::Endpoints(EndpointsAsk {});
        let asked = self.edges.ask(node, &edge.edge_id, question, deadline);
        match asked.await? {
            answer::Kind::Endpoints(report) => Ok(report),
            answer::Kind::Busy(_) => Err(AskError::Busy),
            _ => Err(AskError::Unsupported),
        }
    }

    /// The clients of a native API on one edge.
    async fn sessions(
        &self,
        call: &Call,
        node: u64,
        edge: PeerEdge,
        api_id: String,
    ) -> EdgeKafkaSessions {
        let deadline = call.deadline.at().min(Instant::now() + ANSWER_TIMEOUT);
        let question = ask::Kind::KafkaSessions(KafkaSessionsAsk { api_id });
        let asked = self.edges.ask(node, &edge.edge_id, question, deadline);
        let answered = match asked.await {
            Ok(answer::Kind::KafkaSessions(sessions)) => Ok(sessions),
            Ok(answer::Kind::Busy(_)) => Err(AskError::Busy),
            Ok(_) => Err(AskError::Unsupported),
            Err(error) => Err(error),
        };
        let unanswered = answered.as_ref().err().map(ToString::to_string);
        EdgeKafkaSessions {
            edge_id: edge.edge_id,
            sessions: answered.ok(),
            unanswered: unanswered.unwrap_or_default(),
        }
    }
}

#[tonic::async_trait]
impl edge_service_server::EdgeService for EdgeService {
    async fn list_edges(
        &self,
        request: Request<ListEdgesRequest>,
    ) -> Result<Response<ListEdgesResponse>, Status> {
        let call = Call::of(&request)?;
        let revision = self.store.local_revision();
        let edges = self.list(&call).await?.into_iter();
        // A local read: edges must be listed while there is no leader, too.
        let work = |state: &dyn StateReader| {
            edges
                .map(|(node, edge)| render::edge(state, node, edge))
                .collect()
        };
        let edges = self.store.read_local(&call, work).await?;
        Ok(Response::new(ListEdgesResponse { edges, revision }))
    }

    async fn revoke_edge(
        &self,
        request: Request<RevokeEdgeRequest>,
    ) -> Result<Response<RevokeEdgeResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let intent = Intent::new(&call, "RevokeEdge", &body.idempotency_key, &content)?;
        let decide = move |state: &dyn StateReader| revocation(state, &body.id);
        let committed = self.store.write(&call, &intent, decide).await?;
        let response = RevokeEdgeResponse::decode(committed.answer)
            .map_err(|error| Fault::Internal(error.to_string()))?;
        Ok(Response::new(response))
    }

    async fn get_edge(&self, request: Request<GetEdgeRequest>) -> Result<Response<Edge>, Status> {
        let call = Call::of(&request)?;
        let id = request.into_inner().id;
        let found = self
            .list(&call)
            .await?
            .into_iter()
            .find(|(_, edge)| edge.edge_id == id);
        let (node, edge) = found.ok_or_else(|| Fault::not_found("edge", &id))?;
        let watched = self.watched(&call, node, &edge).await;
        let unanswered = watched.as_ref().err().map(ToString::to_string);
        let work = move |state: &dyn StateReader| render::edge(state, node, edge);
        Ok(Response::new(Edge {
            watched: watched.ok(),
            unanswered: unanswered.unwrap_or_default(),
            ..self.store.read_local(&call, work).await?
        }))
    }

    async fn list_kafka_sessions(
        &self,
        request: Request<ListKafkaSessionsRequest>,
    ) -> Result<Response<ListKafkaSessionsResponse>, Status> {
        let call = Call::of(&request)?;
        let revision = self.store.local_revision();
        let body = request.into_inner();
        let environment = environment(&body.environment)?;
        let target = environment.clone();
        let find =
            move |state: &dyn StateReader| Ok(lookup::api(state, &target, &body.api)?.value.id);
        let api: String = self.store.read(&call, find).await?;
        let edges = self.list(&call).await?.into_iter();
        let asked = edges
            .filter(|(_, edge)| edge.connected && edge.environment == environment)
            .map(|(node, edge)| self.sessions(&call, node, edge, api.clone()));
        // All at once: an edge that is slow delays nobody else.
        let edges = futures::future::join_all(asked).await;
        Ok(Response::new(ListKafkaSessionsResponse { edges, revision }))
    }

    async fn list_tags(
        &self,
        request: Request<ListTagsRequest>,
    ) -> Result<Response<ListTagsResponse>, Status> {
        let call = Call::of(&request)?;
        let environment = environment(&request.into_inner().environment)?;
        let edges = self.list(&call).await?;
        let target = environment.clone();
        let work = move |state: &dyn StateReader, revision| Ok((count(state, &target)?, revision));
        let (mut uses, revision) = self.store.read_with_revision(&call, work).await?;
        for (_, edge) in edges
            .iter()
            .filter(|(_, edge)| edge.environment == environment)
        {
            for tag in &edge.tags {
                let tag = tag.trim_start_matches('!');
                entry(&mut uses, tag).edges += 1;
            }
        }
        Ok(Response::new(ListTagsResponse {
            revision,
            tags: uses.into_values().collect(),
        }))
    }
}

fn count(state: &dyn StateReader, environment: &str) -> Result<BTreeMap<String, TagUse>, Fault> {
    let mut uses = BTreeMap::new();
    let mut after = None;
    loop {
        let page = query::apis(state, environment, after.as_deref(), PAGE)?;
        for api in &page.items {
            for tag in &api.value.tags {
                entry(&mut uses, tag).apis += 1;
            }
            for tag in plan_tags(&lookup::offer(&api.value)?) {
                entry(&mut uses, tag).plans += 1;
            }
        }
        match page.next {
            Some(next) => after = Some(next),
            None => return Ok(uses),
        }
    }
}

fn entry<'a>(uses: &'a mut BTreeMap<String, TagUse>, tag: &str) -> &'a mut TagUse {
    uses.entry(tag.to_owned()).or_insert_with(|| TagUse {
        tag: tag.to_owned(),
        ..TagUse::default()
    })
}

fn plan_tags(offer: &Value) -> impl Iterator<Item = &str> {
    let plans = offer
        .get("plans")
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    plans
        .filter_map(|plan| plan.get("tags").and_then(Value::as_array))
        .flatten()
        .filter_map(Value::as_str)
}

/// Decides to revoke an edge. Its token may let in others, which the caller should know.
fn revocation(state: &dyn StateReader, name: &str) -> Result<Decision, Fault> {
    let id = format!("edge/{name}");
    let is_known = !name.chars().any(char::is_control);
    let identity = match is_known {
        true => query::identity(state, &id)?,
        false => None,
    };
    let identity = identity.ok_or_else(|| Fault::not_found("edge", name))?;
    let token = query::token(state, &identity.value.token_id)?;
    let token_is_open = token.is_some_and(|token| {
        let expires_ms = token.value.expires_ms;
        token.value.uses_left != Some(0) && expires_ms.is_none_or(|expires| expires > now_ms())
    });
    let answer = RevokeEdgeResponse {
        token_id: identity.value.token_id,
        token_is_open,
    };
    let mut decision = Decision {
        answer: answer.encode_to_vec().into(),
        ..Decision::default()
    };
    if identity.value.revoked_ms.is_none() {
        decision.relies_on(ResourceKind::Identity, "", &id, identity.revision);
        decision.ops.push(RevokeIdentity { id }.into());
    }
    Ok(decision)
}
