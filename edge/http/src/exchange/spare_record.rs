//! Lets an access-log record reuse the memory of the worker's previous one.
//!
//! A record has over a dozen texts, and new memory for each is rarely in the CPU cache.

use std::{cell::Cell, mem, sync::Arc};

use tidegate_edge_core::access_log::AccessRecord;

/// A text that grew beyond this is not used again.
const TEXT_BYTES_MAX: usize = 256;

thread_local! {
    static SPARE: Cell<Option<Box<AccessRecord>>> = const { Cell::new(None) };
}

/// Keeps a record that is no longer needed, unless it holds logged headers or bodies.
pub(super) fn recycle(record: Box<AccessRecord>) {
    if record.log.is_none() {
        SPARE.set(Some(record));
    }
}

/// Returns a record that may be that of another request. The caller must replace it as a whole.
pub(super) fn take() -> Box<AccessRecord> {
    SPARE.take().unwrap_or_default()
}

/// Returns an empty text with the memory of `old`.
pub(super) fn emptied(old: &mut String) -> String {
    if old.capacity() > TEXT_BYTES_MAX {
        return String::new();
    }
    old.clear();
    mem::take(old)
}

/// Returns a copy of `text` in the memory of `old`.
pub(super) fn copied(old: &mut String, text: &str) -> String {
    emptied(old) + text
}

/// Returns `old` if it equals `text`, or else a copy of `text`.
pub(super) fn shared(old: Option<Arc<str>>, text: &str) -> Arc<str> {
    old.filter(|old| **old == *text)
        .unwrap_or_else(|| Arc::from(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_of_an_old_text_remains() {
        assert_eq!(copied(&mut "/orders/17".to_owned(), "/a"), "/a");
        for old in [None, Some("gold"), Some("free")] {
            assert_eq!(&*shared(old.map(Arc::from), "free"), "free");
        }
    }

    #[test]
    fn long_texts_and_logged_messages_are_released() {
        assert_eq!(emptied(&mut "x".repeat(TEXT_BYTES_MAX + 1)).capacity(), 0);
        recycle(Box::new(AccessRecord {
            log: Some(Box::default()),
            ..AccessRecord::default()
        }));
        assert!(take().log.is_none());
    }
}
