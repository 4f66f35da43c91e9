//! Applications: the consumers of APIs.

use prost::Message as _;
use tidegate_model::{ApplicationId, Violation, check_name, document::ApplicationDocument};
use tidegate_proto::admin::v1::{
    Application, ApplyResult, CreateApplicationRequest, DeleteApplicationRequest,
    DeleteApplicationResponse, GetApplicationRequest, ListApplicationsRequest,
    ListApplicationsResponse, SearchApplicationsRequest, SearchApplicationsResponse,
    UpdateApplicationRequest, application_service_server, apply_result::Outcome,
};
use tidegate_state::{
    ApplicationRecord, Resource, ResourceKind, StateReader,
    op::{DeleteApplication, PutApplication},
    query,
};
use tonic::{Request, Response, Status};

use super::{
    Call, Decision, Fault, Intent, Page, Store,
    apis::render_notice,
    bounded, bounded_name, environment, etag, lookup, mint, page,
    subscriptions::{follow_application, follow_on},
};

/// Most characters of a name.
const NAME_CHARS_MAX: usize = 128;
/// Most characters of a description.
const DESCRIPTION_CHARS_MAX: usize = 4096;
/// Most characters of an OAuth client id.
const CLIENT_ID_CHARS_MAX: usize = 256;
/// Applications read at once.
const PAGE: usize = 500;
/// Most bytes of a PEM certificate.
const CERTIFICATE_BYTES_MAX: usize = 64 * 1024;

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
        let violations = violations(&record);
        if !violations.is_empty() {
            return Err(Fault::Invalid(violations).into());
        }
        let (target, id) = (environment.clone(), record.id.clone());
        let decide = move |state: &dyn StateReader| {
            lookup::environment(state, &target)?;
            let mut decision = Decision::default();
            // The id follows from the idempotency key: it exists only if this very call was done.
            if query::application(state, &target, &record.id)?.is_none() {
                let (environment, record) = (target.clone(), record.clone());
                decision.relies_on(ResourceKind::Application, &target, &record.id, 0);
                decision.ops.push(
                    PutApplication {
                        environment,
                        record,
                    }
                    .into(),
                );
            }
            Ok(decision)
        };
        let store = self.store.brief();
        let committed = store.write(&call, &intent, decide).await?;
        let work = move |state: &dyn StateReader| {
            Ok(render(&lookup::application(state, &environment, &id)?))
        };
        Ok(Response::new(
            store.read_after(&call, &committed, work).await?,
        ))
    }

    async fn get_application(
        &self,
        request: Request<GetApplicationRequest>,
    ) -> Result<Response<Application>, Status> {
        let call = Call::of(&request)?;
        let body = request.into_inner();
        let environment = environment(&body.environment)?;
        let work = move |state: &dyn StateReader| {
            Ok(render(&lookup::application(
                state,
                &environment,
                &body.application,
            )?))
        };
        Ok(Response::new(self.store.brief().read(&call, work).await?))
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
        let work = move |state: &dyn StateReader, revision| {
            lookup::environment(state, &environment)?;
            let after = page.after_id()?;
            let found = query::applications(state, &environment, after.as_deref(), page.size)?;
            Ok(ListApplicationsResponse {
                revision,
                applications: found.items.iter().map(render).collect(),
                next_page_token: page.next(found.next.as_deref()),
            })
        };
        Ok(Response::new(
            self.store.read_with_revision(&call, work).await?,
        ))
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
        let target = environment.clone();
        let decide = move |state: &dyn StateReader| update(state, &target, &body);
        let committed = store.write(&call, &intent, decide).await?;
        let (target, id) = (environment.clone(), committed.told());
        let work = move |state: &dyn StateReader| {
            let stored = lookup::application(state, &target, &id)?;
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
        let environment = environment(&body.environment)?;
        let decide = move |state: &dyn StateReader| {
            let stored = lookup::application(state, &environment, &body.application)?;
            let id = stored.value.id;
            let mut decision = Decision::default();
            decision.relies_on(
                ResourceKind::Application,
                &environment,
                &id,
                stored.revision,
            );
            let environment = environment.clone();
            decision
                .ops
                .push(DeleteApplication { environment, id }.into());
            Ok(decision)
        };
        self.store.brief().write(&call, &intent, decide).await?;
        Ok(Response::new(DeleteApplicationResponse {}))
    }
}

/// Decides what an application document becomes: an update of the application with its id or name,
/// or a new one, with `new_id` unless it brings an id.
pub(super) fn apply(
    state: &dyn StateReader,
    decision: &mut Decision,
    environment: &str,
    document: &ApplicationDocument,
    new_id: &str,
) -> Result<Result<ApplyResult, Vec<Violation>>, Fault> {
    if let Some(Err(error)) = document.id.as_deref().map(ApplicationId::parse) {
        let id = document.id.as_deref().unwrap_or_default();
        return Ok(Err(vec![Violation::new("id", id, error.to_string())]));
    }
    let stored = match &document.id {
        Some(id) => query::application(state, environment, id)?,
        None if check_name(&document.name).is_err() => None,
        None => query::application_by_name(state, environment, &document.name)?,
    };
    let id = match (&stored, &document.id) {
        (Some(stored), _) => stored.value.id.clone(),
        (None, Some(id)) => id.clone(),
        (None, None) => new_id.to_owned(),
    };
    let record = ApplicationRecord {
        id: id.clone(),
        name: document.name.clone(),
        description: document.description.clone(),
        client_id: document.client_id.clone().unwrap_or_default(),
        client_certificate: document.client_certificate.clone().unwrap_or_default(),
    };
    let violations = violations(&record);
    if !violations.is_empty() {
        return Ok(Err(violations));
    }
    let outcome = match &stored {
        None => Outcome::Created,
        Some(stored) if stored.value == record => Outcome::Unchanged,
        Some(_) => Outcome::Updated,
    };
    if outcome != Outcome::Unchanged {
        put(state, decision, environment, stored.as_ref(), &record)?;
    }
    Ok(Ok(ApplyResult {
        kind: "Application".to_owned(),
        id,
        name: document.name.clone(),
        outcome: outcome.into(),
        etag: etag::of_application(&record),
        notices: document.notices.iter().map(render_notice).collect(),
        ..ApplyResult::default()
    }))
}

