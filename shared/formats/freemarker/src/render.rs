//! Renders nodes to text.

use tidegate_expression::{Escaping, Scope, Text, Value, limits::TEXT_BYTES_MAX};

use crate::{
    RenderError,
    equality::equal,
    evaluate::{Evaluator, Loop},
    objects,
    tree::{Branch, List, Node},
    type_error::type_error,
};

/// Control flow after rendering a node.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Flow {
    Next,
    Break,
    Continue,
}

pub(crate) fn render(
    nodes: &[Node],
    scope: &dyn Scope,
    steps: u32,
    escaping: Escaping,
) -> Result<String, RenderError> {
    let mut out = String::new();
    block(nodes, &mut Evaluator::new(scope, steps, escaping), &mut out)?;
    Ok(out)
}

fn block(
    nodes: &[Node],
    evaluator: &mut Evaluator<'_>,
    out: &mut String,
) -> Result<Flow, RenderError> {
    for node in nodes {
        evaluator.step(0)?;
        let flow = match node {
            Node::Text(text) => {
                evaluator.document.escaper.advance(text);
                print(text, evaluator, out)?
            }
            Node::Print(expression) => {
                let value = evaluator.value(expression)?;
                let text = evaluator.formats.print(&value)?;
                let escaped = evaluator.document.escape(expression, &text);
                print(&escaped, evaluator, out)?
            }
            Node::If(branches) => condition(branches, evaluator, out)?,
            Node::List(list) => {
                let values = evaluator.value(&list.values)?;
                if list.item.is_empty() {
                    render_items_list(list, values, evaluator, out)?
                } else {
                    render_loop(list, &values, evaluator, out)?
                }
            }
            Node::Items(list) => {
                let values = evaluator.listed.last().cloned().unwrap_or_default();
                render_loop(list, &values, evaluator, out)?
            }
            Node::Switch(value, cases) => switch(&evaluator.value(value)?, cases, evaluator, out)?,
            Node::Compress(body, is_single_line) => {
                let mut text = String::new();
                let flow = block(body, evaluator, &mut text)?;
                print(&compressed(&text, *is_single_line), evaluator, out)?;
                flow
            }
            Node::Attempt(body, recovery) => attempt(body, recovery, evaluator, out)?,
            Node::Setting(setting) => {
                evaluator.formats.set(setting);
                Flow::Next
            }
            Node::Stop => return Err(RenderError::Stopped),
            Node::Continue => Flow::Continue,
            Node::Assign(name, expression) => {
                let value = evaluator.value(expression)?;
                evaluator.document.assign(name, expression);
                evaluator.assign(name, value);
                Flow::Next
            }
            Node::Capture(name, body) => capture(name, body, evaluator)?,
            Node::Separator(body) => match evaluator.loops.last() {
                Some(state) if state.has_next => block(body, evaluator, out)?,
                _ => Flow::Next,
            },
            Node::Break => Flow::Break,
        };
        if flow != Flow::Next {
            return Ok(flow);
        }
    }
    Ok(Flow::Next)
}

fn print(text: &str, evaluator: &mut Evaluator<'_>, out: &mut String) -> Result<Flow, RenderError> {
    if out.len().saturating_add(text.len()) > TEXT_BYTES_MAX {
        return Err(RenderError::Limit);
    }
    evaluator.step(text.len())?;
    out.push_str(text);
    Ok(Flow::Next)
}

/// Assigns the output of a body to a variable.
fn capture(name: &Text, body: &[Node], evaluator: &mut Evaluator<'_>) -> Result<Flow, RenderError> {
    let outer = evaluator.document.start_capture();
    let mut text = String::new();
    let flow = block(body, evaluator, &mut text)?;
    let text = Text::from(text);
    evaluator.document.end_capture(outer, name, &text);
    evaluator.assign(name, Value::Text(text));
    Ok(flow)
}

fn condition(
    branches: &[Branch],
    evaluator: &mut Evaluator<'_>,
    out: &mut String,
) -> Result<Flow, RenderError> {
    for branch in branches {
        let is_true = match &branch.condition {
            Some(condition) => evaluator.condition(condition)?,
            None => true,
        };
        if is_true {
            return block(&branch.body, evaluator, out);
        }
    }
    Ok(Flow::Next)
}

