//! The evaluator, with step and size limits.

use std::sync::Arc;

use super::{
    absence,
    access::{element, property},
    audience,
    compiled::Program,
    date_claims::{self, as_date, as_date_at},
    node::{ChainStep, Kind, Node, Pattern, Steps},
    operators::{apply, negate},
    secrets::SecretCall,
};
use crate::{
    error::{EvalError, EvalErrorKind},
    limits::{STEPS_MAX, TEXT_BYTES_MAX},
    methods::{Function, Method, ValueResult, compile_anchored, entries},
    scope::{Key, Lookup, MissingValues, Scope, Segment},
    syntax::{BinaryOp, SelectMode},
    value::{Text, Value, ValueMap},
};

/// Evaluates programs against one scope with a shared step budget.
pub(crate) struct Evaluator<'s> {
    pub(super) scope: &'s dyn Scope,
    missing: MissingValues,
    pub(super) fails_closed: bool,
    steps_left: u32,
    elements: Vec<Value>,
    has_read_secret: bool,
    /// Whether the result so far is [made from missing data](absence).
    pub(crate) has_missing_operand: bool,
}

/// Step cost of compiling a pattern during evaluation.
pub(super) const PATTERN_STEPS: u32 = 1000;
/// Step cost of a pattern that may backtrack.
const BACKTRACKING_STEPS: u32 = 20;

pub(super) type EvalResult = Result<Value, EvalError>;

impl<'s> Evaluator<'s> {
    pub(crate) fn new(scope: &'s dyn Scope) -> Self {
        Self {
            scope,
            missing: scope.missing_values(),
            fails_closed: scope.fails_closed(),
            steps_left: STEPS_MAX,
            elements: Vec::new(),
            has_read_secret: false,
            has_missing_operand: false,
        }
    }

    pub(crate) fn run(&mut self, program: &Program) -> EvalResult {
        self.elements.clear();
        let result = self.eval(&program.root);
        self.redacted(result)
    }

    /// Removes the values from an error if one of them may be a secret.
    pub(super) fn redacted(&self, mut result: EvalResult) -> EvalResult {
        if self.has_read_secret
            && let Err(error) = &mut result
        {
            error.kind.remove_values();
        }
        result
    }

    pub(super) fn eval(&mut self, node: &Node) -> EvalResult {
        self.charge(node.at, 1)?;
        let at = node.at;
        match &node.kind {
            Kind::Constant(value) => Ok(value.clone()),
            Kind::Path { variable, steps } => self.path(at, variable, steps),
            Kind::This => Ok(self.elements.last().cloned().unwrap_or_default()),
            Kind::Index {
                target,
                index,
                is_safe,
            } => {
                let target = self.eval(target)?;
                if target.is_null() && *is_safe {
                    return Ok(Value::Null);
                }
                let index = self.eval(index)?;
                if self.is_accepted_null(&index) {
                    return Ok(Value::Null);
                }
                self.missing
                    .accessed(element(&target, &index))
                    .map_err(at_position(at))
            }
            Kind::Call {
                target,
                method,
                arguments,
                is_safe,
            } => self.call(at, method, (&**target, &**arguments), *is_safe),
            Kind::Static {
                function,
                arguments,
            } => match function {
                Function::Pure(run) => self.pure(at, *run, arguments),
                Function::TimeAndRandom(run) => Ok(run(self.scope.time_and_random())),
                Function::Clock(run) => run(self.scope.time_and_random(), &self.all(arguments)?)
                    .map_err(at_position(at)),
            },
            Kind::Matches { left, pattern } => self.matches(at, left, pattern),
            Kind::Binary { op, left, right } => self.binary(at, *op, left, right),
            Kind::Select {
                target,
                which,
                predicate,
            } => self.select(at, target, *which, predicate),
            Kind::Project { target, body } => self.project(at, target, body),
            _ => self.eval_rest(node),
        }
    }

