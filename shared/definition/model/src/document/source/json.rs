//! JSON parser. Parses only the structure, to detect duplicate keys and report error positions;
//! `serde_json` decodes strings.

use serde_json::{Map, Number, Value};

use super::{
    DEPTH_MAX, SourceOptions,
    error::{Error, Location, SourceError},
    limits::Budget,
    line_index::LineIndex,
    parse::{Located, field_path},
};

/// Reads one JSON value, or several in a row as `jq` writes them.
pub(super) fn parse(text: &str, options: SourceOptions) -> Result<Vec<Located>, Error> {
    let mut reader = Reader {
        text,
        position: 0,
        line: 1,
        index: LineIndex::default(),
        budget: Budget::new(text.len()),
        options,
    };
    let mut documents = Vec::new();
    loop {
        reader.skip_whitespace();
        match reader.peek() {
            None => return Ok(documents),
            Some(b'{' | b'[') => {}
            Some(_) => return Err(reader.syntax("the end of the file")),
        }
        let line = reader.line;
        let within_limit = options.check_count(documents.len(), Location { line, column: 1 });
        within_limit.map_err(Error::Rejected)?;
        let value = reader.value("", 0)?;
        let index = std::mem::take(&mut reader.index);
        documents.push(Located {
            value,
            line,
            index,
            notices: Vec::new(),
        });
    }
}

/// Returns `true` if the text starts with a JavaScript comment, which some editors allow in JSON.
pub(super) fn is_comment(text: &str) -> bool {
    text.starts_with("//") || text.starts_with("/*")
}

struct Reader<'a> {
    text: &'a str,
    position: usize,
    /// The line of `position`, from 1.
    line: usize,
    index: LineIndex,
    budget: Budget,
    options: SourceOptions,
}

impl<'a> Reader<'a> {
    fn value(&mut self, path: &str, depth: usize) -> Result<Value, Error> {
        self.skip_whitespace();
        match self.peek() {
            Some(b'{' | b'[') if depth >= DEPTH_MAX => {
                let error = SourceError::new(
                    self.location(self.position),
                    "a deeper nesting",
                    format!("at most {DEPTH_MAX} levels"),
                );
                Err(Error::Rejected(error.at(path)))
            }
            Some(b'{') => self.object(path, depth),
            Some(b'[') => self.array(path, depth),
            Some(b'"') => Ok(Value::String(self.string()?)),
            Some(b't' | b'f' | b'n') => self.word(),
            Some(b'-' | b'0'..=b'9') => self.number(path),
            _ => Err(self.syntax("a JSON value")),
        }
    }

    fn object(&mut self, path: &str, depth: usize) -> Result<Value, Error> {
        self.charge(0)?;
        self.position += 1;
        let mut fields = Map::new();
        self.skip_whitespace();
        if self.eat(b'}') {
            return Ok(Value::Object(fields));
        }
        loop {
            self.skip_whitespace();
            let key_at = self.position;
            if self.peek() != Some(b'"') {
                return Err(self.syntax("a key in double quotes"));
            }
            let key = self.string()?;
            let path = field_path(path, &key);
            self.index.record(&path, self.line);
            if fields.contains_key(&key) {
                let error =
                    SourceError::new(self.location(key_at), "a duplicate key", "each key once");
                return Err(Error::Rejected(error.at(&path)));
            }
            self.skip_whitespace();
            if !self.eat(b':') {
                return Err(self.syntax("':'"));
            }
            let value = self.value(&path, depth + 1)?;
            fields.insert(key, value);
            self.skip_whitespace();
            if self.eat(b'}') {
                return Ok(Value::Object(fields));
            }
            if !self.eat(b',') {
                return Err(self.syntax("',' or '}'"));
            }
        }
    }

