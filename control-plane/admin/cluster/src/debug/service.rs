//! The `DebugService` handlers: select an edge and send it a signed debug request.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use prost::Message as _;
use serde_json::json;
use tidegate_control_admin_core::{AdminError, Call, Store, audit_actions, environment};
use tidegate_control_credentials::keys::SigningKeys;
use tidegate_control_distribution::edges::{EdgeDirectory, QueryError};
use tidegate_model::{
    ErrorCode, Kind, Violation,
    audit_event::AuditEvent,
    kind::Verb,
    tags::{ShardingTags, TagSelector},
};
use tidegate_proto::{
    admin::v1::{DebugApiRequest, DebugApiResponse, debug_service_server},
    raft::v1::PeerEdge,
    report::v1::Trace,
    sync::v1::{ChallengeAsk, DebugOrder, DebugRefusal, answer, ask, debug_result},
};
use tidegate_state::{EnvironmentId, audit::AuditEntry, query};
use tidegate_telemetry::clock::now_ms;
use tidegate_view::{DebugRequest, Hash, OBJECT_BYTES_MAX, SignedDebugRequest};
use tokio::time::{Instant, timeout_at};
use tonic::{Request, Response, Status};

use super::{draft::DebugDraft, request, secrets};

/// Number of edges to try in turn if the caller names none.
const EDGE_ATTEMPTS_MAX: usize = 3;
/// Timeout for an edge's challenge.
const CHALLENGE_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum duration of the debugged request.
const REQUEST_TIME_MAX: Duration = Duration::from_secs(60);
/// Part of the call's deadline reserved for everything but the request.
const DEADLINE_MARGIN: Duration = Duration::from_secs(1);

/// Serves `tidegate.admin.v1.DebugService`.
pub struct DebugService {
    store: Store,
    edges: Arc<EdgeDirectory>,
    keys: Arc<SigningKeys>,
}

impl std::fmt::Debug for DebugService {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DebugService").finish_non_exhaustive()
    }
}

/// A debug run opened by an edge.
struct DebugSession {
    node: u64,
    edge_id: String,
    challenge: Hash,
}

impl DebugService {
    pub fn new(store: Store, edges: Arc<EdgeDirectory>, keys: Arc<SigningKeys>) -> Self {
        Self { store, edges, keys }
    }

    /// Selects an edge for the draft and obtains its challenge.
    async fn open(
        &self,
        call: &Call,
        draft: &DebugDraft,
        environment: &EnvironmentId,
        edge_name: &str,
    ) -> Result<DebugSession, AdminError> {
        let edges = timeout_at(call.deadline.at(), self.edges.list()).await;
        let edges = edges.map_err(|_elapsed| AdminError::Deadline)?;
        let candidates = candidates(edges, draft, environment, edge_name)?;
        let mut last = AdminError::precondition(
            ErrorCode::NoEdge,
            "no connected edge is entitled to this API",
        );
        for (node, edge_id) in candidates.into_iter().take(EDGE_ATTEMPTS_MAX) {
            let deadline = call.deadline.at().min(Instant::now() + CHALLENGE_TIMEOUT);
            let query_kind = ask::Kind::Challenge(ChallengeAsk {});
            let result = self.edges.query(node, &edge_id, query_kind, deadline).await;
            match result {
                Ok(answer::Kind::Challenge(challenge)) => {
                    let challenge =
                        Hash::try_from(challenge.as_ref()).map_err(|_wrong_length| {
                            edge_unreachable(&edge_id, QueryError::Unsupported)
                        })?;
                    return Ok(DebugSession {
                        node,
                        edge_id,
                        challenge,
                    });
                }
                Ok(_) => last = edge_unreachable(&edge_id, QueryError::Unsupported),
                Err(error) => last = edge_unreachable(&edge_id, error),
            }
        }
        Err(last)
    }

