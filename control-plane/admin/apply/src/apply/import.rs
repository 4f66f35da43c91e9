//! Turns a document that describes an API into the documents of an apply request.

use tidegate_check::edition::parse_for_level;
use tidegate_control_admin_core::AdminError;
use tidegate_import::{NoFiles, Options};
use tidegate_model::{Edition, OpenapiImport, Violation, document::SourceDocument};
use tidegate_proto::admin::v1::{ApplyRequest, ImportOptions};

/// Returns the options and the edition, if the request is an import.
pub(super) fn requested(
    request: &ApplyRequest,
) -> Result<Option<(&ImportOptions, Edition)>, AdminError> {
    match (&request.import_options, &request.import_options_v2) {
        (None, None) => Ok(None),
        (Some(_), Some(_)) => Err(AdminError::field(
            "import_options_v2",
            "either this field or import_options",
        )),
        _ if request.documents.len() != 1 => {
            Err(AdminError::field("documents", "one file to import"))
        }
        (Some(options), None) => Ok(Some((options, Edition::V1))),
        (None, Some(options)) => Ok(Some((options, Edition::V2))),
    }
}

/// Returns the API of an OpenAPI, WSDL or AsyncAPI document, with the notices of the import, and then its page.
pub(super) fn documents(
    name: &str,
    content: &[u8],
    options: &ImportOptions,
    edition: Edition,
    level: u32,
) -> Result<Vec<SourceDocument>, Vec<Violation>> {
    let given = |text: &String| (!text.is_empty()).then(|| text.clone());
    let options = Options {
        definition: OpenapiImport {
            context_path: given(&options.context_path),
            target: given(&options.target),
            with_flows: options.with_flows,
            with_validation: options.with_validation,
        },
        with_documentation: options.with_documentation,
        edition,
    };
    let imported = tidegate_import::import(name, content, &options, &NoFiles)?;
    let mut documents = Vec::new();
    for document in [imported.definition].into_iter().chain(imported.page) {
        let read = parse_for_level(name, document.to_string().as_bytes(), level)?;
        documents.extend(read.into_iter().map(|(document, _lines)| document));
    }
    if let Some(SourceDocument::Api(api)) = documents.first_mut() {
        api.notices.extend(imported.notices);
    }
    Ok(documents)
}
