//! The metadata of an API, which is the field `metadata` of its draft.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use tidegate_model::{
    ErrorCode, ErrorKind,
    page::{Metadata, metadata},
    parse_value, slug,
};
use tidegate_proto::admin::v1::{ApplyMode, ApplyRequest, ExportApiRequest, Spelling};
use tidegate_wire::problem::Problem;

use super::{OfApi, Operations, apis};
use crate::{
    caller::Caller,
    input::{Input, Nothing, RequestPart},
    operation::Operation,
    paging::{Page, Paging},
    response::{Created, Entity, Found, NoContent, internal},
};

pub(super) fn operations() -> Operations {
    const ALL: &str = "/apis/{apiId}/metadata";
    const ONE: &str = "/apis/{apiId}/metadata/{metadataKey}";
    Ok(vec![
        Operation::new(
            "getApiMetadata",
            (Method::GET, ALL),
            "Lists the metadata of an API",
            list,
        )?,
        Operation::new(
            "createApiMetadata",
            (Method::POST, ALL),
            "Adds a value that the pages of an API can show",
            create,
        )?
        .also_v1(),
        Operation::new(
            "updateApiMetadata",
            (Method::PUT, ONE),
            "Replaces or adds the value with this key",
            update,
        )?
        .also_v1(),
        Operation::new(
            "deleteApiMetadata",
            (Method::DELETE, ONE),
            "Removes a value",
            delete,
        )?
        .also_v1(),
    ])
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OfMetadata {
    /// ID or name of the API.
    api_id: String,
    metadata_key: String,
}

impl RequestPart for OfMetadata {}

/// A value that a template reads as `api.metadata['KEY']`.
#[derive(Debug, Serialize, JsonSchema)]
struct ApiMetadata {
    key: String,
    name: String,
    value: String,
    format: String,
}

impl Entity for ApiMetadata {}

impl From<Metadata> for ApiMetadata {
    fn from(
        Metadata {
            key,
            name,
            value,
            format,
        }: Metadata,
    ) -> Self {
        Self {
            key,
            name,
            value,
            format,
        }
    }
}

#[derive(Debug, Deserialize, JsonSchema)]
#[schemars(example = json!({"name": "Support team", "value": "Blue"}))]
struct NewApiMetadata {
    /// The key of a new value is derived from it: `Support team` gives `support-team`.
    #[schemars(length(min = 1, max = 64))]
    name: String,
    #[schemars(length(max = 1024))]
    value: String,
    /// Gravitee's type, such as `URL`; `STRING` if absent. It is only kept.
    #[serde(default)]
    #[schemars(length(max = 64))]
    format: Option<String>,
}

impl RequestPart for NewApiMetadata {}

impl NewApiMetadata {
    fn with_key(self, key: String) -> Metadata {
        Metadata {
            key,
            name: self.name,
            value: self.value,
            format: self
                .format
                .map_or_else(|| "STRING".to_owned(), |format| format.to_uppercase()),
        }
    }
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct MetadataOrder {
    #[serde(flatten)]
    paging: Paging,
    /// `key` (the default), `name`, `value` or `format`; a leading minus reverses the order.
    #[serde(default)]
    #[schemars(pattern(r"^(-?(key|name|value|format))?$"))]
    sort_by: String,
}

impl RequestPart for MetadataOrder {}

async fn list(
    caller: Caller,
    input: Input<OfApi, MetadataOrder>,
) -> Result<Found<Page<ApiMetadata>>, Problem> {
    let mut all = metadata(&manifest(&caller, &input.path.api_id).await?.spec);
    let MetadataOrder { paging, sort_by } = input.query;
    all.sort_by_cached_key(|entry| match sort_by.trim_start_matches('-') {
        "name" => entry.name.clone(),
        "value" => entry.value.clone(),
        "format" => entry.format.clone(),
        _ => entry.key.clone(),
    });
    if sort_by.starts_with('-') {
        all.reverse();
    }
    let (entries, total) = paging.of(all.into_iter().map(ApiMetadata::from).collect());
    Ok(Found(Page::new(&caller, paging, entries, total)))
}

async fn create(
    caller: Caller,
    input: Input<OfApi, Nothing, NewApiMetadata>,
) -> Result<Created<ApiMetadata>, Problem> {
    let key = slug(&input.body.name);
    let new = input.body.with_key(key);
    change(&caller, &input.path.api_id, |all| {
        // The same entry again is a retry.
        if all
            .iter()
            .filter_map(read)
            .any(|other| other.key == new.key && other != new)
        {
            let message = format!("the API already has metadata with the key {:?}", new.key);
            return Err(Problem::new(
                ErrorKind::AlreadyExists,
                ErrorCode::NameTaken,
                message,
            ));
        }
        put(all, &new);
        Ok(())
    })
    .await?;
    Ok(Created(new.into()))
}

async fn update(
    caller: Caller,
    input: Input<OfMetadata, Nothing, NewApiMetadata>,
) -> Result<Found<ApiMetadata>, Problem> {
    let new = input.body.with_key(input.path.metadata_key);
    change(&caller, &input.path.api_id, |all| {
        put(all, &new);
        Ok(())
    })
    .await?;
    Ok(Found(new.into()))
}

async fn delete(caller: Caller, input: Input<OfMetadata>) -> Result<NoContent, Problem> {
    let key = &input.path.metadata_key;
    change(&caller, &input.path.api_id, |all| {
        let missing = || {
            Problem::new(
                ErrorKind::NotFound,
                ErrorCode::NotFound,
                format!("metadata {key:?} does not exist"),
            )
        };
        let position = position(all, key).ok_or_else(missing)?;
        all.remove(position);
        Ok(())
    })
    .await?;
    Ok(NoContent)
}

fn put(all: &mut Vec<Value>, new: &Metadata) {
    match position(all, &new.key) {
        Some(position) => all[position] = json!(new),
        None => all.push(json!(new)),
    }
}

/// Of several entries with one key, templates read the last.
fn position(all: &[Value], key: &str) -> Option<usize> {
    all.iter()
        .rposition(|entry| read(entry).is_some_and(|entry| entry.key == key))
}

fn read(entry: &Value) -> Option<Metadata> {
    metadata(&json!({"metadata": [entry]})).pop()
}

/// Stores the draft with other metadata. The remaining entries stay as written, and the etag protects concurrent changes.
async fn change(
    caller: &Caller,
    api: &str,
    edit: impl FnOnce(&mut Vec<Value>) -> Result<(), Problem>,
) -> Result<(), Problem> {
    let mut manifest = manifest(caller, api).await?;
    let spec = &mut manifest.spec;
    let mut all = match spec["metadata"].as_array() {
        Some(entries) => entries.clone(),
        None => metadata(spec)
            .iter()
            .map(|entry| json!(entry))
            .collect::<Vec<_>>(),
    };
    edit(&mut all)?;
    spec["metadata"] = all.into();
    let request = ApplyRequest {
        mode: ApplyMode::Update.into(),
        ..ApplyRequest::default()
    };
    apis::apply_documents(caller, vec![json!(manifest).to_string()], request).await?;
    Ok(())
}

#[derive(Deserialize, Serialize)]
struct Manifest {
    #[serde(flatten)]
    header: Map<String, Value>,
    spec: Value,
}

/// Returns the whole draft with its etag. `GetApi` leaves parts out for some callers.
async fn manifest(caller: &Caller, api: &str) -> Result<Manifest, Problem> {
    let request = ExportApiRequest {
        environment: caller.environment.clone(),
        api: api.to_owned(),
        spelling: Spelling::Tidegate.into(),
        number: 0,
        exclude: vec!["stored".to_owned(), "defaults".to_owned()],
    };
    let exported = caller.apis().export_api(request).await?.into_inner();
    let manifest =
        parse_value("draft", &exported.content).map_err(|violation| internal(&violation))?;
    serde_json::from_value(manifest).map_err(|error| internal(&error))
}
