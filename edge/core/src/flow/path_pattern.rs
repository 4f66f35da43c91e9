//! Compiled path of an HTTP selector: `/orders/:id`, optionally with regular-expression syntax.
//! Source: Gravitee APIM 4.6.

use std::sync::Arc;

use tidegate_pattern::{Pattern, PatternError};

/// The character class that a `:name` segment matches.
const PARAMETER_CLASS: &str = r"[a-zA-Z0-9\-._~%!$&'()* +,;=:@|]+";

/// Prefix of generated capture-group names; the segment index follows. A literal segment is
/// unlikely to define one.
const GROUP: &str = "tidegate_";

/// How much of the path a selector must cover.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MatchMode {
    /// The whole path, with or without a trailing slash.
    Whole,
    /// A prefix that ends at a segment boundary.
    Segments,
    /// A prefix, which need not end at a segment boundary.
    Prefix,
}

/// A compiled selector path.
#[derive(Debug)]
pub struct PathPattern {
    segments: Box<[Segment]>,
    coverage: MatchMode,
    ignores_case: bool,
    /// Empty unless a literal segment holds regular-expression syntax. A second one ignores letter case, and cannot replace the
    /// first, because it matches less for a negation such as `/(?!public)`.
    regexes: Box<[Pattern]>,
}

#[derive(Debug, PartialEq, Eq)]
enum Segment {
    Literal(Box<str>),
    Parameter(Arc<str>),
}

impl PathPattern {
    /// Compiles a selector path.
    ///
    /// Segments are inserted into the regex unescaped, as in Gravitee. A path without regex syntax
    /// (nearly all) is matched directly, with the same result.
    ///
    /// # Errors
    /// The path is not a valid regular expression, or needs too much memory.
    pub fn compile(path: &str, coverage: MatchMode) -> Result<Self, PatternError> {
        let segments: Box<[Segment]> = path
            .split('/')
            .filter(|segment| !segment.is_empty())
            .map(|segment| match segment.strip_prefix(':') {
                Some(name) if !name.is_empty() => Segment::Parameter(name.into()),
                Some(_) | None => Segment::Literal(segment.into()),
            })
            .collect();
        let plain = segments.iter().all(|segment| match segment {
            Segment::Literal(text) => text.chars().all(|c| !is_syntax(c)),
            Segment::Parameter(_) => true,
        });
        let regexes = if plain {
            Box::default()
        } else {
            Box::from([compile_regex("", &segments, coverage)?])
        };
        Ok(Self {
            segments,
            coverage,
            ignores_case: false,
            regexes,
        })
    }

    /// Also matches the paths that differ in letter case, which servers such as Express and IIS treat alike.
    ///
    /// # Errors
    /// The regular expression needs too much memory.
    pub fn ignore_case(&mut self) -> Result<(), PatternError> {
        self.ignores_case = true;
        if !self.regexes.is_empty() {
            let compile = |flags| compile_regex(flags, &self.segments, self.coverage);
            self.regexes = Box::new([compile("")?, compile("(?i)")?]);
        }
        Ok(())
    }

    /// Whether the pattern matches the path relative to the context path.
    #[must_use]
    pub fn matches(&self, path_info: &str) -> bool {
        if self.regexes.is_empty() {
            return self.walk(path_info, self.ignores_case, |_, _| {});
        }
        // Fail closed: a path that exceeds the work limit must not bypass a flow's steps.
        let mut regexes = self.regexes.iter();
        regexes.any(|regex| regex.is_match(path_info).unwrap_or(true))
    }

    /// Whether a path that the pattern matches would also match if letter case counted.
    pub(super) fn has_case_of(&self, path_info: &str) -> bool {
        match self.regexes.first() {
            _ if !self.ignores_case => true,
            Some(regex) => regex.is_match(path_info).unwrap_or(true),
            None => self.walk(path_info, false, |_, _| {}),
        }
    }

