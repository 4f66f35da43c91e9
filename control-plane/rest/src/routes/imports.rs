//! Creates APIs from an export, an OpenAPI, WSDL or AsyncAPI document, or another API.

use std::{collections::BTreeMap, sync::LazyLock, time::Duration};

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tidegate_control_fairness::{Concurrency, FairQueue, SharedResource};
use tidegate_import::{Imported, Options};
use tidegate_model::{
    Edition, ErrorCode, ErrorKind, OPENAPI_BYTES_MAX, OpenapiImport, lenient::Lenient as _, limits,
    outline::Listener,
};
use tidegate_proto::admin::v1::{ApplyRequest, Spelling};
use tidegate_wire::{problem::Problem, status::violations_status};
use tokio::time::timeout;

use super::{
    OfApi, Operations,
    apis::{Api, ExportPart, apply, apply_with, create_request, exported},
};
use crate::{
    caller::Caller,
    definition::{Fields, api_example, is_user_field, plan_example, text},
    input::{Input, Nothing, RequestPart, invalid_field, parse_document},
    operation::Operation,
    response::{Created, Entity, Found, internal},
};

pub(super) fn operations() -> Operations {
    Ok(vec![
        Operation::new(
            "createApiWithImportDefinition",
            (Method::POST, "/apis/_import/definition"),
            "Creates a stopped API with its plans, pages and media from an export",
            import,
        )?,
        Operation::new(
            "createApiFromSwagger",
            (Method::POST, "/apis/_import/swagger"),
            "Creates a stopped API without plans from an OpenAPI, WSDL or AsyncAPI document",
            import_from_openapi,
        )?,
        Operation::new(
            "createApiFromDescription",
            (Method::POST, "/apis/_import/description"),
            "Imports an OpenAPI, WSDL or AsyncAPI document with the defaults of tidegate/v2",
            import_with_v2_defaults,
        )?,
        Operation::new(
            "duplicateApi",
            (Method::POST, "/apis/{apiId}/_duplicate"),
            "Creates a stopped copy of an API with its own name and path or host",
            duplicate,
        )?,
    ])
}

/// An export: the definition and its related parts.
#[derive(Debug, Deserialize, Serialize, JsonSchema)]
#[schemars(example = json!({"api": api_example("orders"), "plans": [plan_example()]}))]
struct ApiExport {
    /// The definition, in any supported format.
    api: Fields,
    #[serde(default)]
    #[schemars(with = "Vec<Fields>")]
    plans: Value,
    #[serde(flatten)]
    others: Fields,
}

impl RequestPart for ApiExport {
    const BYTES_MAX: usize = limits::PAGE_SOURCE_BYTES_MAX;
}

async fn import(
    caller: Caller,
    input: Input<Nothing, Nothing, ApiExport>,
) -> Result<Created<ImportedApi>, Problem> {
    let document = serde_json::to_string(&input.body).map_err(|error| internal(&error))?;
    let (api, notices) = apply_with(&caller, vec![document], create_request()).await?;
    let of_pages = notices.iter().filter(|one| one.code.starts_with("page-"));
    Ok(ImportedApi::created(
        api,
        of_pages.map(|one| (&one.path, &one.message)),
    ))
}

const OPENAPI_EXAMPLE: &str = "openapi: 3.1.0
info: {title: Pets, version: '1.0'}
servers: [{url: 'https://example.com/pets'}]
paths: {/: {get: {responses: {'200': {description: All pets}}}}}
";

/// A document that describes an API.
#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(example = json!({"payload": OPENAPI_EXAMPLE}))]
struct DescribedApi {
    /// The document as text: OpenAPI 3 or Swagger 2.0, or AsyncAPI 2 or 3, in JSON or YAML; or WSDL 1.1. With its
    /// `files` it may have 32 MiB.
    payload: String,
    /// The path of the document, to which its references are relative.
    #[serde(default, rename = "fileName")]
    file_name: Option<String>,
    /// The texts of the files that it refers to, by their paths. The node reads no other file.
    #[serde(default)]
    files: BTreeMap<String, String>,
    /// Context path of the API. Defaults to the path of an OpenAPI server, or to the name.
    #[serde(default, rename = "contextPath")]
    context_path: Option<String>,
    /// URL of the upstream, or of the broker, as in `kafka://host:9092`. Defaults to the servers in the document.
    #[serde(default)]
    target: Option<String>,
    /// Adds an empty flow for each operation of an OpenAPI document. Defaults to true.
    #[serde(default, rename = "withFlows")]
    with_flows: Option<bool>,
    /// Checks requests and responses, or published messages, against the document.
    #[serde(default, rename = "withOASValidationPolicy")]
    with_validation: bool,
    /// Keeps the document as a page of the API, if it has at most 4 MiB. By default, only WSDL and AsyncAPI have one.
    #[serde(default, rename = "withDocumentation")]
    with_documentation: Option<bool>,
    /// Read only to be rejected, because other unknown fields are ignored.
    #[serde(default)]
    #[schemars(skip)]
    edition: Option<Value>,
}

