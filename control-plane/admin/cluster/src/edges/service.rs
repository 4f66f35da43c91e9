//! The `EdgeService` handlers.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use prost::Message as _;
use tidegate_control_admin_core::{
    AdminError, Call, PreparedWrite, Store, WriteCall,
    api_index::ApiIndex,
    authorization::{Check, KindRules, visibility::sees_edges},
    environment, lookup,
    unlisted_edges::complete_list,
};
use tidegate_control_distribution::{
    edges::{EdgeDirectory, QueryError},
    views::Views,
};
use tidegate_control_rights::{Principal, Target};
use tidegate_model::access::{Action, Permission};
use tidegate_model::tags::UNTAGGED_ONLY;
use tidegate_proto::{
    admin::v1::{
        Edge, EdgeKafkaSessions, GetEdgeRequest, ListEdgesRequest, ListEdgesResponse,
        ListKafkaSessionsRequest, ListKafkaSessionsResponse, ListTagsRequest, ListTagsResponse,
        ListUnreachedEdgesRequest, ListUnreachedEdgesResponse, RevokeEdgeRequest,
        RevokeEdgeResponse, TagUse, edge_service_server,
    },
    raft::v1::PeerEdge,
    report::v1::EndpointReport,
    sync::v1::{EndpointsAsk, KafkaSessionsAsk, answer, ask},
};
use tidegate_state::{
    ApiId, EnvironmentId, Op, ResourceKind, StateReader, derived::DerivedIndex as _,
    op::RevokeIdentity, query,
};
use tidegate_telemetry::clock::now_ms;
use tokio::time::{Instant, timeout_at};
use tonic::{Request, Response, Status};

use super::{render, secrets::secret_report, unreached};

/// Timeout for an edge query. If it expires, the edge is shown without the queried data.
const QUERY_TIMEOUT: Duration = Duration::from_secs(3);

/// Serves `tidegate.admin.v1.EdgeService`.
#[derive(Debug)]
pub struct EdgeService {
    store: Store,
    edges: Arc<EdgeDirectory>,
    views: Arc<Views>,
}

impl EdgeService {
    pub fn new(store: Store, edges: Arc<EdgeDirectory>, views: Arc<Views>) -> Self {
        Self {
            store,
            edges,
            views,
        }
    }

    async fn list(&self, call: &Call) -> Result<Vec<(u64, PeerEdge)>, AdminError> {
        let (mut edges, is_complete) = timeout_at(call.deadline.at(), self.edges.list_checked())
            .await
            .map_err(|_elapsed| AdminError::Deadline)?;
        let applied = self.store.local_revision();
        let work = move |state: &dyn StateReader| {
            complete_list(state, &mut edges, is_complete, applied).map(|()| edges)
        };
        let mut edges = self.store.read_local(call, work).await?;
        edges.sort_by(|(_, a), (_, b)| a.edge_id.cmp(&b.edge_id));
        Ok(edges)
    }

    /// Lists the edges that the caller may see.
    async fn list_visible(&self, call: &Call) -> Result<Vec<(u64, PeerEdge)>, AdminError> {
        let (mut edges, caller) = (self.list(call).await?, call.identity.clone());
        let work = move |state: &dyn StateReader| {
            let principal = caller.principal(state)?;
            for environment in edges
                .iter()
                .map(|(_, edge)| edge.environment.clone())
                .collect::<BTreeSet<_>>()
            {
                if !sees_edges(&principal, &EnvironmentId::unchecked(&environment))? {
                    edges.retain(|(_, edge)| edge.environment != environment);
                }
            }
            Ok(edges)
        };
        // A local read: edges must be listed while there is no leader, too.
        self.store.read_local(call, work).await
    }

    /// Queries an edge for the health of its endpoints. The result is not stored.
    async fn endpoint_report(
        &self,
        call: &Call,
        node: u64,
        edge: &PeerEdge,
    ) -> Result<EndpointReport, QueryError> {
        let deadline = call.deadline.at().min(Instant::now() + QUERY_TIMEOUT);
        let query_kind = ask::Kind::Endpoints(EndpointsAsk {});
        let queried = self.edges.query(node, &edge.edge_id, query_kind, deadline);
        match queried.await? {
            answer::Kind::Endpoints(report) => Ok(report),
            answer::Kind::Busy(_) => Err(QueryError::Busy),
            _ => Err(QueryError::Unsupported),
        }
    }