    /// Calls a method. `nodes` are its target and its arguments.
    fn call(
        &mut self,
        at: usize,
        method: &Method,
        nodes: (&Node, &[Node]),
        is_safe: bool,
    ) -> EvalResult {
        let target = self.eval(nodes.0)?;
        if target.is_null() && is_safe {
            return Ok(Value::Null);
        }
        if target.is_null() {
            return self.missing.method(method.name()).map_err(at_position(at));
        }
        let arguments = self.all(nodes.1)?;
        if self.has_accepted_null(&arguments) && method.name() != "getOrDefault" {
            return self.missing.method(method.name()).map_err(at_position(at));
        }
        self.charge(at, cost(&target))?;
        if method.compiles_pattern(&arguments) {
            self.charge(at, PATTERN_STEPS)?;
        } else if method.is_superlinear(arguments.first()) {
            self.charge(at, BACKTRACKING_STEPS)?;
        }
        self.check_method_types(at, method.name(), &target, &arguments)?;
        let target = audience::searched(target, method, nodes.1, self.scope);
        let value =
            date_claims::call(method, nodes, &target, &arguments).map_err(at_position(at))?;
        self.has_missing_operand |= absence::in_method(method.name(), &target, &arguments, &value);
        Ok(value)
    }

    /// Returns whether a value is missing, and must not fail the evaluation.
    pub(super) fn is_accepted_null(&self, value: &Value) -> bool {
        self.missing.are_accepted() && value.is_null()
    }

    fn has_accepted_null(&self, values: &[Value]) -> bool {
        self.missing.are_accepted() && values.iter().any(Value::is_null)
    }

    fn missing_test(&self, at: usize) -> Result<bool, EvalError> {
        self.missing.test(false).map_err(at_position(at))
    }

    /// Evaluates the simpler node kinds. Split from `eval` to keep recursive stack frames small.
    fn eval_rest(&mut self, node: &Node) -> EvalResult {
        let at = node.at;
        match &node.kind {
            Kind::Property {
                target,
                key,
                is_safe,
            } => match self.eval(target)? {
                Value::Null if *is_safe || self.missing.are_accepted() => Ok(Value::Null),
                value => property(&value, key)
                    .or_else(|_number| property(&as_date(target, &value), key))
                    .map_err(at_position(at)),
            },
            Kind::Secret(Ok(call)) => self.secret(at, call).map_err(at_position(at)),
            Kind::Secret(Err(expected)) => {
                let error = EvalErrorKind::Secret(format!("expected {expected}"));
                Err(at_position(at)(error))
            }
            Kind::JsonPath { document, path } => self.json_path(at, document, path),
            Kind::XPath {
                document,
                path,
                result_type,
            } => self.xpath(at, document, path, *result_type),
            Kind::XmlEscape(text) => {
                let text = self.eval(text)?.to_text();
                text.map_or(Ok(Value::Null), |text| {
                    xml_escape(&text).map_err(at_position(at))
                })
            }
            Kind::Not(operand) => Ok((!self.boolean(operand)?).into()),
            Kind::Negate(operand) => match self.eval(operand)? {
                value if self.is_accepted_null(&value) => Ok(value),
                value => negate(&value).map_err(at_position(at)),
            },
            Kind::Plus(operand) => match self.eval(operand)? {
                value if value.is_number() || self.is_accepted_null(&value) => Ok(value),
                other => Err(at_position(at)(wrong_type("operator '+'", &other))),
            },
            Kind::InstanceOf { operand, class } => {
                Ok(is_instance(&self.eval(operand)?, class).into())
            }
            Kind::Ternary {
                condition,
                then,
                otherwise,
            } => {
                if self.boolean(condition)? {
                    self.eval(then)
                } else {
                    self.eval(otherwise)
                }
            }
            Kind::Elvis { value, otherwise } => self.elvis(value, otherwise),
            Kind::List(items) => Ok(self.all(items)?.into()),
            Kind::Map(entries) => {
                let mut map = ValueMap::new();
                for (key, value) in entries {
                    map.insert(key.clone(), self.eval(value)?);
                }
                Ok(map.into())
            }
            _ => Ok(Value::Null),
        }
    }

