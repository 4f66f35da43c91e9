//! The `ResourceService` handlers, for every plain kind.

use prost::Message as _;
use serde_json::Value;
use tidegate_proto::admin::v1::{
    self as proto, DeleteResourceRequest, DeleteResourceResponse, GetResourceRequest,
    ListResourcesRequest, ListResourcesResponse, resource_service_server,
};
use tidegate_state::{DocumentRecord, StateReader};
use tonic::{Request, Response, Status};

use super::{Kind as _, ResourceRef, plain::Plain, plain_kinds};
use crate::{
    AdminError, Call, IdempotentRequest, Page, PreparedWrite, Store, environment, lookup::existing,
};

/// Serves `tidegate.admin.v1.ResourceService`.
#[derive(Debug)]
pub(crate) struct ResourceService(pub(crate) Store);

#[tonic::async_trait]
impl resource_service_server::ResourceService for ResourceService {
    async fn get_resource(
        &self,
        request: Request<GetResourceRequest>,
    ) -> Result<Response<proto::Resource>, Status> {
        let (call, body) = (Call::of(&request)?, request.into_inner());
        let named = resource_ref(&body.environment, &body.kind, &body.resource)?;
        let work = move |state: &dyn StateReader| match find_implicit(state, &named)? {
            Some(found) => Ok(found),
            None => Ok(render(named.kind, &named.find(state)?.value)),
        };
        Ok(Response::new(self.0.read(&call, work).await?))
    }

    async fn list_resources(
        &self,
        request: Request<ListResourcesRequest>,
    ) -> Result<Response<ListResourcesResponse>, Status> {
        let (call, body) = (Call::of(&request)?, request.into_inner());
        let (kind, environment) = (kind(&body.kind)?, environment(&body.environment)?);
        let page = Page::parse(
            body.page_size,
            &body.page_token,
            &[kind.name(), &environment],
        )?;
        let work = move |state: &dyn StateReader, revision| {
            let found = super::list(state, &environment, kind, &page)?;
            let implicit = kind
                .0
                .implicit(state)?
                .into_iter()
                .filter(|_| page.after.is_none());
            let stored = found.items.iter().map(|stored| render(kind, &stored.value));
            let resources = implicit.map(render_implicit).chain(stored).collect();
            Ok(ListResourcesResponse {
                resources,
                next_page_token: page.next(found.next.as_deref()),
                revision,
            })
        };
        Ok(Response::new(self.0.read_with_revision(&call, work).await?))
    }

    async fn delete_resource(
        &self,
        request: Request<DeleteResourceRequest>,
    ) -> Result<Response<DeleteResourceResponse>, Status> {
        let (call, body) = (Call::of(&request)?, request.into_inner());
        let idempotency = IdempotentRequest::new(
            &call,
            "DeleteResource",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let named = resource_ref(&body.environment, &body.kind, &body.resource)?;
        let prepare = move |state: &dyn StateReader| {
            if let Some(found) = find_implicit(state, &named)? {
                let message = format!("the {} {} cannot be deleted", named.kind.name(), found.name);
                return Err(AdminError::precondition("NOT_DELETABLE", message));
            }
            let mut write = PreparedWrite::default();
            super::delete(
                state,
                &mut write,
                &named.environment,
                named.kind,
                &named.find(state)?,
            )?;
            Ok(write)
        };
        self.0.write(&call, &idempotency, prepare).await?;
        Ok(Response::new(DeleteResourceResponse {}))
    }
}

fn kind(name: &str) -> Result<Plain, AdminError> {
    plain_kinds()
        .find(|kind| kind.name() == name)
        .ok_or_else(|| {
            let names: Vec<_> = plain_kinds().map(Plain::name).collect();
            AdminError::field("kind", &format!("one of {}", names.join(", ")))
        })
}

fn resource_ref(
    environment: &str,
    kind_name: &str,
    name: &str,
) -> Result<ResourceRef<Plain>, AdminError> {
    let kind = kind(kind_name)?;
    ResourceRef::parse(
        environment,
        kind,
        kind.0.id_of(name).ok().flatten().as_deref().unwrap_or(name),
    )
}

/// Returns the resource with this ID or name, if it is not a stored one.
fn find_implicit(
    state: &dyn StateReader,
    named: &ResourceRef<Plain>,
) -> Result<Option<proto::Resource>, AdminError> {
    if existing(named.find(state))?.is_some() {
        return Ok(None);
    }
    let all = named
        .kind
        .0
        .implicit(state)?
        .into_iter()
        .map(render_implicit);
    let mut found: Vec<_> = all
        .filter(|one| one.id == named.name || one.name == named.name)
        .collect();
    if found.len() > 1 {
        let ids: Vec<_> = found.iter().map(|one| one.id.as_str()).collect();
        return Err(AdminError::field(
            "resource",
            &format!("one of {}", ids.join(", ")),
        ));
    }
    Ok(found.pop())
}

fn render(kind: Plain, record: &DocumentRecord) -> proto::Resource {
    proto::Resource {
        id: record.id.clone(),
        name: record.name.clone(),
        document: String::from_utf8_lossy(&record.document).into_owned(),
        etag: kind.etag(record),
    }
}

fn render_implicit((id, document): (String, Value)) -> proto::Resource {
    let name = document["name"].as_str().unwrap_or_default().to_owned();
    proto::Resource {
        id,
        name,
        document: document.to_string(),
        etag: String::new(),
    }
}
