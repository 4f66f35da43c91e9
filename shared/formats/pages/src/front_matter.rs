//! The YAML at the start of a Markdown file.

/// How far into a text a misplaced setting is looked for.
const LINES_MAX: usize = 60;

/// Splits Markdown into its YAML front matter and the rest. Blank lines may come first.
#[must_use]
pub fn front_matter(source: &str) -> Option<(&str, &str)> {
    let source = source.trim_start();
    let mut lines = source.split_inclusive('\n');
    let start = lines.next().filter(|line| line.trim_end() == "---")?.len();
    // Otherwise the first line is a horizontal rule.
    let is_content = |line: &&str| !line.trim().is_empty() && !line.starts_with('#');
    let (key, _) = lines.clone().find(is_content)?.split_once(':')?;
    if key.trim().contains(char::is_whitespace) {
        return None;
    }
    let mut end = start;
    for line in lines {
        if matches!(line.trim_end(), "---" | "...") {
            return Some((&source[start..end], &source[end + line.len()..]));
        }
        end += line.len();
    }
    None
}

/// Returns a line that seems to restrict who sees a page, in a text that is not read as front matter. It stands in the first
/// paragraph, or after a line that resembles `---`, and not in code.
#[must_use]
pub fn misplaced_setting(text: &str) -> Option<&str> {
    let is_fence = |line: &str| {
        line.starts_with("```") || line.starts_with("~~~") || line.starts_with("[source")
    };
    let (mut is_after_delimiter, mut is_in_first_paragraph) = (false, true);
    let mut lines = text
        .trim_start()
        .lines()
        .take(LINES_MAX)
        .map(str::trim)
        .take_while(|line| !is_fence(line));
    lines.find(|line| {
        is_in_first_paragraph &= !line.is_empty();
        is_after_delimiter |= line.starts_with("---")
            || (!line.is_empty() && line.chars().all(|character| "-+=–—{".contains(character)));
        (is_after_delimiter || is_in_first_paragraph) && restricts(line)
    })
}

fn restricts(line: &str) -> bool {
    let word = |text: &str| {
        text.trim_matches(|character: char| !character.is_alphanumeric())
            .to_lowercase()
    };
    let Some((key, value)) = line.trim_start_matches(':').split_once([':', '=']) else {
        return false;
    };
    match (
        &*word(key),
        &*word(value.split('#').next().unwrap_or_default()),
    ) {
        ("visibility", "private") | ("published", "false" | "no") => true,
        ("access", _) => {
            key.starts_with('a') && (value.trim().is_empty() || value.trim().starts_with('{'))
        }
        _ => false,
    }
}