    fn pure(&mut self, at: usize, run: fn(&[Value]) -> ValueResult, nodes: &[Node]) -> EvalResult {
        let arguments = self.all(nodes)?;
        let result = run(&arguments);
        if self.has_accepted_null(&arguments) {
            return self
                .missing
                .function(&arguments, result)
                .map_err(at_position(at));
        }
        let value = result.map_err(at_position(at))?;
        self.has_missing_operand |= absence::in_function(&arguments, &value);
        Ok(value)
    }

    fn elvis(&mut self, value: &Node, otherwise: &Node) -> EvalResult {
        let before = self.has_missing_operand;
        match self.eval(value)? {
            Value::Null => {}
            Value::Text(text) if text.is_empty() => {}
            value => return Ok(value),
        }
        self.has_missing_operand = before;
        self.eval(otherwise)
    }

    fn binary(&mut self, at: usize, op: BinaryOp, left: &Node, right: &Node) -> EvalResult {
        match op {
            BinaryOp::And => self.logical(left, right, false).map(Value::from),
            BinaryOp::Or => self.logical(left, right, true).map(Value::from),
            _ => {
                let (one, other) = (self.eval(left)?, self.eval(right)?);
                if (self.is_accepted_null(&one) || self.is_accepted_null(&other))
                    && !is_null_literal(left)
                    && !is_null_literal(right)
                {
                    return self.missing.operator(op).map_err(at_position(at));
                }
                self.charge(at, cost(&one))?;
                if matches!(op, BinaryOp::Equal | BinaryOp::NotEqual) {
                    self.check_types(at, &one, &other)?;
                }
                self.has_missing_operand |= op == BinaryOp::Add
                    && (absence::is_missing(&one) || absence::is_missing(&other));
                apply(op, &one, &other)
                    .or_else(|error| {
                        apply(op, &as_date(left, &one), &as_date(right, &other)).or(Err(error))
                    })
                    .map_err(at_position(at))
            }
        }
    }

    /// Evaluates `and` or `or`. An operand with the value `decisive` decides, even if the other is unknown.
    fn logical(&mut self, left: &Node, right: &Node, decisive: bool) -> Result<bool, EvalError> {
        match self.boolean(left) {
            Ok(value) if value == decisive => Ok(decisive),
            Ok(_) => self.boolean(right),
            Err(error) => {
                let is_unknown = error.is_undecidable()
                    || (self.missing == MissingValues::TestsAreUnknown && error.is_use_of_null());
                if is_unknown && self.boolean(right)? == decisive {
                    Ok(decisive)
                } else {
                    Err(error)
                }
            }
        }
    }

    fn secret(&mut self, at: usize, call: &SecretCall) -> Result<Value, EvalErrorKind> {
        self.has_read_secret = true;
        match &call.steps {
            Steps::Known(steps) => call.read(self.scope, steps),
            Steps::Computed(steps) => match self.segments(at, steps) {
                Ok(steps) => call.read(self.scope, &steps),
                // Policies skip a value that fails to evaluate, but must not skip a secret.
                Err(_no_key) => Err(call.unavailable()),
            },
        }
    }

    fn path(&mut self, at: usize, variable: &str, steps: &Steps) -> EvalResult {
        let computed;
        let segments: &[Segment] = match steps {
            Steps::Known(segments) => segments,
            Steps::Computed(steps) => {
                computed = match self.segments(at, steps) {
                    Err(error) if self.missing.are_accepted() && error.is_use_of_null() => {
                        return Ok(Value::Null);
                    }
                    result => result?,
                };
                &computed
            }
        };
        let (mut value, used, missing) = match self.scope.lookup(variable, segments) {
            Lookup::Found { value, used } => (value, used, self.missing),
            // A misspelt variable is no missing value.
            Lookup::Undefined => (Value::Null, 0, MissingValues::Fail),
            Lookup::NoProperty(index) => {
                let name = match segments.get(index) {
                    Some(Segment::Key(key)) => key.as_str().to_owned(),
                    Some(Segment::Index(index)) => index.to_string(),
                    None => String::new(),
                };
                let target = format!("#{variable}");
                return Err(at_position(at)(EvalErrorKind::NoProperty { name, target }));
            }
        };
        if self.fails_closed
            && let Some(cause) = self.scope.why_unknown(variable, segments)
        {
            return Err(at_position(at)(EvalErrorKind::Undecidable(
                cause.to_owned(),
            )));
        }
        for (depth, segment) in segments.iter().enumerate().skip(used) {
            let result = match segment {
                Segment::Key(key) => property(&value, key)
                    .or_else(|_number| property(&as_date_at(&segments[..depth], &value), key)),
                Segment::Index(index) => element(&value, &Value::Integer(*index)),
            };
            value = missing.accessed(result).map_err(at_position(at))?;
        }
        Ok(value)
    }

