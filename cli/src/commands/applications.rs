//! `app create|list|delete`, and the application resource kind.

use serde_json::Value;
use tidegate_model::{ApplicationDocument, export_application};
use tidegate_proto::admin::v1::{
    Application, CreateApplicationRequest, DeleteApplicationRequest, GetApplicationRequest,
    ListApplicationsRequest, application_service_client::ApplicationServiceClient,
};

use super::{
    idempotency::idempotency_key,
    kinds::{Kind, KindClient},
    pages::{PAGE_SIZE, all_pages},
    resources,
};
use crate::{
    args::{ApplicationCommand, DeleteArgs, Global},
    connection::{self, Cluster},
    failure::Failure,
    output, render,
};

pub(super) const KIND: Kind = Kind {
    aliases: &["applications", "app", "apps"],
    completes: true,
    folder: Some("applications"),
    ..Kind::new("application", render::APPLICATION_COLUMNS, &Applications)
};

#[derive(Debug)]
struct Applications;

#[tonic::async_trait(?Send)]
impl KindClient for Applications {
    async fn list(&self, global: &Global) -> Result<Vec<Value>, Failure> {
        Ok(all(global).await?.iter().map(render::application).collect())
    }

    async fn get(&self, global: &Global, name: String) -> Result<Value, Failure> {
        let request = GetApplicationRequest {
            environment: global.environment.clone(),
            application: name,
        };
        let found = client(global).await?.get_application(request).await?;
        Ok(render::application(found.get_ref()))
    }

    async fn delete(&self, global: &Global, args: DeleteArgs) -> Result<(), Failure> {
        delete(global, args.name).await
    }

    async fn manifests(&self, global: &Global) -> Result<Vec<(String, String)>, Failure> {
        let non_empty = |text: String| Some(text).filter(|text| !text.is_empty());
        let manifests = all(global).await?.into_iter().map(|application| {
            let document = ApplicationDocument {
                id: Some(application.id),
                name: application.name,
                description: application.description,
                client_id: non_empty(application.client_id),
                client_certificate: non_empty(application.client_certificate),
                manifest: None,
                notices: Vec::new(),
            };
            let text = export_application(&document);
            (document.name, text)
        });
        Ok(manifests.collect())
    }
}

async fn client(global: &Global) -> Result<ApplicationServiceClient<Cluster>, Failure> {
    Ok(ApplicationServiceClient::new(
        connection::connect(global).await?,
    ))
}

pub(super) async fn run(global: &Global, command: ApplicationCommand) -> Result<(), Failure> {
    match command {
        ApplicationCommand::Create {
            name,
            description,
            client_id,
            client_certificate,
        } => {
            let certificate = match client_certificate {
                None => String::new(),
                Some(path) => tidegate_input::read_text(&path)?,
            };
            let request = CreateApplicationRequest {
                environment: global.environment.clone(),
                name,
                description,
                client_id,
                client_certificate: certificate,
                idempotency_key: idempotency_key(),
            };
            let created = client(global)
                .await?
                .create_application(request)
                .await?
                .into_inner();
            output::one(global.output, &render::application(&created))
        }
        ApplicationCommand::List => resources::get(global, &KIND, None).await,
        ApplicationCommand::Delete { name } => delete(global, name).await,
    }
}

async fn delete(global: &Global, application: String) -> Result<(), Failure> {
    let what = format!("delete application {application:?} with its subscriptions and keys");
    output::confirm(global, &what)?;
    let request = DeleteApplicationRequest {
        environment: global.environment.clone(),
        application: application.clone(),
        idempotency_key: idempotency_key(),
    };
    client(global).await?.delete_application(request).await?;
    output::done(global.output, "application", &application, "deleted")
}

async fn all(global: &Global) -> Result<Vec<Application>, Failure> {
    let mut client = client(global).await?;
    let mut applications = all_pages(async |page_token| {
        let environment = global.environment.clone();
        let request = ListApplicationsRequest {
            environment,
            page_size: PAGE_SIZE,
            page_token,
        };
        let page = client.list_applications(request).await?.into_inner();
        Ok((page.applications, page.next_page_token))
    })
    .await?;
    applications.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(applications)
}
