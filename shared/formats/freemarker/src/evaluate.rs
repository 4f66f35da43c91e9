//! Expression evaluation: exchange fields, template variables and operators.

use std::{cmp::Ordering, collections::HashMap, sync::Arc};

use tidegate_expression::{
    Escaping, Key, Lookup, Scope, Segment, Text, Value, ValueMap,
    limits::{ITEMS_MAX, TEXT_BYTES_MAX},
};

use crate::{
    RenderError,
    date::{Date, DateKind},
    equality::{equal, order},
    escaping::Document,
    formats::Formats,
    number::{Operator, arithmetic, decimal, integer},
    objects::{Special, downcast, items, object, scalar},
    sequences::{RangeEnd, extent, slice},
    tree::Expression,
    type_error::type_error,
};

/// Maximum nesting depth of a value that a template builds; dropping it recurses as deep.
const NESTING_MAX: usize = 256;

/// Evaluation state of one render.
pub(crate) struct Evaluator<'s> {
    scope: &'s dyn Scope,
    steps: u32,
    variables: Vec<(Text, Value)>,
    pub(crate) loops: Vec<Loop>,
    /// The values of the enclosing lists that have `<#items>`.
    pub(crate) listed: Vec<Value>,
    pub(crate) formats: Formats,
    pub(crate) document: Document,
    /// Depths of nested values by address. Each value is retained so that its address is not
    /// reused.
    depths: HashMap<usize, (usize, Value)>,
}

/// State of a running loop, identified by its loop variable.
pub(crate) struct Loop {
    pub(crate) item: (Text, Value),
    pub(crate) value: Option<(Text, Value)>,
    pub(crate) index: usize,
    pub(crate) has_next: bool,
}

impl<'s> Evaluator<'s> {
    pub(crate) fn new(scope: &'s dyn Scope, steps: u32, escaping: Escaping) -> Self {
        Self {
            scope,
            steps,
            variables: Vec::new(),
            loops: Vec::new(),
            listed: Vec::new(),
            formats: Formats::default(),
            document: Document::new(escaping),
            depths: HashMap::new(),
        }
    }

    /// Charges one step that handles `bytes` to the work budget.
    pub(crate) fn step(&mut self, bytes: usize) -> Result<(), RenderError> {
        if bytes > TEXT_BYTES_MAX {
            return Err(RenderError::Limit);
        }
        let work = u32::try_from(1 + bytes / 256).unwrap_or(u32::MAX);
        self.steps = self.steps.checked_sub(work).ok_or(RenderError::Limit)?;
        Ok(())
    }

    /// Rejects a new list or map that is nested too deeply, as a loop around `<#assign a = [a]>` would make it.
    pub(crate) fn check_nesting(&mut self, value: &Value) -> Result<usize, RenderError> {
        let children: Vec<&Value> = match value {
            Value::List(items) => items.iter().collect(),
            Value::Map(map) => map.iter().map(|(_, value)| value).collect(),
            _ => Vec::new(),
        };
        let mut deepest = 0;
        for child in children {
            let address = match child {
                Value::List(items) => Arc::as_ptr(items).addr(),
                Value::Map(map) => Arc::as_ptr(map).addr(),
                _ => continue,
            };
            let depth = match self.depths.get(&address) {
                Some((depth, _)) => *depth,
                None => self.check_nesting(child)?,
            };
            self.depths.insert(address, (depth, child.clone()));
            deepest = deepest.max(depth);
        }
        if deepest < NESTING_MAX {
            Ok(deepest + 1)
        } else {
            Err(RenderError::Limit)
        }
    }

    pub(crate) fn assign(&mut self, name: &Text, value: Value) {
        match self
            .variables
            .iter_mut()
            .find(|(existing, _)| existing == name)
        {
            Some((_, existing)) => *existing = value,
            None => self.variables.push((name.clone(), value)),
        }
    }

    /// Evaluates an expression that must have a value.
    pub(crate) fn value(&mut self, expression: &Expression) -> Result<Value, RenderError> {
        self.optional(expression)?
            .ok_or_else(|| RenderError::Missing(display_path(expression)))
    }

