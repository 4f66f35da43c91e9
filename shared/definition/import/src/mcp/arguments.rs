//! Maps the parameters and the body of an operation to the arguments of a tool.

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use serde::Serialize;
use serde_json::{Map, Value, json};
use tidegate_model::{
    Notice, NoticeCode, api::McpTool, lenient::Lenient, lenient_structs, reference::follow,
};

use super::{
    document::{FORM, Operation, Parameter},
    names::{Names, valid},
    parameters::{parameter_schema, parameters},
    schema::{Schemas, described},
};
use crate::json::entries;

const ESCAPED_IN_PATH: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b'<')
    .add(b'>')
    .add(b'\\')
    .add(b'^')
    .add(b'`')
    .add(b'}');

lenient_structs! {
    struct RequestBody<'d> {
        content: &'d Value = "content",
        description: Option<&'d str> = "description",
        is_required: bool = "required",
    }
}

#[derive(Default, Serialize)]
#[serde(tag = "type", rename = "object")]
pub(super) struct InputSchema {
    properties: Map<String, Value>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    required: Vec<String>,
    #[serde(rename = "$defs", skip_serializing_if = "Map::is_empty")]
    definitions: Map<String, Value>,
}

/// The tool's `gatewayMapping.http`.
#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Mapping {
    method: String,
    path: String,
    /// `queryParams` and `headers`, in the order of their first parameters.
    #[serde(flatten)]
    lists: Map<String, Value>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    path_params: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    content_type: Option<String>,
}

pub(super) struct Arguments<'d> {
    operation: &'d Operation<'d>,
    schemas: Schemas<'d>,
    names: Names,
    pub input_schema: InputSchema,
    pub mapping: Mapping,
    pub notices: Vec<Notice>,
}

impl<'d> Arguments<'d> {
    /// Fails with the reason if a call would lack something that the operation requires.
    pub(super) fn of(operation: &'d Operation<'d>) -> Result<Self, String> {
        let mut all = Self {
            operation,
            schemas: Schemas::new(operation.document),
            names: Names::default(),
            input_schema: InputSchema::default(),
            mapping: Mapping {
                method: operation.method.clone(),
                ..Mapping::default()
            },
            notices: Vec::new(),
        };
        all.names.reserve(McpTool::BODY);
        let (in_path, mut others): (Vec<_>, Vec<_>) = parameters(operation)?
            .into_iter()
            .partition(|one| one.place == "path");
        // Their names are sent and cannot change, so a required one comes first, and the path last.
        others.sort_by_key(|one| !one.is_required);
        for parameter in &others {
            all.parameter(parameter)?;
        }
        all.path(&in_path)?;
        all.body()?;
        all.input_schema.definitions = all.schemas.definitions();
        for gap in std::mem::take(&mut all.schemas.gaps) {
            all.note(
                NoticeCode::NotValidated,
                format!("a part of the schema accepts any value: {gap}"),
            );
        }
        Ok(all)
    }

    fn parameter(&mut self, parameter: &Parameter<'d>) -> Result<(), String> {
        let (place, name) = (parameter.place, parameter.name.unwrap_or_default());
        let (what, is_required) = (format!("{place} parameter {name:?}"), parameter.is_required);
        let list = match place {
            _ if name.is_empty() => return self.omit(&what, is_required, "has no name"),
            "query" => "queryParams",
            "header" if McpTool::may_set_header(name) => "headers",
            // The edge or a flow supplies it.
            "header" => return self.omit(&what, false, "is a header that a tool may not set"),
            _ => {
                return self.omit(
                    &what,
                    is_required,
                    "is not in the path, the query or a header",
                );
            }
        };
        match parameter_schema(&mut self.schemas, parameter) {
            Err(reason) => return self.omit(&what, is_required, reason),
            Ok(_) if !self.names.reserve(name) => {
                return self.omit(&what, is_required, "has the name of another argument");
            }
            Ok(schema) => self.add(name, schema, is_required),
        }
        if let Value::Array(names) = self.mapping.lists.entry(list).or_insert(json!([])) {
            names.push(json!(name));
        }
        Ok(())
    }