    fn segments(&mut self, at: usize, steps: &[ChainStep]) -> Result<Vec<Segment>, EvalError> {
        let mut segments = Vec::with_capacity(steps.len());
        for step in steps {
            segments.push(match step {
                ChainStep::Known(segment) => segment.clone(),
                ChainStep::Computed(node) => match self.eval(node)? {
                    Value::Integer(index) => Segment::Index(index),
                    Value::Null => return Err(at_position(at)(null_error("an index".to_owned()))),
                    other => Segment::Key(Key::new(other.to_text().unwrap_or_default())),
                },
            });
        }
        Ok(segments)
    }

    fn matches(&mut self, at: usize, left: &Node, pattern: &Pattern) -> EvalResult {
        let value = self.eval(left)?;
        if self.is_accepted_null(&value) {
            return self.missing_test(at).map(Value::from);
        }
        let Some(text) = value.to_text() else {
            return Err(at_position(at)(null_error("operator 'matches'".to_owned())));
        };
        self.charge(at, cost(&value))?;
        match pattern {
            Pattern::Known(pattern) => {
                if !pattern.is_linear() {
                    self.charge(at, BACKTRACKING_STEPS)?;
                }
                matched(pattern, &text).map_err(at_position(at))
            }
            Pattern::Computed(pattern) => {
                let pattern = self.eval(pattern)?;
                if self.is_accepted_null(&pattern) {
                    return self.missing_test(at).map(Value::from);
                }
                let pattern = pattern.to_text().unwrap_or_default();
                self.charge(at, PATTERN_STEPS)?;
                let pattern = compile_anchored(&pattern).map_err(at_position(at))?;
                matched(&pattern, &text).map_err(at_position(at))
            }
        }
    }

    fn select(
        &mut self,
        at: usize,
        target: &Node,
        which: SelectMode,
        predicate: &Node,
    ) -> EvalResult {
        let target = self.eval(target)?;
        if self.is_accepted_null(&target) {
            return Ok(Value::Null);
        }
        let is_map = matches!(target, Value::Map(_));
        let elements = elements_of(&target, "selection").map_err(at_position(at))?;
        let mut selected = Vec::new();
        for element in elements.iter() {
            self.elements.push(element.clone());
            let is_selected = self.boolean(predicate);
            self.elements.pop();
            if is_selected? {
                selected.push(element.clone());
                if which == SelectMode::First {
                    break;
                }
            }
        }
        if which == SelectMode::Last {
            selected.drain(..selected.len().saturating_sub(1));
        }
        if is_map && (which == SelectMode::All || !selected.is_empty()) {
            return Ok(map_of(&selected).into());
        }
        Ok(match which {
            SelectMode::All => selected.into(),
            SelectMode::First | SelectMode::Last => selected.pop().unwrap_or_default(),
        })
    }

    fn project(&mut self, at: usize, target: &Node, body: &Node) -> EvalResult {
        let target = self.eval(target)?;
        if self.is_accepted_null(&target) {
            return Ok(Value::Null);
        }
        let elements = elements_of(&target, "projection").map_err(at_position(at))?;
        let mut projected = Vec::with_capacity(elements.len());
        for element in elements.iter() {
            self.elements.push(element.clone());
            let value = self.eval(body);
            self.elements.pop();
            projected.push(value?);
        }
        Ok(projected.into())
    }

