//! The API resource kind.

use serde::Serialize;
use serde_json::{Value, json};
use tidegate_model::{ExportInfo, SourceDocument, document};
use tidegate_proto::admin::v1::{
    Api, ApiState, DeleteApiRequest, ExportApiRequest, GetApiRequest, ListDeploymentsRequest,
};

use super::{
    addresses::{self, Addresses},
    listed_members,
    service::{all, client, find},
    status,
};
use crate::{
    args::{DeleteArgs, Format, FormatArgument, Global, Version},
    commands::client::{
        Kind, KindClient,
        documents::{self, wire_format},
        idempotency_key,
        impact::{self, Action, Change},
    },
    failure::{Failure, if_permitted},
    output, render,
};

/// Deployments shown by `describe api`.
const RECENT_DEPLOYMENTS: u32 = 5;

pub(crate) const KIND: Kind = Kind {
    aliases: &["apis"],
    completes: true,
    folder: Some("apis"),
    is_deployable: true,
    ..Kind::new("api", render::API_COLUMNS, &Apis)
};

#[derive(Debug)]
struct Apis;

#[derive(Serialize)]
struct DescribedApi {
    #[serde(flatten)]
    api: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    addresses: Option<Addresses>,
    /// `None` if the caller may not read them.
    #[serde(skip_serializing_if = "Option::is_none")]
    deployments: Option<Vec<Value>>,
    document: Value,
}

#[tonic::async_trait(?Send)]
impl KindClient for Apis {
    async fn list(&self, global: &Global) -> Result<Vec<Value>, Failure> {
        Ok(all(global).await?.iter().map(row).collect())
    }

    async fn list_to_print(&self, global: &Global) -> Result<Vec<Value>, Failure> {
        Ok(status::with_health(global, self.list(global).await?).await)
    }

    async fn get(&self, global: &Global, name: String) -> Result<Value, Failure> {
        let api = render::api(&find(global, &name).await?);
        Ok(match global.output {
            Format::Table | Format::Wide => status::with_health(global, vec![api]).await.remove(0),
            // Scripts compare this output, so it changes only with the API.
            Format::Json | Format::Yaml => api,
        })
    }

    async fn describe(&self, global: &Global, name: String) -> Result<Value, Failure> {
        let api = find(global, &name).await?;
        let request = ListDeploymentsRequest {
            environment: global.environment.clone(),
            api: api.id.clone(),
            page_size: RECENT_DEPLOYMENTS,
            page_token: String::new(),
        };
        let recent = if_permitted(client(global).await?.list_deployments(request).await)?;
        let recent = recent.map(|response| response.into_inner().deployments);
        let addresses = addresses::of_api(global, &api.id).await?;
        Ok(json!(DescribedApi {
            addresses,
            api: render::api(&api),
            deployments: recent.map(|all| all.iter().map(render::deployment).collect()),
            document: serde_json::from_slice(&api.document)
                .unwrap_or_else(|_not_json| json!(String::from_utf8_lossy(&api.document)))
        }))
    }

    async fn delete(&self, global: &Global, args: DeleteArgs) -> Result<(), Failure> {
        let name = args.name;
        let change = Change::new(Action::Delete, None, &name);
        let shown = change.announce(global).await;
        output::confirm(global, &format!("delete api {name:?} with its history"))?;
        let request = DeleteApiRequest {
            environment: global.environment.clone(),
            api: name.clone(),
            close_plans: args.close_plans,
            if_match: String::new(),
            idempotency_key: idempotency_key(),
        };
        let deleted = client(global).await?.delete_api(request).await?;
        let actual = deleted.get_ref().impact.as_ref();
        shown.update(global, actual);
        impact::print_deleted(global, "api", &name, actual)
    }

    async fn export(
        &self,
        global: &Global,
        name: String,
        version: Version,
    ) -> Result<Vec<u8>, Failure> {
        export_without(global, name, version, Vec::new()).await
    }

    async fn manifests(&self, global: &Global) -> Result<Vec<(String, String)>, Failure> {
        let mut client = client(global).await?;
        let mut manifests = Vec::new();
        for Api { id, name, .. } in all(global).await? {
            let request = GetApiRequest {
                environment: global.environment.clone(),
                api: id.clone(),
            };
            let api = client.get_api(request).await?.into_inner();
            let info = ExportInfo {
                started: Some(api.state() == ApiState::Started),
                ..ExportInfo::default()
            };
            let mut canonical = documents::read(&api.document)?;
            listed_members::add(global, &id, &mut canonical).await?;
            let text = document::export(&canonical, document::DocumentFormat::Native, &info);
            manifests.push((name, text));
        }
        Ok(manifests)
    }
}

/// Returns one version of an API's definition, without the parts in `exclude`.
pub(crate) async fn export_without(
    global: &Global,
    name: String,
    version: Version,
    exclude: Vec<String>,
) -> Result<Vec<u8>, Failure> {
    let request = ExportApiRequest {
        environment: global.environment.clone(),
        api: name,
        spelling: wire_format(version.format).into(),
        number: version.number,
        exclude,
    };
    let exported = client(global)
        .await?
        .export_api(request)
        .await?
        .into_inner();
    if matches!(
        version.format,
        FormatArgument::Gravitee | FormatArgument::Gko
    ) {
        warn_of_fields_that_gravitee_lacks(&exported.content, version.format);
    }
    Ok(exported.content.to_vec())
}

fn warn_of_fields_that_gravitee_lacks(content: &[u8], format: FormatArgument) {
    for document in tidegate_check::parse_source("", content).unwrap_or_default() {
        let SourceDocument::Api(api) = document else {
            continue;
        };
        // The operator names groups.
        if matches!(format, FormatArgument::Gravitee) {
            for warning in tidegate_check::local_references(&api.canonical) {
                output::note(&output::printable(&format!(
                    "warning: {}: {warning}",
                    api.name
                )));
            }
        }
        for field in tidegate_check::requirements(tidegate_model::Kind::Api, &api.canonical) {
            let text = format!(
                "warning: {}: Gravitee has no equivalent of {}, and will run the API without it",
                api.name, field.path
            );
            output::note(&output::printable(&text));
        }
    }
}

/// Renders an API of a list. Lists omit groups, and an empty field would say that there are none.
pub(crate) fn row(api: &Api) -> Value {
    let mut row = render::api(api);
    row.as_object_mut().map(|row| row.shift_remove("groups"));
    row
}
