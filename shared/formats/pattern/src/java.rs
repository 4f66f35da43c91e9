//! Translates `java.util.regex.Pattern` syntax to that of the Rust engines. Shared syntax is
//! copied; syntax that is invalid in Java is rejected even if an engine would accept it.

/// An expression in the syntax of the engines.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Translated {
    pub(super) text: String,
    /// Whether it uses a feature that the linear engine lacks or interprets differently.
    pub(super) needs_backtracking: bool,
    /// The range of its lookaround assertions.
    pub(super) lookaround: LookaroundRange,
}

/// The range of lookaround assertions, which determines the cost of an attempt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum LookaroundRange {
    /// There are none, or all have a bounded length.
    #[default]
    Bounded,
    /// An assertion may scan the whole input.
    Unbounded,
    /// An unbounded assertion is inside a repetition.
    Repeated,
}

/// A group that is open.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
struct Group {
    is_assertion: bool,
    /// Whether whitespace and comments are ignored in it.
    is_verbose: bool,
    /// Whether it contains an unbounded repetition.
    is_unbounded: bool,
    /// Whether it contains an assertion that may scan the whole input.
    has_unbounded_assertion: bool,
}

const DIGIT: &str = "0-9";
const WORD: &str = "a-zA-Z0-9_";
const SPACE: &str = r"\x20\t\n\x0B\f\r";
const HORIZONTAL_SPACE: &str =
    r"\x20\t\xA0\x{1680}\x{180e}\x{2000}-\x{200a}\x{202f}\x{205f}\x{3000}";
const VERTICAL_SPACE: &str = r"\n\x0B\f\r\x85\x{2028}\x{2029}";
const LINE_BREAK: &str = r"(?:\r\n|[\n\x0B\f\r\x85\x{2028}\x{2029}])";

/// Classes of ASCII characters that have another meaning, or none, for the engines.
const POSIX: &[(&str, &str)] = &[
    ("Lower", "a-z"),
    ("Upper", "A-Z"),
    ("ASCII", r"\x00-\x7F"),
    ("Alpha", "a-zA-Z"),
    ("Digit", DIGIT),
    ("Alnum", "a-zA-Z0-9"),
    ("Punct", r"!-/:-@\[-`{-\x7E"),
    ("Graph", r"!-\x7E"),
    ("Print", r"\x20-\x7E"),
    ("Blank", r"\x20\t"),
    ("Cntrl", r"\x00-\x1F\x7F"),
    ("XDigit", "0-9A-Fa-f"),
    ("Space", SPACE),
];

/// Translates an expression.
pub(super) fn translate(source: &str) -> Result<Translated, String> {
    let mut translator = Translator {
        rest: source,
        text: String::with_capacity(source.len()),
        classes: 0,
        groups: vec![Group::default()],
        last_has_unbounded_assertion: false,
        needs_backtracking: false,
        lookaround: LookaroundRange::Bounded,
    };
    translator.run()?;
    Ok(Translated {
        text: translator.text,
        needs_backtracking: translator.needs_backtracking,
        lookaround: translator.lookaround,
    })
}

struct Translator<'s> {
    rest: &'s str,
    text: String,
    /// Character classes that are open.
    classes: usize,
    /// Groups that are open, the innermost last; the first one is the whole expression.
    groups: Vec<Group>,
    /// Whether the group just closed contains an unbounded assertion.
    last_has_unbounded_assertion: bool,
    needs_backtracking: bool,
    lookaround: LookaroundRange,
}

