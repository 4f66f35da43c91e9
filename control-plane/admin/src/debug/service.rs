//! The `DebugService` handlers: select an edge and send it a signed debug request.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use bytes::Bytes;
use prost::Message as _;
use tidegate_control_auth::keys::SigningKeys;
use tidegate_control_distribution::edges::{AskError, EdgeDirectory};
use tidegate_model::{Violation, tags::TagSelector};
use tidegate_proto::{
    admin::v1::{DebugApiRequest, DebugApiResponse, debug_service_server},
    raft::v1::PeerEdge,
    report::v1::Trace,
    sync::v1::{ChallengeAsk, DebugOrder, DebugRefusal, answer, ask, debug_result},
};
use tidegate_state::{StateReader, query};
use tidegate_telemetry::clock::now_ms;
use tidegate_view::{Hash, OBJECT_BYTES_MAX, Order, SignedOrder};
use tokio::time::{Instant, timeout_at};
use tonic::{Request, Response, Status};

use super::request;
use crate::{Call, Fault, Store, apis::Trial, environment};

/// Edges that are asked in turn if the caller names none.
const EDGES_TRIED: usize = 3;
/// Time an edge has for its challenge.
const CHALLENGE_TIME: Duration = Duration::from_secs(5);
/// Longest time of the request itself.
const REQUEST_TIME_MAX: Duration = Duration::from_secs(60);
/// Part of the call's time that is kept for everything but the request.
const KEPT_TIME: Duration = Duration::from_secs(1);

/// Serves `tidegate.admin.v1.DebugService`.
pub(crate) struct DebugService {
    store: Store,
    edges: Arc<EdgeDirectory>,
    keys: Arc<SigningKeys>,
}

impl std::fmt::Debug for DebugService {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DebugService").finish_non_exhaustive()
    }
}

/// An edge that has opened a run.
struct Opened {
    node: u64,
    edge_id: String,
    challenge: Hash,
}

impl DebugService {
    pub(crate) fn new(store: Store, edges: Arc<EdgeDirectory>, keys: Arc<SigningKeys>) -> Self {
        Self { store, edges, keys }
    }

    /// Finds an edge for the trial and gets its challenge.
    async fn open(
        &self,
        call: &Call,
        trial: &Trial,
        environment: &str,
        named: &str,
    ) -> Result<Opened, Fault> {
        let edges = timeout_at(call.deadline.at(), self.edges.list()).await;
        let edges = edges.map_err(|_elapsed| Fault::Deadline)?;
        let candidates = candidates(edges, trial, environment, named)?;
        let mut last = Fault::refused(
            "NO_EDGE",
            "no edge that is connected is entitled to this API",
        );
        for (node, edge_id) in candidates.into_iter().take(EDGES_TRIED) {
            let deadline = call.deadline.at().min(Instant::now() + CHALLENGE_TIME);
            let question = ask::Kind::Challenge(ChallengeAsk {});
            let asked = self.edges.ask(node, &edge_id, question, deadline).await;
            match asked {
                Ok(answer::Kind::Challenge(challenge)) => {
                    let challenge = Hash::try_from(challenge.as_ref())
                        .map_err(|_wrong_length| unanswered(&edge_id, AskError::Unsupported))?;
                    return Ok(Opened {
                        node,
                        edge_id,
                        challenge,
                    });
                }
                Ok(_) => last = unanswered(&edge_id, AskError::Unsupported),
                Err(error) => last = unanswered(&edge_id, error),
            }
        }
        Err(last)
    }

    /// Signs an order of `content` for the edge and waits for what becomes of it.
    async fn run(&self, call: &Call, opened: &Opened, content: Bytes) -> Result<Trace, Fault> {
        let trust_domain = self
            .store
            .read_local(call, |state| Ok(query::cluster(state)?))
            .await?
            .ok_or_else(|| Fault::Internal("there is no cluster".to_owned()))?
            .value
            .trust_domain;
        let order = Order {
            trust_domain,
            edge_id: opened.edge_id.clone(),
            challenge: opened.challenge,
            issued_ms: now_ms(),
            content,
        };
        let signed = SignedOrder::sign(&order, &*self.keys.current()?)?;
        let question = ask::Kind::Debug(tidegate_sync::order_to_wire(signed));
        let deadline = call.deadline.at();
        let asked = self
            .edges
            .ask(opened.node, &opened.edge_id, question, deadline);
        let asked = asked.await;
        let ran = match asked.map_err(|error| unanswered(&opened.edge_id, error))? {
            answer::Kind::Debug(ran) => ran.kind,
            answer::Kind::Endpoints(_)
            | answer::Kind::KafkaSessions(_)
            | answer::Kind::Challenge(_)
            | answer::Kind::Busy(_) => None,
        };
        match ran {
            Some(debug_result::Kind::Trace(trace)) => Ok(*trace),
            Some(debug_result::Kind::Refused(refusal)) => Err(refused(&opened.edge_id, refusal)),
            None => Err(unanswered(&opened.edge_id, AskError::Unsupported)),
        }
    }
}

