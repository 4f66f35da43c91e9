//! Splits source into text, interpolations and tags, with FreeMarker's whitespace stripping.

use super::whitespace::stripped;
use crate::SyntaxError;

/// One piece of the source.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Piece<'s> {
    pub(crate) line: usize,
    pub(crate) kind: Kind<'s>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind<'s> {
    Text(&'s str),
    /// The inside of `${…}`.
    Print(&'s str),
    /// `<#name inside>`; for `</#name>` the name begins with a slash, and for `<@compress>` with the at sign.
    Tag {
        name: &'s str,
        inside: &'s str,
    },
    Comment,
}

/// Splits a template. Lines with only tags and whitespace produce no text.
pub(crate) fn pieces(source: &str) -> Result<Vec<Piece<'_>>, SyntaxError> {
    if source.trim_start().starts_with("[#ftl") {
        return Err(SyntaxError {
            line: 1,
            found: "the square bracket syntax".to_owned(),
            expected: "tags such as <#if>".to_owned(),
        });
    }
    let mut lexer = Lexer {
        rest: source,
        line: 1,
        pieces: Vec::new(),
    };
    while !lexer.rest.is_empty() {
        lexer.next()?;
    }
    Ok(stripped(&lexer.pieces))
}

struct Lexer<'s> {
    rest: &'s str,
    line: usize,
    pieces: Vec<Piece<'s>>,
}

impl<'s> Lexer<'s> {
    fn next(&mut self) -> Result<(), SyntaxError> {
        let at = ["${", "<#", "</#", "<@", "</@", "#{"];
        let at = at.iter().filter_map(|mark| self.rest.find(mark)).min();
        let at = at.unwrap_or(self.rest.len());
        self.text(at);
        if self.rest.starts_with("${") {
            let inside = &self.rest[2..];
            let end =
                end_of_expression(inside, '}').ok_or_else(|| self.error("${", "a closing }"))?;
            self.push(Kind::Print(&inside[..end]), 2 + end + 1);
        } else if self.rest.starts_with("<#--") {
            let end = self.rest.find("-->");
            let end = end.ok_or_else(|| self.error("<#--", "a closing -->"))?;
            self.push(Kind::Comment, end + 3);
        } else if ["<#", "</#", "<@compress", "</@compress"]
            .iter()
            .any(|mark| self.rest.starts_with(mark))
        {
            self.tag()?;
        } else if self.rest.starts_with("<@") || self.rest.starts_with("</@") {
            return Err(self.error("a macro call (<@…>)", DIRECTIVES));
        } else if self.rest.starts_with("#{") {
            return Err(self.error("#{…}", "${…}"));
        }
        Ok(())
    }

    /// Takes text up to `at`, one piece for each line.
    fn text(&mut self, at: usize) {
        for line in self.rest[..at].split_inclusive('\n') {
            self.push(Kind::Text(line), line.len());
        }
    }

    fn tag(&mut self) -> Result<(), SyntaxError> {
        let is_end = self.rest.starts_with("</");
        let start = if is_end { 3 } else { 2 };
        let after = &self.rest[start..];
        let name_length = after
            .find(|char: char| !char.is_ascii_alphanumeric() && char != '_')
            .unwrap_or(after.len());
        let inside = &after[name_length..];
        let end = end_of_expression(inside, '>').ok_or_else(|| self.error("<#", "a closing >"))?;
        // The name of an end tag keeps its slash; the source has it two characters before.
        let name = if is_end || self.rest.starts_with("<@") {
            &self.rest[1..start + name_length]
        } else {
            &after[..name_length]
        };
        let inside = &inside[..end];
        let length = start + name_length + end + 1;
        self.push(Kind::Tag { name, inside }, length);
        if matches!(name, "noparse" | "noParse") {
            let end = self.rest.find(&format!("</#{name}>"));
            let end = end.ok_or_else(|| self.error("<#noparse>", "</#noparse>"))?;
            self.text(end);
            let name = &self.rest[1..10];
            self.push(Kind::Tag { name, inside: "" }, "</#noparse>".len());
        }
        Ok(())
    }

    fn push(&mut self, kind: Kind<'s>, length: usize) {
        let (taken, rest) = self.rest.split_at(length);
        if !taken.is_empty() {
            let line = self.line;
            self.pieces.push(Piece { line, kind });
        }
        self.line += taken.matches('\n').count();
        self.rest = rest;
    }

    fn error(&self, found: &str, expected: &str) -> SyntaxError {
        SyntaxError {
            line: self.line,
            found: found.to_owned(),
            expected: expected.to_owned(),
        }
    }
}

/// The supported directives, for error messages.
pub(crate) const DIRECTIVES: &str = "one of the directives assign, attempt, break, compress, continue, flush, global, if, items, list, lt, \
     noparse, nt, rt, sep, setting, stop, switch, t";

/// Finds `end` outside of string literals and brackets.
pub(crate) fn end_of_expression(inside: &str, end: char) -> Option<usize> {
    let (mut depth, mut quote, mut is_escaped) = (0_usize, None, false);
    for (at, char) in inside.char_indices() {
        match (quote, char) {
            _ if is_escaped => is_escaped = false,
            (Some(_), '\\') => is_escaped = true,
            (Some(open), char) => {
                if open == char {
                    quote = None;
                }
            }
            (None, '"' | '\'') => quote = Some(char),
            (None, char) if char == end && depth == 0 => return Some(at),
            (None, '(' | '[' | '{') => depth += 1,
            (None, ')' | ']' | '}') => depth = depth.saturating_sub(1),
            (None, _) => {}
        }
    }
    None
}
