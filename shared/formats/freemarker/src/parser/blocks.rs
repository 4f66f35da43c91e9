//! Parses lexed pieces into nodes.

use tidegate_expression::limits::SOURCE_BYTES_MAX;

use super::directives::setting;
use crate::{
    SyntaxError,
    expression::{Parser as ExpressionParser, parse_expression},
    lexer::{DIRECTIVES, Kind, Piece, pieces},
    limits::DEPTH_MAX,
    tree::{Branch, Expression, List, Node},
};

/// Parses a template.
pub(crate) fn parse(source: &str) -> Result<Vec<Node>, SyntaxError> {
    if source.len() > SOURCE_BYTES_MAX {
        return Err(SyntaxError {
            line: 1,
            found: format!("a template of {} bytes", source.len()),
            expected: format!("at most {SOURCE_BYTES_MAX} bytes"),
        });
    }
    let mut parser = Parser {
        pieces: pieces(source)?.into_iter(),
        depth: 0,
        lists: 0,
        switches: 0,
        awaits_items: false,
    };
    let (nodes, end) = parser.block(&[])?;
    debug_assert!(end.is_none(), "only an expected tag ends a block");
    Ok(nodes)
}

pub(crate) struct Parser<'s> {
    pieces: std::vec::IntoIter<Piece<'s>>,
    depth: usize,
    /// How many lists are open.
    lists: usize,
    pub(crate) switches: usize,
    /// Whether the innermost list has no `as` and needs an `<#items>`.
    awaits_items: bool,
}

/// The tag that closed a block.
pub(crate) struct End<'s> {
    pub(crate) line: usize,
    pub(crate) name: &'s str,
    pub(crate) inside: &'s str,
}

