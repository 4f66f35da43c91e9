//! The visible text of an element.

use scraper::{ElementRef, Node};

/// Block elements, whose text is separated from adjacent text by a space.
pub(super) const BLOCKS: [&str; 45] = [
    "address",
    "article",
    "aside",
    "blockquote",
    "body",
    "br",
    "caption",
    "dd",
    "details",
    "div",
    "dl",
    "dt",
    "fieldset",
    "figcaption",
    "figure",
    "footer",
    "form",
    "h1",
    "h2",
    "h3",
    "h4",
    "h5",
    "h6",
    "head",
    "header",
    "hr",
    "html",
    "legend",
    "li",
    "main",
    "nav",
    "ol",
    "option",
    "p",
    "pre",
    "section",
    "summary",
    "table",
    "tbody",
    "td",
    "tfoot",
    "th",
    "thead",
    "tr",
    "ul",
];

/// Elements whose content is not visible text.
const HIDDEN: [&str; 3] = ["script", "style", "template"];

/// Maximum number of nodes and bytes visited in total. Nested elements share text, so the same text
/// may be visited many times.
pub(super) const WORK_MAX: usize = 16 * 1024 * 1024;

/// Returns the text of an element and its descendants, with whitespace collapsed.
pub(super) fn text_of(element: ElementRef<'_>, work_left: &mut usize) -> Result<String, String> {
    let mut text = String::new();
    let mut pending = vec![(*element, false)];
    while let Some((node, is_exit)) = pending.pop() {
        let work = match node.value() {
            Node::Text(part) => part.len(),
            _ => 1,
        };
        *work_left = work_left.checked_sub(work).ok_or("too much text")?;
        match node.value() {
            Node::Text(part) => append(&mut text, part),
            Node::Element(element) => {
                if BLOCKS.binary_search(&element.name()).is_ok() && !text.ends_with(' ') {
                    text.push(' ');
                }
                if !is_exit && !HIDDEN.contains(&element.name()) {
                    pending.push((node, true));
                    pending.extend(node.children().rev().map(|child| (child, false)));
                }
            }
            _ => {}
        }
    }
    Ok(text.trim().to_owned())
}

fn append(text: &mut String, part: &str) {
    for character in part.chars() {
        if !character.is_ascii_whitespace() {
            text.push(character);
        } else if !text.ends_with(' ') {
            text.push(' ');
        }
    }
}
