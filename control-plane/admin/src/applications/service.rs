//! The gRPC service of applications.

use prost::Message as _;
use tidegate_proto::admin::v1::{
    Application, CreateApplicationRequest, DeleteApplicationRequest, DeleteApplicationResponse,
    GetApplicationRequest, ListApplicationsRequest, ListApplicationsResponse,
    SearchApplicationsRequest, SearchApplicationsResponse, UpdateApplicationRequest,
    application_service_server,
};
use tidegate_state::{
    ApplicationRecord, Applications, Collection as _, Resource, StateReader, query,
};
use tonic::{Request, Response, Status};

use super::validate::validate;
use crate::{
    Call, Fault, Intent, Page, Store, environment, lookup, mint, page,
    resource::{self, Kind as _, Named, calls},
    subscriptions::follow_on,
};

/// Applications read at once.
const PAGE: usize = 500;

/// Serves `tidegate.admin.v1.ApplicationService`.
#[derive(Debug)]
pub(crate) struct ApplicationService {
    store: Store,
}

impl ApplicationService {
    pub(crate) fn new(store: Store) -> Self {
        Self { store }
    }
}

#[tonic::async_trait]
impl application_service_server::ApplicationService for ApplicationService {
    async fn create_application(
        &self,
        request: Request<CreateApplicationRequest>,
    ) -> Result<Response<Application>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let intent = Intent::new(&call, "CreateApplication", &body.idempotency_key, &content)?;
        let environment = environment(&body.environment)?;
        let record = ApplicationRecord {
            id: mint::resource_id("application", &intent.seed()),
            name: body.name,
            description: body.description,
            client_id: body.client_id,
            client_certificate: body.client_certificate,
        };
        validate(&record)?;
        let named = Named::parse(&environment, Applications, &record.id)?;
        let decide = move |state: &dyn StateReader| {
            resource::create(state, &environment, Applications, &record)
        };
        let store = self.store.brief();
        let committed = store.write(&call, &intent, decide).await?;
        let created = calls::get_after(&store, &call, &committed, named, RENDER).await?;
        Ok(Response::new(created))
    }

    async fn get_application(
        &self,
        request: Request<GetApplicationRequest>,
    ) -> Result<Response<Application>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let named = Named::parse(&body.environment, Applications, &body.application)?;
        let found = calls::get(&self.store.brief(), &call, named, RENDER).await?;
        Ok(Response::new(found))
    }

    async fn list_applications(
        &self,
        request: Request<ListApplicationsRequest>,
    ) -> Result<Response<ListApplicationsResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let environment = environment(&body.environment)?;
        let page = Page::parse(
            body.page_size,
            &body.page_token,
            &["applications", &environment],
        )?;
        let listed =
            calls::list(&self.store, &call, environment, Applications, page, RENDER).await?;
        Ok(Response::new(ListApplicationsResponse {
            revision: listed.revision,
            applications: listed.items,
            next_page_token: listed.next_page_token,
        }))
    }

    async fn search_applications(
        &self,
        request: Request<SearchApplicationsRequest>,
    ) -> Result<Response<SearchApplicationsResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let environment = environment(&body.environment)?;
        let work =
            move |state: &dyn StateReader, revision| search(state, &environment, &body, revision);
        Ok(Response::new(
            self.store.read_with_revision(&call, work).await?,
        ))
    }

    async fn update_application(
        &self,
        request: Request<UpdateApplicationRequest>,
    ) -> Result<Response<Application>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let intent = Intent::new(&call, "UpdateApplication", &body.idempotency_key, &content)?;
        let environment = environment(&body.environment)?;
        let store = match concerns_edges(&self.store.consensus().state(), &environment, &body) {
            // Its subscriptions follow, which may be many.
            true => self.store.clone(),
            false => self.store.brief(),
        };
        let named = Named::parse(&environment, Applications, &body.application)?;
        let decide = move |state: &dyn StateReader| {
            resource::update(state, &named, &body.if_match, |stored| {
                updated(stored, &body)
            })
        };
        let committed = store.write(&call, &intent, decide).await?;
        let (target, id) = (environment.clone(), committed.told());
        let work = move |state: &dyn StateReader| {
            let stored = resource::find(state, &target, Applications, &id)?;
            let id = &stored.value.id;
            let held = query::subscriptions_of_application(state, &target, id, None, 1)?;
            Ok((render(&stored), !held.items.is_empty()))
        };
        let brief = self.store.brief();
        let (application, is_subscribed) = brief.read_after(&call, &committed, work).await?;
        if is_subscribed {
            let (store, id) = (&self.store, &application.id);
            follow_on(store, &call, &intent, &committed, &environment, id).await?;
        }
        Ok(Response::new(application))
    }

    async fn delete_application(
        &self,
        request: Request<DeleteApplicationRequest>,
    ) -> Result<Response<DeleteApplicationResponse>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let content = body.encode_to_vec();
        let intent = Intent::new(&call, "DeleteApplication", &body.idempotency_key, &content)?;
        let named = Named::parse(&body.environment, Applications, &body.application)?;
        calls::delete(&self.store.brief(), &call, &intent, named).await?;
        Ok(Response::new(DeleteApplicationResponse {}))
    }
}

/// True if a request changes what edges know of an application, as far as this node has applied.
fn concerns_edges(
    state: &dyn StateReader,
    environment: &str,
    request: &UpdateApplicationRequest,
) -> bool {
    let known = resource::find(state, environment, Applications, &request.application);
    known.is_ok_and(|known| {
        known.value.client_id != request.client_id
            || known.value.client_certificate != request.client_certificate
    })
}

fn updated(
    stored: &ApplicationRecord,
    request: &UpdateApplicationRequest,
) -> Result<ApplicationRecord, Fault> {
    let record = ApplicationRecord {
        id: stored.id.clone(),
        name: request.name.clone(),
        description: request.description.clone(),
        client_id: request.client_id.clone(),
        client_certificate: request.client_certificate.clone(),
    };
    validate(&record)?;
    Ok(record)
}

fn search(
    state: &dyn StateReader,
    environment: &str,
    request: &SearchApplicationsRequest,
    revision: u64,
) -> Result<SearchApplicationsResponse, Fault> {
    lookup::environment(state, environment)?;
    let wanted = request.query.to_lowercase();
    let mut found = Vec::new();
    page::each(
        // Names are indexed: only applications of the page are read.
        |after| Applications.names(state, environment, after, PAGE),
        |(name, id)| {
            let name = name.to_lowercase();
            if name.contains(&wanted) {
                found.push((name, id));
            }
        },
    )?;
    found.sort();
    let (found, total_size) = page::numbered(found, request.skip, request.page_size);
    let applications = found.into_iter().map(|(_, id)| {
        Ok(render(&resource::find(
            state,
            environment,
            Applications,
            &id,
        )?))
    });
    Ok(SearchApplicationsResponse {
        revision,
        applications: applications.collect::<Result<_, Fault>>()?,
        total_size,
    })
}

const RENDER: calls::Render<Applications, Application> = |_, _, _, stored| Ok(render(stored));

fn render(application: &Resource<ApplicationRecord>) -> Application {
    let record = &application.value;
    Application {
        id: record.id.clone(),
        name: record.name.clone(),
        description: record.description.clone(),
        client_id: record.client_id.clone(),
        client_certificate: record.client_certificate.clone(),
        etag: Applications.etag(record),
        created_ms: application.created_ms,
        updated_ms: application.updated_ms,
    }
}
