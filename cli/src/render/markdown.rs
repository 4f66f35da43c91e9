//! Markdown for a comment on a pull request, in which users' text stays text.

use crate::output::printable;

/// GitHub rejects a comment of more than 65,536 characters.
const COMMENT_BYTES_MAX: usize = 60_000;

/// Returns a list item with a bold label.
pub(crate) fn item(label: &str, text: &str) -> String {
    format!("- **{label}:** {}\n", inline(text))
}

/// Returns a heading with a unified diff, which may be empty.
pub(crate) fn section(heading: &str, diff: &str) -> String {
    let heading = format!("\n#### {}\n", inline(heading));
    if diff.is_empty() {
        return heading;
    }
    let fence = backticks(diff, 3);
    let diff = diff.lines().map(printable).collect::<Vec<_>>().join("\n");
    format!("{heading}\n{fence}diff\n{diff}\n{fence}\n")
}

/// Joins the items and sections that fit in a comment, and says how many do not.
pub(crate) fn comment(title: &str, parts: impl IntoIterator<Item = String>) -> String {
    let mut text = format!("### {}\n", inline(title));
    let mut omitted = 0;
    for part in parts {
        if text.len() + part.len() <= COMMENT_BYTES_MAX {
            text.push_str(&part)
        } else {
            omitted += 1;
        }
    }
    match omitted {
        0 => text,
        _ => {
            format!("{text}\n**Entries that do not fit: {omitted}.** `tidegate diff` shows all.\n")
        }
    }
}

/// Makes a code span of each word that could be markup, and keeps those of the text. Backslashes would not prevent mentions and automatic links.
fn inline(text: &str) -> String {
    let is_plain = |letter: char| letter.is_alphanumeric() || "-,'\"%()".contains(letter);
    let quote = |word: &str| {
        let (core, end) = word.split_at(word.trim_end_matches(['.', ',', ':', ';']).len());
        let code = core.strip_circumfix('`', '`');
        let is_span = code.is_some_and(|code| !code.is_empty() && !code.contains('`'));
        if is_span || core.chars().all(is_plain) {
            return word.to_owned();
        }
        let fence = backticks(core, 1);
        let space = if fence.len() > 1 { " " } else { "" };
        format!("{fence}{space}{core}{space}{fence}{end}")
    };
    let mut is_in_span = false;
    let ends_word = |letter: char| {
        is_in_span ^= letter == '`';
        letter.is_whitespace() && !is_in_span
    };
    printable(text)
        .split(ends_word)
        .filter(|word| !word.is_empty())
        .map(quote)
        .collect::<Vec<_>>()
        .join(" ")
}

/// Returns a delimiter that `text` cannot close.
fn backticks(text: &str, min: usize) -> String {
    let runs = text.split(|letter: char| letter != '`');
    "`".repeat(runs.map(|run| run.len() + 1).fold(min, usize::max))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_text_stays_text() {
        for (text, expected) in [
            ("orders: 41,200 requests.", "orders: 41,200 requests."),
            ("@team #1 www.a.test.", "`@team` `#1` `www.a.test`."),
            ("<b>\n# [a](b)", "`<b>` `#` `[a](b)`"),
            ("`*a*", "`` `*a* ``"),
            ("Write `{#a != null}`.", "Write `{#a != null}`."),
            ("`a`@team `b", "`` `a`@team `` `` `b ``"),
        ] {
            assert_eq!(inline(text), expected);
        }
        assert!(section("a", " ```\n").ends_with("````diff\n ```\n````\n"));
    }

    #[test]
    fn a_long_comment_says_what_it_leaves_out() {
        let long = section("long", &"+a\n".repeat(COMMENT_BYTES_MAX));
        let text = comment("Changes", [long, section("short", "+b")]);
        assert!(text.contains("+b") && text.contains("do not fit: 1"));
        assert!(text.len() < COMMENT_BYTES_MAX);
    }
}
