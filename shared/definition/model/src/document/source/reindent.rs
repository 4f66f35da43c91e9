//! Indents the continuation lines of quoted scalars and flow collections.
//!
//! YAML 1.2 requires them to be indented further than their key. libyaml and SnakeYAML do not, so such files are common.
//! Leading spaces have no meaning in these lines, and line numbers stay the same.

/// Returns the text with those lines indented, or `None` if there are none or a quote or bracket is never closed.
pub fn reindent(text: &str) -> Option<String> {
    let mut scanner = Scanner::default();
    let mut result = String::with_capacity(text.len());
    for line in text.split_inclusive('\n') {
        let indent = line.bytes().take_while(|byte| *byte == b' ').count();
        if line.starts_with("---") && !scanner.is_in_flow() {
            scanner = Scanner::default();
        }
        if scanner.is_in_flow() && !line.trim().is_empty() {
            let missing = (scanner.parent + 1).saturating_sub(indent);
            result.extend(std::iter::repeat_n(' ', missing));
        }
        result.push_str(line);
        // Many short lines below a deeply indented key would multiply the size.
        if result.len() > 4 * text.len() {
            return None;
        }
        scanner.line(line.trim_end().as_bytes(), indent);
    }
    (!scanner.is_in_flow() && result.len() > text.len()).then_some(result)
}

/// Tracks just enough of YAML's syntax to know where quoted scalars and flow collections start and end.
#[derive(Default)]
struct Scanner {
    /// Column of the key or dash that the current value belongs to.
    parent: usize,
    /// Inside a plain or block scalar, where quotes and brackets are ordinary characters.
    is_in_scalar: bool,
    /// The open quote.
    quote: Option<u8>,
    /// Number of open brackets.
    depth: usize,
    /// Inside a plain scalar of a flow collection.
    is_in_word: bool,
}

impl Scanner {
    fn is_in_flow(&self) -> bool {
        self.quote.is_some() || self.depth > 0
    }

    fn line(&mut self, line: &[u8], indent: usize) {
        if self.is_in_flow() {
            self.flow(line, 0);
        } else if !(line.is_empty() || self.is_in_scalar && indent > self.parent) {
            self.is_in_scalar = false;
            self.block(line, indent);
        }
    }

    /// Scans a line that starts in block context.
    fn block(&mut self, line: &[u8], mut at: usize) {
        let is_break = |at: usize| line.get(at).is_none_or(u8::is_ascii_whitespace);
        let is_colon = |at: usize| line.get(at) == Some(&b':') && is_break(at + 1);
        // An anchor or tag in front of a key counts as its start.
        let mut start = None;
        while let Some(byte) = line.get(at) {
            if byte.is_ascii_whitespace() {
                at += 1;
                continue;
            }
            let column = *start.get_or_insert(at);
            match byte {
                b'#' => return,
                b'-' | b'?' | b':' if is_break(at + 1) => {
                    (self.parent, start) = (column, None);
                    at += 1;
                }
                b'-' if at == 0 && line.starts_with(b"---") && is_break(3) => at = 3,
                b'&' | b'!' | b'*' => at = (at..).find(|at| is_break(*at)).unwrap_or(line.len()),
                b'"' | b'\'' | b'[' | b'{' => at = self.flow(line, at),
                _ => {
                    let is_comment = |at: usize| is_break(at) && line.get(at + 1) == Some(&b'#');
                    let end = (at + 1..line.len()).find(|at| is_colon(*at) || is_comment(*at));
                    match end.filter(|at| is_colon(*at)) {
                        Some(colon) => at = colon,
                        None => return self.is_in_scalar = true,
                    }
                }
            }
        }
    }

    /// Scans to the end of a quoted scalar or flow collection, or of the line. Returns the position after it.
    fn flow(&mut self, line: &[u8], mut at: usize) -> usize {
        while let Some(&byte) = line.get(at) {
            let follows_space = at == 0 || line[at - 1].is_ascii_whitespace();
            at += 1;
            match (self.quote, byte) {
                (Some(b'"'), b'\\') => at += 1,
                (Some(b'\''), b'\'') if line.get(at) == Some(&b'\'') => at += 1,
                (Some(quote), _) if quote == byte => self.quote = None,
                (Some(_), _) | (None, b' ' | b'\t') => {}
                (None, b'#') if follows_space => break,
                (None, b'"' | b'\'') if !self.is_in_word => self.quote = Some(byte),
                (None, b'[' | b'{') => (self.depth, self.is_in_word) = (self.depth + 1, false),
                (None, b']' | b'}') => (self.depth, self.is_in_word) = (self.depth - 1, false),
                (None, _) => self.is_in_word = !matches!(byte, b',' | b':'),
            }
            if !self.is_in_flow() {
                return at;
            }
        }
        line.len()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::document::parse_value;

    #[test]
    fn continuation_lines_need_no_indentation() {
        let text = "\
a:
  plain: it's \"one
    'line [too
  block: |
    \"kept
    as: 'it is
  double: \"one \\\"
  two\" # it's a comment
  list:
  - 'it''s
long'
  - \"key\": &x \"a

b\"
  flow: [it's, # don't
  \"x
y\", {k: v}
]
";
        let expected = json!({"a": {
            "plain": "it's \"one 'line [too",
            "block": "\"kept\nas: 'it is\n",
            "double": "one \" two",
            "list": ["it's long", {"key": "a\nb"}],
            "flow": ["it's", "x y", {"k": "v"}],
        }});
        assert_eq!(parse_value("x", text.as_bytes()).unwrap(), expected);
    }

    #[test]
    fn a_missing_quote_is_reported_where_the_scalar_starts() {
        for text in ["a:\n  b: \"x\n  c: y\n", "a:\n  b: \"x\n  c: \"y\"\n"] {
            let violation = parse_value("x", text.as_bytes()).unwrap_err();
            assert_eq!(violation.source, "x:2:6", "{violation}");
        }
    }

    proptest::proptest! {
        #[test]
        fn only_spaces_are_added(text in r#"([-a:#|&'"\\\[\]{},é]| |: |\n){0,40}"#) {
            if let Some(result) = reindent(&text) {
                assert!(result.lines().map(str::trim_start).eq(text.lines().map(str::trim_start)));
            }
        }
    }
}
