//! Tokens to syntax tree, by precedence climbing.

use super::ast::{BinaryOp, CONSTRUCTOR, Expr, ExprKind, SelectMode, UnaryOp};
use super::lexer::{Token, TokenKind, tokens};
use crate::error::CompileError;
use crate::limits::{DEPTH_MAX, NODES_MAX};
use crate::value::Text;

/// Parses all of `source` as one expression. Positions are counted from `offset`.
pub(crate) fn parse(source: &str, offset: usize) -> Result<Expr, CompileError> {
    let mut parser = Parser {
        tokens: tokens(source, offset)?,
        next: 0,
        nodes: 0,
        nesting: 0,
    };
    let expr = parser.expression()?;
    match parser.peek() {
        TokenKind::End => Ok(expr),
        _ => Err(parser.unexpected("an operator or the end of the expression")),
    }
}

struct Parser {
    tokens: Vec<Token>,
    next: usize,
    nodes: usize,
    nesting: usize,
}

type Parsed = Result<Expr, CompileError>;

impl Parser {
    /// `or-expression [?: expression | ? expression : expression]`
    fn expression(&mut self) -> Parsed {
        self.nesting += 1;
        if self.nesting > DEPTH_MAX {
            return Err(self.too_deep());
        }
        let at = self.at();
        let first = self.binary(1)?;
        let expr = if self.eat("?:") {
            let otherwise = self.expression()?;
            self.node(
                at,
                first.depth.max(otherwise.depth),
                ExprKind::Elvis {
                    value: Box::new(first),
                    otherwise: Box::new(otherwise),
                },
            )?
        } else if self.eat("?") {
            let then = self.expression()?;
            self.expect(":")?;
            let otherwise = self.expression()?;
            let depth = first.depth.max(then.depth).max(otherwise.depth);
            self.node(
                at,
                depth,
                ExprKind::Ternary {
                    condition: Box::new(first),
                    then: Box::new(then),
                    otherwise: Box::new(otherwise),
                },
            )?
        } else {
            first
        };
        self.nesting -= 1;
        Ok(expr)
    }

    /// Parses operators of at least `precedence`, left to right. Relational operators do not chain.
    fn binary(&mut self, precedence: u8) -> Parsed {
        let mut left = self.unary()?;
        loop {
            let at = self.at();
            if precedence <= BinaryOp::Matches.precedence() && self.eat_word("instanceof") {
                let class = self.class_reference()?;
                left = self.node(
                    at,
                    left.depth,
                    ExprKind::InstanceOf {
                        operand: Box::new(left),
                        class,
                    },
                )?;
                continue;
            }
            let Some(op) = self.binary_op().filter(|op| op.precedence() >= precedence) else {
                return Ok(left);
            };
            self.next += 1;
            let right = self.binary(op.precedence() + 1)?;
            left = self.node(
                at,
                left.depth.max(right.depth),
                ExprKind::Binary {
                    op,
                    left: Box::new(left),
                    right: Box::new(right),
                },
            )?;
        }
    }

    fn binary_op(&self) -> Option<BinaryOp> {
        match self.peek() {
            TokenKind::Symbol(symbol) => BinaryOp::find(symbol),
            TokenKind::Name(word) => BinaryOp::find(word),
            _ => None,
        }
    }

    fn unary(&mut self) -> Parsed {
        let at = self.at();
        let op = match self.peek() {
            TokenKind::Symbol("!") => UnaryOp::Not,
            TokenKind::Name(word) if word.eq_ignore_ascii_case("not") => UnaryOp::Not,
            TokenKind::Symbol("-") => UnaryOp::Minus,
            TokenKind::Symbol("+") => UnaryOp::Plus,
            _ => return self.postfix(),
        };
        self.next += 1;
        self.nesting += 1;
        if self.nesting > DEPTH_MAX {
            return Err(self.too_deep());
        }
        let operand = self.unary()?;
        self.nesting -= 1;
        if let (UnaryOp::Minus, ExprKind::Integer(value)) = (op, &operand.kind)
            && let Some(negative) = value.checked_neg()
        {
            return self.node(at, 0, ExprKind::Integer(negative));
        }
        if let (UnaryOp::Minus, ExprKind::Float(value)) = (op, &operand.kind) {
            return self.node(at, 0, ExprKind::Float(-value));
        }
        self.node(
            at,
            operand.depth,
            ExprKind::Unary {
                op,
                operand: Box::new(operand),
            },
        )
    }

    /// A primary followed by properties, indexes, calls, selections and projections.
    fn postfix(&mut self) -> Parsed {
        let mut expr = self.primary()?;
        loop {
            let at = self.at();
            if self.eat("[") {
                expr = self.index(expr, at, false)?;
            } else if self.eat("?.") {
                expr = self.member(expr, at, true)?;
            } else if self.eat(".") {
                expr = self.member(expr, at, false)?;
            } else {
                return Ok(expr);
            }
        }
    }

