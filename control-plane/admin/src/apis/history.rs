//! Deployment history, diffs and exports.

use serde_json::{Map, Value};
use tidegate_control_access::{Principal, Target};
use tidegate_model::{
    Api,
    deployment::differences,
    document::{self, DocumentFormat, ExportInfo},
    openapi,
    page::STORED_MARK,
};
use tidegate_proto::admin::v1::{
    self as proto, CompareApiRequest, CompareApiResponse, Difference, ExportApiRequest,
    ExportApiResponse, ListDeploymentsRequest, ListDeploymentsResponse,
};
use tidegate_state::{ApiRecord, StateReader, query};

use super::{
    definition::{deployed_part, text},
    export_parts::{ApiContents, excluded_fields},
    render,
};
use crate::{AdminError, Page, document_text, etag, lookup, members, pages};

/// Unchanged lines around each change of a text diff.
const CONTEXT_LINES: usize = 3;

/// The deployment history of one API or asset.
#[derive(Debug, Clone, Copy)]
pub(crate) struct History<'a> {
    pub environment: &'a str,
    /// The key under which the deployments are stored.
    pub owner: &'a str,
    /// Number of the deployment that edges run; 0 if there is none.
    pub live: u64,
}

pub(super) fn list(
    state: &dyn StateReader,
    environment: &str,
    request: &ListDeploymentsRequest,
    revision: u64,
) -> Result<ListDeploymentsResponse, AdminError> {
    let stored = lookup::api(state, environment, &request.api)?;
    let api = &stored.value;
    let history = History {
        environment,
        owner: &api.id,
        live: api.deployed_number,
    };
    deployments(
        state,
        history,
        request.page_size,
        &request.page_token,
        revision,
    )
}

/// Returns one page of a deployment history.
pub(crate) fn deployments(
    state: &dyn StateReader,
    history: History<'_>,
    page_size: u32,
    page_token: &str,
    revision: u64,
) -> Result<ListDeploymentsResponse, AdminError> {
    let History {
        environment,
        owner,
        live,
    } = history;
    let list = ["deployments", environment, owner];
    let page = Page::parse(page_size, page_token, &list)?;
    let before = match page.after.as_deref() {
        None => None,
        Some(key) => Some(u64::from_be_bytes(key.try_into().map_err(|_length| {
            AdminError::field("page_token", "a token of an earlier page of the same list")
        })?)),
    };
    let found = query::deployments(state, environment, owner, before, page.size)?;
    let last = found.items.last().filter(|_| found.next.is_some());
    Ok(ListDeploymentsResponse {
        revision,
        next_page_token: last
            .map(|d| page.token(&d.number.to_be_bytes()))
            .unwrap_or_default(),
        deployments: found
            .items
            .iter()
            .map(|record| render::deployment(record, live))
            .collect(),
    })
}

pub(super) fn compare(
    state: &dyn StateReader,
    environment: &str,
    request: &CompareApiRequest,
) -> Result<CompareApiResponse, AdminError> {
    let stored = lookup::api(state, environment, &request.api)?;
    let from = definition(state, environment, &stored.value, request.from)?;
    let to = definition(state, environment, &stored.value, request.to)?;
    let json = |value: &Option<Value>| value.as_ref().map(Value::to_string).unwrap_or_default();
    let differences = differences(&from, &to)
        .into_iter()
        .map(|difference| Difference {
            from: json(&difference.from),
            to: json(&difference.to),
            path: difference.path,
        })
        .collect();
    let side = |number: u64| match number {
        0 => "draft".to_owned(),
        number => format!("deployment {number}"),
    };
    let text = unified_diff(&from, &to, &side(request.from), &side(request.to));
    Ok(CompareApiResponse { differences, text })
}

/// Returns the definition of deployment `number`, or the deployable part of the draft if it is 0.
fn definition(
    state: &dyn StateReader,
    environment: &str,
    api: &ApiRecord,
    number: u64,
) -> Result<Value, AdminError> {
    if number == 0 {
        return Ok(deployed_part(&lookup::document(api)?));
    }
    let record = lookup::deployment(state, environment, api, number)?;
    Ok(lookup::object(state, &record.object_hash)?.definition)
}

/// Returns a unified diff of two documents; empty if they are equal.
pub(crate) fn unified_diff(from: &Value, to: &Value, from_name: &str, to_name: &str) -> String {
    if from == to {
        return String::new();
    }
    let yaml = |value: &Value| match value {
        // No previous version: every line is new.
        Value::Null => String::new(),
        value => document::to_yaml(value),
    };
    let (from, to) = (yaml(from), yaml(&in_order_of(from, to)));
    similar::TextDiff::from_lines(&from, &to)
        .unified_diff()
        .context_radius(CONTEXT_LINES)
        .header(from_name, to_name)
        .to_string()
}

