//! The rules of well-formed XML that the tokeniser does not check.

use quick_xml::events::Event;

use crate::support::xml_name::is_name;

/// Checks the events of one document, in order.
#[derive(Debug, Default)]
pub(super) struct Syntax {
    has_begun: bool,
    /// XML 1.1 allows references to control characters.
    is_version_1_1: bool,
}

impl Syntax {
    /// Returns whether an event is well-formed, apart from its attributes.
    pub(super) fn allows(&mut self, event: &Event<'_>) -> bool {
        let is_first = !std::mem::replace(&mut self.has_begun, true);
        match event {
            Event::Start(start) | Event::Empty(start) => is_name(start.name().0),
            Event::Text(text) => !text.contains("]]>"),
            Event::Comment(text) => !text.contains("--") && !text.ends_with('-'),
            Event::GeneralRef(name) => self.is_reference(name),
            Event::PI(instruction) => is_name(instruction.target()),
            Event::Decl(declaration) => {
                let version = declaration.version().unwrap_or_default();
                self.is_version_1_1 = version == "1.1";
                is_first && version.starts_with("1.")
            }
            Event::End(_) | Event::CData(_) | Event::DocType(_) | Event::Eof => true,
        }
    }

    pub(super) fn allows_attribute(&self, name: &str, value: &str) -> bool {
        let mut references = value.split('&').skip(1).map(|rest| rest.split_once(';'));
        is_name(name)
            && !value.contains('<')
            && references.all(|found| found.is_some_and(|(name, _)| self.is_reference(name)))
    }

    fn is_reference(&self, name: &str) -> bool {
        let Some(number) = name.strip_prefix('#') else {
            return is_name(name);
        };
        referenced_character(number).is_some_and(|character| {
            is_character(character) || (self.is_version_1_1 && ('\u{1}'..' ').contains(&character))
        })
    }
}

/// Resolves what stands between `&#` and `;`.
pub(super) fn referenced_character(number: &str) -> Option<char> {
    let code = match number.strip_prefix('x') {
        Some(digits) => u32::from_str_radix(digits, 16),
        None => number.parse(),
    };
    code.ok().and_then(char::from_u32)
}

/// `Char` of XML 1.0 §2.2.
pub(super) fn is_character(character: char) -> bool {
    matches!(character, '\t' | '\n' | '\r' | ' '..='\u{FFFD}' | '\u{10000}'..=char::MAX)
}