    fn array(&mut self, path: &str, depth: usize) -> Result<Value, Error> {
        self.charge(0)?;
        self.position += 1;
        let mut items = Vec::new();
        self.skip_whitespace();
        if self.eat(b']') {
            return Ok(Value::Array(items));
        }
        loop {
            self.skip_whitespace();
            let path = format!("{path}[{}]", items.len());
            self.index.record(&path, self.line);
            items.push(self.value(&path, depth + 1)?);
            self.skip_whitespace();
            if self.eat(b']') {
                return Ok(Value::Array(items));
            }
            if !self.eat(b',') {
                return Err(self.syntax("',' or ']'"));
            }
        }
    }

    fn string(&mut self) -> Result<String, Error> {
        let start = self.position;
        let bytes = self.text.as_bytes();
        let mut end = start + 1;
        while let Some(byte) = bytes.get(end) {
            match byte {
                b'"' => break,
                b'\\' => end += 2,
                _ => end += 1,
            }
        }
        let token = self.text.get(start..=end);
        let decoded = token.and_then(|token| serde_json::from_str::<String>(token).ok());
        let Some(decoded) = decoded else {
            return Err(self.syntax("a string with valid escapes and its closing quote"));
        };
        self.position = end + 1;
        self.charge(decoded.len())?;
        Ok(decoded)
    }

    fn word(&mut self) -> Result<Value, Error> {
        self.charge(0)?;
        let words = [
            ("true", Value::Bool(true)),
            ("false", Value::Bool(false)),
            ("null", Value::Null),
        ];
        for (word, value) in words {
            if self.text[self.position..].starts_with(word) {
                self.position += word.len();
                return Ok(value);
            }
        }
        Err(self.syntax("true, false or null"))
    }

    fn number(&mut self, path: &str) -> Result<Value, Error> {
        self.charge(0)?;
        let rest = &self.text[self.position..];
        let is_part = |c: char| c.is_ascii_digit() || matches!(c, '-' | '+' | '.' | 'e' | 'E');
        let token = &rest[..rest.find(|c| !is_part(c)).unwrap_or(rest.len())];
        // `serde_json` only validates the syntax: its float parsing may be off by the last bit.
        if serde_json::from_str::<Number>(token).is_err() {
            return Err(self.syntax("a number"));
        }
        let value = self.options.scalar(token, path).map_err(|expected| {
            Error::Rejected(
                SourceError::new(self.location(self.position), token, expected).at(path),
            )
        })?;
        self.position += token.len();
        Ok(value)
    }

    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.position).copied()
    }

    fn eat(&mut self, byte: u8) -> bool {
        let is_next = self.peek() == Some(byte);
        self.position += usize::from(is_next);
        is_next
    }

    fn skip_whitespace(&mut self) {
        while let Some(byte @ (b' ' | b'\t' | b'\n' | b'\r')) = self.peek() {
            self.position += 1;
            let ends_line = byte == b'\n' || (byte == b'\r' && self.peek() != Some(b'\n'));
            self.line += usize::from(ends_line);
        }
    }

    fn charge(&mut self, text_bytes: usize) -> Result<(), Error> {
        let location = Location { line: 1, column: 1 };
        self.budget
            .charge(1, text_bytes, location)
            .map_err(Error::Rejected)
    }

    fn location(&self, position: usize) -> Location {
        let before = &self.text[..position];
        let line_start = before.rfind('\n').map_or(0, |index| index + 1);
        Location {
            line: before.bytes().filter(|byte| *byte == b'\n').count() + 1,
            column: before[line_start..].chars().count() + 1,
        }
    }

    fn syntax(&self, expected: &str) -> Error {
        // Do not fall back to the YAML parser, which would treat the comment as part of the next
        // key.
        if is_comment(&self.text[self.position..]) {
            let location = self.location(self.position);
            return Error::Rejected(SourceError::new(
                location,
                "a comment",
                "JSON, which has none",
            ));
        }
        let found = match self.text[self.position..].chars().next() {
            Some(character) => format!("{character:?}"),
            None => "the end of the file".to_owned(),
        };
        Error::Syntax(SourceError::new(
            self.location(self.position),
            found,
            expected,
        ))
    }
}