    /// Evaluates an expression whose last step may be missing; in parentheses every step may.
    fn optional(&mut self, expression: &Expression) -> Result<Option<Value>, RenderError> {
        self.step(0)?;
        match expression {
            Expression::Index(base, index) if is_slice(index) => self.sliced(base, index).map(Some),
            Expression::Variable(_) | Expression::Member(..) | Expression::Index(..) => {
                self.path(expression)
            }
            Expression::Group(inner) | Expression::Unsupported(inner, _) => self.optional(inner),
            Expression::Default(inner, default) => match (self.allow_missing(inner)?, default) {
                (Some(value), _) => Ok(Some(value)),
                (None, Some(default)) => self.optional(default),
                (None, None) => Ok(Some(object(Special::Empty))),
            },
            Expression::Exists(inner) => Ok(Some(self.allow_missing(inner)?.is_some().into())),
            Expression::Builtin(base, builtin, arguments) => {
                self.builtin(base, *builtin, arguments)
            }
            other => self.computed(other).map(Some),
        }
    }

    /// Evaluates the operand of `!` or `??`, which may be missing.
    pub(crate) fn allow_missing(
        &mut self,
        expression: &Expression,
    ) -> Result<Option<Value>, RenderError> {
        match (self.optional(expression), expression) {
            (Err(RenderError::Missing(_)), Expression::Group(_)) => Ok(None),
            (result, _) => result,
        }
    }

    fn computed(&mut self, expression: &Expression) -> Result<Value, RenderError> {
        Ok(match expression {
            Expression::Text(text) => Value::Text(text.clone()),
            Expression::Integer(number) => Value::Integer(*number),
            Expression::Constant(value) => value.clone(),
            Expression::Now => object(Date {
                kind: DateKind::DateTime,
                epoch_ms: i64::try_from(self.scope.time_and_random().now_ms()).unwrap_or_default(),
            }),
            Expression::Lambda(..) => {
                return Err(RenderError::Type("a lambda is not a value".to_owned()));
            }
            Expression::Bool(flag) => Value::Bool(*flag),
            Expression::Pieces(parts) => {
                let mut out = String::new();
                for part in parts {
                    let value = self.value(part)?;
                    out.push_str(&self.formats.print(&value)?);
                    self.step(out.len())?;
                }
                out.into()
            }
            Expression::Sequence(items) => {
                let items = items.iter().map(|item| self.value(item));
                let list = Value::from(items.collect::<Result<Vec<_>, _>>()?);
                self.check_nesting(&list)?;
                list
            }
            Expression::Hash(members) => {
                let mut map = ValueMap::new();
                for (key, value) in members {
                    let key = self.value(key)?;
                    map.insert(self.formats.print(&key)?, self.value(value)?);
                }
                let map = Value::from(map);
                self.check_nesting(&map)?;
                map
            }
            Expression::Range(first, last, end) => self.range(first, last, *end)?,
            Expression::Not(inner) => (!self.condition(inner)?).into(),
            Expression::Negative(inner) => {
                arithmetic(Operator::Minus, &0.into(), &self.value(inner)?)?
            }
            Expression::Binary(operator, left, right) => self.binary(*operator, left, right)?,
            // The remaining kinds may be missing, which `value` handles.
            other => return self.value(other),
        })
    }

    /// Evaluates a condition, which must be a boolean.
    pub(crate) fn condition(&mut self, expression: &Expression) -> Result<bool, RenderError> {
        match scalar(&self.value(expression)?) {
            Value::Bool(flag) => Ok(flag),
            other => Err(type_error("a condition", &other)),
        }
    }