    /// Evaluates an operand that must be a boolean or a string that parses as one.
    pub(super) fn boolean(&mut self, node: &Node) -> Result<bool, EvalError> {
        let before = self.has_missing_operand;
        let value = self.eval(node)?;
        self.has_missing_operand = before;
        if self.is_accepted_null(&value) {
            return self.missing_test(node.at);
        }
        match value.scalar() {
            Value::Bool(value) => Some(*value),
            text @ Value::Text(_) => text.to_bool(),
            _ => None,
        }
        .ok_or_else(|| at_position(node.at)(wrong_type("a condition", &value)))
    }

    fn all(&mut self, nodes: &[Node]) -> Result<Vec<Value>, EvalError> {
        nodes.iter().map(|node| self.eval(node)).collect()
    }

    pub(super) fn charge(&mut self, at: usize, steps: u32) -> Result<(), EvalError> {
        match self.steps_left.checked_sub(steps) {
            Some(left) => {
                self.steps_left = left;
                Ok(())
            }
            None => Err(at_position(at)(EvalErrorKind::Limit("evaluation steps"))),
        }
    }
}

fn is_null_literal(node: &Node) -> bool {
    matches!(node.kind, Kind::Constant(Value::Null))
}

fn matched(pattern: &tidegate_pattern::Pattern, text: &str) -> Result<Value, EvalErrorKind> {
    Ok(pattern.is_match(text)?.into())
}

/// Returns the step cost of processing a value: one per 4 KiB of text or 64 elements.
pub(super) fn cost(value: &Value) -> u32 {
    let units = match value {
        Value::Text(text) => text.len() / 4096,
        Value::List(items) => items.len() / 64,
        Value::Map(map) => map.len() / 64,
        Value::Null | Value::Bool(_) | Value::Integer(_) | Value::Float(_) | Value::Object(_) => 0,
    };
    u32::try_from(units).unwrap_or(u32::MAX)
}

pub(super) fn at_position(position: usize) -> impl Fn(EvalErrorKind) -> EvalError {
    move |kind| EvalError { position, kind }
}

pub(super) fn null_error(what: String) -> EvalErrorKind {
    EvalErrorKind::NullTarget { what }
}

pub(super) fn wrong_type(operation: &str, found: &Value) -> EvalErrorKind {
    EvalErrorKind::WrongType {
        operation: operation.to_owned(),
        found: found.type_name().to_owned(),
    }
}

/// Returns the items that a selection or projection iterates over: list elements or map entries.
fn elements_of(target: &Value, operation: &str) -> Result<Arc<[Value]>, EvalErrorKind> {
    match target {
        Value::List(items) => Ok(Arc::clone(items)),
        Value::Text(text) if text.is_sole_element() => Ok(Arc::new([Value::Text(text.plain())])),
        Value::Map(map) => match entries(map) {
            Value::List(items) => Ok(items),
            _ => Ok(Arc::new([])),
        },
        Value::Null => Err(null_error(operation.to_owned())),
        other => Err(wrong_type(operation, other)),
    }
}

/// Rebuilds a map from the selected entries.
fn map_of(selected: &[Value]) -> ValueMap {
    let mut map = ValueMap::new();
    for entry in selected {
        if let Value::Map(entry) = entry
            && let Some(key) = entry.get("key").and_then(Value::to_text)
        {
            map.insert(key, entry.get("value").cloned());
        }
    }
    map
}

fn is_instance(value: &Value, class: &str) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(_) => matches!(class, "Boolean" | "Object"),
        Value::Integer(value) => match class {
            "Integer" => i32::try_from(*value).is_ok(),
            "Long" | "Number" | "Object" => true,
            _ => false,
        },
        Value::Float(_) => matches!(class, "Double" | "Float" | "Number" | "Object"),
        Value::Text(_) => matches!(class, "String" | "CharSequence" | "Object"),
        Value::List(_) => matches!(class, "List" | "Collection" | "Object"),
        Value::Map(_) => matches!(class, "Map" | "Object"),
        Value::Object(_) => class == "Object" || (class == "Number" && value.is_number()),
    }
}

fn xml_escape(text: &str) -> Result<Value, EvalErrorKind> {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&apos;"),
            c => out.push(c),
        }
    }
    if out.len() > TEXT_BYTES_MAX {
        return Err(EvalErrorKind::Limit("length of text"));
    }
    Ok(Value::Text(Text::from(out)))
}
