//! Puts tools into the draft of an API.

use serde_json::{Value, json};
use tidegate_model::{Notice, NoticeCode, Violation, api::MCP, lenient::Lenient, lenient_structs};

use crate::json::items;

lenient_structs! {
    struct Tool<'d> {
        json: &'d Value,
        name: &'d Value = "toolDefinition" / "name",
    }
}

/// Replaces the tools of the entrypoint `mcp`, which is added if there is none. Returns a notice for each former tool that
/// changes or goes.
///
/// # Errors
/// The draft is not that of a proxy API with an HTTP listener.
pub fn set_tools(draft: &mut Value, tools: Vec<Value>) -> Result<Vec<Notice>, Violation> {
    if let Some(kind) = draft.get("type").filter(|_| !has_type(draft, "proxy")) {
        return Err(Violation::new(
            "type",
            kind.to_string(),
            "an API of the type \"proxy\"",
        ));
    }
    let entrypoint = entrypoint(draft).ok_or_else(|| {
        Violation::new(
            "listeners",
            "no HTTP entrypoint",
            "a listener of the type \"http\"",
        )
    })?;
    let configuration = &mut entrypoint["configuration"];
    // Gravitee's exports may hold a configuration as JSON text.
    if let Some(text) = configuration.as_str() {
        *configuration = serde_json::from_str(text).unwrap_or_default();
    }
    if !configuration.is_object() {
        *configuration = json!({});
    }
    let list = &mut configuration["tools"];
    let notices = items(list)
        .filter_map(|former| change(former, &tools))
        .collect();
    *list = tools.into();
    Ok(notices)
}

fn entrypoint(draft: &mut Value) -> Option<&mut Value> {
    let listeners = draft.get_mut("listeners")?.as_array_mut()?;
    let listener = listeners.iter_mut().find(|one| has_type(one, "http"))?;
    let entrypoints = listener.get_mut("entrypoints")?.as_array_mut()?;
    if !entrypoints.iter().any(|one| has_type(one, MCP)) {
        entrypoints.push(json!({"type": MCP}));
    }
    entrypoints.iter_mut().find(|one| has_type(one, MCP))
}

fn change(former: &Value, tools: &[Value]) -> Option<Notice> {
    let name = Tool::of(former).name;
    let what = match tools.iter().map(Tool::of).find(|tool| tool.name == name) {
        Some(tool) if tool.json == former => return None,
        Some(_) => "replaced",
        None => "removed",
    };
    Some(Notice::new(
        NoticeCode::ToolReplaced,
        "tools",
        format!("the tool {name} is {what}"),
    ))
}

fn has_type(object: &Value, name: &str) -> bool {
    object["type"]
        .as_str()
        .is_some_and(|kind| kind.eq_ignore_ascii_case(name))
}