    fn path(&mut self, parameters: &[Parameter<'d>]) -> Result<(), String> {
        let (mut path, mut rest) = (String::new(), self.operation.path);
        while let Some((before, after)) = rest.split_once('{') {
            let (name, after) = after
                .split_once('}')
                .ok_or("its path has an unclosed brace")?;
            let schema = match parameters.iter().find(|one| one.name == Some(name)) {
                Some(one) => parameter_schema(&mut self.schemas, one)
                    .map_err(|reason| format!("the path parameter {name:?} {reason}"))?,
                None => json!({"type": "string"}),
            };
            let argument = self.names.unique(valid(name).as_deref().unwrap_or("path"));
            if argument != name {
                self.note(
                    NoticeCode::ToolRenamed,
                    format!("the path parameter {name:?} is the argument {argument:?}"),
                );
            }
            self.add(&argument, schema, true);
            self.mapping.path_params.push(argument.clone());
            path.extend(utf8_percent_encode(before, ESCAPED_IN_PATH).chain(["{", &argument, "}"]));
            rest = after;
        }
        path.extend(utf8_percent_encode(rest, ESCAPED_IN_PATH));
        // The edge would read `:name` as an argument.
        let is_special = |segment: &str| matches!(segment, "." | "..") || segment.starts_with(':');
        if !path.starts_with('/') || path.contains(['?', '#']) || path.split('/').any(is_special) {
            return Err("its path is not a plain path such as /pets/{id}".to_owned());
        }
        self.mapping.path = path;
        for name in parameters.iter().map(|one| one.name.unwrap_or_default()) {
            if !self.operation.path.contains(&format!("{{{name}}}")) {
                self.omit(
                    &format!("path parameter {name:?}"),
                    false,
                    "is not in the path",
                )?;
            }
        }
        Ok(())
    }

    fn body(&mut self) -> Result<(), String> {
        let (body, _) = follow(self.operation.document, self.operation.fields.body)
            .map_err(|cause| cause.to_string())?;
        let body = RequestBody::of(body);
        let offered = entries(body.content).map(|(name, media)| (Encoding::of(name), name, media));
        let Some((encoding, media_type, media)) = offered.min_by_key(|(encoding, ..)| *encoding)
        else {
            return Ok(());
        };
        let schema = match encoding {
            Encoding::Json | Encoding::Form => self.schemas.argument(&media["schema"]),
            Encoding::Text => json!({"type": "string", "contentMediaType": media_type}),
            // Few documents mark an upload as required, and it is of no use without its body.
            Encoding::Other => {
                return Err(format!(
                    "its body is {media_type}, and not JSON, a URL-encoded form or text"
                ));
            }
        };
        self.add(
            McpTool::BODY,
            described(schema, body.description),
            body.is_required,
        );
        let content_type = match (media_type.contains('*'), encoding) {
            (false, _) => media_type.as_str(),
            (true, Encoding::Json) => "application/json",
            (true, _) => "text/plain",
        };
        self.mapping.content_type = Some(content_type.to_owned());
        Ok(())
    }

    fn add(&mut self, name: &str, schema: Value, is_required: bool) {
        self.input_schema.properties.insert(name.to_owned(), schema);
        if is_required {
            self.input_schema.required.push(name.to_owned());
        }
    }

    fn omit(&mut self, what: &str, is_required: bool, reason: &str) -> Result<(), String> {
        if is_required {
            return Err(format!("the required {what} {reason}"));
        }
        self.note(
            NoticeCode::OperationSkipped,
            format!("the {what} is left out: it {reason}"),
        );
        Ok(())
    }

    pub(super) fn note(&mut self, code: NoticeCode, message: String) {
        self.notices
            .push(Notice::new(code, self.operation.label(), message));
    }
}

/// Of a body, in the order of preference.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Encoding {
    Json,
    Form,
    Text,
    Other,
}

impl Encoding {
    fn of(media_type: &str) -> Self {
        match media_type
            .to_lowercase()
            .split(';')
            .next()
            .unwrap_or_default()
            .trim()
        {
            "application/json" | "application/*" | "*/*" => Self::Json,
            FORM => Self::Form,
            name if name.ends_with("+json") => Self::Json,
            name if name.starts_with("text/")
                || name.ends_with("xml")
                || name.ends_with("yaml") =>
            {
                Self::Text
            }
            _ => Self::Other,
        }
    }
}
