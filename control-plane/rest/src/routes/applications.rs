//! Applications: the consumers of APIs.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_model::Kind;
use tidegate_proto::admin::v1::{
    self as proto, CreateApplicationRequest, DeleteApplicationRequest, GetApplicationRequest,
    SearchApplicationsRequest, UpdateApplicationRequest,
};
use tidegate_wire::problem::Problem;

use super::Operations;
use crate::{
    automation::check_deletion,
    caller::Caller,
    input::{Input, Nothing, RequestPart},
    operation::Operation,
    paging::{Page, Paging},
    response::{Created, Entity, Found, NoContent},
    timestamp::Timestamp,
};

pub(super) fn operations() -> Operations {
    const ONE: &str = "/applications/{applicationId}";
    Ok(vec![
        Operation::new(
            "listApplications",
            (Method::GET, "/applications"),
            "Lists applications by name",
            list,
        )?,
        Operation::new(
            "createApplication",
            (Method::POST, "/applications"),
            "Creates an application",
            create,
        )?,
        Operation::new(
            "getApplication",
            (Method::GET, ONE),
            "Shows an application",
            get,
        )?,
        Operation::new(
            "updateApplication",
            (Method::PUT, ONE),
            "Updates an application and its subscriptions",
            update,
        )?
        .conditional(),
        Operation::new(
            "deleteApplication",
            (Method::DELETE, ONE),
            "Deletes an application with its subscriptions",
            delete,
        )?,
    ])
}

/// An application.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Application {
    id: String,
    #[serde(flatten)]
    definition: ApplicationDefinition,
    created_at: Timestamp,
    updated_at: Timestamp,
    #[serde(skip)]
    etag: String,
}

/// Editable fields of an application.
#[derive(Debug, Deserialize, Serialize, JsonSchema)]
struct ApplicationDefinition {
    #[schemars(length(min = 1, max = 128))]
    name: String,
    #[serde(default)]
    #[schemars(length(max = 4096))]
    description: String,
    #[serde(default)]
    settings: ApplicationSettings,
}

impl RequestPart for ApplicationDefinition {}

/// How edges identify an application.
#[derive(Debug, Default, Deserialize, Serialize, JsonSchema)]
struct ApplicationSettings {
    #[serde(default)]
    app: AppSettings,
    #[serde(default)]
    tls: TlsSettings,
}

#[derive(Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct AppSettings {
    /// For plans with JSON web tokens or OAuth2.
    #[serde(default)]
    #[schemars(length(max = 256))]
    client_id: String,
}

#[derive(Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct TlsSettings {
    /// PEM, for plans with client certificates.
    #[serde(default)]
    #[schemars(length(max = 65536))]
    client_certificate: String,
}

impl Entity for Application {
    const HAS_ETAG: bool = true;

    fn etag(&self) -> Option<&str> {
        Some(&self.etag)
    }
}

impl From<proto::Application> for Application {
    fn from(found: proto::Application) -> Self {
        Self {
            id: found.id,
            definition: ApplicationDefinition {
                name: found.name,
                description: found.description,
                settings: ApplicationSettings {
                    app: AppSettings {
                        client_id: found.client_id,
                    },
                    tls: TlsSettings {
                        client_certificate: found.client_certificate,
                    },
                },
            },
            created_at: Timestamp(found.created_ms),
            updated_at: Timestamp(found.updated_ms),
            etag: found.etag,
        }
    }
}

#[derive(Debug, Deserialize, JsonSchema)]
struct Filter {
    #[serde(flatten)]
    paging: Paging,
    /// Case-insensitive substring of the name.
    #[serde(default)]
    query: String,
}

impl RequestPart for Filter {}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct OfApplication {
    /// ID or name of the application.
    pub application_id: String,
}

impl RequestPart for OfApplication {}

async fn list(
    caller: Caller,
    input: Input<Nothing, Filter>,
) -> Result<Found<Page<Application>>, Problem> {
    let Filter { paging, query } = input.query;
    let request = SearchApplicationsRequest {
        excludes_archived: false,
        environment: caller.environment.clone(),
        query,
        skip: paging.skip(),
        page_size: paging.size(),
    };
    let found = caller
        .applications()
        .search_applications(request)
        .await?
        .into_inner();
    let applications = found
        .applications
        .into_iter()
        .map(Application::from)
        .collect();
    Ok(Found(Page::new(
        &caller,
        paging,
        applications,
        found.total_size,
    )))
}

async fn create(
    caller: Caller,
    input: Input<Nothing, Nothing, ApplicationDefinition>,
) -> Result<Created<Application>, Problem> {
    let ApplicationDefinition {
        name,
        description,
        settings,
    } = input.body;
    let request = CreateApplicationRequest {
        environment: caller.environment.clone(),
        name,
        description,
        client_id: settings.app.client_id,
        client_certificate: settings.tls.client_certificate,
        idempotency_key: caller.idempotency_key.clone(),
    };
    let created = caller.applications().create_application(request).await?;
    Ok(Created(created.into_inner().into()))
}

async fn get(caller: Caller, input: Input<OfApplication>) -> Result<Found<Application>, Problem> {
    Ok(Found(
        find(&caller, input.path.application_id).await?.into(),
    ))
}

pub(super) async fn find(
    caller: &Caller,
    application: String,
) -> Result<proto::Application, Problem> {
    let request = GetApplicationRequest {
        environment: caller.environment.clone(),
        application,
    };
    let found = caller.applications().get_application(request).await?;
    Ok(found.into_inner())
}

async fn update(
    caller: Caller,
    input: Input<OfApplication, Nothing, ApplicationDefinition>,
) -> Result<Found<Application>, Problem> {
    let ApplicationDefinition {
        name,
        description,
        settings,
    } = input.body;
    let request = UpdateApplicationRequest {
        environment: caller.environment.clone(),
        application: input.path.application_id,
        name,
        description,
        client_id: settings.app.client_id,
        client_certificate: settings.tls.client_certificate,
        if_match: caller.if_match.clone(),
        idempotency_key: caller.idempotency_key.clone(),
    };
    let updated = caller.applications().update_application(request).await?;
    Ok(Found(updated.into_inner().into()))
}

pub(super) async fn delete(
    caller: Caller,
    input: Input<OfApplication>,
) -> Result<NoContent, Problem> {
    check_deletion(&caller, Kind::Application, &input.path.application_id).await?;
    let request = DeleteApplicationRequest {
        environment: caller.environment.clone(),
        application: input.path.application_id,
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.applications().delete_application(request).await?;
    Ok(NoContent)
}
