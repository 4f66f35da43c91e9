//! Rewrites calls of members that are both a property and a method in Nashorn.
//!
//! `request.path` is a string and `request.path()` returns it, but no JavaScript string can be called. So `.path()` becomes
//! `.path$()` on any receiver, and the prelude defines `path$` for all objects: the method if there is one, else the property.

/// Members that are called without arguments.
const GETTERS: &[&str] = &[
    "attributes",
    "content",
    "contextPath",
    "dictionaries",
    "headers",
    "host",
    "id",
    "length",
    "localAddress",
    "method",
    "metrics",
    "name",
    "parameters",
    "path",
    "pathInfo",
    "pathParameters",
    "properties",
    "remoteAddress",
    "response",
    "scheme",
    "sslSession",
    "timestamp",
    "transactionId",
    "uri",
    "version",
];

/// Members that an argument sets.
const ACCESSORS: &[&str] = &["reason", "status"];

/// Keywords after which a slash starts a regular expression.
const BEFORE_EXPRESSION: &[&str] = &[
    "case",
    "delete",
    "do",
    "else",
    "in",
    "instanceof",
    "of",
    "return",
    "throw",
    "typeof",
    "void",
];

/// Returns the rewritten script and the members that it calls. Strings, comments and regular expressions are left alone.
pub(super) fn rewrite(script: &str) -> (String, Vec<&'static str>) {
    let (mut out, mut calls) = (String::with_capacity(script.len()), Vec::new());
    let mut tokens = Tokens::default();
    let mut rest = script;
    while !rest.is_empty() {
        let is_member = tokens.last == "." && !matches!(tokens.before_last, "super" | ".");
        let (token, after) = tokens.split(rest);
        out.push_str(token);
        if let Some(name) = called(token, after).filter(|_| is_member) {
            out.push('$');
            if !calls.contains(&name) {
                calls.push(name);
            }
        }
        rest = after;
    }
    (out, calls)
}

fn called(token: &str, after: &str) -> Option<&'static str> {
    let arguments = after.trim_start().strip_prefix('(')?;
    let getters = match arguments.trim_start().starts_with(')') {
        true => GETTERS,
        false => &[],
    };
    let mut names = ACCESSORS.iter().chain(getters).copied();
    names.find(|name| *name == token)
}

/// A minimal JavaScript lexer that distinguishes code from literals.
#[derive(Default)]
struct Tokens<'s> {
    /// The last two tokens other than whitespace and comments.
    last: &'s str,
    before_last: &'s str,
    /// For each open bracket, the token before it; a backtick for the `${` of a template literal.
    open: Vec<&'s str>,
    /// The token before the bracket that was closed last.
    closed: &'s str,
}

impl<'s> Tokens<'s> {
    /// Splits off the next token.
    fn split(&mut self, text: &'s str) -> (&'s str, &'s str) {
        let through = |end: &str| {
            text[2..]
                .find(end)
                .map_or(text.len(), |at| at + 2 + end.len())
        };
        let run =
            |belongs: fn(char) -> bool| text.find(|char| !belongs(char)).unwrap_or(text.len());
        let is_word = |char: char| char.is_alphanumeric() || matches!(char, '_' | '$' | '#');
        let first = text.chars().next().unwrap_or_default();
        let length = match first {
            '/' if text.starts_with("//") => return text.split_at(through("\n")),
            '/' if text.starts_with("/*") => return text.split_at(through("*/")),
            _ if first.is_whitespace() => return text.split_at(run(char::is_whitespace)),
            '/' if self.expects_expression() => literal_length(text, b'/'),
            '"' => literal_length(text, b'"'),
            '\'' => literal_length(text, b'\''),
            '`' => self.template_part(text),
            '(' | '{' => {
                self.open.push(self.last);
                1
            }
            ')' | '}' => {
                self.closed = self.open.pop().unwrap_or_default();
                match self.closed {
                    "`" => self.template_part(text),
                    _ => 1,
                }
            }
            '+' | '-' if text[1..].starts_with(first) => 2,
            _ if is_word(first) => run(is_word),
            _ => first.len_utf8(),
        };
        let (token, rest) = text.split_at(length);
        (self.before_last, self.last) = (self.last, token);
        (token, rest)
    }

    fn template_part(&mut self, text: &str) -> usize {
        let length = literal_length(text, b'`');
        if text[..length].ends_with("${") {
            self.open.push("`");
        }
        length
    }

    fn expects_expression(&self) -> bool {
        match self.last {
            ")" => matches!(self.closed, "if" | "while" | "for"),
            "]" | "++" | "--" => false,
            last if BEFORE_EXPRESSION.contains(&last) => self.before_last != ".",
            last => {
                let is_operator = last.len() == 1 && !last.starts_with(['_', '$']);
                last.is_empty()
                    || last.ends_with("${")
                    || is_operator && last.starts_with(|char: char| char.is_ascii_punctuation())
            }
        }
    }
}

/// Returns the length of the literal that starts `text` and ends with `end`; a part of a template also ends with `${`.
fn literal_length(text: &str, end: u8) -> usize {
    let bytes = text.as_bytes();
    let (mut at, mut is_in_class) = (1, false);
    while let Some(&byte) = bytes.get(at) {
        at += 1;
        match byte {
            b'\\' => at += 1,
            b'[' | b']' if end == b'/' => is_in_class = byte == b'[',
            b'$' if end == b'`' && bytes.get(at) == Some(&b'{') => return at + 1,
            _ if byte == end && !is_in_class => return at,
            _ => {}
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::rewrite;

    #[test]
    fn only_calls_in_code_are_rewritten() {
        // `§` marks where a `$` is inserted.
        for script in [
            "r.path§() + r . id§ ( ) + r?.uri§() + r.path + r.path(1) + path() + r.status§(1)",
            r#"'r.id()' + "\".id()" + r.id§() // it's r.id()"#,
            "/* ' */ r.id§() /* r.id() */",
            r"/'[/].id()\//.test(r.id§()); if (a) /'/.test(r.id§()); return /.id()/",
            "(a) / r.id§() / b[0] / r.id§() / c++ / r.id§() / 2 / r.id§()",
            "`.id() ${r.id§() + `${{a: r.id§()}.a}.id()`} .id()` + r.id§()",
            "super.id(); f(...id())",
        ] {
            let (rewritten, _) = rewrite(&script.replace('§', ""));
            assert_eq!(rewritten, script.replace('§', "$"));
        }
    }

    proptest! {
        #[test]
        fn nothing_but_the_marker_is_added(script in r#"(\.id\(\)|\$\{|[é/*'"`\\(){}\[\]+ \n]){0,24}"#) {
            prop_assert_eq!(rewrite(&script).0.replace("id$(", "id("), script);
        }
    }
}
