//! Documents in a legacy encoding, which XML may declare.

use encoding_rs::Encoding;

/// Bytes of a document in which its declaration must end.
const DECLARATION_BYTES_MAX: usize = 256;

/// Decodes a document that is not UTF-8, if it is valid in the encoding that it declares.
pub(crate) fn from_declared_encoding(content: &[u8]) -> Option<String> {
    let head = String::from_utf8_lossy(&content[..content.len().min(DECLARATION_BYTES_MAX)]);
    let (declaration, _) = head.strip_prefix("<?xml")?.split_once("?>")?;
    let (_, rest) = declaration.split_once("encoding")?;
    let label = rest.split(['"', '\'']).nth(1)?;
    // Editors convert a file without changing its declaration.
    let encoding = Encoding::for_label(label.as_bytes())
        .filter(|one| one.is_ascii_compatible() && std::str::from_utf8(content).is_err())?;
    let text = encoding.decode_without_bom_handling_and_without_replacement(content)?;
    Some(text.into_owned())
}
