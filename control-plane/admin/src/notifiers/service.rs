//! The `NotifierService` handlers.

use prost::Message as _;
use tidegate_control_notify::outbox;
use tidegate_proto::admin::v1::{
    DeleteNotifierRequest, DeleteNotifierResponse, GetNotifierRequest, ListNotifiersRequest,
    ListNotifiersResponse, Notifier, notifier_service_server,
};
use tidegate_state::{DocumentRecord, Resource, StateReader};
use tonic::{Request, Response, Status};

use super::Notifiers;
use crate::{
    AdminError, Call, IdempotentRequest, Page, Store, environment,
    resource::{Kind as _, ResourceRef, calls, plain::Plain},
};

const KIND: Plain = Plain(&Notifiers);

/// Serves `tidegate.admin.v1.NotifierService`.
#[derive(Debug)]
pub(crate) struct NotifierService(pub(crate) Store);

#[tonic::async_trait]
impl notifier_service_server::NotifierService for NotifierService {
    async fn get_notifier(
        &self,
        request: Request<GetNotifierRequest>,
    ) -> Result<Response<Notifier>, Status> {
        let (call, body) = (Call::of(&request)?, request.into_inner());
        let named = ResourceRef::parse(&body.environment, KIND, &body.notifier)?;
        Ok(Response::new(
            calls::get(&self.0, &call, named, render).await?,
        ))
    }

    async fn list_notifiers(
        &self,
        request: Request<ListNotifiersRequest>,
    ) -> Result<Response<ListNotifiersResponse>, Status> {
        let (call, body) = (Call::of(&request)?, request.into_inner());
        let environment = environment(&body.environment)?;
        let page = Page::parse(
            body.page_size,
            &body.page_token,
            &["notifiers", &environment],
        )?;
        let listed = calls::list(&self.0, &call, environment, KIND, page, render).await?;
        Ok(Response::new(ListNotifiersResponse {
            notifiers: listed.items,
            next_page_token: listed.next_page_token,
            revision: listed.revision,
        }))
    }

    async fn delete_notifier(
        &self,
        request: Request<DeleteNotifierRequest>,
    ) -> Result<Response<DeleteNotifierResponse>, Status> {
        let (call, body) = (Call::of(&request)?, request.into_inner());
        let idempotency = IdempotentRequest::new(
            &call,
            "DeleteNotifier",
            &body.idempotency_key,
            &body.encode_to_vec(),
        )?;
        let named = ResourceRef::parse(&body.environment, KIND, &body.notifier)?;
        calls::delete(&self.0, &call, &idempotency, named).await?;
        Ok(Response::new(DeleteNotifierResponse {}))
    }
}

fn render(
    state: &dyn StateReader,
    environment: &str,
    kind: Plain,
    stored: &Resource<DocumentRecord>,
) -> Result<Notifier, AdminError> {
    let record = &stored.value;
    let oldest = outbox::oldest(state, &outbox::queue_of(environment, &record.id))?;
    Ok(Notifier {
        id: record.id.clone(),
        name: record.name.clone(),
        document: record.document.clone(),
        etag: kind.etag(record),
        has_pending: oldest.is_some(),
        last_error: oldest.map(|(batch, _)| batch.error).unwrap_or_default(),
    })
}