/// Renders from the first case that matches up to a `<#break>`, or else the default.
fn switch(
    value: &Value,
    cases: &[Branch],
    evaluator: &mut Evaluator<'_>,
    out: &mut String,
) -> Result<Flow, RenderError> {
    let default = cases.iter().position(|case| case.condition.is_none());
    let mut chosen = default.map_or(&[][..], |at| &cases[at..=at]);
    for (at, case) in cases.iter().enumerate() {
        if let Some(candidate) = &case.condition
            && equal(value, &evaluator.value(candidate)?)?
        {
            chosen = &cases[at..];
            break;
        }
    }
    for case in chosen {
        // In FreeMarker 2.3.32, `<#continue>` also only leaves the switch.
        if block(&case.body, evaluator, out)? != Flow::Next {
            break;
        }
    }
    Ok(Flow::Next)
}

/// Replaces the output of a body that fails by that of the recovery. A limit cannot be recovered from.
fn attempt(
    body: &[Node],
    recovery: &[Node],
    evaluator: &mut Evaluator<'_>,
    out: &mut String,
) -> Result<Flow, RenderError> {
    let length = out.len();
    let escaper = evaluator.document.escaper;
    match block(body, evaluator, out) {
        Err(error) if error != RenderError::Limit => {
            out.truncate(length);
            evaluator.document.escaper = escaper;
            block(recovery, evaluator, out)
        }
        result => result,
    }
}

/// Trims the text and reduces each run of whitespace to a line break, if it has one, or else a
/// space.
fn compressed(text: &str, is_single_line: bool) -> String {
    let (mut out, mut rest) = (String::new(), text.trim_ascii());
    while let Some(at) = rest.find(|char: char| char.is_ascii_whitespace()) {
        let after = rest[at..].trim_ascii_start();
        let whitespace = &rest[at..rest.len() - after.len()];
        let line_break = ["\r\n", "\n", "\r"]
            .into_iter()
            .find(|end| !is_single_line && whitespace.contains(end));
        out.extend([&rest[..at], line_break.unwrap_or(" ")]);
        rest = after;
    }
    out + rest
}

/// Renders a list with `<#items>`: its body once, unless there are no values.
fn render_items_list(
    list: &List,
    values: Value,
    evaluator: &mut Evaluator<'_>,
    out: &mut String,
) -> Result<Flow, RenderError> {
    let is_empty = match &values {
        Value::Map(map) => map.is_empty(),
        other => objects::items(other)
            .ok_or_else(|| type_error("a list", other))?
            .is_empty(),
    };
    if is_empty {
        return block(&list.otherwise, evaluator, out);
    }
    evaluator.listed.push(values);
    let flow = block(&list.body, evaluator, out);
    evaluator.listed.pop();
    flow
}

fn render_loop(
    list: &List,
    values: &Value,
    evaluator: &mut Evaluator<'_>,
    out: &mut String,
) -> Result<Flow, RenderError> {
    let values = objects::items(values).map_or_else(|| values.clone(), Value::List);
    let items: Vec<(Value, Option<Value>)> = match (values, &list.value) {
        (Value::List(items), _) if items.is_empty() => Vec::new(),
        (Value::List(items), None) => items.iter().map(|item| (item.clone(), None)).collect(),
        (Value::Map(map), Some(_)) => {
            let members = map.iter();
            members
                .map(|(key, value)| (key.clone().into(), Some(value.clone())))
                .collect()
        }
        (other, _) => return Err(type_error("a list", &other)),
    };
    evaluator.step(items.len().saturating_mul(size_of::<Value>()))?;
    if items.is_empty() {
        return block(&list.otherwise, evaluator, out);
    }
    let count = items.len();
    for (index, (item, value)) in items.into_iter().enumerate() {
        evaluator.step(0)?;
        let named = |name: &Text, value: Value| (name.clone(), value);
        evaluator.loops.push(Loop {
            item: named(&list.item, item),
            value: list
                .value
                .as_ref()
                .zip(value)
                .map(|(name, value)| named(name, value)),
            index,
            has_next: index + 1 < count,
        });
        let flow = block(&list.body, evaluator, out);
        evaluator.loops.pop();
        if flow? == Flow::Break {
            break;
        }
    }
    Ok(Flow::Next)
}
