//! Text copies of documents for JSON clients, where bytes fields are base64.

use bytes::Bytes;
use serde_json::Value;
use tidegate_model::{
    ErrorCode,
    document::{DocumentFormat, SourceOptions, ambiguous_numbers, parse_value},
    tags::path_that_needs_all,
};
use tidegate_proto::admin::v1::{
    ApplyRequest, ExportApiResponse, Notice, PutPlanRequest, SourceDocument,
};

use crate::{AdminError, render};

/// Largest document that a response repeats as text. Clients accept 4 MiB by default, which a second copy must not exceed.
const TEXT_BYTES_MAX: usize = 1 << 20;

/// Returns the text of a document; empty if it is too large to repeat.
pub fn of(document: &[u8]) -> String {
    if document.len() <= TEXT_BYTES_MAX {
        String::from_utf8_lossy(document).into_owned()
    } else {
        String::new()
    }
}

/// Fails if an export of `canonical` in `format` would select more edges. Gravitee reads every list of tags as `any`, and no
/// single tag can stand for several, since gateways exclude tags by name.
pub fn require_same_edges(canonical: &Value, format: DocumentFormat) -> Result<(), AdminError> {
    let path = path_that_needs_all(canonical).filter(|_| format != DocumentFormat::Native);
    let Some(path) = path else {
        return Ok(());
    };
    let message = format!(
        "cannot export in Gravitee's formats: `{path}` says `all`, and Gravitee would use every gateway that has one of \
         these tags; write `{{any: [...]}}` or a single tag, or export as tidegate/v2"
    );
    Err(AdminError::precondition(
        ErrorCode::FormatUnsupported,
        message,
    ))
}

/// Builds the response of an export.
pub fn exported(content: String, file_name: String) -> ExportApiResponse {
    ExportApiResponse {
        text: of(content.as_bytes()),
        content: content.into(),
        file_name,
    }
}

/// Appends the text documents of a request to its other documents.
pub fn merged(mut request: ApplyRequest) -> ApplyRequest {
    let texts = request.text_documents.drain(..).enumerate();
    let texts = texts.map(|(index, document)| SourceDocument {
        name: if document.name.is_empty() {
            format!("text_documents[{index}]")
        } else {
            document.name
        },
        content: document.text.into(),
    });
    request.documents.extend(texts);
    request
}

/// Parses the plan of a request, from whichever field has it. Also returns the warnings about its spelling.
pub fn plan(request: &PutPlanRequest) -> Result<(Value, Vec<Notice>), AdminError> {
    let ((content, []) | ([], content)) = (&request.document[..], request.document_text.as_bytes())
    else {
        return Err(AdminError::field(
            "document_text",
            "nothing if document is set",
        ));
    };
    let plan = parse_value("plan", content)?;
    let notices = ambiguous_numbers(content, SourceOptions::DEFINITION);
    Ok((plan, notices.iter().map(render::notice).collect()))
}

/// Serialises a document for storage.
pub fn to_bytes(document: &Value) -> Result<Bytes, AdminError> {
    serde_json::to_vec(document)
        .map(Bytes::from)
        .map_err(|error| AdminError::Internal(format!("cannot serialise a document: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn omits_text_of_large_document() {
        let export = |bytes| exported("x".repeat(bytes), String::new());
        assert_eq!(export(TEXT_BYTES_MAX).text.len(), TEXT_BYTES_MAX);
        let large = export(TEXT_BYTES_MAX + 1);
        assert_eq!(
            (large.text.len(), large.content.len()),
            (0, TEXT_BYTES_MAX + 1)
        );
    }
}
