//! Reads a document as OpenAPI 3, and lists its operations.

use serde_json::{Map, Value, json};
use tidegate_model::{Notice, NoticeCode, Violation, parse_openapi, reference::follow, text};

use crate::{
    bundle::{Files, bundle, parse},
    json::{entries, items},
};

pub(super) const FORM: &str = "application/x-www-form-urlencoded";
const METHODS: [&str; 9] = [
    "get", "put", "post", "delete", "options", "head", "patch", "trace", "query",
];

pub(super) struct Operation<'d> {
    pub document: &'d Value,
    /// In upper case.
    pub method: String,
    pub path: &'d str,
    pub path_item: &'d Value,
    pub fields: &'d Value,
}

impl Operation<'_> {
    pub(super) fn label(&self) -> String {
        format!("{} {}", self.method, self.path)
    }

    pub(super) fn text(&self, field: &str) -> Option<&str> {
        self.fields[field]
            .as_str()
            .map(str::trim)
            .filter(|text| !text.is_empty())
    }
}

pub(super) fn read(name: &str, content: &[u8], files: &dyn Files) -> Result<Value, Violation> {
    let text = text::decode(content).unwrap_or_default();
    let bundled = bundle(name, &text, files)?.text;
    let mut document = parse_openapi(name, bundled.as_ref().map_or(content, String::as_bytes))?;
    // Saves parsing most documents twice.
    if text.contains("swagger") {
        let source = parse(name, bundled.as_deref().unwrap_or(&text))?;
        if source.get("openapi").is_none() {
            complete_swagger(&mut document, &source);
        }
    }
    Ok(document)
}

pub(super) fn operations<'d>(document: &'d Value, notices: &mut Vec<Notice>) -> Vec<Operation<'d>> {
    let mut all = Vec::new();
    let mut skip = |path: &str, reason: &str| notices.push(skipped(path, reason));
    for (path, item) in entries(&document["paths"]).filter(|(path, _)| !path.starts_with("x-")) {
        let path_item = match follow(document, item) {
            Ok((item, _)) => item,
            Err(cause) => {
                skip(path, &cause.to_string());
                continue;
            }
        };
        for (method, _) in entries(&path_item["additionalOperations"]) {
            skip(&format!("{method} {path}"), "its method is not supported");
        }
        for (method, fields) in
            entries(path_item).filter(|(key, _)| METHODS.contains(&&*key.to_lowercase()))
        {
            let method = method.to_uppercase();
            match follow(document, fields) {
                Ok((fields, _)) => all.push(Operation {
                    document,
                    method,
                    path,
                    path_item,
                    fields,
                }),
                Err(cause) => skip(&format!("{method} {path}"), &cause.to_string()),
            }
        }
    }
    for (name, _) in entries(&document["webhooks"]) {
        skip(
            &format!("webhooks.{name}"),
            "it is a request that the API sends",
        );
    }
    all
}

pub(super) fn skipped(label: &str, reason: &str) -> Notice {
    Notice::new(
        NoticeCode::OperationSkipped,
        label,
        format!("gets no tool: {reason}"),
    )
}

/// Adds the names, texts and form fields of Swagger 2.0, whose conversion keeps only what validation reads.
fn complete_swagger(document: &mut Value, source: &Value) {
    for operation in operations(source, &mut Vec::new()) {
        let method = operation.method.to_lowercase();
        let converted = document["paths"][operation.path].get_mut(method);
        let Some(converted) = converted.filter(|fields| fields.is_object()) else {
            continue;
        };
        for field in [
            "operationId",
            "summary",
            "description",
            "tags",
            "deprecated",
        ] {
            converted[field] = operation.fields[field].clone();
        }
        let (mut properties, mut required) = (Map::new(), Vec::new());
        let given =
            items(&operation.path_item["parameters"]).chain(items(&operation.fields["parameters"]));
        for (parameter, _) in given.filter_map(|one| follow(source, one).ok()) {
            if let (Some("formData"), Some(name)) =
                (parameter["in"].as_str(), parameter["name"].as_str())
            {
                properties.insert(name.to_owned(), parameter.clone());
                required.retain(|other| *other != name);
                required.extend((parameter["required"] == true).then_some(name));
            }
        }
        if properties.is_empty() {
            continue;
        }
        if let Some(content) = converted.pointer_mut("/requestBody/content") {
            let is_multipart = properties.values().any(|field| field["type"] == "file")
                || (content.get(FORM).is_none() && content.get("multipart/form-data").is_some());
            let media_type = if is_multipart {
                "multipart/form-data"
            } else {
                FORM
            };
            *content = json!({media_type: {"schema": {"type": "object", "properties": properties, "required": required}}});
        }
    }
}
