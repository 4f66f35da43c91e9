//! Parses the subset of JavaScript that filters may use.

use super::parser::{eat, expected, quoted, take_until};
use crate::{js_regex::JsRegex, value::Value};

const DEPTH_MAX: usize = 64;
/// By precedence, the loosest first. An operator comes before its prefixes.
const OPERATORS: [&[&str]; 7] = [
    &["??", "||"],
    &["&&"],
    &["===", "!==", "==", "!=", "~="],
    &["<=", ">=", "<", ">", "in "],
    &["+", "-"],
    &["*", "/", "%"],
    &[],
];
const TYPES: [&str; 8] = [
    "array", "boolean", "integer", "null", "number", "object", "scalar", "string",
];
const METHODS: [&str; 16] = [
    "charAt",
    "endsWith",
    "hasOwnProperty",
    "includes",
    "indexOf",
    "lastIndexOf",
    "match",
    "slice",
    "split",
    "startsWith",
    "substr",
    "substring",
    "test",
    "toLowerCase",
    "toString",
    "toUpperCase",
];

#[derive(Debug)]
pub(super) struct Expression {
    pub(super) root: Term,
    /// Whether it reads more of the path than the last key.
    pub(super) looks_upwards: bool,
}

#[derive(Debug)]
pub(super) enum Term {
    Literal(Option<Value>),
    Regex(JsRegex),
    List(Vec<Term>),
    Current,
    Property,
    Parent,
    ParentProperty,
    Path,
    Root,
    /// Such as `@string()`.
    IsType(&'static str),
    Member(Box<[Term; 2]>),
    Call(Box<Term>, &'static str, Vec<Term>),
    Unary(&'static str, Box<Term>),
    Binary(&'static str, Box<[Term; 2]>),
    Conditional(Box<[Term; 3]>),
}

struct Parser<'a, 'r> {
    rest: &'r mut &'a str,
    depth: usize,
    looks_upwards: bool,
}

impl Expression {
    /// Reads an expression from the start of `rest`.
    pub(super) fn parse(rest: &mut &str) -> Result<Self, String> {
        let mut parser = Parser {
            rest,
            depth: 0,
            looks_upwards: false,
        };
        Ok(Self {
            root: parser.conditional()?,
            looks_upwards: parser.looks_upwards,
        })
    }
}

impl<'a> Parser<'a, '_> {
    fn eat(&mut self, token: &str) -> bool {
        *self.rest = self.rest.trim_start();
        eat(self.rest, token)
    }

    fn expect(&mut self, token: &str) -> Result<(), String> {
        self.eat(token)
            .then_some(())
            .ok_or_else(|| expected(token, self.rest))
    }

    fn word(&mut self) -> &'a str {
        take_until(self.rest, |next| {
            !next.is_alphanumeric() && !"_$".contains(next)
        })
    }

    fn conditional(&mut self) -> Result<Term, String> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(format!(
                "a filter may be nested at most {DEPTH_MAX} levels deep"
            ));
        }
        let mut term = self.binary(0)?;
        if self.eat("?") {
            let then = self.conditional()?;
            self.expect(":")?;
            term = Term::Conditional(Box::new([term, then, self.conditional()?]));
        }
        self.depth -= 1;
        Ok(term)
    }

    fn binary(&mut self, level: usize) -> Result<Term, String> {
        if OPERATORS[level].is_empty() {
            return self.unary();
        }
        let mut left = self.binary(level + 1)?;
        while let Some(operator) = OPERATORS[level].iter().find(|operator| self.eat(operator)) {
            let right = match (*operator, self.binary(level + 1)?) {
                ("~=", Term::Literal(Some(Value::String(source)))) => {
                    Term::Regex(JsRegex::compile(&source)?)
                }
                (_, right) => right,
            };
            left = Term::Binary(operator, Box::new([left, right]));
        }
        Ok(left)
    }

