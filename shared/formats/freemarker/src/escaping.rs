//! Escapes what a template prints, unless the template has done that itself.

use std::{
    borrow::Cow,
    collections::{HashMap, HashSet},
};

use tidegate_expression::{Escaper, Escaping, Text};

use crate::{number::Operator, tree::Expression};

/// The escaping state of one render.
pub(crate) struct Document {
    pub(crate) escaper: Escaper,
    is_escaping: bool,
    /// The syntax for which the value of each assigned variable is escaped.
    variables: HashMap<Text, Escaping>,
    /// The results of `<#assign x>…</#assign>` that are XML. Their values are escaped already.
    markup: HashSet<Text>,
    /// The syntax for which the last printed value is escaped.
    last_printed: Escaping,
}

impl Document {
    pub(crate) fn new(escaping: Escaping) -> Self {
        Self {
            escaper: Escaper::new(escaping),
            is_escaping: escaping != Escaping::None,
            variables: HashMap::new(),
            markup: HashSet::new(),
            last_printed: Escaping::None,
        }
    }

    /// Returns what is printed for `value`, the result of `expression`.
    pub(crate) fn escape<'v>(&mut self, expression: &Expression, value: &'v str) -> Cow<'v, str> {
        if !self.is_escaping {
            return value.into();
        }
        let takes_markup = matches!(self.escaper.escaping(), Escaping::Xml | Escaping::Detected);
        if takes_markup && self.markup.contains(value) {
            self.escaper.advance(value);
            return value.into();
        }
        self.last_printed = self.escaped_for(expression);
        self.escaper.escape(value, self.last_printed)
    }

    /// Notes that a variable has the result of `expression`.
    pub(crate) fn assign(&mut self, name: &Text, expression: &Expression) {
        if self.is_escaping {
            let syntax = self.escaped_for(expression);
            self.variables.insert(name.clone(), syntax);
        }
    }

    /// Starts the body of `<#assign x>`, which is a document of its own. Returns the escaper for [`Self::end_capture`].
    pub(crate) fn start_capture(&mut self) -> Escaper {
        let outer = self.escaper;
        if self.is_escaping {
            self.escaper = Escaper::new(Escaping::Detected);
            self.last_printed = Escaping::None;
        }
        outer
    }

    /// Notes that a variable has the captured `text`, and returns to the enclosing document.
    pub(crate) fn end_capture(&mut self, outer: Escaper, name: &Text, text: &Text) {
        if self.is_escaping {
            if self.escaper.escaping() == Escaping::Xml {
                self.markup.insert(text.clone());
            }
            self.variables.insert(name.clone(), self.last_printed);
            self.escaper = outer;
        }
    }

    /// Returns the syntax of the outermost built-in in `expression` that escapes. The escaper verifies the value.
    fn escaped_for(&self, expression: &Expression) -> Escaping {
        let mut syntax = Escaping::None;
        expression.each(&mut |part| {
            if syntax == Escaping::None {
                syntax = match part {
                    Expression::Builtin(_, builtin, _) => match builtin.name {
                        "json_string" | "js_string" | "j_string" => Escaping::Json,
                        "html" | "xhtml" | "xml" => Escaping::Xml,
                        _ => Escaping::None,
                    },
                    Expression::Variable(name) => {
                        self.variables.get(name).copied().unwrap_or(Escaping::None)
                    }
                    _ => Escaping::None,
                };
            }
        });
        syntax
    }
}

/// Returns a string with `"` or `<` that `expression` itself joins with another value.
pub(crate) fn joined_markup(expression: &Expression) -> Option<&Text> {
    match expression {
        Expression::Binary(Operator::Plus, left, right) => markup(left).or_else(|| markup(right)),
        Expression::Pieces(parts) => parts.iter().find_map(markup),
        _ => None,
    }
}

fn markup(expression: &Expression) -> Option<&Text> {
    match expression {
        Expression::Text(text) if text.contains(['"', '<']) => Some(text),
        _ => None,
    }
}