impl<'s> Parser<'s> {
    /// Parses up to one of the tags `ends`, or to the end of the source if there are none.
    pub(crate) fn block(
        &mut self,
        ends: &[&str],
    ) -> Result<(Vec<Node>, Option<End<'s>>), SyntaxError> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            let expected = format!("at most {DEPTH_MAX} levels of directives");
            return Err(error(self.line(), "deeply nested directives", &expected));
        }
        let mut nodes = Vec::new();
        let mut last_line = 1;
        while let Some(Piece { line, kind }) = self.pieces.next() {
            last_line = line;
            match kind {
                Kind::Text(text) => match nodes.last_mut() {
                    Some(Node::Text(before)) => before.push_str(text),
                    _ => nodes.push(Node::Text(text.to_owned())),
                },
                Kind::Print(inside) => nodes.push(Node::Print(parse_expression(inside, line)?)),
                Kind::Comment => {}
                Kind::Tag { name, inside } if ends.contains(&name) => {
                    self.depth -= 1;
                    return Ok((nodes, Some(End { line, name, inside })));
                }
                Kind::Tag { name, inside } => self.directive(line, name, inside, &mut nodes)?,
            }
        }
        self.depth -= 1;
        match ends.last() {
            None => Ok((nodes, None)),
            Some(end) => Err(error(
                last_line,
                "the end of the template",
                &format!("<{}>", tag(end)),
            )),
        }
    }

    fn line(&self) -> usize {
        self.pieces.as_slice().first().map_or(1, |piece| piece.line)
    }

    fn directive(
        &mut self,
        line: usize,
        name: &str,
        inside: &str,
        nodes: &mut Vec<Node>,
    ) -> Result<(), SyntaxError> {
        let inside = inside.trim();
        let inside = inside.trim_suffix('/').trim_end();
        match name {
            "if" => nodes.push(self.condition(line, inside)?),
            "list" => nodes.push(self.list(line, inside)?),
            "items" if self.awaits_items => nodes.push(self.items(line, inside)?),
            // Without macros and imports there is one namespace.
            "assign" => self.assign(line, inside, "/#assign", nodes)?,
            "global" => self.assign(line, inside, "/#global", nodes)?,
            "switch" => nodes.push(self.switch(line, inside)?),
            "setting" => nodes.push(setting(line, inside)?),
            "compress" => nodes.push(Node::Compress(self.block(&["/#compress"])?.0, false)),
            "@compress" => nodes.push(self.compress(line, inside)?),
            "attempt" => {
                let (body, _) = self.block(&["recover"])?;
                let (recovery, _) = self.block(&["/#recover", "/#attempt"])?;
                nodes.push(Node::Attempt(body, recovery));
            }
            "stop" => nodes.push(Node::Stop),
            "t" | "lt" | "rt" | "nt" | "flush" => {}
            "break" if self.lists + self.switches > 0 => nodes.push(Node::Break),
            "continue" if self.lists > 0 => nodes.push(Node::Continue),
            "sep" if self.lists > 0 => {
                let body = self.separator()?;
                nodes.push(Node::Separator(body));
            }
            "noparse" | "noParse" => {
                let (body, _) = self.block(&["/#noParse", "/#noparse"])?;
                nodes.extend(body);
            }
            _ => {
                let found = format!("the directive <{}>", tag(name));
                return Err(error(line, &found, DIRECTIVES));
            }
        }
        Ok(())
    }

    fn condition(&mut self, line: usize, inside: &str) -> Result<Node, SyntaxError> {
        let mut branches = Vec::new();
        let mut condition = Some(parse_expression(inside, line)?);
        loop {
            let ends: &[&str] = match condition {
                Some(_) => &["elseif", "elseIf", "else", "/#if"],
                None => &["/#if"],
            };
            let (body, end) = self.block(ends)?;
            branches.push(Branch { condition, body });
            condition = match end {
                Some(End { name: "else", .. }) => None,
                Some(End { line, name, inside }) if name.starts_with('e') => {
                    Some(parse_expression(inside.trim(), line)?)
                }
                _ => return Ok(Node::If(branches)),
            };
        }
    }

    fn list(&mut self, line: usize, inside: &str) -> Result<Node, SyntaxError> {
        let mut parser = ExpressionParser::new(inside, line)?;
        let values = parser.expression()?;
        let (mut list, end) = if parser.is_at_end() {
            let outer = std::mem::replace(&mut self.awaits_items, true);
            let (body, end) = self.block(&["else", "/#list"])?;
            if std::mem::replace(&mut self.awaits_items, outer) {
                return Err(error(line, "a <#list> without as", "<#items> in it"));
            }
            let list = List {
                values,
                item: "".into(),
                value: None,
                body,
                otherwise: Vec::new(),
            };
            (list, end)
        } else {
            self.repeated(parser, values, &["else", "/#list"])?
        };
        if let Some(End { name: "else", .. }) = end {
            list.otherwise = self.block(&["/#list"])?.0;
        }
        Ok(Node::List(Box::new(list)))
    }

    fn items(&mut self, line: usize, inside: &str) -> Result<Node, SyntaxError> {
        self.awaits_items = false;
        let parser = ExpressionParser::new(inside, line)?;
        let (list, _) = self.repeated(parser, Expression::Sequence(Vec::new()), &["/#items"])?;
        Ok(Node::Items(Box::new(list)))
    }

    /// Parses `as item` or `as key, value`, and the body that is repeated.
    fn repeated(
        &mut self,
        mut parser: ExpressionParser<'_>,
        values: Expression,
        ends: &[&str],
    ) -> Result<(List, Option<End<'s>>), SyntaxError> {
        parser.keyword("as")?;
        let item = parser.name()?;
        let value = parser
            .take_symbol(",")?
            .then(|| parser.name())
            .transpose()?;
        parser.end()?;
        self.lists += 1;
        let (body, end) = self.block(ends)?;
        self.lists -= 1;
        Ok((
            List {
                values,
                item,
                value,
                body,
                otherwise: Vec::new(),
            },
            end,
        ))
    }

    /// Parses a separator up to `</#sep>`. If the list's end tag closes it instead, that tag is
    /// left for the list.
    fn separator(&mut self) -> Result<Vec<Node>, SyntaxError> {
        let rest = self.pieces.as_slice();
        let mut depth = 0_usize;
        let ends = rest.iter().position(|piece| match piece.kind {
            Kind::Tag {
                name: "list" | "if",
                ..
            } => {
                depth += 1;
                false
            }
            Kind::Tag { name: "/#sep", .. } => depth == 0,
            Kind::Tag {
                name: "/#list" | "/#if" | "/#items" | "else",
                ..
            } if depth == 0 => true,
            Kind::Tag {
                name: "/#list" | "/#if",
                ..
            } => {
                depth -= 1;
                false
            }
            _ => false,
        });
        let Some(count) = ends else {
            return Err(error(self.line(), "the end of the template", "</#sep>"));
        };
        let has_end_tag = matches!(rest[count].kind, Kind::Tag { name: "/#sep", .. });
        let inner: Vec<Piece<'s>> = self.pieces.by_ref().take(count).collect();
        let outer = std::mem::replace(&mut self.pieces, inner.into_iter());
        let body = self.block(&[]);
        self.pieces = outer;
        let (body, _) = body?;
        if has_end_tag {
            self.pieces.next();
        }
        Ok(body)
    }
}

/// Formats a tag as it is written in a template.
fn tag(name: &str) -> String {
    match name.strip_prefix('/') {
        Some(_) => name.to_owned(),
        None if name.starts_with('@') => name.to_owned(),
        None => format!("#{name}"),
    }
}

pub(crate) fn error(line: usize, found: &str, expected: &str) -> SyntaxError {
    SyntaxError {
        line,
        found: found.to_owned(),
        expected: expected.to_owned(),
    }
}
