//! Respells a path in the letter case that a condition uses for it.

use super::literals::path_texts;

/// The words of the texts with which a condition compares the path, longest first.
#[derive(Clone, Debug, Default)]
pub(super) struct PathWords(Box<[Box<str>]>);

/// Bounds the work for each word of a request's path.
const WORDS_MAX: usize = 256;

impl PathWords {
    pub(super) fn of(source: &str) -> Self {
        let mut words: Vec<&str> = path_texts(source).flat_map(literal_words).collect();
        words.sort_by_key(|word| (std::cmp::Reverse(word.len()), *word));
        words.dedup();
        Self(words.into_iter().take(WORDS_MAX).map(Box::from).collect())
    }

    /// Returns `None` if no word of the path begins with one of the words in another letter case. A word that the
    /// condition has in the same case stays, so that a path which it exempts is still exempt.
    pub(super) fn respell(&self, path: &str) -> Option<String> {
        let mut respelled: Option<String> = None;
        let mut start = 0;
        for sent in path.split_inclusive(is_separator) {
            if let Some(word) = self.other_spelling(sent) {
                respelled
                    .get_or_insert_with(|| path.to_owned())
                    .replace_range(start..start + word.len(), word);
            }
            start += sent.len();
        }
        respelled
    }

    fn other_spelling(&self, sent: &str) -> Option<&str> {
        let longest = self.0.iter().find(|word| {
            let start = sent.get(..word.len());
            start.is_some_and(|start| start.eq_ignore_ascii_case(word))
        })?;
        let start = &sent[..longest.len()];
        let is_written = self.0.iter().any(|word| **word == *start);
        (!is_written).then_some(&**longest)
    }
}

fn is_separator(character: char) -> bool {
    !character.is_ascii_alphanumeric()
}

/// Leaves out what has another meaning in a regular expression: classes, escapes and flags.
fn literal_words(text: &str) -> impl Iterator<Item = &str> {
    let mut is_in_class = false;
    let mut is_special = false;
    text.split_inclusive(is_separator).filter_map(move |piece| {
        let word = piece.trim_end_matches(is_separator);
        let is_literal = !is_in_class && !is_special && !word.is_empty();
        is_in_class = piece.ends_with('[') || (is_in_class && !piece.ends_with(']'));
        is_special = piece.ends_with(['\\', '?', '%', '{']);
        is_literal.then_some(word)
    })
}

#[cfg(test)]
mod tests {
    use super::PathWords;

    #[test]
    fn a_path_gets_the_letter_case_of_the_condition() {
        for (source, path, expected) in [
            (
                "#request.pathInfo == '/admin'",
                "/ADMIN/É",
                Some("/admin/É"),
            ),
            ("#request.pathInfo == '/admin'", "/admin/Ada", None),
            (
                "'/myAdmin' == #request.path",
                "/myadmins",
                Some("/myAdmins"),
            ),
            (
                "#request.pathInfo.endsWith('.bak')",
                "/a.BAK",
                Some("/a.bak"),
            ),
            ("#request.pathInfos[1] == 'a'", "/A", Some("/a")),
            ("#request.pathInfo != '/Public'", "/Public", None),
            ("#request.pathInfo matches '/(a|A)'", "/a/A", None),
            (r"#request.pathInfo matches '/[A-Z]\S'", "/a/s", None),
            (
                "#request.path != '/a' && #request.method == 'GET'",
                "/get",
                None,
            ),
        ] {
            let respelled = PathWords::of(source).respell(path);
            assert_eq!(respelled.as_deref(), expected, "{source} {path}");
        }
    }
}