/// An API that was created from a document.
#[derive(Debug, Serialize, JsonSchema)]
struct ImportedApi {
    #[serde(flatten)]
    api: Api,
    /// What was left out, such as a page or a channel, and why: one line each.
    #[serde(skip_serializing_if = "Option::is_none")]
    notice: Option<String>,
}

impl ImportedApi {
    /// `notices` are paths with their messages.
    fn created<'n>(
        api: Api,
        notices: impl Iterator<Item = (&'n String, &'n String)>,
    ) -> Created<Self> {
        let lines = notices.map(|(path, message)| {
            if path.is_empty() {
                message.clone()
            } else {
                format!("{path}: {message}")
            }
        });
        let notice = Some(lines.collect::<Vec<_>>().join("\n")).filter(|notice| !notice.is_empty());
        Created(Self { api, notice })
    }
}

impl Entity for ImportedApi {
    const HAS_ETAG: bool = true;

    fn etag(&self) -> Option<&str> {
        self.api.etag()
    }
}

impl RequestPart for DescribedApi {
    // As a JSON string, every quote and line break of the document takes two bytes.
    const BYTES_MAX: usize = 2 * OPENAPI_BYTES_MAX;
}

/// Limits concurrent imports: a parsed document takes many times its size in memory.
static IMPORTS: LazyLock<FairQueue> =
    LazyLock::new(|| FairQueue::new(SharedResource::Imports, Concurrency { soft: 2, hard: 2 }));
/// Maximum wait of an import for its turn.
const TURN_TIMEOUT: Duration = Duration::from_secs(30);

async fn import_from_openapi(
    caller: Caller,
    input: Input<Nothing, Nothing, DescribedApi>,
) -> Result<Created<ImportedApi>, Problem> {
    import_described(caller, input.body, Edition::V1).await
}

async fn import_with_v2_defaults(
    caller: Caller,
    input: Input<Nothing, Nothing, DescribedApi>,
) -> Result<Created<ImportedApi>, Problem> {
    import_described(caller, input.body, Edition::V2).await
}

async fn import_described(
    caller: Caller,
    body: DescribedApi,
    edition: Edition,
) -> Result<Created<ImportedApi>, Problem> {
    if body.edition.is_some() {
        let message =
            "the route selects the edition: _import/description for v2, _import/swagger for v1";
        return Err(invalid_field("edition", message));
    }
    let is_given = |text: &String| !text.is_empty();
    let options = Options {
        definition: OpenapiImport {
            context_path: body.context_path.filter(is_given),
            target: body.target.filter(is_given),
            with_flows: body.with_flows.unwrap_or(true),
            with_validation: body.with_validation,
        },
        with_documentation: body.with_documentation,
        edition,
    };
    let turn = IMPORTS.acquire(caller.authenticate().await?);
    let permit = timeout(TURN_TIMEOUT, turn).await.map_err(|_elapsed| {
        Problem::new(
            ErrorKind::Unavailable,
            ErrorCode::Overloaded,
            "the node is busy with imports; try again",
        )
    })?;
    // Documents can be large, so parse them off the runtime's worker threads.
    let read = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        let name = body.file_name.as_deref().unwrap_or("payload");
        tidegate_import::import(name, body.payload.as_bytes(), &options, &body.files)
    });
    let read = read.await.map_err(|error| internal(&error))?;
    let Imported {
        definition,
        page,
        notices,
    } = read.map_err(|violations| Problem::of(&violations_status(&violations)))?;
    let documents = [&definition].into_iter().chain(&page).map(Value::to_string);
    let (api, _) = apply_with(&caller, documents.collect(), create_request()).await?;
    Ok(ImportedApi::created(
        api,
        notices.iter().map(|one| (&one.path, &one.message)),
    ))
}

/// How a copy differs from its original.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(example = json!({"version": "2.0", "contextPath": "/copy"}))]
struct Difference {
    /// Name of the copy. Defaults to the original's name followed by the version.
    #[serde(default)]
    name: Option<String>,
    /// Version of the copy. Defaults to the original's.
    #[serde(default)]
    version: Option<String>,
    /// Context path of the copy of an HTTP API.
    #[serde(default)]
    context_path: Option<String>,
    /// Host of the copy of a TCP or Kafka API.
    #[serde(default)]
    host: Option<String>,
    /// Parts to exclude.
    #[serde(default)]
    filtered_fields: Vec<FilteredField>,
}

impl RequestPart for Difference {}

/// [`ExportPart`] as this operation spells it.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
#[schemars(inline)]
enum FilteredField {
    Groups,
    Media,
    Members,
    Pages,
    Plans,
}

