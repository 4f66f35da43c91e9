//! The links in AsciiDoc, which the browser converts.

use crate::markdown::Resolve;

/// Each macro, and what it becomes once its target is a URL.
const MACROS: [(&str, &str); 4] = [
    ("image::", "image::"),
    ("image:", "image:"),
    ("link:", "link:"),
    ("xref:", "link:"),
];

/// Returns `source` with the targets of its macros replaced, where `resolve` knows them.
pub(crate) fn with_links(source: &str, resolve: Resolve<'_>) -> String {
    let rewrite = |piece: &str| {
        let before = piece.strip_suffix('[')?;
        let starts = MACROS
            .iter()
            .filter_map(|(name, replacement)| Some((before.rfind(name)?, *name, *replacement)));
        let (at, name, replacement) = starts.max_by_key(|(at, name, _)| (*at, name.len()))?;
        Some(format!(
            "{}{replacement}{}[",
            &before[..at],
            resolve(&before[at + name.len()..])?
        ))
    };
    let pieces = source.split_inclusive(['[', '\n']);
    pieces
        .map(|piece| rewrite(piece).unwrap_or_else(|| piece.to_owned()))
        .collect()
}
