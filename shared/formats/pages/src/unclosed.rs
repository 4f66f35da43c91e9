//! Bounds how much HTML grows when it is parsed: a formatting element that is not closed is copied into each later block.

/// Maximum size of all copies, in bytes.
const COPIES_BYTES_MAX: usize = 20 << 20;
/// What an element takes beside its tag.
const ELEMENT_BYTES: usize = 64;
const FORMATTING: [&str; 14] = [
    "a", "b", "big", "code", "em", "font", "i", "nobr", "s", "small", "strike", "strong", "tt", "u",
];
/// Elements without content, which close no others.
const VOID: [&str; 2] = ["br", "img"];

/// Returns whether the copies stay within their limit. Where it cannot tell how a tag is parsed, it assumes the worst.
pub(crate) fn has_few_copies(html: &str) -> bool {
    let (mut open, mut unclosed, mut copies) = (Vec::<(&str, usize)>::new(), 0_usize, 0_usize);
    for piece in html.split('<').skip(1) {
        copies = copies.saturating_add(unclosed);
        let (is_end, tag) = piece
            .strip_prefix('/')
            .map_or((false, piece), |tag| (true, tag));
        let (name, rest) = tag.split_at(
            tag.find(|char| is_space(char) || "/>".contains(char))
                .unwrap_or(tag.len()),
        );
        let is_among = |names: &[&str]| names.iter().any(|known| known.eq_ignore_ascii_case(name));
        let closes_last = open
            .last()
            .is_some_and(|(last, _)| last.eq_ignore_ascii_case(name));
        match (is_end, after_attributes(rest)) {
            (false, Some(text)) if is_among(&FORMATTING) => {
                open.push((name, piece.len() - text.len() + ELEMENT_BYTES));
            }
            (true, Some(_)) if closes_last => open.truncate(open.len() - 1),
            (false, Some(_)) if is_among(&VOID) => {}
            _ => {
                let own = if !is_end && is_among(&FORMATTING) {
                    html.len()
                } else {
                    0
                };
                let others: usize = open.drain(..).map(|(_, bytes)| bytes).sum();
                unclosed = unclosed.saturating_add(own + others);
            }
        }
    }
    copies <= COPIES_BYTES_MAX
}

/// Returns the text after a tag's `>`, if its attributes are well formed.
fn after_attributes(mut rest: &str) -> Option<&str> {
    let is_plain = |char: char| !is_space(char) && !"\"'=>".contains(char);
    loop {
        rest = rest.trim_start_matches(is_space);
        if let Some(text) = rest.strip_prefix('>') {
            return Some(text);
        }
        rest = rest
            .strip_prefix(|char| is_plain(char) && char != '/')
            .or_else(|| rest.strip_prefix('/').filter(|end| end.starts_with('>')))?;
        rest = rest.trim_start_matches(|char| is_plain(char) && char != '/');
        if let Some(value) = rest.strip_prefix('=') {
            rest = match value.chars().next()? {
                quote @ ('"' | '\'') => value[1..].split_once(quote)?.1,
                _ => value.strip_prefix(is_plain)?.trim_start_matches(is_plain),
            };
        }
    }
}

fn is_space(char: char) -> bool {
    char.is_ascii_whitespace()
}