    /// Parses an index after the opening bracket.
    fn index(&mut self, target: Expr, at: usize, is_safe: bool) -> Parsed {
        let index = self.expression()?;
        self.expect("]")?;
        self.node(
            at,
            target.depth.max(index.depth),
            ExprKind::Index {
                target: Box::new(target),
                index: Box::new(index),
                is_safe,
            },
        )
    }

    /// Parses a member access after the dot.
    fn member(&mut self, target: Expr, at: usize, is_safe: bool) -> Parsed {
        if is_safe && self.eat("[") {
            return self.index(target, at, is_safe);
        }
        for mode in [SelectMode::All, SelectMode::First, SelectMode::Last] {
            if self.eat(mode.symbol()) {
                let predicate = self.expression()?;
                self.expect("]")?;
                return self.node(
                    at,
                    target.depth.max(predicate.depth),
                    ExprKind::Select {
                        target: Box::new(target),
                        mode,
                        predicate: Box::new(predicate),
                    },
                );
            }
        }
        if self.eat("![") {
            let body = self.expression()?;
            self.expect("]")?;
            return self.node(
                at,
                target.depth.max(body.depth),
                ExprKind::Project {
                    target: Box::new(target),
                    body: Box::new(body),
                },
            );
        }
        let name = self.name("a property or method name")?;
        if !self.eat("(") {
            return self.node(
                at,
                target.depth,
                ExprKind::Property {
                    target: Box::new(target),
                    name,
                    is_safe,
                },
            );
        }
        let arguments = self.items(")")?;
        let depth = max_depth(&arguments).max(target.depth);
        self.node(
            at,
            depth,
            ExprKind::Call {
                target: Box::new(target),
                name,
                arguments,
                is_safe,
            },
        )
    }

    fn primary(&mut self) -> Parsed {
        let at = self.at();
        let kind = match self.peek().clone() {
            TokenKind::Integer(value) => ExprKind::Integer(value),
            TokenKind::Float(value) => ExprKind::Float(value),
            TokenKind::Text(text) => ExprKind::Text(text),
            TokenKind::Symbol("#") => return self.variable(at),
            TokenKind::Symbol("(") => {
                self.next += 1;
                let expr = self.expression()?;
                self.expect(")")?;
                return Ok(expr);
            }
            TokenKind::Symbol("{") => return self.braces(at),
            TokenKind::Name(word) => match word.to_ascii_lowercase().as_str() {
                "null" => ExprKind::Null,
                "true" => ExprKind::Bool(true),
                "false" => ExprKind::Bool(false),
                _ if word == "T" && self.peek_at(1) == &TokenKind::Symbol("(") => {
                    return self.static_member(at);
                }
                "new" if matches!(self.peek_at(1), TokenKind::Name(_)) => {
                    return self.constructor(at);
                }
                _ if self.peek_at(1) == &TokenKind::Symbol("(") => {
                    return Err(self.unexpected("a value (functions begin with '#')"));
                }
                _ => ExprKind::Name(word),
            },
            TokenKind::Symbol(_) | TokenKind::End => return Err(self.unexpected("a value")),
        };
        self.next += 1;
        self.node(at, 0, kind)
    }

    /// `#name` or `#name(…)`
    fn variable(&mut self, at: usize) -> Parsed {
        self.next += 1;
        let name = self.name("a variable name")?;
        if !self.eat("(") {
            return self.node(at, 0, ExprKind::Variable(name));
        }
        let arguments = self.items(")")?;
        self.node(
            at,
            max_depth(&arguments),
            ExprKind::Function { name, arguments },
        )
    }

    /// `T(class).member` with or without arguments
    fn static_member(&mut self, at: usize) -> Parsed {
        let class = self.class_reference()?;
        self.expect(".")?;
        let member = self.name("a member of the class")?;
        let arguments = if self.eat("(") {
            Some(self.items(")")?)
        } else {
            None
        };
        let depth = arguments.as_deref().map_or(0, max_depth);
        self.node(
            at,
            depth,
            ExprKind::Static {
                class,
                member,
                arguments,
            },
        )
    }

    /// `new a.b.C(…)`, kept as a static member called `new`
    fn constructor(&mut self, at: usize) -> Parsed {
        self.next += 1;
        let class = self.class_name()?;
        self.expect("(")?;
        let arguments = self.items(")")?;
        let depth = max_depth(&arguments);
        let member = CONSTRUCTOR.to_owned();
        self.node(
            at,
            depth,
            ExprKind::Static {
                class,
                member,
                arguments: Some(arguments),
            },
        )
    }

    /// `T(a.b.C)`
    fn class_reference(&mut self) -> Result<String, CompileError> {
        if !self.eat_word("T") {
            return Err(self.unexpected("T(class)"));
        }
        self.expect("(")?;
        let class = self.class_name()?;
        self.expect(")")?;
        Ok(class)
    }

