//! Nodes to text.

use tidegate_expression::limits::TEXT_BYTES_MAX;
use tidegate_expression::{Scope, Text, Value};

use crate::RenderError;
use crate::evaluate::{Loop, Machine, equal, type_error};
use crate::objects;
use crate::tree::{Branch, List, Node};

/// Whether rendering goes on, or the list being walked ends.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Flow {
    On,
    Break,
    Continue,
}

pub(crate) fn render(nodes: &[Node], scope: &dyn Scope) -> Result<String, RenderError> {
    let mut out = String::new();
    block(nodes, &mut Machine::new(scope), &mut out)?;
    Ok(out)
}

fn block(nodes: &[Node], machine: &mut Machine<'_>, out: &mut String) -> Result<Flow, RenderError> {
    for node in nodes {
        machine.step(0)?;
        let flow = match node {
            Node::Text(text) => print(text, machine, out)?,
            Node::Print(expression) => {
                let value = machine.value(expression)?;
                print(&machine.formats.print(&value)?, machine, out)?
            }
            Node::If(branches) => condition(branches, machine, out)?,
            Node::List(list) => {
                let values = machine.value(&list.values)?;
                match list.item.is_empty() {
                    true => around_items(list, values, machine, out)?,
                    false => walk(list, &values, machine, out)?,
                }
            }
            Node::Items(list) => {
                let values = machine.listed.last().cloned().unwrap_or_default();
                walk(list, &values, machine, out)?
            }
            Node::Switch(value, cases) => switch(&machine.value(value)?, cases, machine, out)?,
            Node::Compress(body, is_single_line) => {
                let mut text = String::new();
                let flow = block(body, machine, &mut text)?;
                print(&compressed(&text, *is_single_line), machine, out)?;
                flow
            }
            Node::Attempt(body, recovery) => attempt(body, recovery, machine, out)?,
            Node::Setting(setting) => {
                machine.formats.set(setting);
                Flow::On
            }
            Node::Stop => return Err(RenderError::Stopped),
            Node::Continue => Flow::Continue,
            Node::Assign(name, expression) => {
                let value = machine.value(expression)?;
                machine.assign(name, value);
                Flow::On
            }
            Node::Capture(name, body) => {
                let mut text = String::new();
                let flow = block(body, machine, &mut text)?;
                machine.assign(name, Value::from(text));
                flow
            }
            Node::Separator(body) => match machine.loops.last() {
                Some(state) if state.has_next => block(body, machine, out)?,
                _ => Flow::On,
            },
            Node::Break => Flow::Break,
        };
        if flow != Flow::On {
            return Ok(flow);
        }
    }
    Ok(Flow::On)
}

fn print(text: &str, machine: &mut Machine<'_>, out: &mut String) -> Result<Flow, RenderError> {
    if out.len().saturating_add(text.len()) > TEXT_BYTES_MAX {
        return Err(RenderError::Limit);
    }
    machine.step(text.len())?;
    out.push_str(text);
    Ok(Flow::On)
}

fn condition(
    branches: &[Branch],
    machine: &mut Machine<'_>,
    out: &mut String,
) -> Result<Flow, RenderError> {
    for branch in branches {
        let holds = match &branch.condition {
            Some(condition) => machine.condition(condition)?,
            None => true,
        };
        if holds {
            return block(&branch.body, machine, out);
        }
    }
    Ok(Flow::On)
}

/// Renders from the first case that matches up to a `<#break>`, or else the default.
fn switch(
    value: &Value,
    cases: &[Branch],
    machine: &mut Machine<'_>,
    out: &mut String,
) -> Result<Flow, RenderError> {
    let default = cases.iter().position(|case| case.condition.is_none());
    let mut chosen = default.map_or(&[][..], |at| &cases[at..=at]);
    for (at, case) in cases.iter().enumerate() {
        if let Some(wanted) = &case.condition
            && equal(value, &machine.value(wanted)?)?
        {
            chosen = &cases[at..];
            break;
        }
    }
    for case in chosen {
        // In FreeMarker 2.3.32, `<#continue>` also only leaves the switch.
        if block(&case.body, machine, out)? != Flow::On {
            break;
        }
    }
    Ok(Flow::On)
}

/// Replaces the output of a body that fails by that of the recovery. A limit cannot be recovered from.
fn attempt(
    body: &[Node],
    recovery: &[Node],
    machine: &mut Machine<'_>,
    out: &mut String,
) -> Result<Flow, RenderError> {
    let length = out.len();
    match block(body, machine, out) {
        Err(error) if error != RenderError::Limit => {
            out.truncate(length);
            block(recovery, machine, out)
        }
        result => result,
    }
}

/// Trims the text and reduces each run of white space to a line break, if it has one, or else a space.
fn compressed(text: &str, is_single_line: bool) -> String {
    let (mut out, mut rest) = (String::new(), text.trim_ascii());
    while let Some(at) = rest.find(|char: char| char.is_ascii_whitespace()) {
        let after = rest[at..].trim_ascii_start();
        let blanks = &rest[at..rest.len() - after.len()];
        let line_break = ["\r\n", "\n", "\r"]
            .into_iter()
            .find(|end| !is_single_line && blanks.contains(end));
        out.extend([&rest[..at], line_break.unwrap_or(" ")]);
        rest = after;
    }
    out + rest
}

/// Renders a list with `<#items>`: its body once, unless there are no values.
fn around_items(
    list: &List,
    values: Value,
    machine: &mut Machine<'_>,
    out: &mut String,
) -> Result<Flow, RenderError> {
    let is_empty = match &values {
        Value::Map(map) => map.is_empty(),
        other => objects::items(other)
            .ok_or_else(|| type_error("a list", other))?
            .is_empty(),
    };
    if is_empty {
        return block(&list.otherwise, machine, out);
    }
    machine.listed.push(values);
    let flow = block(&list.body, machine, out);
    machine.listed.pop();
    flow
}

fn walk(
    list: &List,
    values: &Value,
    machine: &mut Machine<'_>,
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
    machine.step(items.len().saturating_mul(size_of::<Value>()))?;
    if items.is_empty() {
        return block(&list.otherwise, machine, out);
    }
    let count = items.len();
    for (index, (item, value)) in items.into_iter().enumerate() {
        machine.step(0)?;
        let named = |name: &Text, value: Value| (name.clone(), value);
        machine.loops.push(Loop {
            item: named(&list.item, item),
            value: list
                .value
                .as_ref()
                .zip(value)
                .map(|(name, value)| named(name, value)),
            index,
            has_next: index + 1 < count,
        });
        let flow = block(&list.body, machine, out);
        machine.loops.pop();
        if flow? == Flow::Break {
            break;
        }
    }
    Ok(Flow::On)
}