    fn local(&self, name: &str) -> Option<Value> {
        for state in self.loops.iter().rev() {
            if state.item.0.as_str() == name {
                return Some(state.item.1.clone());
            }
            if let Some((existing, value)) = &state.value
                && existing.as_str() == name
            {
                return Some(value.clone());
            }
            // Legacy loop variable names.
            match name.strip_prefix(state.item.0.as_str()) {
                Some("_index") => return Some(state.index.into()),
                Some("_has_next") => return Some(state.has_next.into()),
                _ => {}
            }
        }
        let found = self
            .variables
            .iter()
            .find(|(existing, _)| existing.as_str() == name);
        found.map(|(_, value)| value.clone())
    }

    /// Resolves a variable with members and indexes. Only the last step may be missing.
    fn path(&mut self, expression: &Expression) -> Result<Option<Value>, RenderError> {
        let mut steps = Vec::new();
        let mut base = expression;
        loop {
            base = match base {
                Expression::Member(inner, name) => {
                    steps.push(Segment::Key(Key::new(name.clone())));
                    inner
                }
                Expression::Index(inner, index) if !is_slice(index) => {
                    let index = self.value(index)?;
                    steps.push(match integer(&index) {
                        Some(index) => Segment::Index(index),
                        None => Segment::Key(Key::new(self.formats.print(&index)?)),
                    });
                    inner
                }
                _ => break,
            };
        }
        steps.reverse();
        let start = match base {
            Expression::Variable(name) => self
                .local(name)
                .unwrap_or_else(|| object(Special::Root(name.clone()))),
            other => self.value(other)?,
        };
        let (mut value, used) = match downcast(&start) {
            Some(Special::Root(name)) => match self.scope.lookup(name, &steps) {
                Lookup::Found { value, used } => (value, used.min(steps.len())),
                Lookup::Undefined => (Value::Null, 0),
                Lookup::NoProperty(_) if steps.is_empty() => (start.clone(), 0),
                Lookup::NoProperty(at) => (Value::Null, (at + 1).min(steps.len())),
            },
            _ => (start.clone(), 0),
        };
        for step in &steps[used..] {
            self.step(0)?;
            value = match value {
                Value::Null => return Err(RenderError::Missing(display_path(expression))),
                value => member(&value, step)?,
            };
        }
        Ok(Some(value).filter(|value| !value.is_null()))
    }

    fn bound(&mut self, expression: &Expression) -> Result<i64, RenderError> {
        let value = self.value(expression)?;
        integer(&value).ok_or_else(|| type_error("a range", &value))
    }

    fn range(
        &mut self,
        first: &Expression,
        last: &Expression,
        end: RangeEnd,
    ) -> Result<Value, RenderError> {
        let (first, count, is_descending) = extent(self.bound(first)?, end, self.bound(last)?);
        let count = usize::try_from(count)
            .ok()
            .filter(|count| *count <= ITEMS_MAX);
        let count = count.ok_or(RenderError::Limit)?;
        self.step(count * size_of::<Value>())?;
        let step = if is_descending { -1 } else { 1 };
        let numbers = std::iter::successors(Some(first), |number| number.checked_add(step));
        Ok(Value::list(numbers.take(count).map(Value::from)))
    }

    fn sliced(&mut self, base: &Expression, range: &Expression) -> Result<Value, RenderError> {
        let value = self.value(base)?;
        let Expression::Range(first, last, end) = range else {
            return Err(type_error("a slice", &value));
        };
        self.step(size(&value))?;
        slice(&value, self.bound(first)?, *end, self.bound(last)?)
    }

    fn binary(
        &mut self,
        operator: Operator,
        left: &Expression,
        right: &Expression,
    ) -> Result<Value, RenderError> {
        match operator {
            Operator::And => return Ok((self.condition(left)? && self.condition(right)?).into()),
            Operator::Or => return Ok((self.condition(left)? || self.condition(right)?).into()),
            _ => {}
        }
        let (left, right) = (self.value(left)?, self.value(right)?);
        let compared = |predicate: fn(Ordering) -> bool| {
            let order = order(&left, &right)?;
            Ok(Value::from(predicate(order)))
        };
        match operator {
            Operator::Equal => equal(&left, &right).map(Value::from),
            Operator::NotEqual => equal(&left, &right).map(|equal| (!equal).into()),
            Operator::Less => compared(Ordering::is_lt),
            Operator::LessOrEqual => compared(Ordering::is_le),
            Operator::Greater => compared(Ordering::is_gt),
            Operator::GreaterOrEqual => compared(Ordering::is_ge),
            Operator::Plus => self.plus(&left, &right),
            Operator::Divide => {
                // A decimal division takes as long as about sixteen other steps.
                self.step(16 * 256)?;
                arithmetic(operator, &left, &right)
            }
            operator => arithmetic(operator, &left, &right),
        }
    }

