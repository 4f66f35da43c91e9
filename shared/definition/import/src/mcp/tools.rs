//! Makes a tool of each selected operation.

use serde_json::{Value, json};
use tidegate_model::{Notice, NoticeCode, Violation, document::SOURCE_BYTES_MAX};

use super::{
    arguments::Arguments,
    document::{Operation, operations, read, skipped},
    names::{Names, valid},
};
use crate::bundle::Files;

const TOOLS_MAX: usize = 1000;

/// The operations that become tools: those that either list names, or all if both are empty.
#[derive(Debug, Default)]
pub struct Selection {
    /// Each is an `operationId`, the name of a tool, or a method and a path such as `GET /pets`.
    pub operations: Vec<String>,
    /// Tags of operations.
    pub tags: Vec<String>,
}

/// The result of [`generate_tools`].
#[derive(Debug)]
pub struct Tools {
    /// The `tools` of the entrypoint; empty if no operation can be mapped.
    pub tools: Vec<Value>,
    /// What was left out or renamed.
    pub notices: Vec<Notice>,
}

/// Generates tools from an OpenAPI 3 or Swagger 2.0 document, which is read as by [`import`](crate::import()).
///
/// # Errors
/// The document is invalid, a part of the selection matches nothing, or the tools do not fit in a definition.
pub fn generate_tools(
    name: &str,
    content: &[u8],
    selection: &Selection,
    files: &dyn Files,
) -> Result<Tools, Violation> {
    let document = read(name, content, files)?;
    let (mut tools, mut notices, mut bytes) = (Vec::new(), Vec::new(), 0);
    let operations = operations(&document, &mut notices);
    // All get a name first, so that a name does not depend on the selection.
    let named: Vec<_> = operations.iter().zip(names(&operations)).collect();
    selection
        .check(&named)
        .map_err(|found| found.in_source(name))?;
    for (operation, tool_name) in named
        .iter()
        .filter(|(one, name)| selection.includes(one, name))
    {
        match tool(operation, tool_name, &mut notices) {
            Ok(tool) => {
                bytes += tool.to_string().len();
                tools.push(tool);
            }
            Err(reason) => notices.push(skipped(&operation.label(), &reason)),
        }
        if tools.len() > TOOLS_MAX || bytes > SOURCE_BYTES_MAX {
            let expected = format!(
                "at most {TOOLS_MAX} tools of {SOURCE_BYTES_MAX} bytes together: select fewer operations"
            );
            return Err(
                Violation::new("paths", format!("{} operations", named.len()), expected)
                    .in_source(name),
            );
        }
    }
    Ok(Tools { tools, notices })
}

impl Selection {
    fn includes(&self, operation: &Operation<'_>, name: &str) -> bool {
        (self.operations.is_empty() && self.tags.is_empty())
            || self
                .operations
                .iter()
                .any(|given| is_called(operation, name, given))
            || self.tags.iter().any(|tag| has_tag(operation, tag))
    }

    /// A misspelt name would otherwise remove a tool.
    fn check(&self, named: &[(&Operation<'_>, String)]) -> Result<(), Violation> {
        for given in &self.operations {
            if !named.iter().any(|(one, name)| is_called(one, name, given)) {
                let expected =
                    "an operationId of the document, or a method and a path such as \"GET /pets\"";
                return Err(Violation::new("operation", format!("{given:?}"), expected));
            }
        }
        match self
            .tags
            .iter()
            .find(|tag| !named.iter().any(|(one, _)| has_tag(one, tag)))
        {
            Some(tag) => Err(Violation::new(
                "tag",
                format!("{tag:?}"),
                "a tag of an operation in the document",
            )),
            None => Ok(()),
        }
    }
}

fn is_called(operation: &Operation<'_>, name: &str, given: &str) -> bool {
    given == name
        || operation.id() == Some(given)
        || given.split_once(' ').is_some_and(|(method, path)| {
            method.eq_ignore_ascii_case(&operation.method) && path == operation.path
        })
}

fn has_tag(operation: &Operation<'_>, tag: &str) -> bool {
    operation.fields.tags.iter().any(|one| one == tag)
}

fn names(operations: &[Operation<'_>]) -> Vec<String> {
    let mut names = Names::default();
    // A derived name must not take a valid operationId, which access rules may refer to.
    let wanted: Vec<_> = operations
        .iter()
        .map(|one| {
            let id = one.id();
            let derived = || valid(&format!("{} {}", one.method.to_lowercase(), one.path));
            let name = id.and_then(valid).or_else(derived).unwrap_or_default();
            (id == Some(&name) && names.reserve(&name), name)
        })
        .collect();
    wanted
        .into_iter()
        .map(|(is_reserved, name)| {
            if is_reserved {
                name
            } else {
                names.unique(&name)
            }
        })
        .collect()
}

fn tool(operation: &Operation<'_>, name: &str, notices: &mut Vec<Notice>) -> Result<Value, String> {
    let annotations = match operation.method.as_str() {
        "GET" | "HEAD" | "OPTIONS" => json!({"readOnlyHint": true}),
        // A POST may also cancel or delete, so no write is declared harmless.
        "POST" | "PATCH" => json!({"readOnlyHint": false, "destructiveHint": true}),
        "PUT" | "DELETE" => {
            json!({"readOnlyHint": false, "destructiveHint": true, "idempotentHint": true})
        }
        _ => return Err("its method is not supported".to_owned()),
    };
    let mut arguments = Arguments::of(operation)?;
    if let Some(id) = operation.id().filter(|id| *id != name) {
        arguments.note(
            NoticeCode::ToolRenamed,
            format!("the operation {id:?} is the tool {name:?}"),
        );
    }
    if !operation.fields.servers.is_empty() || !operation.path_item.servers.is_empty() {
        arguments.note(
            NoticeCode::OperationSkipped,
            "has its own servers, but the tool calls the endpoints of the API".to_owned(),
        );
    }
    notices.append(&mut arguments.notices);
    Ok(json!({
        "toolDefinition": {"name": name, "description": description(operation), "inputSchema": arguments.input_schema, "annotations": annotations},
        "gatewayMapping": {"http": arguments.mapping},
    }))
}

fn description(operation: &Operation<'_>) -> String {
    let fields = &operation.fields;
    let mut parts = vec![fields.summary.trim(), fields.description.trim()];
    parts.retain(|part| !part.is_empty());
    parts.dedup();
    let text = if parts.is_empty() {
        operation.label()
    } else {
        parts.join("\n\n")
    };
    if fields.is_deprecated {
        format!("Deprecated. {text}")
    } else {
        text
    }
}
