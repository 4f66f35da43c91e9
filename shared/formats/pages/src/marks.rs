//! Tells a page's own template from text that only looks like one, such as `${HOME}` in a shell example.

use std::{collections::BTreeSet, ops::Range};

/// A noncharacter, which splits the two characters that would start a construct, and is removed afterwards.
pub(crate) const SPLIT: char = '\u{fdd0}';
const STARTS: [&str; 6] = ["${", "#{", "<#", "</#", "<@", "</@"];
const DIRECTIVES: &str = "assign attempt break case compress continue default else elseif global if items list lt noparse \
                          nt recover rt sep setting stop switch t";
/// The directives that declare variables.
const DECLARING: [&str; 4] = ["assign", "global", "items", "list"];

/// Something that FreeMarker would interpret.
#[derive(Debug)]
pub(crate) struct Mark {
    /// For one that is not the page's own, its first character.
    pub range: Range<usize>,
    pub is_own: bool,
    /// Whether it starts a statement that evaluates an expression.
    pub evaluates: bool,
}

/// Returns the marks of a page. Its own are FreeMarker's directives and comments, and the interpolations that begin
/// with `api` or a variable that a directive has declared.
pub(crate) fn marks(source: &str) -> Vec<Mark> {
    let (mut marks, mut declared, mut next) = (Vec::new(), BTreeSet::new(), 0);
    for (at, _) in source.match_indices(['$', '#', '<']) {
        let rest = &source[at..];
        let Some(start) = STARTS
            .iter()
            .find(|start| at >= next && rest.starts_with(**start))
        else {
            continue;
        };
        let inside = &rest[start.len()..];
        let name = name_at(inside).to_ascii_lowercase();
        let length = match *start {
            "${" if is_own(inside, &declared) => Some(length_to(inside, '}')),
            "<#" if inside.starts_with("--") => Some(length_through(inside, "-->")),
            "<#" if name == "noparse" => Some(length_through(inside, "</#no")),
            "<#" | "</#" if DIRECTIVES.split(' ').any(|known| known == name) => {
                Some(length_to(inside, '>'))
            }
            _ => None,
        };
        let is_tag = *start == "<#";
        if let Some(length) = length.filter(|_| is_tag && DECLARING.contains(&name.as_str())) {
            declared.extend(
                inside[..length]
                    .split(|char| !is_name(char))
                    .filter(|word| !["", "api"].contains(word)),
            );
        }
        next = at + length.map_or(1, |length| start.len() + length);
        marks.push(Mark {
            range: at..next,
            is_own: length.is_some(),
            evaluates: *start == "${"
                || is_tag
                    && ["assign", "global", "if", "list", "stop", "switch"]
                        .contains(&name.as_str()),
        });
    }
    marks
}

fn is_own(inside: &str, declared: &BTreeSet<&str>) -> bool {
    let inside = inside.trim_start_matches([' ', '(']);
    let name = name_at(inside);
    declared.contains(name) || name == "api" && inside[name.len()..].starts_with(['.', '['])
}

fn is_name(char: char) -> bool {
    char.is_alphanumeric() || char == '_'
}

fn name_at(text: &str) -> &str {
    text.split(|char| !is_name(char)).next().unwrap_or_default()
}

fn length_through(text: &str, end: &str) -> usize {
    text.find(end).map_or(text.len(), |at| at + end.len())
}

/// Returns the length through the first `end` outside of strings and brackets; without one, of everything.
fn length_to(text: &str, end: char) -> usize {
    let (mut depth, mut quote, mut is_escaped) = (0_usize, None, false);
    for (at, char) in text.char_indices() {
        match (quote, char) {
            _ if is_escaped => is_escaped = false,
            (Some(_), '\\') => is_escaped = true,
            (Some(open), _) => quote = Some(open).filter(|open| *open != char),
            (None, '"' | '\'') => quote = Some(char),
            (None, _) if char == end && depth == 0 => return at + 1,
            (None, '(' | '[' | '{') => depth += 1,
            (None, ')' | ']' | '}') => depth = depth.saturating_sub(1),
            (None, _) => {}
        }
    }
    text.len()
}
