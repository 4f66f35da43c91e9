//! Text copies of documents for JSON clients, where bytes fields are base64.

use bytes::Bytes;
use serde_json::Value;
use tidegate_proto::admin::v1::{ApplyRequest, ExportApiResponse, PutPlanRequest, SourceDocument};

use super::AdminError;

/// Largest document that a response repeats as text. Clients accept 4 MiB by default, which a second copy must not exceed.
const TEXT_BYTES_MAX: usize = 1 << 20;

/// Returns the text of a document; empty if it is too large to repeat.
pub fn of(document: &[u8]) -> String {
    match document.len() <= TEXT_BYTES_MAX {
        true => String::from_utf8_lossy(document).into_owned(),
        false => String::new(),
    }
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
        name: match document.name.is_empty() {
            true => format!("text_documents[{index}]"),
            false => document.name,
        },
        content: document.text.into(),
    });
    request.documents.extend(texts);
    request
}

/// Returns the plan of a request, from whichever field has it.
pub fn plan(request: &PutPlanRequest) -> Result<Bytes, AdminError> {
    match (&request.document, request.document_text.as_str()) {
        (document, "") => Ok(document.clone()),
        (document, text) if document.is_empty() => Ok(Bytes::copy_from_slice(text.as_bytes())),
        _ => Err(AdminError::field(
            "document_text",
            "nothing if document is set",
        )),
    }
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
