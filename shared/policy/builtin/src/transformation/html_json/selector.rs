//! Splits a selector at its combinators, and translates the parts into strict CSS for `scraper`.
//!
//! Definitions may use what CSS forbids: `#1`, `[width=100]`, `:nth-child(2 n)`, and a backslash as an ordinary
//! character in quotes. Attribute values are always case-sensitive. Pseudo-classes beyond Selectors Level 3 are
//! rejected, since `:has()` and the like cannot be matched in linear time.

/// Maximum selector size in bytes.
const SELECTOR_BYTES_MAX: usize = 1024;

/// Maximum nesting depth of `:not()`.
const DEPTH_MAX: usize = 4;

/// Alternatives, separated by commas.
#[derive(Debug)]
pub(super) struct Selector(pub(super) Vec<Vec<(Combinator, Compound)>>);

/// Relation of an element to the previous one in a selector.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Combinator {
    Descendant,
    Child,
    NextSibling,
    SubsequentSibling,
}

/// Tests that one element must pass.
#[derive(Debug)]
pub(super) struct Compound {
    pub(super) css: scraper::Selector,
    /// Number of `:…-of-type` pseudo-classes in it.
    pub(super) of_type_count: usize,
}

impl Selector {
    /// Compiles a selector.
    ///
    /// # Errors
    /// Returns a description of the unexpected input.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        if text.len() > SELECTOR_BYTES_MAX {
            return Err(format!("more than {SELECTOR_BYTES_MAX} bytes"));
        }
        let mut parser = Parser {
            rest: text.trim(),
            of_type_count: 0,
        };
        let mut alternatives = Vec::new();
        loop {
            alternatives.push(parser.path()?);
            if parser.rest.is_empty() {
                return Ok(Self(alternatives));
            }
            parser.expect(',')?;
        }
    }
}

struct Parser<'t> {
    rest: &'t str,
    /// Number of `:…-of-type` pseudo-classes in the current compound selector.
    of_type_count: usize,
}

impl<'t> Parser<'t> {
    fn skip_whitespace(&mut self) -> bool {
        let trimmed = self.rest.trim_start();
        let has_skipped = trimmed.len() < self.rest.len();
        self.rest = trimmed;
        has_skipped
    }

    fn consume(&mut self, text: &str) -> bool {
        match self.rest.strip_prefix(text) {
            Some(rest) => {
                self.rest = rest;
                true
            }
            None => false,
        }
    }

    fn expect(&mut self, character: char) -> Result<(), String> {
        if self.consume(character.encode_utf8(&mut [0; 4])) {
            Ok(())
        } else {
            Err(self.unexpected())
        }
    }

    fn unexpected(&self) -> String {
        match self.rest.chars().next() {
            Some(character) => format!("{character:?}"),
            None => "the end".to_owned(),
        }
    }

    fn path(&mut self) -> Result<Vec<(Combinator, Compound)>, String> {
        self.skip_whitespace();
        let mut path = vec![(Combinator::Descendant, self.compile_compound()?)];
        loop {
            let has_whitespace = self.skip_whitespace();
            if self.rest.is_empty() || self.rest.starts_with(',') {
                return Ok(path);
            }
            let combinator = if self.consume(">") {
                Combinator::Child
            } else if self.consume("+") {
                Combinator::NextSibling
            } else if self.consume("~") {
                Combinator::SubsequentSibling
            } else if has_whitespace {
                Combinator::Descendant
            } else {
                return Err(self.unexpected());
            };
            self.skip_whitespace();
            path.push((combinator, self.compile_compound()?));
        }
    }

    fn compile_compound(&mut self) -> Result<Compound, String> {
        let css = self.compound(0)?;
        Ok(Compound {
            css: scraper::Selector::parse(&css).map_err(|error| error.to_string())?,
            of_type_count: std::mem::take(&mut self.of_type_count),
        })
    }

    fn compound(&mut self, depth: usize) -> Result<String, String> {
        let mut css = String::new();
        if self.consume("*") {
            css.push('*');
        } else if self.rest.starts_with(is_name_start) {
            css = escape(&self.name()?.to_ascii_lowercase());
        }
        loop {
            css += &if self.consume("#") {
                attribute_selector("id", "=", self.name()?)
            } else if self.consume(".") {
                attribute_selector("class", "~=", self.name()?)
            } else if self.consume("[") {
                self.attribute()?
            } else if self.consume(":") {
                self.pseudo(depth)?
            } else if css.is_empty() {
                return Err(self.unexpected());
            } else {
                return Ok(css);
            };
        }
    }