    /// Calls `found` with the name and raw value of each parameter if the pattern accepts the path; returns whether it
    /// does.
    pub fn parameters<'p>(
        &'p self,
        path_info: &'p str,
        mut found: impl FnMut(&'p Arc<str>, &'p str),
    ) -> bool {
        if self.regexes.is_empty() {
            let mut values = Vec::new();
            let is_accepted = self.walk(path_info, self.ignores_case, |name, value| {
                values.push((name, value))
            });
            if is_accepted {
                values
                    .into_iter()
                    .for_each(|(name, value)| found(name, value));
            }
            return is_accepted;
        }
        let mut regexes = self.regexes.iter();
        let Some((regex, matched)) =
            regexes.find_map(|regex| Some((regex, regex.find(path_info).ok()??)))
        else {
            return false;
        };
        for (position, group) in regex.names() {
            let index = group.strip_prefix(GROUP).map(str::parse::<usize>);
            if let Some(Ok(index)) = index
                && let Some(Segment::Parameter(name)) = self.segments.get(index)
                && let Some(value) = matched.group(position)
            {
                found(name, value);
            }
        }
        true
    }

    /// True if some segment is a parameter.
    #[must_use]
    pub fn has_parameters(&self) -> bool {
        self.segments
            .iter()
            .any(|segment| matches!(segment, Segment::Parameter(_)))
    }

    /// How well the pattern fits, for best-match: one grade per segment of the pattern.
    ///
    /// Compare scores with `>`: grades from the left, then the longer pattern.
    pub fn score<'s>(&'s self, path_info: &'s str) -> impl Iterator<Item = SegmentScore> + 's {
        let mut actual = path_info.split('/').filter(|segment| !segment.is_empty());
        self.segments
            .iter()
            .map(move |segment| match (segment, actual.next()) {
                (_, None) => SegmentScore::Equal,
                (Segment::Literal(text), Some(actual)) if **text == *actual => SegmentScore::Equal,
                (Segment::Literal(text), Some(actual))
                    if self.ignores_case && text.eq_ignore_ascii_case(actual) =>
                {
                    SegmentScore::Equal
                }
                (Segment::Parameter(_), Some(_)) => SegmentScore::Parameter,
                (Segment::Literal(_), Some(_)) => SegmentScore::Other,
            })
    }

    fn walk<'p>(
        &'p self,
        path_info: &'p str,
        ignores_case: bool,
        mut found: impl FnMut(&'p Arc<str>, &'p str),
    ) -> bool {
        let mut rest = path_info;
        for segment in &self.segments {
            let Some(tail) = rest.strip_prefix('/') else {
                return false;
            };
            rest = match segment {
                Segment::Literal(text) => match tail.split_at_checked(text.len()) {
                    Some((start, rest)) if start == &**text => rest,
                    Some((start, rest)) if ignores_case && start.eq_ignore_ascii_case(text) => rest,
                    _ => return false,
                },
                Segment::Parameter(name) => {
                    let end = tail.bytes().position(|byte| !is_parameter_byte(byte));
                    let (value, rest) = tail.split_at(end.unwrap_or(tail.len()));
                    if value.is_empty() {
                        return false;
                    }
                    found(name, value);
                    rest
                }
            };
        }
        match self.coverage {
            MatchMode::Prefix => true,
            MatchMode::Segments => rest.is_empty() || rest.starts_with('/'),
            MatchMode::Whole => rest.is_empty() || rest == "/",
        }
    }
}

/// How one segment of a pattern fits the segment of a path; higher is better.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SegmentScore {
    /// Neither equal nor a parameter: a regular expression.
    Other,
    /// A parameter.
    Parameter,
    /// Equal, or the path is shorter.
    Equal,
}

fn compile_regex(
    flags: &str,
    segments: &[Segment],
    coverage: MatchMode,
) -> Result<Pattern, PatternError> {
    let mut text = flags.to_owned();
    for (index, segment) in segments.iter().enumerate() {
        text.push('/');
        match segment {
            Segment::Literal(literal) => text.push_str(literal),
            Segment::Parameter(_) => {
                text.push_str(&format!("(?<{GROUP}{index}>{PARAMETER_CLASS})"));
            }
        }
    }
    match coverage {
        MatchMode::Whole => Pattern::compile_whole(&format!("{text}/?")),
        MatchMode::Segments => Pattern::compile_whole(&format!("(?:{text})(?:/.*)?")),
        MatchMode::Prefix => Pattern::compile_prefix(&format!("{text}/?")),
    }
}

fn is_syntax(character: char) -> bool {
    matches!(
        character,
        '.' | '*' | '+' | '?' | '(' | ')' | '[' | ']' | '{' | '}' | '|' | '^' | '$' | '\\'
    )
}

