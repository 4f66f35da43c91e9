//! The applications of the calling user.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_proto::admin::v1::{
    self as proto, CreateApplicationRequest, DeleteApplicationRequest, GetApplicationRequest,
    ListApplicationsRequest, UpdateApplicationRequest,
};
use tidegate_wire::problem::Problem;

use super::list::{List, Operations, PageQuery, SIZE_MAX};
use crate::{
    caller::Caller,
    input::{Input, Nothing, RequestPart},
    operation::Operation,
    response::{Created, Entity, Found, NoContent},
    timestamp::Timestamp,
};

pub(super) fn operations() -> Operations {
    let all = |method| (method, "/applications");
    let one = |method| (method, "/applications/{applicationId}");
    Ok(vec![
        Operation::new("getApplications", all(Method::GET), "Lists them", list)?,
        Operation::new(
            "createApplication",
            all(Method::POST),
            "Creates one",
            create,
        )?,
        Operation::new("getApplication", one(Method::GET), "Shows one", show)?,
        Operation::new(
            "updateApplication",
            one(Method::PUT),
            "Replaces one",
            update,
        )?,
        Operation::new(
            "deleteApplication",
            one(Method::DELETE),
            "Deletes one",
            delete,
        )?,
    ])
}

#[derive(Debug, Serialize, JsonSchema)]
struct Application {
    id: String,
    #[serde(flatten)]
    definition: Definition,
    #[serde(rename = "hasClientId")]
    has_client_id: bool,
    created_at: Timestamp,
    updated_at: Timestamp,
}

impl Entity for Application {}

#[derive(Debug, Deserialize, Serialize, JsonSchema)]
struct Definition {
    name: String,
    description: Option<String>,
    settings: Option<Settings>,
}

impl RequestPart for Definition {
    const BYTES_MAX: usize = 128 * 1024;
}

#[derive(Debug, Default, Deserialize, Serialize, JsonSchema)]
struct Settings {
    app: Option<AppSettings>,
    tls: Option<TlsSettings>,
}

#[derive(Debug, Deserialize, Serialize, JsonSchema)]
struct AppSettings {
    client_id: Option<String>,
}

#[derive(Debug, Deserialize, Serialize, JsonSchema)]
struct TlsSettings {
    client_certificate: Option<String>,
}

impl From<proto::Application> for Application {
    fn from(found: proto::Application) -> Self {
        let present = |text: String| Some(text).filter(|text| !text.is_empty());
        Self {
            id: found.id,
            has_client_id: !found.client_id.is_empty(),
            definition: Definition {
                name: found.name,
                description: Some(found.description),
                settings: Some(Settings {
                    app: Some(AppSettings {
                        client_id: present(found.client_id),
                    }),
                    tls: Some(TlsSettings {
                        client_certificate: present(found.client_certificate),
                    }),
                }),
            },
            created_at: Timestamp(found.created_ms),
            updated_at: Timestamp(found.updated_ms),
        }
    }
}

impl Definition {
    fn request(self, caller: &Caller) -> CreateApplicationRequest {
        let Settings { app, tls } = self.settings.unwrap_or_default();
        CreateApplicationRequest {
            environment: caller.environment.clone(),
            name: self.name,
            description: self.description.unwrap_or_default(),
            client_id: app.and_then(|app| app.client_id).unwrap_or_default(),
            client_certificate: tls
                .and_then(|tls| tls.client_certificate)
                .unwrap_or_default(),
            idempotency_key: caller.idempotency_key.clone(),
        }
    }
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct OfApplication {
    pub application_id: String,
}

impl RequestPart for OfApplication {}

/// Returns the user's applications, by name.
pub(super) async fn all(caller: &Caller) -> Result<Vec<proto::Application>, Problem> {
    let (mut applications, mut page_token) = (Vec::new(), String::new());
    loop {
        let request = ListApplicationsRequest {
            environment: caller.environment.clone(),
            page_size: SIZE_MAX,
            page_token,
        };
        let page = caller
            .consumer()
            .list_applications(request)
            .await?
            .into_inner();
        applications.extend(page.applications);
        page_token = page.next_page_token;
        if page_token.is_empty() {
            applications.sort_by_cached_key(|application| application.name.to_lowercase());
            return Ok(applications);
        }
    }
}

async fn list(
    caller: Caller,
    input: Input<Nothing, PageQuery>,
) -> Result<Found<List<Application>>, Problem> {
    let applications = all(&caller).await?.into_iter();
    Ok(input.query.of(applications.map(Application::from)))
}

async fn create(
    caller: Caller,
    input: Input<Nothing, Nothing, Definition>,
) -> Result<Created<Application>, Problem> {
    let request = input.body.request(&caller);
    let created = caller.consumer().create_application(request).await?;
    Ok(Created(created.into_inner().into()))
}

async fn show(caller: Caller, input: Input<OfApplication>) -> Result<Found<Application>, Problem> {
    let request = GetApplicationRequest {
        environment: caller.environment.clone(),
        application: input.path.application_id,
    };
    let found = caller.consumer().get_application(request).await?;
    Ok(Found(found.into_inner().into()))
}

async fn update(
    caller: Caller,
    input: Input<OfApplication, Nothing, Definition>,
) -> Result<Found<Application>, Problem> {
    let new = input.body.request(&caller);
    let request = UpdateApplicationRequest {
        environment: new.environment,
        application: input.path.application_id,
        name: new.name,
        description: new.description,
        client_id: new.client_id,
        client_certificate: new.client_certificate,
        if_match: String::new(),
        idempotency_key: new.idempotency_key,
    };
    let updated = caller.consumer().update_application(request).await?;
    Ok(Found(updated.into_inner().into()))
}

async fn delete(caller: Caller, input: Input<OfApplication>) -> Result<NoContent, Problem> {
    let request = DeleteApplicationRequest {
        environment: caller.environment.clone(),
        application: input.path.application_id,
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.consumer().delete_application(request).await?;
    Ok(NoContent)
}