    /// Signs `content` for the edge and waits for the trace.
    async fn run(
        &self,
        call: &Call,
        session: &DebugSession,
        content: Bytes,
    ) -> Result<Trace, AdminError> {
        let trust_domain = self
            .store
            .read_local(call, |state| Ok(query::cluster(state)?))
            .await?
            .ok_or_else(|| AdminError::Internal("there is no cluster".to_owned()))?
            .value
            .trust_domain;
        let order = DebugRequest {
            trust_domain,
            edge_id: session.edge_id.clone(),
            challenge: session.challenge,
            issued_ms: now_ms(),
            content,
        };
        let signed = SignedDebugRequest::sign(&order, &*self.keys.current()?)?;
        let query_kind = ask::Kind::Debug(tidegate_sync::debug_request_to_wire(signed));
        let deadline = call.deadline.at();
        let result = self
            .edges
            .query(session.node, &session.edge_id, query_kind, deadline);
        let result = result.await;
        let outcome = match result.map_err(|error| edge_unreachable(&session.edge_id, error))? {
            answer::Kind::Debug(outcome) => outcome.kind,
            answer::Kind::Endpoints(_)
            | answer::Kind::KafkaSessions(_)
            | answer::Kind::Secrets(_)
            | answer::Kind::Webhooks(_)
            | answer::Kind::Deliveries(_)
            | answer::Kind::Broker(_)
            | answer::Kind::Health(_)
            | answer::Kind::Rollouts(_)
            | answer::Kind::Challenge(_)
            | answer::Kind::Busy(_) => None,
        };
        match outcome {
            Some(debug_result::Kind::Trace(trace)) => Ok(*trace),
            Some(debug_result::Kind::Refused(rejection)) => {
                Err(rejection_error(&session.edge_id, rejection))
            }
            None => Err(edge_unreachable(&session.edge_id, QueryError::Unsupported)),
        }
    }
}

#[tonic::async_trait]
impl debug_service_server::DebugService for DebugService {
    async fn debug_api(
        &self,
        request: Request<DebugApiRequest>,
    ) -> Result<Response<DebugApiResponse>, Status> {
        let (
            call,
            DebugApiRequest {
                environment: target,
                api,
                edge,
                request,
            },
        ) = Call::accept(request)?;
        let environment = environment(&target)?;
        let request = request::validate(request.unwrap_or_default())?;
        let target = environment.clone();
        let read = self
            .store
            .read_as(&call, move |state, principal, _revision| {
                let draft = DebugDraft::of_draft(state, &target, &api)?;
                secrets::require_accepted(state, principal, &target, &draft).map(|()| draft)
            });
        let draft = read.await?;
        let session = self.open(&call, &draft, &environment, &edge).await?;
        let entry = AuditEntry {
            event: AuditEvent::Of(Kind::Api, Verb::Debugged).to_string(),
            environment,
            api_id: draft.api_id.clone(),
            kind: Kind::Api.to_string(),
            id: draft.api_id.to_string(),
            name: draft.api_name,
            ..AuditEntry::default()
        };
        audit_actions::try_record(&self.store, &call, entry, json!({"edge": session.edge_id}))
            .await?;
        let left = call.deadline.remaining();
        let time = left.saturating_sub(DEADLINE_MARGIN.min(left / 4));
        let time_ms = time.min(REQUEST_TIME_MAX).as_millis();
        let content = DebugOrder {
            object: draft.object,
            request: Some(request),
            time_ms: u32::try_from(time_ms).unwrap_or(u32::MAX),
        };
        if content.encoded_len() > OBJECT_BYTES_MAX {
            let message = "the definition and the request together exceed the size limit";
            return Err(AdminError::precondition(ErrorCode::TooLarge, message).into());
        }
        let (actor, api, edge) = (&call.identity.name, draft.api_id, &session.edge_id);
        tracing::info!(actor, api = api.as_str(), edge, "debugging a draft");
        let content = Bytes::from(content.encode_to_vec());
        let trace = self.run(&call, &session, content).await?;
        Ok(Response::new(DebugApiResponse {
            edge: session.edge_id,
            api: api.into(),
            trace: Some(trace),
        }))
    }
}