    /// Adds numbers, or concatenates strings, lists or maps.
    fn plus(&mut self, left: &Value, right: &Value) -> Result<Value, RenderError> {
        self.step(size(left).saturating_add(size(right)))?;
        let is_empty = |value| matches!(downcast(value), Some(Special::Empty));
        match (left, right) {
            _ if decimal(left).is_some() && decimal(right).is_some() => {
                arithmetic(Operator::Plus, left, right)
            }
            (whole @ (Value::List(_) | Value::Map(_)), empty)
            | (empty, whole @ (Value::List(_) | Value::Map(_)))
                if is_empty(empty) =>
            {
                Ok(whole.clone())
            }
            (Value::List(left), Value::List(right)) => {
                if left.len() + right.len() > ITEMS_MAX {
                    return Err(RenderError::Limit);
                }
                Ok(Value::list(left.iter().chain(right.iter()).cloned()))
            }
            (Value::Map(left), Value::Map(right)) => {
                let members = left.iter().chain(right.iter());
                let map: ValueMap = members
                    .map(|(key, value)| (key.clone(), value.clone()))
                    .collect();
                Ok(map.into())
            }
            (left, right) => Ok(format!(
                "{}{}",
                self.formats.print(left)?,
                self.formats.print(right)?
            )
            .into()),
        }
    }
}

fn is_slice(index: &Expression) -> bool {
    matches!(index, Expression::Range(..))
}

fn member(value: &Value, step: &Segment) -> Result<Value, RenderError> {
    let value = items(value).map_or_else(|| scalar(value), Value::List);
    match (&value, step) {
        // `missing!` is an empty hash too.
        (Value::List(items), Segment::Key(_)) if items.is_empty() => Ok(Value::Null),
        (Value::Map(map), Segment::Key(key)) => Ok(map.get(key.as_str()).cloned().into()),
        (Value::List(items), Segment::Index(index)) => {
            let index = usize::try_from(*index).ok();
            Ok(index.and_then(|index| items.get(index)).cloned().into())
        }
        (Value::Text(text), Segment::Index(index)) => {
            let index = usize::try_from(*index).ok();
            let char = index.and_then(|index| text.chars().nth(index));
            Ok(char.map(|char| char.to_string()).into())
        }
        (Value::Object(object), Segment::Key(key)) => Ok(object.property(key.as_str()).into()),
        (value, _) => Err(type_error("a member", value)),
    }
}

/// Estimates the shallow size of a value in bytes.
pub(crate) fn size(value: &Value) -> usize {
    match items(value).map_or_else(|| scalar(value), Value::List) {
        Value::Text(text) => text.len(),
        Value::List(items) => items.len().saturating_mul(16),
        Value::Map(map) => map.len().saturating_mul(32),
        _ => 0,
    }
}

/// Formats a path for an error message.
fn display_path(expression: &Expression) -> String {
    match expression {
        Expression::Variable(name) => name.to_string(),
        Expression::Member(base, name) => format!("{}.{name}", display_path(base)),
        Expression::Index(base, index) => match &**index {
            Expression::Text(text) => format!("{}['{text}']", display_path(base)),
            Expression::Integer(number) => format!("{}[{number}]", display_path(base)),
            _ => format!("{}[…]", display_path(base)),
        },
        Expression::Group(inner) => format!("({})", display_path(inner)),
        Expression::Builtin(base, builtin, _) => format!("{}?{}", display_path(base), builtin.name),
        _ => "a value".to_owned(),
    }
}