    fn class_name(&mut self) -> Result<String, CompileError> {
        let mut class = self.name("a class name")?;
        while self.eat(".") {
            class.push('.');
            class.push_str(&self.name("a class name")?);
        }
        Ok(class)
    }

    /// `{a, b}`, `{k: v}`, `{}` (a list) or `{:}` (a map)
    fn braces(&mut self, at: usize) -> Parsed {
        self.expect("{")?;
        if self.eat(":") {
            self.expect("}")?;
            return self.node(at, 0, ExprKind::Map(Vec::new()));
        }
        let Some(key) = self.map_key() else {
            let items = self.items("}")?;
            return self.node(at, max_depth(&items), ExprKind::List(items));
        };
        let mut entries = Vec::new();
        let mut depth = 0;
        let mut key = Some(key);
        loop {
            let Some(name) = key.or_else(|| self.map_key()) else {
                return Err(self.unexpected("a key followed by ':'"));
            };
            key = None;
            let value = self.expression()?;
            depth = depth.max(value.depth);
            entries.push((name, value));
            if !self.eat(",") {
                break;
            }
        }
        self.expect("}")?;
        self.node(at, depth, ExprKind::Map(entries))
    }

    /// Consumes `key :` if it comes next.
    fn map_key(&mut self) -> Option<Text> {
        if self.peek_at(1) != &TokenKind::Symbol(":") {
            return None;
        }
        let key = match self.peek() {
            TokenKind::Name(name) => Text::from(name.as_str()),
            TokenKind::Text(text) => text.clone(),
            TokenKind::Integer(value) => Text::from(value.to_string()),
            TokenKind::Float(_) | TokenKind::Symbol(_) | TokenKind::End => return None,
        };
        self.next += 2;
        Some(key)
    }

    /// Expressions separated by commas up to `close`.
    fn items(&mut self, close: &'static str) -> Result<Vec<Expr>, CompileError> {
        let mut items = Vec::new();
        if self.eat(close) {
            return Ok(items);
        }
        loop {
            items.push(self.expression()?);
            if self.eat(close) {
                return Ok(items);
            }
            if !self.eat(",") {
                return Err(self.unexpected(&format!("',' or '{close}'")));
            }
        }
    }

    fn node(&mut self, at: usize, depth_below: usize, kind: ExprKind) -> Parsed {
        self.nodes += 1;
        if self.nodes > NODES_MAX {
            return Err(CompileError::new(
                at,
                "an expression of too many parts",
                format!("at most {NODES_MAX} parts"),
            ));
        }
        let depth = depth_below + 1;
        if depth > DEPTH_MAX {
            return Err(self.too_deep());
        }
        Ok(Expr { at, depth, kind })
    }

    fn too_deep(&self) -> CompileError {
        CompileError::new(
            self.at(),
            "an expression nested too deeply",
            format!("at most {DEPTH_MAX} levels"),
        )
    }

    fn at(&self) -> usize {
        self.tokens[self.next].at
    }

    fn peek(&self) -> &TokenKind {
        &self.tokens[self.next].kind
    }

    fn peek_at(&self, ahead: usize) -> &TokenKind {
        let last = self.tokens.len() - 1;
        &self.tokens[(self.next + ahead).min(last)].kind
    }

    fn eat(&mut self, symbol: &'static str) -> bool {
        let is_here = self.peek() == &TokenKind::Symbol(symbol);
        self.next += usize::from(is_here);
        is_here
    }

    fn eat_word(&mut self, word: &str) -> bool {
        let is_here = matches!(self.peek(), TokenKind::Name(name) if name == word);
        self.next += usize::from(is_here);
        is_here
    }

    fn expect(&mut self, symbol: &'static str) -> Result<(), CompileError> {
        if self.eat(symbol) {
            return Ok(());
        }
        Err(self.unexpected(&format!("'{symbol}'")))
    }

    fn name(&mut self, expected: &str) -> Result<String, CompileError> {
        let TokenKind::Name(name) = self.peek() else {
            return Err(self.unexpected(expected));
        };
        let name = name.clone();
        self.next += 1;
        Ok(name)
    }

    fn unexpected(&self, expected: &str) -> CompileError {
        let found = match self.peek() {
            TokenKind::Integer(value) => value.to_string(),
            TokenKind::Float(value) => value.to_string(),
            TokenKind::Text(text) => format!("'{text}'"),
            TokenKind::Name(name) => format!("'{name}'"),
            TokenKind::Symbol(symbol) => format!("'{symbol}'"),
            TokenKind::End => "the end of the expression".to_owned(),
        };
        CompileError::new(self.at(), found, expected)
    }
}

fn max_depth(items: &[Expr]) -> usize {
    items.iter().map(|item| item.depth).max().unwrap_or(0)
}
