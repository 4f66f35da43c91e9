//! The tokens of expressions.

use tidegate_expression::Value;

use super::grammar::Parser;
use crate::{SyntaxError, number};

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Token<'s> {
    Name(&'s str),
    Integer(i64),
    Decimal(Value),
    /// A string literal; the flag is set if it contains interpolations.
    Text(String, bool),
    Symbol(&'static str),
    End,
}

/// Longer symbols come first, because the first match is used.
const SYMBOLS: &[&str] = &[
    "&gt;=",
    "&lt;=",
    "&gt;",
    "&lt;",
    "&amp;&amp;",
    "..<",
    "..!",
    "..*",
    "..",
    "->",
    "\\lte",
    "\\lt",
    "\\gte",
    "\\gt",
    "\\and",
    "??",
    "==",
    "!=",
    "<=",
    ">=",
    "&&",
    "||",
    "(",
    ")",
    "[",
    "]",
    "{",
    "}",
    ",",
    ":",
    ".",
    "?",
    "!",
    "=",
    "<",
    ">",
    "+",
    "-",
    "*",
    "/",
    "%",
];

impl<'s> Parser<'s> {
    pub(crate) fn advance(&mut self) -> Result<(), SyntaxError> {
        let trimmed = self.rest.trim_start();
        let whitespace = &self.rest[..self.rest.len() - trimmed.len()];
        self.line += whitespace.matches('\n').count();
        self.rest = trimmed;
        let Some(first) = trimmed.chars().next() else {
            self.token = Token::End;
            return Ok(());
        };
        if matches!(first, '"' | '\'') {
            return self.text(&trimmed[1..], first, true);
        }
        if first == 'r' && trimmed[1..].starts_with(['"', '\'']) {
            let quote = if trimmed[1..].starts_with('"') {
                '"'
            } else {
                '\''
            };
            return self.text(&trimmed[2..], quote, false);
        }
        if first.is_ascii_digit() {
            return self.number(trimmed);
        }
        if is_name(first) {
            let (name, rest) = trimmed.split_at(name_length(trimmed));
            (self.token, self.rest) = (Token::Name(name), rest);
            return Ok(());
        }
        let symbol = SYMBOLS.iter().find(|symbol| trimmed.starts_with(**symbol));
        let Some(symbol) = symbol else {
            return Err(self.found(format!("{first:?}"), "a value or an operator".to_owned()));
        };
        (self.token, self.rest) = (Token::Symbol(symbol), &trimmed[symbol.len()..]);
        Ok(())
    }

    fn number(&mut self, text: &'s str) -> Result<(), SyntaxError> {
        let digits = |text: &str| {
            text.len()
                - text
                    .trim_start_matches(|char: char| char.is_ascii_digit())
                    .len()
        };
        let whole = digits(text);
        let fraction = match text[whole..].strip_prefix('.') {
            Some(after) => digits(after),
            None => 0,
        };
        let length = if fraction > 0 {
            whole + 1 + fraction
        } else {
            whole
        };
        let (number, rest) = text.split_at(length);
        let token = if fraction > 0 {
            number::parse(number).map(Token::Decimal)
        } else {
            number.parse().ok().map(Token::Integer)
        };
        let too_large = || {
            self.found(
                format!("the number {number}"),
                "a smaller number".to_owned(),
            )
        };
        self.token = token.ok_or_else(too_large)?;
        self.rest = rest;
        Ok(())
    }

    fn text(&mut self, after: &'s str, quote: char, has_escapes: bool) -> Result<(), SyntaxError> {
        let mut text = String::new();
        let mut chars = after.char_indices();
        while let Some((at, char)) = chars.next() {
            if char == quote {
                // `$\{` is how a string has `${` without an interpolation.
                self.token = Token::Text(text, has_escapes && after[..at].contains("${"));
                self.rest = &after[at + char.len_utf8()..];
                return Ok(());
            }
            if char != '\\' || !has_escapes {
                text.push(char);
                continue;
            }
            match chars.next().map(|(_, char)| char) {
                Some('n') => text.push('\n'),
                Some('r') => text.push('\r'),
                Some('t') => text.push('\t'),
                Some('b') => text.push('\u{8}'),
                Some('f') => text.push('\u{c}'),
                Some('x') => {
                    let code = hexadecimal(chars.as_str());
                    let (char, digits) = code.ok_or_else(|| {
                        self.found(r"\x".to_owned(), "the code of a character".to_owned())
                    })?;
                    text.push(char);
                    chars.nth(digits - 1);
                }
                Some('l') => text.push('<'),
                Some('g') => text.push('>'),
                Some('a') => text.push('&'),
                Some(char @ ('"' | '\'' | '\\' | '{' | '=')) => text.push(char),
                _ => {
                    return Err(self.found(
                        "an unknown escape".to_owned(),
                        r#"\n, \t, \" or \\"#.to_owned(),
                    ));
                }
            }
        }
        Err(self.found("a text".to_owned(), format!("a closing {quote}")))
    }
}

fn is_name(char: char) -> bool {
    char.is_alphabetic() || matches!(char, '_' | '$' | '@')
}

/// Returns the length of the name that starts `text`; `\-`, `\.` and `\:` belong to it.
fn name_length(text: &str) -> usize {
    let mut rest = text;
    loop {
        rest = rest.trim_start_matches(|char: char| is_name(char) || char.is_ascii_digit());
        match rest
            .strip_prefix('\\')
            .and_then(|rest| rest.strip_prefix(['-', '.', ':']))
        {
            Some(after) => rest = after,
            None => return text.len() - rest.len(),
        }
    }
}

/// Reads up to four hexadecimal digits; returns their character and their count.
fn hexadecimal(text: &str) -> Option<(char, usize)> {
    let digits = text
        .bytes()
        .take(4)
        .take_while(u8::is_ascii_hexdigit)
        .count();
    Some((
        char::from_u32(u32::from_str_radix(&text[..digits], 16).ok()?)?,
        digits,
    ))
}
