//! Evaluates built-ins: those that need the template's state or evaluate their arguments lazily, then all others.

use tidegate_expression::{Value, parse_json};

use crate::{
    RenderError,
    builtins::Builtin,
    equality::equal,
    evaluate::{Evaluator, Loop, size},
    expression::parse_expression,
    objects::{Special, downcast, items, object, scalar},
    search::{Search, flags_position},
    tree::Expression,
    type_error::type_error,
};

/// Cost of compiling a regular expression while rendering, in equivalent bytes of text.
const COMPILE_BYTES: usize = 256 * 400;

/// Maximum size of a non-JSON expression for `?eval`, in bytes.
const EVAL_BYTES_MAX: usize = 4096;

impl Evaluator<'_> {
    pub(crate) fn builtin(
        &mut self,
        base: &Expression,
        builtin: Builtin,
        arguments: &[Expression],
    ) -> Result<Option<Value>, RenderError> {
        if let Some(value) = self.loop_builtin(base, builtin.name, arguments)? {
            return Ok(Some(value));
        }
        let result = match (builtin.name, arguments) {
            ("has_content" | "exists" | "if_exists" | "default", _) => {
                match (builtin.name, self.allow_missing(base)?, arguments) {
                    ("exists", value, _) => value.is_some().into(),
                    ("has_content", None, _) => false.into(),
                    ("has_content", Some(value), _) => builtin.apply(&value, &[], &self.formats)?,
                    (_, Some(value), _) => value,
                    (_, None, [default]) => self.value(default)?,
                    (_, None, _) => object(Special::Empty),
                }
            }
            ("then", [yes, no]) => {
                let chosen = if self.condition(base)? { yes } else { no };
                self.value(chosen)?
            }
            ("switch", cases) => self.switch(base, cases)?,
            ("eval", _) => self.eval(base)?,
            (name, [Expression::Lambda(parameter, body)]) => {
                self.with_lambda(base, name, parameter, body)?
            }
            _ => self.eager(base, builtin, arguments)?,
        };
        self.step(size(&result))?;
        if matches!(builtin.name, "map" | "chunk") {
            self.check_nesting(&result)?;
        }
        Ok(Some(result).filter(|value| !value.is_null()))
    }

    fn eager(
        &mut self,
        base: &Expression,
        builtin: Builtin,
        arguments: &[Expression],
    ) -> Result<Value, RenderError> {
        let value = self.value(base)?;
        let arguments = arguments.iter().map(|argument| self.value(argument));
        let arguments = arguments.collect::<Result<Vec<_>, _>>()?;
        self.step(size(&value))?;
        // A filled chunk can be far longer than the sequence.
        if let ("chunk", [length, _]) = (builtin.name, &arguments[..]) {
            let length = length
                .to_i64()
                .and_then(|length| usize::try_from(length).ok());
            self.step(length.unwrap_or(0).saturating_mul(size_of::<Value>()))?;
        }
        let Some(flags) = flags_position(builtin.name) else {
            return builtin.apply(&value, &arguments, &self.formats);
        };
        let text = self.formats.print(&value)?;
        let argument = |index: usize| match arguments.get(index).map(scalar) {
            Some(Value::Text(text)) => Ok(text),
            Some(other) => Err(type_error(format!("?{}", builtin.name), &other)),
            None => Ok("".into()),
        };
        let replacement = argument(1)?;
        if let Some(search) = arguments.first().and_then(downcast::<Search>) {
            return search.apply(builtin.name, &text, &replacement);
        }
        let search = Search::new(builtin.name, &argument(0)?, &argument(flags)?)?;
        self.step(if search.has_pattern() {
            COMPILE_BYTES
        } else {
            0
        })?;
        search.apply(builtin.name, &text, &replacement)
    }

    /// `?switch(case, result, …, default)`
    fn switch(&mut self, base: &Expression, cases: &[Expression]) -> Result<Value, RenderError> {
        let value = self.value(base)?;
        for case in cases.chunks(2) {
            match case {
                [default] => return self.value(default),
                [case, result] if equal(&value, &self.value(case)?)? => return self.value(result),
                _ => {}
            }
        }
        Err(RenderError::Type("no case of ?switch matches".to_owned()))
    }

    /// Reads JSON, or literals and operators. The text may be the client's, so it never reaches a variable or a built-in.
    fn eval(&mut self, base: &Expression) -> Result<Value, RenderError> {
        let value = self.value(base)?;
        let text = self.formats.print(&value)?;
        self.step(text.len())?;
        let error = match parse_json(text.as_bytes()) {
            Ok(value) => return Ok(value),
            Err(error) => {
                RenderError::Type(format!("?eval: text that is not valid JSON ({error})"))
            }
        };
        // Parsing a built-in may compile a regular expression.
        if text.len() > EVAL_BYTES_MAX || text.contains('?') {
            return Err(error);
        }
        self.step(text.len() * 256)?;
        let Ok(expression) = parse_expression(&text, 1) else {
            return Err(error);
        };
        let mut is_closed = true;
        expression.each(&mut |part| {
            is_closed &= !matches!(part, Expression::Variable(_) | Expression::Builtin(..));
        });
        if is_closed {
            self.value(&expression)
        } else {
            Err(error)
        }
    }

    fn with_lambda(
        &mut self,
        base: &Expression,
        name: &str,
        parameter: &str,
        body: &Expression,
    ) -> Result<Value, RenderError> {
        let value = self.value(base)?;
        let items = items(&value).ok_or_else(|| type_error(format!("?{name}"), &value))?;
        let (parameter, mut out) = (tidegate_expression::Text::from(parameter), Vec::new());
        for (index, item) in items.iter().enumerate() {
            self.loops.push(Loop {
                item: (parameter.clone(), item.clone()),
                value: None,
                index,
                has_next: index + 1 < items.len(),
            });
            let result = self.value(body);
            self.loops.pop();
            let result = result?;
            match (name, scalar(&result)) {
                ("map", _) => out.push(result),
                ("filter" | "take_while", Value::Bool(true)) => out.push(item.clone()),
                ("take_while", Value::Bool(false)) => break,
                ("drop_while", Value::Bool(false)) => {
                    return Ok(Value::list(items[index..].iter().cloned()));
                }
                (_, Value::Bool(_)) => {}
                _ => return Err(type_error("a condition", &result)),
            }
        }
        Ok(out.into())
    }

    /// Evaluates loop built-ins such as `?index` on the current loop variable.
    fn loop_builtin(
        &mut self,
        base: &Expression,
        name: &str,
        arguments: &[Expression],
    ) -> Result<Option<Value>, RenderError> {
        let Expression::Variable(variable) = base else {
            return Ok(None);
        };
        let Some(found) = self.loops.iter().rfind(|state| state.item.0 == *variable) else {
            return Ok(None);
        };
        let is_odd = found.index % 2 == 0;
        Ok(Some(match name {
            "index" => found.index.into(),
            "counter" => (found.index + 1).into(),
            "has_next" => found.has_next.into(),
            "is_first" => (found.index == 0).into(),
            "is_last" => (!found.has_next).into(),
            "is_odd_item" => is_odd.into(),
            "is_even_item" => (!is_odd).into(),
            "item_parity" => if is_odd { "odd" } else { "even" }.into(),
            "item_parity_cap" => if is_odd { "Odd" } else { "Even" }.into(),
            "item_cycle" => self.value(&arguments[found.index % arguments.len()])?,
            _ => return Ok(None),
        }))
    }
}
