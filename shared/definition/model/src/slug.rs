//! Converts names to DNS-label slugs.

/// Maximum length of a Kubernetes object name that is also a DNS label.
const CHARACTERS_MAX: usize = 63;

/// Keeps ASCII letters and digits in lower case, and replaces each run of other characters with a
/// dash. Never empty.
#[must_use]
pub fn slug(text: &str) -> String {
    let mut slug = String::new();
    for character in text.chars().flat_map(char::to_lowercase) {
        if character.is_ascii_alphanumeric() {
            slug.push(character);
        } else if !slug.is_empty() && !slug.ends_with('-') {
            slug.push('-');
        }
    }
    let end = slug.len().min(CHARACTERS_MAX);
    let slug = slug.get(..end).unwrap_or_default().trim_end_matches('-');
    if slug.is_empty() {
        "entry".to_owned()
    } else {
        slug.to_owned()
    }
}
