//! Splits arbitrary text into front matter and Markdown, and renders it. Nothing may panic, and no text is lost.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tidegate_model::page::PageType;
use tidegate_pages::{front_matter, misplaced_setting, references};

fuzz_target!(|text: &str| {
    if let Some((yaml, body)) = front_matter(text) {
        assert!(text.contains(yaml) && text.ends_with(body));
        let _ = tidegate_model::document::parse_value("", yaml.as_bytes());
    }
    let _ = misplaced_setting(text);
    let _ = references(PageType::Markdown, text);
});
