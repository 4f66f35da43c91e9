//! The parts of `results.md`: one per subject, with its title as a heading.

const HEADING: &str = "\n## ";

/// Replaces the section with this title, or appends it.
#[must_use]
pub fn with_section(page: &str, title: &str, body: &str) -> String {
    let new = format!("{title}\n\n{}\n", body.trim_end());
    let mut parts: Vec<&str> = page.split(HEADING).collect();
    let existing = parts
        .iter()
        .skip(1)
        .position(|part| part.lines().next() == Some(title));
    match existing {
        Some(position) => parts[position + 1] = &new,
        None => parts.push(&new),
    }
    parts.join(HEADING)
}