/// Reorders the fields of `value` to match `like`, so that order alone is not a difference.
fn in_order_of(like: &Value, value: &Value) -> Value {
    match (like, value) {
        (Value::Object(like), Value::Object(value)) => {
            let shared = like.iter().filter_map(|(name, before)| {
                let after = value.get(name)?;
                Some((name.clone(), in_order_of(before, after)))
            });
            let mut ordered: Map<String, Value> = shared.collect();
            for (name, new) in value {
                ordered.entry(name).or_insert_with(|| new.clone());
            }
            Value::Object(ordered)
        }
        (Value::Array(like), Value::Array(value)) => {
            let items = value
                .iter()
                .enumerate()
                .map(|(index, item)| in_order_of(like.get(index).unwrap_or(&Value::Null), item));
            items.collect()
        }
        (_, value) => value.clone(),
    }
}

pub(super) fn export(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &str,
    request: &ExportApiRequest,
) -> Result<ExportApiResponse, AdminError> {
    let excluded = excluded_fields(&request.exclude)?;
    let stored = lookup::api(state, environment, &request.api)?;
    let record = &stored.value;
    let (mut canonical, etag) = match request.number {
        0 => (
            lookup::document(record)?,
            Some(etag::of_api(record, record.started)),
        ),
        number => {
            let deployment = lookup::deployment(state, environment, record, number)?;
            (historic_document(state, &deployment.document_hash)?, None)
        }
    };
    let (spelling, extension) = match request.spelling() {
        proto::Spelling::Unspecified | proto::Spelling::Tidegate => {
            (DocumentFormat::Native, "yaml")
        }
        proto::Spelling::Gravitee => (DocumentFormat::Envelope, "json"),
        proto::Spelling::Gko => (DocumentFormat::Gko, "yaml"),
        proto::Spelling::Openapi => return openapi_export(&canonical),
    };
    members::add_to_export(
        state,
        principal,
        &Target::api(environment, &record.id),
        spelling,
        &mut canonical,
    )?;
    if request.number == 0
        && !excluded.contains(STORED_MARK)
        && pages::may_read(principal, environment, &record.id)?
    {
        let contents = ApiContents::read(state, principal, environment, &record.id)?;
        if let Some(contents) = contents.exported(&canonical, spelling, &excluded) {
            contents.add_to(state, environment, spelling, &mut canonical)?;
        }
    }
    if let Some(fields) = canonical.as_object_mut() {
        fields.retain(|field, _| !excluded.contains(field.as_str()));
    }
    let api = render::api(state, environment, &stored)?;
    let metadata = ExportInfo {
        etag,
        started: Some(record.started),
        in_sync: (record.deployed_number > 0)
            .then(|| api.deployment_state() == proto::DeploymentState::Deployed),
    };
    let content = document::export(&canonical, spelling, &metadata);
    Ok(document_text::exported(
        content,
        file_name(&canonical, extension),
    ))
}

/// Exports the API as an OpenAPI document.
fn openapi_export(canonical: &Value) -> Result<ExportApiResponse, AdminError> {
    let api = Api::from_canonical(canonical).map_err(AdminError::Invalid)?;
    let openapi_export = openapi(&api, canonical).ok_or_else(|| {
        let message = "cannot export as OpenAPI: the API has no HTTP listener";
        AdminError::precondition("NOT_HTTP", message)
    })?;
    Ok(document_text::exported(
        document::to_yaml(&openapi_export),
        file_name(canonical, "openapi.yaml"),
    ))
}

pub(crate) fn historic_document(state: &dyn StateReader, hash: &[u8]) -> Result<Value, AdminError> {
    let bytes = query::object(state, &query::hash_of(hash)?)?.ok_or_else(|| {
        AdminError::Internal("the document of a deployment is missing".to_owned())
    })?;
    serde_json::from_slice(&bytes)
        .map_err(|error| AdminError::Internal(format!("the document of a deployment: {error}")))
}

/// Returns `<name>-<version>.<extension>` in lower case, with other characters replaced by `-` (as
/// in Gravitee APIM 4.6).
fn file_name(document: &Value, extension: &str) -> String {
    let part = |field: &str| {
        let text = text(document, field).unwrap_or("api").to_lowercase();
        let plain = |c: char| {
            if c.is_alphanumeric() || c == '.' {
                c
            } else {
                '-'
            }
        };
        text.chars().map(plain).collect::<String>()
    };
    format!("{}-{}.{extension}", part("name"), part("apiVersion"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn diff_ignores_field_order() {
        let from = json!({"name": "a", "flows": [{"x": 1, "y": 2}], "id": "i"});
        let to = json!({"id": "i", "flows": [{"y": 2, "x": 3}], "name": "a"});
        let text = unified_diff(&from, &to, "one", "two");
        let changed = |sign: char| {
            let lines = text
                .lines()
                .skip(2)
                .filter(move |line| line.starts_with(sign));
            lines.map(str::to_owned).collect::<Vec<_>>()
        };
        assert_eq!((changed('-').len(), changed('+').len()), (1, 1), "{text}");
        let new = unified_diff(&Value::Null, &to, "stored", "two");
        assert!(!new.contains("null"), "{new}");
    }

    #[test]
    fn file_name_uses_api_name_and_version() {
        let document = json!({"name": "My Shop/API", "apiVersion": "1.0"});
        assert_eq!(file_name(&document, "yaml"), "my-shop-api-1.0.yaml");
    }
}
