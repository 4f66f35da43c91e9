//! Rejects discouraged words in names, comments, messages and documentation.

use std::{
    ffi::OsStr,
    fs,
    path::{Path, PathBuf},
};

use super::files::is_test;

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
        "shelf seats guest newcomer tenure roster lookout rehearsal",
        "the technical term",
    ),
];

/// The rejections of the state machine are hashed into its digest, so their wording never changes.
const STORED_MESSAGES: &str = "control-plane/state/src/stored_message.rs";

/// Keywords that introduce a name.
const DECLARATIONS: &[&str] = &[
    "const", "enum", "fn", "let", "mod", "mut", "static", "struct", "trait", "type",
];

pub(super) fn check(root: &Path, files: &[PathBuf]) -> anyhow::Result<Vec<String>> {
    let mut problems = Vec::new();
    // This file lists the words.
    let is_checked = |path: &&PathBuf| !path.ends_with(file!()) && !path.ends_with(STORED_MESSAGES);
    for path in files.iter().filter(is_checked) {
        let text = fs::read_to_string(root.join(path))?;
        for (line, word, preferred) in find_discouraged(path, &text) {
            let path = path.display();
            problems.push(format!("{path}:{line}: replace {word:?} by {preferred}"));
        }
    }
    Ok(problems)
}

/// Returns the line number of each discouraged word, the word, and what to write instead.
fn find_discouraged(path: &Path, text: &str) -> Vec<(usize, String, &'static str)> {
    let extension = path.extension().and_then(OsStr::to_str);
    let mut found = Vec::new();
    let mut in_code_block = false;
    let mut in_tests = is_test(path);
    for (index, line) in text.lines().enumerate() {
        in_code_block ^= line.starts_with("```");
        in_tests |= line == "mod tests {";
        let (code, prose) = match extension {
            Some("md") if in_code_block => continue,
            Some("md") => ("", line),
            _ => line.split_once("//").unwrap_or((line, "")),
        };
        // Code spans quote names of the wire protocol.
        let mut checked: Vec<&str> = prose.split('`').step_by(2).collect();
        if extension == Some("rs") {
            checked.extend(declared_names(code));
            // The strings of tests are input data.
            checked.extend(messages(code).filter(|_| !in_tests));
        }
        for word in checked.into_iter().flat_map(words) {
            let mut entries = DISCOURAGED.iter();
            let entry = entries.find(|(forms, _)| forms.split(' ').any(|form| form == word));
            found.extend(entry.map(|(_, preferred)| (index + 1, word, *preferred)));
        }
    }
    found
}

/// Returns the names that `code` declares. Uses are not checked: many are of protobuf types.
fn declared_names(code: &str) -> impl Iterator<Item = &str> {
    let tokens = code.split_whitespace();
    (tokens.clone().zip(tokens.skip(1)))
        .filter(|(keyword, _)| DECLARATIONS.contains(keyword))
        // `let Type { .. }` is a pattern.
        .filter(|(keyword, rest)| *keyword != "let" || !rest.starts_with(char::is_uppercase))
        // So is `let module::Variant(..)`.
        .filter(|(_, rest)| {
            !rest
                .trim_start_matches(|c: char| c.is_alphanumeric() || c == '_')
                .starts_with("::")
        })
        .filter_map(|(_, rest)| rest.split(['(', '<', ':']).next())
}

/// Returns the string literals of `code` that have several words.
fn messages(code: &str) -> impl Iterator<Item = &str> {
    let literals = code.split('"').skip(1).step_by(2);
    literals.filter(|literal| literal.contains(' '))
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

    fn count(path: &str, text: &str) -> usize {
        find_discouraged(Path::new(path), text).len()
    }

    #[test]
    fn finds_words_in_comments_names_messages_and_pages() {
        for line in [
            "/// An answer.",
            "const ANSWER_MAX: u8",
            "struct CachedAnswer;",
            "bail!(\"no answer\")",
        ] {
            assert_eq!(count("a.rs", line), 1, "{line}");
        }
        assert_eq!(count("a.md", "Nobody answers."), 2);
    }

    #[test]
    fn accepts_quoted_names_and_test_data() {
        assert_eq!(
            count(
                "a.rs",
                "let kind = answer::Kind::Busy; // `Answer`, artifacts"
            ),
            0
        );
        assert_eq!(count("tests.rs", "login(\"nobody at all\")"), 0);
        assert_eq!(count("a.rs", "let answer::Kind::Busy(_) = a"), 0);
        assert_eq!(count("a.proto", "message Answer {"), 0);
        assert_eq!(count("a.md", "```\nanswer\n```"), 0);
    }
}
