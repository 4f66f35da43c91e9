//! Parser for template expressions.

use tidegate_expression::Text;

use super::tokens::Token;
use crate::{
    SyntaxError,
    arguments::prepare,
    builtins::{Builtin, WITH_LAMBDA},
    date::DateKind,
    lexer::end_of_expression,
    limits::DEPTH_MAX,
    number::Operator,
    sequences::RangeEnd,
    tree::Expression,
};

/// Parses a string that consists of exactly one expression.
pub(crate) fn parse_expression(source: &str, line: usize) -> Result<Expression, SyntaxError> {
    let mut parser = Parser::new(source, line)?;
    let expression = parser.expression()?;
    parser.end()?;
    Ok(expression)
}

/// Maximum number of parts of one expression; bounds the height of its tree.
const PARTS_MAX: usize = 512;

pub(crate) struct Parser<'s> {
    pub(crate) rest: &'s str,
    pub(crate) token: Token<'s>,
    pub(crate) line: usize,
    depth: usize,
    parts: usize,
}

impl<'s> Parser<'s> {
    pub(crate) fn new(source: &'s str, line: usize) -> Result<Self, SyntaxError> {
        let mut parser = Self {
            rest: source,
            token: Token::End,
            line,
            depth: 0,
            parts: 0,
        };
        parser.advance()?;
        Ok(parser)
    }

    /// Checks that nothing follows.
    pub(crate) fn end(&self) -> Result<(), SyntaxError> {
        if self.is_at_end() {
            Ok(())
        } else {
            Err(self.error("an operator or the end"))
        }
    }

    pub(crate) fn is_at_end(&self) -> bool {
        self.token == Token::End
    }

    /// Consumes a symbol if it is next.
    pub(crate) fn take_symbol(&mut self, symbol: &str) -> Result<bool, SyntaxError> {
        if matches!(self.token, Token::Symbol(next) if next == symbol) {
            self.advance()?;
            return Ok(true);
        }
        Ok(false)
    }

    pub(crate) fn expect(&mut self, symbol: &str) -> Result<(), SyntaxError> {
        if self.take_symbol(symbol)? {
            Ok(())
        } else {
            Err(self.error(symbol))
        }
    }

    pub(crate) fn keyword(&mut self, word: &str) -> Result<(), SyntaxError> {
        if self.token == Token::Name(word) {
            return self.advance();
        }
        Err(self.error(word))
    }

    pub(crate) fn name(&mut self) -> Result<Text, SyntaxError> {
        match &self.token {
            Token::Name(name) => {
                let name = Text::from(name.replace('\\', ""));
                self.advance()?;
                Ok(name)
            }
            // A name may be written as text: `<#assign "x" = 1>`.
            Token::Text(text, _) => {
                let name = Text::from(text.as_str());
                self.advance()?;
                Ok(name)
            }
            _ => Err(self.error("a name")),
        }
    }