    fn unary(&mut self) -> Result<Term, String> {
        let mut operators = Vec::new();
        while let Some(operator) = ["!", "-", "+", "void ", "typeof "]
            .into_iter()
            .find(|operator| self.eat(operator))
        {
            operators.push(operator);
        }
        let mut term = self.primary()?;
        loop {
            term = if self.eat("[") {
                let key = self.conditional()?;
                self.expect("]")?;
                Term::Member(Box::new([term, key]))
            } else if self.eat("?.") || self.eat(".") {
                self.member(term)?
            } else {
                return Ok(operators
                    .into_iter()
                    .rfold(term, |term, operator| Term::Unary(operator, Box::new(term))));
            };
        }
    }

    fn member(&mut self, object: Term) -> Result<Term, String> {
        let name = self.word();
        if name.is_empty() {
            return Err(expected("a name", self.rest));
        } else if !self.eat("(") {
            return Ok(Term::Member(Box::new([
                object,
                Term::Literal(Some(name.into())),
            ])));
        }
        let method = METHODS.iter().find(|method| **method == name);
        let method = method.ok_or_else(|| {
            format!(
                "{name}() is not supported; these are: {}",
                METHODS.join(", ")
            )
        })?;
        let mut arguments = self.list(")")?;
        if let ("match", [Term::Literal(Some(Value::String(source)))]) = (*method, &*arguments) {
            arguments = vec![Term::Regex(JsRegex::compile(source)?)];
        }
        Ok(Term::Call(Box::new(object), method, arguments))
    }

    fn list(&mut self, end: &str) -> Result<Vec<Term>, String> {
        let mut terms = Vec::new();
        while !self.eat(end) {
            if !terms.is_empty() {
                self.expect(",")?;
            }
            terms.push(self.conditional()?);
        }
        Ok(terms)
    }

    fn primary(&mut self) -> Result<Term, String> {
        if self.eat("(") {
            let term = self.conditional()?;
            return self.expect(")").map(|()| term);
        } else if self.eat("[") {
            return self.list("]").map(Term::List);
        } else if self.eat("@") {
            return self.shorthand();
        } else if self.rest.starts_with('/') {
            return self.regex();
        } else if let Some(text) = quoted(self.rest)? {
            return Ok(Term::Literal(Some(text.as_str().into())));
        }
        let before = *self.rest;
        if before.starts_with(|first: char| first.is_ascii_digit()) {
            let number = take_until(self.rest, |next| !next.is_ascii_digit() && next != '.')
                .parse()
                .ok();
            return Ok(Term::Literal(Some(Value::Number(
                number.ok_or_else(|| expected("a number", before))?,
            ))));
        }
        Ok(Term::Literal(match self.word() {
            "undefined" => None,
            "null" => Some(Value::Null),
            "true" => Some(Value::Bool(true)),
            "false" => Some(Value::Bool(false)),
            "$" => return Ok(Term::Root),
            _ => return Err(expected("a value", before)),
        }))
    }

    fn shorthand(&mut self) -> Result<Term, String> {
        let name = self.word();
        self.looks_upwards |= ["parent", "parentProperty", "path"].contains(&name);
        Ok(match name {
            "" => Term::Current,
            "property" => Term::Property,
            "parent" => Term::Parent,
            "parentProperty" => Term::ParentProperty,
            "path" => Term::Path,
            "root" => Term::Root,
            _ => match TYPES.iter().find(|known| **known == name && self.eat("()")) {
                Some(known) => Term::IsType(known),
                None => return Err(format!("@{name} is not supported")),
            },
        })
    }

    fn regex(&mut self) -> Result<Term, String> {
        let (source, mut is_escaped, mut is_in_class) = (*self.rest, false, false);
        let end = source[1..].find(|next| {
            let is_syntax = !std::mem::replace(&mut is_escaped, false);
            match next {
                '\\' => is_escaped = is_syntax,
                '[' | ']' if is_syntax => is_in_class = next == '[',
                _ => {}
            }
            next == '/' && is_syntax && !is_in_class
        });
        *self.rest = &source[end.ok_or_else(|| expected("a closing /", ""))? + 2..];
        self.word();
        JsRegex::compile(&source[..source.len() - self.rest.len()]).map(Term::Regex)
    }
}
