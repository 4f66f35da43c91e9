//! The wire format of server-sent events. No text of a message can begin a field or end an event.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use tidegate_model::api::SseOptions;
use tidegate_policy::{Failure, Message};

use super::page::error_item;
use crate::{endpoint::metadata, headers};

pub(super) const HEARTBEAT: &str = ":\n\n";
pub(super) const GO_AWAY: &str = "event: goaway\ndata: reconnect\n\n";

/// Writes each line of `text` after `prefix`. A line ends with CR, LF or both.
pub(super) fn write_lines(out: &mut String, prefix: &str, mut text: &str) {
    while let Some(end) = memchr::memchr2(b'\r', b'\n', text.as_bytes()) {
        out.extend([prefix, &text[..end], "\n"]);
        text = text[end..].strip_prefix("\r\n").unwrap_or(&text[end + 1..]);
    }
    out.extend([prefix, text, "\n"]);
}

pub(super) fn write_id(out: &mut String, id: &str) {
    out.push_str("id: ");
    out.extend(id.split(['\r', '\n', '\0']));
    out.push('\n');
}

pub(super) fn write_message(out: &mut String, message: &Message, options: SseOptions) {
    if let Some(id) = &message.id {
        write_id(out, id);
    }
    match std::str::from_utf8(message.payload()) {
        // A browser cannot read comments, and a tombstone means nothing without its key.
        _ if message.content.bytes().is_none() => {
            let key = metadata(message, "key-base64")
                .or_else(|| metadata(message, "key"))
                .filter(|_| options.shows_metadata);
            out.push_str("event: tombstone\n");
            write_lines(
                out,
                "data: ",
                &key.and_then(|key| key.to_text()).unwrap_or_default(),
            );
        }
        Ok(text) => {
            out.push_str("event: message\n");
            write_lines(out, "data: ", text);
        }
        // The stream is UTF-8, and a client would replace other bytes without notice.
        Err(_) => out.extend([
            "event: binary\ndata: ",
            &STANDARD.encode(message.payload()),
            "\n",
        ]),
    }
    let mut comment = |name: &str, value: &str| write_lines(out, ":", &format!("{name}: {value}"));
    if options.shows_metadata {
        comment("sourceTimestamp", &message.source_timestamp_ms.to_string());
        for (name, value) in &message.metadata {
            comment(name, &value.to_text().unwrap_or_default());
        }
    }
    if options.shows_headers {
        headers::texts(message, |character| !matches!(character, '\r' | '\n'))
            .for_each(|(name, value)| comment(&name, &value));
    }
    out.push('\n');
}

/// The event has no `id`, which would replace the position that the client resumes from.
pub(super) fn write_failure(out: &mut String, failure: &Failure) {
    out.extend([
        "event: error\ndata: ",
        &error_item(failure).to_string(),
        "\n\n",
    ]);
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const OPTIONS: SseOptions = SseOptions {
        heartbeat_ms: 5000,
        shows_headers: true,
        shows_metadata: false,
    };

    fn event(id: &str, content: &[u8], header: &str) -> String {
        let mut message = Message::default();
        message.id = Some(id.into());
        message.content.set(content.to_vec().into());
        message.headers.append(header, header.to_owned());
        let mut out = String::new();
        write_message(&mut out, &message, OPTIONS);
        out
    }

    #[test]
    fn writes_text_by_lines_and_other_bytes_in_base64() {
        assert_eq!(
            event("7", b"a\r\nb\rc\n", "h"),
            "id: 7\nevent: message\ndata: a\ndata: b\ndata: c\ndata: \n:h: h\n\n"
        );
        assert_eq!(
            event("7", b"\xff", "h"),
            "id: 7\nevent: binary\ndata: /w==\n:h: h\n\n"
        );
    }

    proptest! {
        #[test]
        fn no_text_injects_a_field(text in "(\r|\n|\0|id: 1|event: x|retry: 1|data|:| |é){0,12}") {
            let event = event(&text, text.as_bytes(), &text);
            let lines: Vec<_> = event.strip_suffix("\n\n").unwrap().split('\n').collect();
            prop_assert!(!event.contains('\r') && lines[0].starts_with("id: ") && lines[1] == "event: message");
            let data = lines[2..].iter().filter(|line| !line.starts_with(':')).map(|line| line.strip_prefix("data: ").unwrap());
            prop_assert_eq!(data.collect::<Vec<_>>().join("\n"), text.replace("\r\n", "\n").replace('\r', "\n"));
        }
    }
}