fn is_parameter_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-._~%!$&'()* +,;=:@|".contains(&byte)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{prop_assert_eq, proptest};

    use super::*;

    fn check(path: &str, coverage: MatchMode, path_info: &str, matches: bool) {
        let pattern = PathPattern::compile(path, coverage).unwrap();
        assert_eq!(
            pattern.matches(path_info),
            matches,
            "{path} {coverage:?} {path_info}"
        );
    }

    #[test]
    fn a_whole_path_may_end_in_a_slash() {
        for (path, path_info, matches) in [
            ("/", "", true),
            ("/", "/", true),
            ("/", "/x", false),
            ("/products", "/products", true),
            ("/products", "/products/", true),
            ("/products/", "/products", true),
            ("/products", "/products/1", false),
            ("/products/:id", "/products/1", true),
            ("/products/:id", "/products/a%20b;c", true),
            ("/products/:id", "/products/", false),
            ("/products/:id", "/products/é", false),
            ("/v[12]/x", "/v2/x", true),
            ("/a|/b", "/b", true),
            ("/a.c", "/abc", true),
            ("/(?!admin).*", "/orders/1", true),
            ("/(?!admin).*", "/admin/1", false),
        ] {
            check(path, MatchMode::Whole, path_info, matches);
        }
    }

    #[test]
    fn prefix_need_not_end_at_segment() {
        for (path, path_info, matches) in [
            ("/", "", true),
            ("/", "/anything", true),
            ("/products", "/products-old", true),
            ("/products", "/product", false),
            ("/products/:id/items", "/products/1/items/2", true),
            ("/products/:id/items", "/products/1", false),
            ("/v[12]", "/v2/x", true),
            ("/v[12]", "/x/v2", false),
            ("/v1|/v2", "/v2/x", true),
            ("/v1|/v2", "/x/v2", false),
            ("/(?!admin)", "/orders", true),
            ("/(?!admin)", "/admin", false),
        ] {
            check(path, MatchMode::Prefix, path_info, matches);
        }
    }

    #[test]
    fn ignoring_case_only_adds_paths() {
        for (path, path_info, matches) in [
            ("/admin/:id", "/ADMIN/1", true),
            ("/admin", "/admié", false),
            ("/v[12]/Admin", "/V2/admin", true),
            ("/(?!public).*", "/Public", true),
            ("/(?!public).*", "/public", false),
        ] {
            let mut pattern = PathPattern::compile(path, MatchMode::Segments).unwrap();
            pattern.ignore_case().unwrap();
            assert_eq!(pattern.matches(path_info), matches, "{path} {path_info}");
            assert_eq!(pattern.parameters(path_info, |_, _| {}), matches);
        }
    }

    #[test]
    fn an_expression_that_does_not_compile_is_an_error() {
        assert!(PathPattern::compile("/a(", MatchMode::Whole).is_err());
        assert!(PathPattern::compile(r"/a{1000}{1000}{1000}", MatchMode::Whole).is_err());
    }

    #[test]
    fn parameters_are_extracted_in_both_forms() {
        for (path, path_info, expected) in [
            ("/a/:x/:y", "/a/1/2", &[("x", "1"), ("y", "2")][..]),
            ("/[ab]/:x", "/b/1", &[("x", "1")]),
            ("/(?!b)(a|c)/:x/:y", "/c/1/2", &[("x", "1"), ("y", "2")]),
            ("/a/:x", "/b/1", &[]),
        ] {
            let pattern = PathPattern::compile(path, MatchMode::Prefix).unwrap();
            let mut found = Vec::new();
            let is_accepted =
                pattern.parameters(path_info, |name, value| found.push((&**name, value)));
            assert_eq!(found, expected, "{path}");
            assert_eq!(is_accepted, !expected.is_empty(), "{path}");
        }
    }

    proptest! {
        #[test]
        fn matching_by_hand_agrees_with_the_expression(
            path in "(/(a|ab|:x|b-c)){0,3}/?",
            path_info in "(/(a|ab|b-c|abc|%20)?){0,4}",
            mode in 0..3_usize,
        ) {
            let coverage = [MatchMode::Whole, MatchMode::Segments, MatchMode::Prefix][mode];
            let pattern = PathPattern::compile(&path, coverage).unwrap();
            let regex = compile_regex("", &pattern.segments, coverage).unwrap();
            prop_assert_eq!(pattern.matches(&path_info), regex.is_match(&path_info).unwrap());
        }
    }
}