    /// Queries one edge for the client sessions of a native API.
    async fn sessions(
        &self,
        call: &Call,
        node: u64,
        edge: PeerEdge,
        api_id: ApiId,
    ) -> EdgeKafkaSessions {
        let deadline = call.deadline.at().min(Instant::now() + QUERY_TIMEOUT);
        let query_kind = ask::Kind::KafkaSessions(KafkaSessionsAsk {
            api_id: api_id.into(),
        });
        let queried = self.edges.query(node, &edge.edge_id, query_kind, deadline);
        let result = match queried.await {
            Ok(answer::Kind::KafkaSessions(sessions)) => Ok(sessions),
            Ok(answer::Kind::Busy(_)) => Err(QueryError::Busy),
            Ok(_) => Err(QueryError::Unsupported),
            Err(error) => Err(error),
        };
        let query_error = result.as_ref().err().map(ToString::to_string);
        EdgeKafkaSessions {
            edge_id: edge.edge_id,
            sessions: result.ok(),
            unanswered: query_error.unwrap_or_default(),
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
        let edges = self.list_visible(&call).await?.into_iter();
        let work = |state: &dyn StateReader| {
            edges
                .map(|(node, edge)| render::edge(state, node, edge))
                .collect()
        };
        let edges = self.store.read_local(&call, work).await?;
        Ok(Response::new(ListEdgesResponse { edges, revision }))
    }

    async fn list_unreached_edges(
        &self,
        request: Request<ListUnreachedEdgesRequest>,
    ) -> Result<Response<ListUnreachedEdgesResponse>, Status> {
        let (call, body) = Call::accept(request)?;
        let listing = unreached::list(&self.store, &self.edges, &self.views, &call, &body);
        let listed = timeout_at(call.deadline.at(), listing).await;
        Ok(Response::new(
            listed.map_err(|_elapsed| AdminError::Deadline)??,
        ))
    }

    async fn revoke_edge(
        &self,
        request: Request<RevokeEdgeRequest>,
    ) -> Result<Response<RevokeEdgeResponse>, Status> {
        let (call, body) = WriteCall::accept(request, "RevokeEdge")?;
        let written = self.store.write_as(&call, move |state, principal| {
            revocation(state, principal, &body.id)
        });
        let committed = written.await?;
        let response = RevokeEdgeResponse::decode(committed.response)
            .map_err(|error| AdminError::Internal(error.to_string()))?;
        Ok(Response::new(response))
    }

    async fn get_edge(&self, request: Request<GetEdgeRequest>) -> Result<Response<Edge>, Status> {
        let call = Call::of(&request)?;
        let id = request.into_inner().id;
        let found = self
            .list_visible(&call)
            .await?
            .into_iter()
            .find(|(_, edge)| edge.edge_id == id);
        let (node, edge) = found.ok_or_else(|| AdminError::not_found("edge", &id))?;
        let deadline = call.deadline.at().min(Instant::now() + QUERY_TIMEOUT);
        let (watched, secrets) = tokio::join!(
            self.endpoint_report(&call, node, &edge),
            secret_report(&self.edges, node, &id, deadline),
        );
        let query_error = watched.as_ref().err().or(secrets.as_ref().err());
        let query_error = query_error.map(ToString::to_string);
        let work = move |state: &dyn StateReader| render::edge(state, node, edge);
        Ok(Response::new(Edge {
            watched: watched.ok(),
            secrets: secrets.ok(),
            unanswered: query_error.unwrap_or_default(),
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
        let api: ApiId = self.store.read(&call, find).await?;
        let edges = self.list(&call).await?.into_iter();
        let queried = edges
            .filter(|(_, edge)| edge.connected && edge.environment == environment)
            .map(|(node, edge)| self.sessions(&call, node, edge, api.clone()));
        // Query concurrently, so that a slow edge does not delay the others.
        let edges = futures::future::join_all(queried).await;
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
        let work = move |state: &dyn StateReader, revision| {
            Ok((count_tag_uses(state, &target)?, revision))
        };
        let (mut uses, revision) = self.store.read_with_revision(&call, work).await?;
        for (_, edge) in edges
            .iter()
            .filter(|(_, edge)| edge.environment == environment)
        {
            for tag in edge.tags.iter().filter(|tag| *tag != UNTAGGED_ONLY) {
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

fn count_tag_uses(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<BTreeMap<String, TagUse>, AdminError> {
    let mut uses = BTreeMap::new();
    for api in ApiIndex::of(state, environment)?.by_name() {
        for tag in &api.tags {
            entry(&mut uses, tag).apis += 1;
        }
        for tag in &api.plan_tags {
            entry(&mut uses, tag).plans += 1;
        }
    }
    Ok(uses)
}

fn entry<'a>(uses: &'a mut BTreeMap<String, TagUse>, tag: &str) -> &'a mut TagUse {
    uses.entry(tag.to_owned()).or_insert_with(|| TagUse {
        tag: tag.to_owned(),
        ..TagUse::default()
    })
}

/// Prepares the revocation of an edge. The response reports whether its join token can still admit
/// other edges.
fn revocation(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    name: &str,
) -> Result<PreparedWrite, AdminError> {
    let id = format!("edge/{name}");
    let is_valid_name = !name.chars().any(char::is_control);
    let identity = if is_valid_name {
        query::identity(state, &id)?
    } else {
        None
    };
    let identity = match identity {
        Some(identity) if sees_edges(principal, &identity.value.environment)? => identity,
        _ => return Err(AdminError::not_found("edge", name)),
    };
    let token = query::token(state, &identity.value.token_id)?;
    let token_is_open = token.is_some_and(|token| {
        let expires_ms = token.value.expires_ms;
        token.value.uses_left != Some(0) && expires_ms.is_none_or(|expires| expires > now_ms())
    });
    let response = RevokeEdgeResponse {
        token_id: identity.value.token_id,
        token_is_open,
    };
    let mut write = PreparedWrite {
        response: response.encode_to_vec().into(),
        ..PreparedWrite::default()
    };
    if identity.value.revoked_ms.is_none() {
        write.require_revision(
            ResourceKind::Identity,
            EnvironmentId::NONE,
            &id,
            identity.revision,
        );
        write.ops.push(RevokeIdentity { id }.into());
    }
    Ok(write)
}

/// The rules of the kind `Identity`: revoking an edge needs a permission in its environment.
pub struct IdentityRules;

impl KindRules for IdentityRules {
    fn authorize(&self, check: &mut Check<'_>, op: &Op) -> Result<(), AdminError> {
        let Op::RevokeIdentity(op) = op else {
            return check.require_admin();
        };
        let environment = query::identity(check.state, &op.id)?.map(|edge| edge.value.environment);
        check.require(
            &Target::Environment(environment.unwrap_or_default()),
            Permission::Instance,
            Action::Delete,
        )
    }
}
