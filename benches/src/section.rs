//! The parts of `results.md`: one per subject, with its title as a heading.

const HEADING: &str = "\n## ";

/// The page with a section in the place of the one that has its title, or at the end.
#[must_use]
pub fn with_section(page: &str, title: &str, body: &str) -> String {
    let new = format!("{title}\n\n{}\n", body.trim_end());
    let mut parts: Vec<&str> = page.split(HEADING).collect();
    let known = parts
        .iter()
        .skip(1)
        .position(|part| part.lines().next() == Some(title));
    match known {
        Some(position) => parts[position + 1] = &new,
        None => parts.push(&new),
    }
    parts.join(HEADING)
}
