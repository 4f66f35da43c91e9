//! Corrects the ranges that the YAML parser gives to scalars.

use saphyr_parser::ScalarStyle;

use crate::{Position, Range};

pub(super) struct Lines<'a> {
    lines: Vec<&'a str>,
    /// The last place that was read, and the rest of its line. A JSON document may be one line.
    cursor: (Position, &'a str),
}

fn length(text: &str) -> u32 {
    text.chars().count().try_into().unwrap_or(u32::MAX)
}

impl<'a> Lines<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        Self {
            lines: text.lines().collect(),
            cursor: (Position::default(), text),
        }
    }

    fn line(&self, number: u32) -> &'a str {
        self.lines.get(number as usize).copied().unwrap_or_default()
    }

    /// Takes scalars in the order of the text.
    pub(super) fn scalar_range(&mut self, style: ScalarStyle, parsed: Range) -> Range {
        match style {
            ScalarStyle::Plain => parsed,
            ScalarStyle::SingleQuoted => self.quoted(parsed, '\''),
            ScalarStyle::DoubleQuoted => self.quoted(parsed, '"'),
            ScalarStyle::Literal | ScalarStyle::Folded => self.block(parsed),
        }
    }

    /// The parser's range also has the spaces and the comment after the closing quote.
    fn quoted(&mut self, parsed: Range, quote: char) -> Range {
        let Range { start, end } = parsed;
        let mut column = if start.line == end.line {
            start.character + 1
        } else {
            0
        };
        if self.cursor.0.line != end.line {
            self.cursor = (
                Position {
                    character: 0,
                    ..end
                },
                self.line(end.line),
            );
        }
        let mut rest = self.cursor.1.chars();
        rest.by_ref()
            .take(column.saturating_sub(self.cursor.0.character) as usize)
            .for_each(drop);
        while let Some(next) = rest.next() {
            column += 1;
            if (quote, next) == ('"', '\\')
                || ((quote, next) == ('\'', '\'') && rest.as_str().starts_with(quote))
            {
                column += u32::from(rest.next().is_some());
            } else if next == quote {
                break;
            }
        }
        self.cursor = (
            Position {
                character: column,
                ..end
            },
            rest.as_str(),
        );
        Range {
            start,
            end: self.cursor.0,
        }
    }

    /// The parser's range is that of the content lines. Spectral's begins at the `|` or `>`.
    fn block(&self, content: Range) -> Range {
        let is_filled = |number: &u32| !self.line(*number).trim().is_empty();
        let start = (0..content.start.line)
            .rev()
            .find(is_filled)
            .and_then(|number| {
                let header = self.line(number).split(" #").next()?;
                Some(Position {
                    line: number,
                    character: length(&header[..header.rfind(['|', '>'])?]),
                })
            });
        let start = start.unwrap_or(content.start);
        let ends_with_text = content.end.character >= length(self.line(content.end.line));
        let last = (start.line..content.end.line + u32::from(ends_with_text))
            .rev()
            .find(is_filled)
            .unwrap_or(start.line);
        Range {
            start,
            end: Position {
                line: last,
                character: length(self.line(last)),
            },
        }
    }
}
