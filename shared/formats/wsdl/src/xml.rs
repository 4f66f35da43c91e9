//! Parses XML within limits, and reads the names in it.

use quick_xml::{Reader, events::Event};
use roxmltree::{Document, Node};

use crate::error::{WsdlError, shortened};

/// Maximum nesting of elements.
pub(crate) const DEPTH_MAX: usize = 100;
/// Maximum number of attributes of an element, with its namespace declarations.
const ATTRIBUTES_MAX: usize = 200;
/// Maximum number of namespace declarations in scope, which each further declaration copies.
const DECLARATIONS_MAX: usize = 200;
/// Maximum length of a name in bytes.
const NAME_BYTES_MAX: usize = 256;

pub(crate) const XSI: &str = "http://www.w3.org/2001/XMLSchema-instance";

/// A namespace, empty for none, and a local name.
pub(crate) type Name<'d> = (&'d str, &'d str);

pub(crate) fn parse(text: &str) -> Result<Document<'_>, WsdlError> {
    check_limits(text)?;
    Document::parse(text).map_err(|error| {
        let position = error.pos();
        let found = error.to_string().replace(&format!(" at {position}"), "");
        match error {
            // These have no position of their own.
            roxmltree::Error::UnclosedRootNode | roxmltree::Error::UnexpectedEndOfStream => {
                WsdlError::at_byte(text, text.len(), found, "well-formed XML")
            }
            _ => WsdlError {
                line: position.row as usize,
                column: position.col as usize,
                found,
                expected: "well-formed XML".to_owned(),
            },
        }
    })
}

/// Rejects what would make the tree parser recurse deeply or work in quadratic time.
fn check_limits(text: &str) -> Result<(), WsdlError> {
    let offset = |position: u64| usize::try_from(position).unwrap_or(usize::MAX);
    let mut reader = Reader::from_str(text);
    // For each open element, the declarations in its scope.
    let mut open: Vec<usize> = Vec::new();
    loop {
        let position = offset(reader.buffer_position());
        let fail =
            |found: &str, expected: &str| WsdlError::at_byte(text, position, found, expected);
        let event = reader.read_event().map_err(|error| {
            let position = offset(reader.error_position());
            WsdlError::at_byte(text, position, error.to_string(), "well-formed XML")
        })?;
        match &event {
            Event::Start(start) | Event::Empty(start) => {
                let mut declarations = open.last().copied().unwrap_or_default();
                for (index, attribute) in start.attributes().with_checks(false).enumerate() {
                    if index >= ATTRIBUTES_MAX {
                        return Err(fail("more attributes", &format!("at most {index}")));
                    }
                    let is_declaration =
                        attribute.is_ok_and(|one| one.key.into_inner().starts_with("xmlns"));
                    declarations += usize::from(is_declaration);
                }
                if declarations > DECLARATIONS_MAX {
                    let expected = format!("at most {DECLARATIONS_MAX}");
                    return Err(fail("more namespace declarations", &expected));
                }
                if open.len() >= DEPTH_MAX {
                    let expected = format!("at most {DEPTH_MAX} levels");
                    return Err(fail("deeper nesting", &expected));
                }
                if matches!(event, Event::Start(_)) {
                    open.push(declarations);
                }
            }
            Event::End(_) => {
                open.pop();
            }
            Event::DocType(_) => {
                let expected = "none: entities are neither expanded nor fetched";
                return Err(fail("a document type declaration", expected));
            }
            Event::Eof => return Ok(()),
            _ => {}
        }
    }
}

pub(crate) fn local<'d>(node: Node<'_, 'd>) -> &'d str {
    node.tag_name().name()
}

pub(crate) fn namespace<'d>(node: Node<'d, 'd>) -> &'d str {
    node.tag_name().namespace().unwrap_or_default()
}

/// Returns the first child element with a local name.
pub(crate) fn child<'d>(node: Node<'d, 'd>, name: &str) -> Option<Node<'d, 'd>> {
    node.children()
        .find(|child| child.is_element() && local(*child) == name)
}

/// Returns the text directly in an element.
pub(crate) fn text_of(node: Node<'_, '_>) -> String {
    let texts = node.children().filter(Node::is_text);
    texts.filter_map(|text| text.text()).collect()
}

/// Returns the attribute `name`, which must be usable as the name of an element.
pub(crate) fn name_of<'d>(node: Node<'d, 'd>) -> Result<&'d str, WsdlError> {
    let name = required(node, "name")?;
    if is_name(name) {
        return Ok(name);
    }
    let expected = format!("an XML name of at most {NAME_BYTES_MAX} bytes");
    let found = format!("the name {:?}", shortened(name));
    Err(WsdlError::at(node, found, &expected))
}

pub(crate) fn required<'d>(node: Node<'d, 'd>, attribute: &str) -> Result<&'d str, WsdlError> {
    node.attribute(attribute).map(str::trim).ok_or_else(|| {
        let found = format!("<{}> without {attribute}", shortened(local(node)));
        WsdlError::at(node, found, "that attribute")
    })
}

/// Resolves a qualified name in the value of an attribute of `node`.
pub(crate) fn resolve<'d>(node: Node<'d, 'd>, written: &'d str) -> Result<Name<'d>, WsdlError> {
    let Some((prefix, name)) = written.trim().split_once(':') else {
        return Ok((node.default_namespace().unwrap_or_default(), written.trim()));
    };
    let uri = match prefix {
        "xml" => Some(roxmltree::NS_XML_URI),
        prefix => node.lookup_namespace_uri(Some(prefix)),
    };
    uri.map(|uri| (uri, name)).ok_or_else(|| {
        let found = format!("the prefix of {:?}", shortened(written));
        WsdlError::at(node, found, "one that is declared with xmlns")
    })
}

/// Whether text is a name without a prefix.
pub(crate) fn is_name(text: &str) -> bool {
    text.len() <= NAME_BYTES_MAX
        && text.starts_with(|first: char| first.is_alphabetic() || first == '_')
        && text
            .chars()
            .all(|next| next.is_alphanumeric() || "_-.".contains(next))
}

/// Appends text, escaped for content and for attributes. Returns the first character that XML does not have.
pub(crate) fn escape(text: &str, xml: &mut String) -> Result<(), char> {
    for character in text.chars() {
        match character {
            '<' => xml.push_str("&lt;"),
            '>' => xml.push_str("&gt;"),
            '&' => xml.push_str("&amp;"),
            '"' => xml.push_str("&quot;"),
            // A parser would normalise these.
            '\t' => xml.push_str("&#9;"),
            '\n' => xml.push_str("&#10;"),
            '\r' => xml.push_str("&#13;"),
            '\0'..='\u{1f}' | '\u{fffe}' | '\u{ffff}' => return Err(character),
            _ => xml.push(character),
        }
    }
    Ok(())
}