#[tonic::async_trait]
impl debug_service_server::DebugService for DebugService {
    async fn debug_api(
        &self,
        request: Request<DebugApiRequest>,
    ) -> Result<Response<DebugApiResponse>, Status> {
        let call = Call::of(&request)?;
        let DebugApiRequest {
            environment: target,
            api,
            edge,
            request,
        } = request.into_inner();
        let environment = environment(&target)?;
        let request = request::checked(request.unwrap_or_default())?;
        let target = environment.clone();
        let work = move |state: &dyn StateReader| Trial::of_draft(state, &target, &api);
        let trial = self.store.read(&call, work).await?;
        let opened = self.open(&call, &trial, &environment, &edge).await?;
        let left = call.deadline.left();
        let time = left.saturating_sub(KEPT_TIME.min(left / 4));
        let time_ms = time.min(REQUEST_TIME_MAX).as_millis();
        let content = DebugOrder {
            object: trial.object,
            request: Some(request),
            time_ms: u32::try_from(time_ms).unwrap_or(u32::MAX),
        };
        if content.encoded_len() > OBJECT_BYTES_MAX {
            let message = "the definition and the request are too large together";
            return Err(Fault::refused("TOO_LARGE", message).into());
        }
        let (actor, api, edge) = (&call.identity.name, trial.api_id, &opened.edge_id);
        tracing::info!(actor, api, edge, "a draft is debugged");
        let content = Bytes::from(content.encode_to_vec());
        let trace = self.run(&call, &opened, content).await?;
        Ok(Response::new(DebugApiResponse {
            edge: opened.edge_id,
            api,
            trace: Some(trace),
        }))
    }
}

/// The named edge, or all connected ones that would get the API; by id.
fn candidates(
    edges: Vec<(u64, PeerEdge)>,
    trial: &Trial,
    environment: &str,
    named: &str,
) -> Result<Vec<(u64, String)>, Fault> {
    let set = |tags: &[String]| tags.iter().cloned().collect::<BTreeSet<_>>();
    let tags = set(&trial.tags);
    let plan_tags: Vec<_> = trial.plan_tags.iter().map(|tags| set(tags)).collect();
    let is_entitled = |edge: &PeerEdge| {
        edge.environment == environment
            && TagSelector::parse(&edge.tags)
                .is_ok_and(|selector| selector.entitles(&tags, &plan_tags))
    };
    if named.is_empty() {
        let fit = edges.into_iter();
        let fit = fit.filter(|(_, edge)| edge.connected && is_entitled(edge));
        let mut fit: Vec<_> = fit.map(|(node, edge)| (node, edge.edge_id)).collect();
        fit.sort_by(|(_, one), (_, other)| one.cmp(other));
        return Ok(fit);
    }
    let found = edges.into_iter().find(|(_, edge)| edge.edge_id == named);
    let (node, edge) = found.ok_or_else(|| Fault::not_found("edge", named))?;
    if !is_entitled(&edge) {
        return Err(Fault::refused(
            "EDGE_NOT_ENTITLED",
            format!("edge {named:?} would not get this API: its tags or its environment differ"),
        ));
    }
    if !edge.connected {
        return Err(unanswered(named, AskError::NotConnected));
    }
    Ok(vec![(node, edge.edge_id)])
}

fn unanswered(edge: &str, error: AskError) -> Fault {
    Fault::Unreachable {
        key: "EDGE_UNREACHABLE",
        message: format!("edge {edge:?} cannot debug now: {error}"),
    }
}

/// What the edge has against the draft or the request.
fn refused(edge: &str, refusal: DebugRefusal) -> Fault {
    let DebugRefusal {
        code,
        path,
        message,
    } = refusal;
    match code.as_str() {
        "NO_SUCH_PATH" => Fault::Invalid(vec![Violation::new("request.target", "", message)]),
        "INVALID_DEFINITION" => Fault::Refused {
            key: "EDGE_REFUSES",
            message: if path.is_empty() {
                format!("edge {edge:?} refuses the draft: {message}")
            } else {
                format!("edge {edge:?} refuses the draft: {path}: {message}")
            },
            violations: Vec::new(),
        },
        _ => Fault::refused("EDGE_REFUSES", format!("edge {edge:?}: {message}")),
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
    fn only_connected_edges_that_would_get_the_api_are_asked() {
        let trial = Trial {
            api_id: "a".to_owned(),
            object: Bytes::new(),
            tags: vec!["eu".to_owned()],
            plan_tags: vec![Vec::new()],
        };
        let edges = || {
            vec![
                edge("c", &["eu"], true),
                edge("b", &["us"], true),
                edge("a", &["eu"], true),
                edge("gone", &["eu"], false),
            ]
        };
        let choose = |named: &str| candidates(edges(), &trial, "DEFAULT", named);
        let any = choose("").unwrap();
        assert_eq!(any, [(1, "a".to_owned()), (1, "c".to_owned())]);
        assert_eq!(choose("c").unwrap(), [(1, "c".to_owned())]);
        assert!(matches!(choose("x"), Err(Fault::NotFound { .. })));
        assert!(matches!(choose("gone"), Err(Fault::Unreachable { .. })));
        let refused = choose("b");
        assert!(matches!(
            refused,
            Err(Fault::Refused {
                key: "EDGE_NOT_ENTITLED",
                ..
            })
        ));
        assert!(candidates(edges(), &trial, "OTHER", "").unwrap().is_empty());
    }
}