    fn name(&mut self) -> Result<&'t str, String> {
        let end = self
            .rest
            .find(|character: char| !is_name_character(character))
            .unwrap_or(self.rest.len());
        if end == 0 {
            return Err(self.unexpected());
        }
        let (name, rest) = self.rest.split_at(end);
        self.rest = rest;
        Ok(name)
    }

    fn attribute(&mut self) -> Result<String, String> {
        self.skip_whitespace();
        let name = self.name()?.to_ascii_lowercase();
        self.skip_whitespace();
        if self.consume("]") {
            return Ok(format!("[*|{}]", escape(&name)));
        }
        let mut operators = ["~=", "|=", "^=", "$=", "*=", "="].into_iter();
        let Some(operator) = operators.find(|operator| self.consume(operator)) else {
            return Err(self.unexpected());
        };
        self.skip_whitespace();
        let value = match self.rest.chars().next() {
            Some(quote @ ('"' | '\'')) => {
                let (value, rest) = self.rest[1..].split_once(quote).ok_or("an open quote")?;
                self.rest = rest;
                value
            }
            _ => self.name()?,
        };
        self.skip_whitespace();
        self.expect(']')?;
        Ok(attribute_selector(&name, operator, value))
    }

    fn pseudo(&mut self, depth: usize) -> Result<String, String> {
        let name = self.name()?.to_ascii_lowercase();
        self.of_type_count += usize::from(name.ends_with("-of-type"));
        match name.as_str() {
            "root" | "empty" | "first-child" | "last-child" | "only-child" | "first-of-type"
            | "last-of-type" | "only-of-type" => Ok(format!(":{name}")),
            "nth-child" | "nth-last-child" | "nth-of-type" | "nth-last-of-type" => {
                self.expect('(')?;
                let (argument, rest) = self.rest.split_once(')').ok_or("an open parenthesis")?;
                self.rest = rest;
                let (step, offset) =
                    formula(argument).ok_or_else(|| format!("{argument:?} instead of an+b"))?;
                Ok(format!(":{name}({step}n{offset:+})"))
            }
            "not" if depth < DEPTH_MAX => {
                self.expect('(')?;
                self.skip_whitespace();
                let compound = self.compound(depth + 1)?;
                self.skip_whitespace();
                self.expect(')')?;
                Ok(format!(":not({compound})"))
            }
            _ => Err(format!("the pseudo-class :{name}")),
        }
    }
}

/// Matches an attribute in any namespace (`*|`), with a case-sensitive value (`s`).
fn attribute_selector(name: &str, operator: &str, value: &str) -> String {
    format!("[*|{}{operator}'{}' s]", escape(name), escape(value))
}

/// Writes every character as a CSS escape, which is valid in identifiers and in strings.
fn escape(text: &str) -> String {
    let escapes = text.chars().map(|c| format!("\\{:06x}", u32::from(c)));
    escapes.collect::<Vec<_>>().concat()
}

/// Reads `odd`, `even`, `b`, `an` and `an+b`.
fn formula(text: &str) -> Option<(i64, i64)> {
    let text: String = text
        .split_whitespace()
        .collect::<String>()
        .to_ascii_lowercase();
    let number = |text: &str| text.trim_prefix('+').parse::<i32>().ok();
    let (step, offset) = match text.as_str() {
        "odd" => (2, 1),
        "even" => (2, 0),
        _ => match text.split_once('n') {
            None => (0, number(&text)?),
            Some((step, offset)) => {
                let step = match step {
                    "" | "+" => 1,
                    "-" => -1,
                    step => number(step)?,
                };
                let offset = if offset.is_empty() {
                    0
                } else {
                    number(offset)?
                };
                (step, offset)
            }
        },
    };
    Some((i64::from(step), i64::from(offset)))
}

fn is_name_start(character: char) -> bool {
    character.is_ascii_alphabetic() || character == '_' || !character.is_ascii()
}

fn is_name_character(character: char) -> bool {
    is_name_start(character) || character.is_ascii_digit() || character == '-'
}