/// Returns the named edge, or else all connected edges entitled to the API, sorted by ID.
fn candidates(
    edges: Vec<(u64, PeerEdge)>,
    draft: &DebugDraft,
    environment: &EnvironmentId,
    edge_name: &str,
) -> Result<Vec<(u64, String)>, AdminError> {
    let tags: ShardingTags = draft.tags.iter().cloned().collect();
    let is_entitled = |edge: &PeerEdge| {
        edge.environment == *environment
            && TagSelector::parse(&edge.tags)
                .is_ok_and(|selector| selector.entitles(&tags, &draft.plan_tags))
    };
    if edge_name.is_empty() {
        let eligible = edges.into_iter();
        let eligible = eligible.filter(|(_, edge)| edge.connected && is_entitled(edge));
        let mut eligible: Vec<_> = eligible.map(|(node, edge)| (node, edge.edge_id)).collect();
        eligible.sort_by(|(_, one), (_, other)| one.cmp(other));
        return Ok(eligible);
    }
    let found = edges
        .into_iter()
        .find(|(_, edge)| edge.edge_id == edge_name);
    let (node, edge) = found.ok_or_else(|| AdminError::not_found("edge", edge_name))?;
    if !is_entitled(&edge) {
        return Err(AdminError::precondition(
            ErrorCode::EdgeNotEntitled,
            format!(
                "edge {edge_name:?} is not entitled to this API: its tags or its environment differ"
            ),
        ));
    }
    if !edge.connected {
        return Err(edge_unreachable(edge_name, QueryError::NotConnected));
    }
    Ok(vec![(node, edge.edge_id)])
}

fn edge_unreachable(edge: &str, error: QueryError) -> AdminError {
    AdminError::Unreachable {
        code: ErrorCode::EdgeUnreachable,
        message: format!("edge {edge:?} cannot debug now: {error}"),
    }
}

/// Converts an edge's rejection of the draft or the request.
fn rejection_error(edge: &str, rejection: DebugRefusal) -> AdminError {
    let DebugRefusal {
        code,
        path,
        message,
    } = rejection;
    match code.as_str() {
        "NO_SUCH_PATH" => AdminError::Invalid(vec![Violation::new("request.target", "", message)]),
        "INVALID_DEFINITION" => AdminError::FailedPrecondition {
            code: ErrorCode::EdgeRejected,
            message: if path.is_empty() {
                format!("edge {edge:?} rejected the draft: {message}")
            } else {
                format!("edge {edge:?} rejected the draft: {path}: {message}")
            },
            violations: Vec::new(),
        },
        _ => AdminError::precondition(ErrorCode::EdgeRejected, format!("edge {edge:?}: {message}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edge(id: &str, tags: &[&str], connected: bool) -> (u64, PeerEdge) {
        let edge = PeerEdge {
            edge_id: id.to_owned(),
            environment: "DEFAULT".to_owned(),
            tags: tags.iter().map(ToString::to_string).collect(),
            connected,
            ..PeerEdge::default()
        };
        (1, edge)
    }

    #[test]
    fn selects_connected_entitled_edges() {
        let draft = DebugDraft {
            api_name: String::new(),
            groups: Vec::new(),
            api_id: "a".into(),
            object: Bytes::new(),
            tags: vec!["eu".to_owned()],
            plan_tags: vec![ShardingTags::default()],
        };
        let edges = || {
            vec![
                edge("c", &["eu"], true),
                edge("b", &["us"], true),
                edge("a", &["eu"], true),
                edge("gone", &["eu"], false),
            ]
        };
        let choose = |edge_name: &str| candidates(edges(), &draft, &"DEFAULT".into(), edge_name);
        let any = choose("").unwrap();
        assert_eq!(any, [(1, "a".to_owned()), (1, "c".to_owned())]);
        assert_eq!(choose("c").unwrap(), [(1, "c".to_owned())]);
        assert!(matches!(choose("x"), Err(AdminError::NotFound { .. })));
        assert!(matches!(
            choose("gone"),
            Err(AdminError::Unreachable { .. })
        ));
        let rejection_error = choose("b");
        assert!(matches!(
            rejection_error,
            Err(AdminError::FailedPrecondition {
                code: ErrorCode::EdgeNotEntitled,
                ..
            })
        ));
        assert!(
            candidates(edges(), &draft, &"OTHER".into(), "")
                .unwrap()
                .is_empty()
        );
    }
}
