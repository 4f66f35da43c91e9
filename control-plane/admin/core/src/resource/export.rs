//! Exporting a resource as a file.

use serde_json::Value;
use tidegate_model::{
    ErrorCode,
    document::{DocumentFormat, ExportInfo},
};
use tidegate_proto::admin::v1::{self as proto, ExportApiResponse};
use tidegate_state::NamedRecord as _;

use super::{Record, ResourceType};
use crate::{AdminError, document_text};

/// Exports the document of `record` with its etag, or an earlier version of it without one.
pub fn export<K: ResourceType>(
    kind: K,
    record: &Record<K>,
    earlier: Option<Value>,
    spelling: proto::Spelling,
) -> Result<ExportApiResponse, AdminError> {
    let (canonical, etag) = match earlier {
        Some(earlier) => (Some(earlier), None),
        None => (kind.canonical(record)?, Some(kind.etag(record))),
    };
    let (spelling, extension) = match spelling {
        proto::Spelling::Unspecified | proto::Spelling::Tidegate => {
            (DocumentFormat::Native, "yaml")
        }
        proto::Spelling::Gravitee => (DocumentFormat::Envelope, "json"),
        proto::Spelling::Gko => (DocumentFormat::Gko, "yaml"),
        proto::Spelling::Openapi | proto::Spelling::TidegateV2 => {
            return Err(AdminError::field(
                "spelling",
                "tidegate, gravitee or gko: only APIs have the others",
            ));
        }
    };
    if let Some(canonical) = &canonical {
        document_text::require_same_edges(canonical, spelling)?;
    }
    let metadata = ExportInfo {
        etag,
        ..ExportInfo::default()
    };
    let content = canonical.and_then(|canonical| kind.export(&canonical, spelling, &metadata));
    let content = content.ok_or_else(|| {
        let message = format!("a {} cannot be exported in this format", kind.name());
        AdminError::precondition(ErrorCode::FormatUnsupported, message)
    })?;
    let name = tidegate_model::slug(record.name());
    let file_name = format!("{}-{name}.{extension}", kind.name());
    Ok(document_text::exported(content, file_name))
}