/// True if a request changes what edges know of an application, as far as this node has applied.
fn concerns_edges(
    state: &dyn StateReader,
    environment: &str,
    request: &UpdateApplicationRequest,
) -> bool {
    let known = lookup::application(state, environment, &request.application);
    known.is_ok_and(|known| {
        known.value.client_id != request.client_id
            || known.value.client_certificate != request.client_certificate
    })
}

/// Decides that an application is what the request says. The answer is its id.
fn update(
    state: &dyn StateReader,
    environment: &str,
    request: &UpdateApplicationRequest,
) -> Result<Decision, Fault> {
    let stored = lookup::application(state, environment, &request.application)?;
    let what = format!("application {:?}", stored.value.name);
    etag::check(
        &what,
        etag::of_application(&stored.value),
        &request.if_match,
    )?;
    let record = ApplicationRecord {
        id: stored.value.id.clone(),
        name: request.name.clone(),
        description: request.description.clone(),
        client_id: request.client_id.clone(),
        client_certificate: request.client_certificate.clone(),
    };
    let violations = violations(&record);
    if !violations.is_empty() {
        return Err(Fault::Invalid(violations));
    }
    let mut decision = Decision {
        answer: record.id.clone().into(),
        ..Decision::default()
    };
    if record != stored.value {
        put(state, &mut decision, environment, Some(&stored), &record)?;
    }
    Ok(decision)
}

/// Adds the writing of an application to a decision, and of all that edges know it by.
fn put(
    state: &dyn StateReader,
    decision: &mut Decision,
    environment: &str,
    stored: Option<&Resource<ApplicationRecord>>,
    record: &ApplicationRecord,
) -> Result<(), Fault> {
    let revision = stored.map_or(0, |stored| stored.revision);
    decision.relies_on(ResourceKind::Application, environment, &record.id, revision);
    let put = PutApplication {
        environment: environment.to_owned(),
        record: record.clone(),
    };
    decision.ops.push(put.into());
    // What edges know of the application stands in its subscriptions.
    let is_other = |known: &ApplicationRecord| {
        known.client_id != record.client_id || known.client_certificate != record.client_certificate
    };
    if stored.is_some_and(|stored| is_other(&stored.value)) {
        follow_application(state, decision, environment, record)?;
    }
    Ok(())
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
        |after| query::application_names(state, environment, after, PAGE),
        |(name, id)| {
            let name = name.to_lowercase();
            if name.contains(&wanted) {
                found.push((name, id));
            }
        },
    )?;
    found.sort();
    let (found, total_size) = page::numbered(found, request.skip, request.page_size);
    let applications = found
        .into_iter()
        .map(|(_, id)| Ok(render(&lookup::application(state, environment, &id)?)));
    Ok(SearchApplicationsResponse {
        revision,
        applications: applications.collect::<Result<_, Fault>>()?,
        total_size,
    })
}

fn violations(record: &ApplicationRecord) -> Vec<Violation> {
    let mut violations = Vec::new();
    for checked in [
        bounded_name("name", &record.name, 1, NAME_CHARS_MAX),
        bounded("description", &record.description, 0, DESCRIPTION_CHARS_MAX),
        bounded_name("client_id", &record.client_id, 0, CLIENT_ID_CHARS_MAX),
    ] {
        if let Err(Fault::Invalid(found)) = checked {
            violations.extend(found);
        }
    }
    let certificate = record.client_certificate.as_bytes();
    let expected = if certificate.len() > CERTIFICATE_BYTES_MAX {
        Some("at most 64 KiB")
    } else if certificate.is_empty() || is_certificate(certificate) {
        None
    } else {
        Some("an X.509 certificate in PEM form")
    };
    if let Some(expected) = expected {
        violations.push(Violation::new("client_certificate", "", expected));
    }
    violations
}

fn is_certificate(pem: &[u8]) -> bool {
    x509_parser::pem::parse_x509_pem(pem).is_ok_and(|(_, pem)| pem.parse_x509().is_ok())
}

fn render(application: &Resource<ApplicationRecord>) -> Application {
    let record = &application.value;
    Application {
        id: record.id.clone(),
        name: record.name.clone(),
        description: record.description.clone(),
        client_id: record.client_id.clone(),
        client_certificate: record.client_certificate.clone(),
        etag: etag::of_application(record),
        created_ms: application.created_ms,
        updated_ms: application.updated_ms,
    }
}
