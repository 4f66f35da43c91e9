//! Writes the draft or an earlier version of an API in a format.

use serde_json::Value;
use tidegate_check::edition::{ConvertedFile, Unconvertible};
use tidegate_control_admin_apis::{apis, deployments::historic_document};
use tidegate_control_admin_core::{
    AdminError, definition::text, document_text, etag, lookup, masks,
};
use tidegate_control_admin_portal::pages;
use tidegate_control_rights::{Principal, Target};
use tidegate_model::{
    Api, ErrorCode, Kind, document,
    document::{DocumentFormat, ExportInfo},
    openapi,
    page::STORED_MARK,
};
use tidegate_proto::admin::{
    v1 as proto,
    v1::{ExportApiRequest, ExportApiResponse},
};
use tidegate_state::{EnvironmentId, StateReader};

use super::{
    members,
    parts::{ApiContents, OLD_DEFAULTS, excluded_fields},
};

pub(crate) fn export(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &EnvironmentId,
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
    let target = Target::api(environment, &record.id);
    if !masks::sees_secrets(principal, &target)? {
        masks::mask(Kind::Api, &mut canonical);
    }
    let (spelling, extension) = match request.spelling() {
        proto::Spelling::Unspecified | proto::Spelling::Tidegate | proto::Spelling::TidegateV2 => {
            (DocumentFormat::Native, "yaml")
        }
        proto::Spelling::Gravitee => (DocumentFormat::Envelope, "json"),
        proto::Spelling::Gko => (DocumentFormat::Gko, "yaml"),
        proto::Spelling::Openapi => return openapi_export(&canonical),
    };
    translate(&mut canonical, spelling, !excluded.contains(OLD_DEFAULTS));
    document_text::require_same_edges(&canonical, spelling)?;
    members::add_to_export(state, principal, &target, spelling, &mut canonical)?;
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
    let api = apis::api(state, environment, &stored)?;
    let metadata = ExportInfo {
        etag,
        started: Some(record.started),
        in_sync: (record.deployed_number > 0)
            .then(|| api.deployment_state() == proto::DeploymentState::Deployed),
    };
    let content = manifest_text(&canonical, request.spelling(), spelling, &metadata)?;
    Ok(document_text::exported(
        content,
        file_name(&canonical, extension),
    ))
}

fn manifest_text(
    canonical: &Value,
    requested: proto::Spelling,
    format: DocumentFormat,
    metadata: &ExportInfo,
) -> Result<String, AdminError> {
    let content = match format {
        DocumentFormat::Envelope => document::export_for_gravitee(canonical, metadata),
        _ => document::export(canonical, format, metadata),
    };
    if requested != proto::Spelling::TidegateV2 {
        return Ok(content);
    }
    let converted = ConvertedFile::new(content.as_bytes(), Unconvertible::Keep)
        .map_err(|violation| AdminError::Invalid(vec![violation]))?;
    Ok(converted.commented())
}

/// Rewrites a stored document so that it means the same to the readers of a format.
fn translate(canonical: &mut Value, format: DocumentFormat, keeps_old_defaults: bool) {
    if keeps_old_defaults {
        tidegate_check::edition::spell_out_old_defaults(Kind::Api, canonical);
    }
    if format != DocumentFormat::Native {
        tidegate_check::to_gravitee_terms(canonical);
    }
}

/// Exports the API as an OpenAPI document.
fn openapi_export(canonical: &Value) -> Result<ExportApiResponse, AdminError> {
    let api = Api::from_canonical(canonical).map_err(AdminError::Invalid)?;
    let openapi_export = openapi(&api, canonical).ok_or_else(|| {
        let message = "cannot export as OpenAPI: the API has no HTTP listener";
        AdminError::precondition(ErrorCode::NotHttp, message)
    })?;
    Ok(document_text::exported(
        document::to_yaml(&openapi_export),
        file_name(canonical, "openapi.yaml"),
    ))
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
    fn file_name_uses_api_name_and_version() {
        let document = json!({"name": "My Shop/API", "apiVersion": "1.0"});
        assert_eq!(file_name(&document, "yaml"), "my-shop-api-1.0.yaml");
    }
}
