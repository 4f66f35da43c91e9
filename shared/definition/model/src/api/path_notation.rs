//! The one rule on what a path may contain, for selectors, plans and lists of patterns.

/// Text that a path has only by mistake, outside the groups of a pattern.
const MISTAKES: [(&[&str], PathMistake); 4] = [
    (
        &["://"],
        PathMistake {
            cause: "a URL is compared with the path alone",
            expected: "only the path that follows the API's, such as `/admin`",
        },
    ),
    (
        &[",/", ";/", " /"],
        PathMistake {
            cause: "the whole text is read as one path",
            expected: "one path such as `/admin` in each entry or flow, and any method in `methods`",
        },
    ),
    (
        &["/^"],
        PathMistake {
            cause: "no path has a `^` after a slash",
            expected: "the path without `^`, because it is always compared from its start",
        },
    ),
    (
        &["<", ">"],
        PathMistake {
            cause: "angle brackets make no parameter",
            expected: "`:id` for a segment in a selector, or `*` in an Ant pattern",
        },
    ),
];

/// Why a path misses the requests that its author means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PathMistake {
    /// What becomes of the text.
    pub cause: &'static str,
    /// The spelling that works.
    pub expected: &'static str,
}

impl PathMistake {
    /// Checks that a text is one path, without a method, a host, an anchor or a placeholder. Escapes and the text in brackets
    /// belong to a regular expression, and are not checked.
    #[must_use]
    pub fn of(path: &str) -> Option<Self> {
        let plain = outside_groups(path.trim());
        let mut mistakes = MISTAKES.into_iter();
        mistakes.find_map(|(parts, mistake)| {
            parts
                .iter()
                .any(|part| plain.contains(part))
                .then_some(mistake)
        })
    }
}

/// Returns the path after a slash, with `_` for each escape and each character in brackets.
fn outside_groups(path: &str) -> String {
    let mut plain = String::from("/");
    let mut depth = 0_usize;
    let mut characters = path.chars();
    while let Some(character) = characters.next() {
        match character {
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' => depth = depth.saturating_sub(1),
            '\\' => {
                characters.next();
            }
            _ if depth == 0 => {
                plain.push(character);
                continue;
            }
            _ => {}
        }
        plain.push('_');
    }
    plain
}