impl Translator<'_> {
    fn run(&mut self) -> Result<(), String> {
        let mut is_after_quantifier = false;
        while let Some(next) = self.take() {
            let was_after_quantifier = std::mem::take(&mut is_after_quantifier);
            let had_unbounded_assertion = std::mem::take(&mut self.last_has_unbounded_assertion);
            match next {
                '\\' => self.escape()?,
                '[' => self.open_class(),
                _ if self.classes > 0 => self.in_class(next),
                '(' => self.group()?,
                ')' => self.end_group(),
                '#' if self.innermost().is_verbose => {
                    let end = self.rest.find('\n').unwrap_or(self.rest.len());
                    self.rest = &self.rest[end..];
                }
                '+' if was_after_quantifier => {
                    self.needs_backtracking = true;
                    self.text.push('+');
                }
                '*' | '+' | '?' => {
                    self.text.push(next);
                    is_after_quantifier = !was_after_quantifier;
                    if next != '?' {
                        self.repeat(had_unbounded_assertion);
                    }
                }
                '{' => {
                    let (times, rest) = self.rest.split_once('}').ok_or("unclosed brace")?;
                    self.rest = rest;
                    self.text.push_str(&format!("{{{times}}}"));
                    is_after_quantifier = true;
                    if times.trim_end().ends_with(',') {
                        self.repeat(had_unbounded_assertion);
                    }
                }
                _ => self.text.push(next),
            }
        }
        Ok(())
    }

    fn take(&mut self) -> Option<char> {
        let next = self.rest.chars().next()?;
        self.rest = &self.rest[next.len_utf8()..];
        Some(next)
    }

    fn eat(&mut self, prefix: &str) -> bool {
        match self.rest.strip_prefix(prefix) {
            Some(rest) => {
                self.rest = rest;
                true
            }
            None => false,
        }
    }

    fn innermost(&self) -> Group {
        self.groups.last().copied().unwrap_or_default()
    }

    /// Records an unbounded repetition.
    fn repeat(&mut self, has_unbounded_assertion: bool) {
        if let Some(group) = self.groups.last_mut() {
            group.is_unbounded = true;
        }
        if has_unbounded_assertion {
            self.lookaround = LookaroundRange::Repeated;
        }
    }

    fn end_group(&mut self) {
        self.text.push(')');
        // Keep the root group. The engine rejects an unmatched parenthesis.
        if self.groups.len() < 2 {
            return;
        }
        let ended = self.groups.pop().unwrap_or_default();
        let has_unbounded_assertion =
            ended.has_unbounded_assertion || (ended.is_assertion && ended.is_unbounded);
        if has_unbounded_assertion {
            self.lookaround = self.lookaround.max(LookaroundRange::Unbounded);
        }
        self.last_has_unbounded_assertion = has_unbounded_assertion;
        if let Some(parent) = self.groups.last_mut() {
            parent.has_unbounded_assertion |= has_unbounded_assertion;
            parent.is_unbounded |= ended.is_unbounded;
        }
    }

    fn open_class(&mut self) {
        self.classes += 1;
        self.text.push('[');
        if self.eat("^") {
            self.text.push('^');
        }
        // A leading bracket is literal.
        if self.eat("]") {
            self.text.push_str(r"\]");
        }
    }

    fn in_class(&mut self, next: char) {
        match next {
            ']' => {
                self.classes -= 1;
                self.text.push(']');
            }
            // Doubled, these are class operators in Rust but literals in Java.
            '-' | '~' if self.rest.starts_with(next) => {
                self.take();
                self.text.push(next);
                self.text.push('\\');
                self.text.push(next);
            }
            _ => self.text.push(next),
        }
    }

    /// Translates a group after its opening parenthesis.
    fn group(&mut self) -> Result<(), String> {
        self.text.push('(');
        let mut group = Group {
            is_verbose: self.innermost().is_verbose,
            ..Group::default()
        };
        if !self.eat("?") {
            self.groups.push(group);
            return Ok(());
        }
        for assertion in ["=", "!", "<=", "<!", ">"] {
            if self.eat(assertion) {
                group.is_assertion = assertion != ">";
                self.groups.push(group);
                self.needs_backtracking = true;
                self.text.push('?');
                self.text.push_str(assertion);
                return Ok(());
            }
        }
        if self.eat("<") || self.eat("P<") {
            self.groups.push(group);
            self.text.push_str("?<");
            return Ok(());
        }
        let end = self.rest.find([':', ')']).ok_or("unclosed group")?;
        let (flags, rest) = self.rest.split_at(end);
        if let Some(unknown) = flags.chars().find(|flag| !"-idmsuxU".contains(*flag)) {
            return Err(format!("unknown group (?{unknown}"));
        }
        self.rest = rest;
        let (switched_on, switched_off) = flags.split_once('-').unwrap_or((flags, ""));
        let is_verbose =
            (group.is_verbose || switched_on.contains('x')) && !switched_off.contains('x');
        if self.rest.starts_with(':') {
            group.is_verbose = is_verbose;
        } else if let Some(open) = self.groups.last_mut() {
            // Standalone flags apply to the end of the enclosing group.
            open.is_verbose = is_verbose;
        }
        self.groups.push(group);
        // Drop the flags that select letter and line-break classes, which are fixed here.
        let flags: String = flags
            .chars()
            .filter(|flag| "-imsx".contains(*flag))
            .collect();
        let flags = flags.trim_end_matches('-');
        if flags.is_empty() && self.rest.starts_with(')') {
            self.text.push_str("?:");
            return Ok(());
        }
        self.text.push('?');
        self.text.push_str(flags);
        Ok(())
    }

    fn escape(&mut self) -> Result<(), String> {
        let next = self.take().ok_or("a backslash at the end")?;
        match next {
            'd' => self.class(DIGIT, false),
            'D' => self.class(DIGIT, true),
            'w' => self.class(WORD, false),
            'W' => self.class(WORD, true),
            's' => self.class(SPACE, false),
            'S' => self.class(SPACE, true),
            'h' => self.class(HORIZONTAL_SPACE, false),
            'H' => self.class(HORIZONTAL_SPACE, true),
            'v' => self.class(VERTICAL_SPACE, false),
            'V' => self.class(VERTICAL_SPACE, true),
            'p' | 'P' => self.property(next == 'P')?,
            'Q' => self.quoted(),
            'R' if self.classes == 0 => self.text.push_str(LINE_BREAK),
            'e' => self.text.push_str(r"\x1B"),
            'c' => {
                let control = self
                    .take()
                    .filter(char::is_ascii)
                    .ok_or(r"\c without a character")?;
                self.code(u32::from(control) ^ 64);
            }
            '0' => self.number(3, 8)?,
            'u' => self.number(4, 16)?,
            'x' if self.eat("{") => {
                let (code, rest) = self.rest.split_once('}').ok_or(r"unclosed \x{")?;
                self.rest = rest;
                self.text.push_str(&format!("\\x{{{code}}}"));
            }
            'x' => self.number(2, 16)?,
            't' | 'n' | 'r' | 'f' | 'a' => self.verbatim(next),
            'b' | 'B' | 'A' | 'z' if self.classes == 0 => self.verbatim(next),
            'Z' | 'G' | 'k' | '1'..='9' if self.classes == 0 => {
                self.needs_backtracking = true;
                self.verbatim(next);
            }
            _ if next.is_ascii_alphanumeric() => {
                return Err(format!("unknown escape \\{next}"));
            }
            _ => self.literal(next),
        }
        Ok(())
    }

    fn verbatim(&mut self, escaped: char) {
        self.text.push('\\');
        self.text.push(escaped);
    }

    fn literal(&mut self, character: char) {
        if character.is_whitespace() {
            // Literal whitespace would be dropped in verbose mode.
            self.code(u32::from(character));
        } else {
            self.text
                .push_str(&regex::escape(character.encode_utf8(&mut [0; 4])));
        }
    }

    fn code(&mut self, code: u32) {
        self.text.push_str(&format!("\\x{{{code:x}}}"));
    }

    /// Characters of a class, as a class of their own or within the one that is open.
    fn class(&mut self, characters: &str, is_negated: bool) {
        match (self.classes, is_negated) {
            (0, false) => self.text.push_str(&format!("[{characters}]")),
            (_, true) => self.text.push_str(&format!("[^{characters}]")),
            (_, false) => self.text.push_str(characters),
        }
    }

    /// `\p{name}` or `\pL`.
    fn property(&mut self, is_negated: bool) -> Result<(), String> {
        let name = if self.eat("{") {
            let (name, rest) = self.rest.split_once('}').ok_or(r"unclosed \p{")?;
            self.rest = rest;
            name.to_owned()
        } else {
            self.take().ok_or(r"\p without a name")?.to_string()
        };
        if let Some((_, characters)) = POSIX.iter().find(|(known, _)| *known == name) {
            self.class(characters, is_negated);
            return Ok(());
        }
        let letter = if is_negated { 'P' } else { 'p' };
        let name = name.trim_prefix("Is");
        self.text.push_str(&format!("\\{letter}{{{name}}}"));
        Ok(())
    }

    /// Copies everything up to `\E` as literals.
    fn quoted(&mut self) {
        let (quoted, rest) = self.rest.split_once(r"\E").unwrap_or((self.rest, ""));
        self.rest = rest;
        for character in quoted.chars() {
            self.literal(character);
        }
    }

    /// Translates a character code of at most `digits_max` digits.
    fn number(&mut self, digits_max: usize, radix: u32) -> Result<(), String> {
        let is_digit = |character: &char| character.is_digit(radix);
        let digits: String = self
            .rest
            .chars()
            .take(digits_max)
            .take_while(is_digit)
            .collect();
        let code = u32::from_str_radix(&digits, radix)
            .map_err(|_empty| "a character code without digits".to_owned())?;
        self.rest = &self.rest[digits.len()..];
        self.code(code);
        Ok(())
    }
}