impl From<FilteredField> for ExportPart {
    fn from(field: FilteredField) -> Self {
        match field {
            FilteredField::Groups => Self::Groups,
            FilteredField::Media => Self::Media,
            FilteredField::Members => Self::Members,
            FilteredField::Pages => Self::Pages,
            FilteredField::Plans => Self::Plans,
        }
    }
}

async fn duplicate(
    caller: Caller,
    input: Input<OfApi, Nothing, Difference>,
) -> Result<Found<Api>, Problem> {
    let parts: Vec<_> = input
        .body
        .filtered_fields
        .iter()
        .copied()
        .map(ExportPart::from)
        .collect();
    let exported = exported(&caller, input.path.api_id, 0, Spelling::Gravitee, &parts).await?;
    let mut document = parse_document(&exported.content)?;
    let original = document["api"]["id"]
        .as_str()
        .unwrap_or_default()
        .to_owned();
    make_copy(&mut document, input.body)?;
    let request = ApplyRequest {
        copied_from: original,
        ..create_request()
    };
    Ok(Found(apply(&caller, &document, request).await?))
}

/// Turns the export of an API into that of its copy.
fn make_copy(export: &mut Value, difference: Difference) -> Result<(), Problem> {
    let plans = export.get_mut("plans").and_then(Value::as_array_mut);
    for plan in plans.into_iter().flatten() {
        if let Value::Object(plan) = plan {
            plan.retain(|name, _| !is_identity(name));
        }
    }
    let Some(Value::Object(api)) = export.get_mut("api") else {
        return Err(internal(&"an export has no API"));
    };
    api.retain(|name, _| is_user_field(name) && !is_identity(name));
    let listeners = api.get_mut("listeners").and_then(Value::as_array_mut);
    for listener in listeners.into_iter().flatten() {
        let (path, host) = (difference.context_path.as_ref(), difference.host.as_ref());
        let (key, location) = match Listener::of(listener).kind {
            "HTTP" => (
                "paths",
                path.map(|path| json!([{"path": path}]))
                    .ok_or("contextPath"),
            ),
            "TCP" => ("hosts", host.map(|host| json!([host])).ok_or("host")),
            "KAFKA" => ("host", host.map(|host| json!(host)).ok_or("host")),
            _ => continue,
        };
        listener[key] =
            location.map_err(|missing| invalid_field(missing, "required for the copy"))?;
    }
    let version = difference.version.filter(|version| !version.is_empty());
    let version = version.unwrap_or_else(|| text(api, "apiVersion").to_owned());
    let name = difference.name.unwrap_or_else(|| {
        let name = format!("{} {version}", text(api, "name"));
        name.trim_end().to_owned()
    });
    api.insert("name".to_owned(), Value::from(name));
    if !version.is_empty() {
        api.insert("apiVersion".to_owned(), Value::from(version));
    }
    Ok(())
}

fn is_identity(key: &str) -> bool {
    matches!(key, "id" | "crossId")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn original(listener: &Value) -> Value {
        json!({
            "api": {
                "id": "a", "crossId": "c", "name": "Shop", "apiVersion": "1", "state": "STARTED",
                "x-tidegate-metadata": {"managedBy": "repository"},
                "listeners": [listener],
            },
            "plans": [{"id": "f", "crossId": "c", "name": "Free"}],
        })
    }

    #[test]
    fn copy_gets_new_name_and_path_without_ids() {
        let mut copy = original(&json!({"type": "HTTP", "paths": [{"path": "/shop"}]}));
        let difference = json!({"version": "2", "contextPath": "/new"});
        make_copy(&mut copy, serde_json::from_value(difference).unwrap()).unwrap();
        let expected = json!({
            "api": {
                "name": "Shop 2", "apiVersion": "2",
                "listeners": [{"type": "HTTP", "paths": [{"path": "/new"}]}],
            },
            "plans": [{"name": "Free"}],
        });
        assert_eq!(copy, expected);
    }

    #[test]
    fn unversioned_copy_name_has_no_trailing_space() {
        let mut copy = original(&json!({"type": "HTTP"}));
        copy["api"].as_object_mut().unwrap().remove("apiVersion");
        let difference = json!({"contextPath": "/new"});
        make_copy(&mut copy, serde_json::from_value(difference).unwrap()).unwrap();
        assert_eq!(copy["api"]["name"], "Shop");
        assert_eq!(copy["api"].get("apiVersion"), None);
    }

    #[test]
    fn copy_requires_path_or_host() {
        for (kind, missing) in [("HTTP", "contextPath"), ("TCP", "host"), ("KAFKA", "host")] {
            let mut copy = original(&json!({"type": kind}));
            let difference = serde_json::from_value(json!({})).unwrap();
            let problem = make_copy(&mut copy, difference).unwrap_err();
            assert_eq!(problem.details[0].location, missing);
        }
    }
}
