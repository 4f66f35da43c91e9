//! JSON pointers.

use percent_encoding::percent_decode_str;

pub(crate) fn unescape(segment: &str) -> String {
    segment.replace("~1", "/").replace("~0", "~")
}

/// Returns the segments of a pointer such as `/a/b`.
pub(crate) fn split(pointer: &str) -> Vec<String> {
    pointer.split('/').skip(1).map(unescape).collect()
}

/// Returns the segments of the part of a URI after its `#`, if that is a pointer.
pub(crate) fn from_fragment(fragment: &str) -> Option<Vec<String>> {
    let segments = fragment
        .split('/')
        .skip(1)
        .map(|segment| unescape(&percent_decode_str(segment).decode_utf8_lossy()));
    (fragment.is_empty() || fragment.starts_with('/')).then(|| segments.collect())
}

/// Returns a pointer with a leading `#`.
pub(crate) fn to_fragment(path: &[String]) -> String {
    let escaped = path
        .iter()
        .map(|segment| segment.replace('~', "~0").replace('/', "~1"));
    escaped.fold("#".to_owned(), |pointer, segment| pointer + "/" + &segment)
}
