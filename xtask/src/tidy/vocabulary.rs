//! Rejects discouraged words in names, comments, messages and documentation.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// Discouraged words with their inflections, and what to write instead.
const DISCOURAGED: &[(&str, &str)] = &[
    ("answer answers answered answering", "response, respond"),
    ("refusal refusals", "rejection"),
    (
        "whoever somebody nobody anybody everybody",
        "client, caller or operator",
    ),
    ("believe believes believed", "trust"),
    ("vouch vouches vouched", "verify"),
    ("anew", "again"),
    ("patience", "timeout"),
    ("facts", "context, info or metadata"),
    (
        "shelf books seats guest newcomer tenure roster lookout rehearsal",
        "the technical term",
    ),
];

/// Released names and other systems' terms that contain a discouraged word.
const EXCEPTIONS: &[&str] = &[];

pub(super) fn check(root: &Path, files: &[PathBuf]) -> anyhow::Result<Vec<String>> {
    let mut problems = Vec::new();
    // This file lists the words.
    for path in files.iter().filter(|path| !path.ends_with(file!())) {
        let text = fs::read_to_string(root.join(path))?;
        for (index, line) in text.lines().enumerate() {
            if let Some((word, preferred)) = find_discouraged(line) {
                let location = format!("{}:{}", path.display(), index + 1);
                problems.push(format!("{location}: replace {word:?} by {preferred}"));
            }
        }
    }
    Ok(problems)
}

/// Returns the first discouraged word of `line`, and what to write instead.
fn find_discouraged(line: &str) -> Option<(String, &'static str)> {
    let line = EXCEPTIONS
        .iter()
        .fold(line.to_owned(), |line, name| line.replace(name, ""));
    words(&line).into_iter().find_map(|word| {
        let (_, preferred) = DISCOURAGED
            .iter()
            .find(|(forms, _)| forms.split(' ').any(|form| form == word))?;
        Some((word, *preferred))
    })
}

/// Splits prose, `snake_case` and `CamelCase` into lower-case words.
fn words(line: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut after_lowercase = false;
    for c in line.chars() {
        if c.is_uppercase() && after_lowercase {
            spaced.push(' ');
        }
        spaced.push(if c.is_alphabetic() { c } else { ' ' });
        after_lowercase = c.is_lowercase();
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_words_in_prose_and_identifiers() {
        for line in ["/// An answer.", "ANSWER_MAX", "struct CachedAnswer;"] {
            let expected = ("answer".to_owned(), "response, respond");
            assert_eq!(find_discouraged(line), Some(expected), "{line}");
        }
    }

    #[test]
    fn accepts_longer_words_and_exceptions() {
        assert_eq!(find_discouraged("artifacts and notebooks"), None);
        assert_eq!(find_discouraged(&EXCEPTIONS.join(" ")), None);
    }
}