    pub(crate) fn expression(&mut self) -> Result<Expression, SyntaxError> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(self.error(&format!("at most {DEPTH_MAX} levels of expressions")));
        }
        let expression = self.binary(0);
        self.depth -= 1;
        expression
    }

    /// Counts a part of the expression.
    fn part(&mut self) -> Result<(), SyntaxError> {
        self.parts += 1;
        if self.parts > PARTS_MAX {
            return Err(self.error(&format!("at most {PARTS_MAX} parts of an expression")));
        }
        Ok(())
    }

    /// Parses operators of at least this precedence; equal ones group to the left.
    fn binary(&mut self, precedence_min: u8) -> Result<Expression, SyntaxError> {
        let mut left = self.unary()?;
        while let Some((operator, precedence)) =
            self.operator().filter(|(_, own)| *own >= precedence_min)
        {
            self.part()?;
            let end = match self.token {
                Token::Symbol("..<" | "..!") => RangeEnd::Exclusive,
                Token::Symbol("..*") => RangeEnd::Length,
                _ => RangeEnd::Inclusive,
            };
            self.advance()?;
            let first = Box::new(left);
            left = match operator {
                Some(operator) => {
                    Expression::Binary(operator, first, Box::new(self.binary(precedence + 1)?))
                }
                // `s[2..]` goes to the end.
                None if self.token == Token::Symbol("]") => Expression::Range(
                    first,
                    Box::new(Expression::Integer(i64::MAX)),
                    RangeEnd::Length,
                ),
                None => Expression::Range(first, Box::new(self.binary(precedence + 1)?), end),
            };
        }
        Ok(left)
    }

    /// Returns the next operator and its precedence; an inner `None` is a range operator.
    fn operator(&self) -> Option<(Option<Operator>, u8)> {
        let (operator, precedence) = match &self.token {
            Token::Symbol("||") => (Operator::Or, 0),
            Token::Symbol("&&" | "&amp;&amp;" | r"\and") | Token::Name("and") => (Operator::And, 1),
            Token::Symbol("==" | "=") => (Operator::Equal, 2),
            Token::Symbol("!=") => (Operator::NotEqual, 2),
            Token::Symbol("<" | "&lt;" | r"\lt") | Token::Name("lt") => (Operator::Less, 3),
            Token::Symbol("<=" | "&lt;=" | r"\lte") | Token::Name("lte") => {
                (Operator::LessOrEqual, 3)
            }
            Token::Symbol(">" | "&gt;" | r"\gt") | Token::Name("gt") => (Operator::Greater, 3),
            Token::Symbol(">=" | "&gt;=" | r"\gte") | Token::Name("gte") => {
                (Operator::GreaterOrEqual, 3)
            }
            Token::Symbol(".." | "..<" | "..!" | "..*") => return Some((None, 4)),
            Token::Symbol("+") => (Operator::Plus, 5),
            Token::Symbol("-") => (Operator::Minus, 5),
            Token::Symbol("*") => (Operator::Times, 6),
            Token::Symbol("/") => (Operator::Divide, 6),
            Token::Symbol("%") => (Operator::Remainder, 6),
            Token::Name("or") => (Operator::Or, 0),
            _ => return None,
        };
        Some((Some(operator), precedence))
    }

    fn unary(&mut self) -> Result<Expression, SyntaxError> {
        let mut signs = Vec::new();
        while let Token::Symbol(sign @ ("!" | "-" | "+")) = self.token {
            signs.push(sign);
            self.part()?;
            self.advance()?;
        }
        let mut expression = self.postfix()?;
        for sign in signs.into_iter().rev() {
            expression = match sign {
                "!" => Expression::Not(Box::new(expression)),
                "-" => Expression::Negative(Box::new(expression)),
                _ => expression,
            };
        }
        Ok(expression)
    }

    fn postfix(&mut self) -> Result<Expression, SyntaxError> {
        let mut expression = self.primary()?;
        loop {
            self.part()?;
            let base = Box::new(expression);
            expression = match self.token {
                Token::Symbol(".") => {
                    self.advance()?;
                    self.member(base)?
                }
                Token::Symbol("[") => {
                    self.advance()?;
                    let index = self.expression()?;
                    self.expect("]")?;
                    Expression::Index(base, Box::new(index))
                }
                Token::Symbol("?") => {
                    self.advance()?;
                    self.builtin(base)?
                }
                Token::Symbol("??") => {
                    self.advance()?;
                    Expression::Exists(base)
                }
                Token::Symbol("!") => {
                    self.advance()?;
                    // As in FreeMarker, everything that follows belongs to the default.
                    let default = self.starts_expression().then(|| self.expression());
                    Expression::Default(base, default.transpose()?.map(Box::new))
                }
                Token::Symbol("(") => {
                    return Err(self.found(
                        "a method call".to_owned(),
                        "a member, an index or a built-in".to_owned(),
                    ));
                }
                _ => return Ok(*base),
            };
        }
    }

    /// Parses what follows a dot. A getter of the exchange, as in `request.getPath()`, is its property.
    fn member(&mut self, base: Box<Expression>) -> Result<Expression, SyntaxError> {
        let name = self.name()?;
        let is_bean = matches!(&*base, Expression::Variable(name) if ["request", "response", "context", "message"].contains(&&**name));
        let property = name
            .strip_prefix("get")
            .and_then(|rest| rest.split_at_checked(1));
        match property {
            Some((first, rest)) if is_bean && self.take_symbol("(")? => {
                self.expect(")")?;
                Ok(Expression::Member(
                    base,
                    (first.to_lowercase() + rest).into(),
                ))
            }
            _ => Ok(Expression::Member(base, name)),
        }
    }

    /// Parses what follows a question mark.
    fn builtin(&mut self, base: Box<Expression>) -> Result<Expression, SyntaxError> {
        let Token::Name(name) = self.token else {
            return Err(self.error("the name of a built-in"));
        };
        let builtin = Builtin::find(name)
            .map_err(|expected| self.found(format!("the built-in ?{name}"), expected))?;
        self.advance()?;
        // `?string.iso` and `?string["0.00"]` are `?string("…")`.
        let takes_format = builtin.name == "string"
            || DateKind::named(builtin.name).is_some() && builtin.accepts_argument_count(1);
        let mut arguments = if WITH_LAMBDA.contains(&builtin.name) {
            vec![self.lambda()?]
        } else if self.take_symbol("(")? {
            self.list_until(")")?
        } else if takes_format && self.take_symbol(".")? {
            vec![Expression::Text(self.name()?)]
        } else if takes_format && self.take_symbol("[")? {
            self.list_until("]")?
        } else {
            Vec::new()
        };
        if !builtin.accepts_argument_count(arguments.len()) {
            let found = format!("{} arguments of ?{name}", arguments.len());
            return Err(self.found(found, "another number of arguments".to_owned()));
        }
        if let ("eval", Expression::Text(source)) = (builtin.name, &*base)
            && let Ok(inner) = self.nested(source)
        {
            return Ok(Expression::Group(Box::new(inner)));
        }
        let prepared = prepare(&base, builtin.name, &mut arguments);
        match prepared.map_err(|(found, expected)| self.found(found, expected)) {
            Ok(()) => Ok(Expression::Builtin(base, builtin, arguments)),
            // Stored templates can have such a format, and must still compile. `Template::undeployable` reports it.
            Err(error) if builtin.name == "string" => {
                let plain = Expression::Builtin(base, builtin, Vec::new());
                Ok(Expression::Unsupported(Box::new(plain), Box::new(error)))
            }
            Err(error) => Err(error),
        }
    }

    /// Parses `(x -> body)` or `((x) -> body)`.
    fn lambda(&mut self) -> Result<Expression, SyntaxError> {
        self.expect("(")?;
        let is_enclosed = self.take_symbol("(")?;
        let parameter = self.name()?;
        if is_enclosed {
            self.expect(")")?;
        }
        self.expect("->")?;
        let body = self.expression()?;
        self.expect(")")?;
        Ok(Expression::Lambda(parameter, Box::new(body)))
    }

    /// Parses an expression inside a string, within the limits of this one.
    fn nested(&mut self, source: &str) -> Result<Expression, SyntaxError> {
        let mut parser = Parser::new(source, self.line)?;
        (parser.depth, parser.parts) = (self.depth + 1, self.parts + 1);
        let expression = parser.expression()?;
        parser.end()?;
        self.parts = parser.parts;
        Ok(expression)
    }

    fn special_variable(&mut self) -> Result<Expression, SyntaxError> {
        self.advance()?;
        match &*self.name()? {
            "now" => Ok(Expression::Now),
            "locale" => Ok(Expression::Text("en_US".into())),
            "lang" => Ok(Expression::Text("en".into())),
            other => Err(self.found(
                format!("the special variable .{other}"),
                ".now, .locale or .lang".to_owned(),
            )),
        }
    }

    fn starts_expression(&self) -> bool {
        match &self.token {
            Token::Name("and" | "or" | "lt" | "lte" | "gt" | "gte" | "as" | "in") | Token::End => {
                false
            }
            Token::Name(_) | Token::Integer(_) | Token::Decimal(_) | Token::Text(..) => true,
            Token::Symbol(symbol) => matches!(*symbol, "(" | "[" | "{" | "-" | "!" | "."),
        }
    }

    fn primary(&mut self) -> Result<Expression, SyntaxError> {
        let token = self.token.clone();
        self.advance_after(&token)?;
        Ok(match token {
            Token::Integer(number) => Expression::Integer(number),
            Token::Decimal(number) => Expression::Constant(number),
            Token::Symbol(".") => self.special_variable()?,
            Token::Text(text, true) => self.pieces(&text)?,
            Token::Text(text, _) => Expression::Text(Text::from(text)),
            Token::Name("true") => Expression::Bool(true),
            Token::Name("false") => Expression::Bool(false),
            Token::Name(name) => Expression::Variable(Text::from(name.replace('\\', ""))),
            Token::Symbol("(") => {
                let inner = self.expression()?;
                self.expect(")")?;
                Expression::Group(Box::new(inner))
            }
            Token::Symbol("[") => Expression::Sequence(self.list_until("]")?),
            Token::Symbol("{") => self.hash()?,
            _ => return Err(self.error("a value")),
        })
    }

    /// Advances, unless the token cannot start an expression, in which case it is kept for the
    /// error.
    fn advance_after(&mut self, token: &Token<'s>) -> Result<(), SyntaxError> {
        match token {
            Token::End => Ok(()),
            Token::Symbol(symbol) if !matches!(*symbol, "(" | "[" | "{") => Ok(()),
            _ => self.advance(),
        }
    }

    fn list_until(&mut self, end: &str) -> Result<Vec<Expression>, SyntaxError> {
        let mut expressions = Vec::new();
        if self.take_symbol(end)? {
            return Ok(expressions);
        }
        loop {
            expressions.push(self.expression()?);
            if self.take_symbol(end)? {
                return Ok(expressions);
            }
            self.expect(",")?;
        }
    }

    fn hash(&mut self) -> Result<Expression, SyntaxError> {
        let mut members = Vec::new();
        if self.take_symbol("}")? {
            return Ok(Expression::Hash(members));
        }
        loop {
            let key = self.expression()?;
            if !self.take_symbol(":")? {
                self.expect(",")?;
            }
            members.push((key, self.expression()?));
            if self.take_symbol("}")? {
                return Ok(Expression::Hash(members));
            }
            self.expect(",")?;
        }
    }

    /// Parses a text with interpolations.
    fn pieces(&mut self, text: &str) -> Result<Expression, SyntaxError> {
        let mut parts = Vec::new();
        let mut rest = text;
        while let Some(at) = rest.find("${") {
            if at > 0 {
                parts.push(Expression::Text(Text::from(&rest[..at])));
            }
            let inside = &rest[at + 2..];
            let end = end_of_expression(inside, '}').ok_or_else(|| self.error("a closing }"))?;
            parts.push(self.nested(&inside[..end])?);
            rest = &inside[end + 1..];
        }
        if !rest.is_empty() {
            parts.push(Expression::Text(Text::from(rest)));
        }
        Ok(Expression::Pieces(parts))
    }

    fn error(&self, expected: &str) -> SyntaxError {
        let found = match &self.token {
            Token::End => "the end of the expression".to_owned(),
            Token::Name(name) => format!("{name:?}"),
            Token::Symbol(symbol) => format!("{symbol:?}"),
            Token::Text(text, _) => format!("the text {text:?}"),
            Token::Integer(number) => number.to_string(),
            Token::Decimal(number) => number.to_text().unwrap_or_default().to_string(),
        };
        self.found(found, expected.to_owned())
    }

    pub(crate) fn found(&self, found: String, expected: String) -> SyntaxError {
        SyntaxError {
            line: self.line,
            found,
            expected,
        }
    }
}
