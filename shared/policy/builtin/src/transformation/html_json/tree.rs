//! Parses an HTML document as browsers do, within limits on its size and depth.

use html5ever::tendril::{StrTendril, TendrilSink as _};
use html5ever::{LocalName, ParseOpts, parse_document};
use scraper::{Html, HtmlTreeSink, Node};

/// Maximum number of nodes of a document.
const NODES_MAX: usize = 500_000;

/// Maximum nesting depth; the parser scans the open elements for each tag.
const DEPTH_MAX: usize = 512;

/// Bytes parsed between depth checks.
const CHUNK_BYTES: usize = 2048;

/// Parses a document; any text is valid HTML.
///
/// # Errors
/// Fails if there are too many nodes or they are nested too deeply.
pub(super) fn parse(text: &str) -> Result<Html, String> {
    let sink = HtmlTreeSink::new(Html::new_document());
    let mut parser = parse_document(sink, ParseOpts::default());
    let mut checked = 0;
    let mut rest = text;
    while !rest.is_empty() {
        let (chunk, tail) = rest.split_at(rest.floor_char_boundary(CHUNK_BYTES));
        parser.process(StrTendril::from(chunk));
        checked = check_limits(&parser.tokenizer.sink.sink.0.borrow(), checked)?;
        rest = tail;
    }
    let mut html = parser.finish();
    check_limits(&html, checked)?;
    detach_template_contents(&mut html);
    lowercase_names(&mut html);
    Ok(html)
}

/// Checks the number of nodes and the depth of all but the first `checked`. Returns the number of nodes.
fn check_limits(html: &Html, checked: usize) -> Result<usize, String> {
    let count = html.tree.nodes().len();
    if count > NODES_MAX {
        return Err(format!("a document of more than {NODES_MAX} nodes"));
    }
    for node in html.tree.nodes().rev().take(count - checked) {
        let ancestors = node.ancestors();
        let mut elements = ancestors.take_while(|ancestor| ancestor.value().is_element());
        if elements.nth(DEPTH_MAX - 1).is_some() {
            return Err(format!("elements more than {DEPTH_MAX} deep"));
        }
    }
    Ok(count)
}

/// The contents of a `template` are not part of the document, but `scraper` stores them as its child.
fn detach_template_contents(html: &mut Html) {
    let contents = html.tree.nodes().filter(|node| node.value().is_fragment());
    let ids: Vec<_> = contents.map(|node| node.id()).collect();
    for id in ids {
        if let Some(mut node) = html.tree.get_mut(id) {
            node.detach();
        }
    }
}

/// Lets type selectors ignore case for SVG elements such as `clipPath`, as they do for HTML elements.
fn lowercase_names(html: &mut Html) {
    for node in html.tree.values_mut() {
        if let Node::Element(element) = node
            && element.name().contains(|c: char| c.is_ascii_uppercase())
        {
            element.name.local = LocalName::from(element.name().to_ascii_lowercase());
        }
    }
}
