//! When an HTTP/1 connection must not carry another request, although both sides keep it open.

use http::header;
use tidegate_policy::Headers;

/// Whether a request has credentials that a server remembers for the connection. Its next request would run as that user.
#[inline]
pub(super) fn logs_in_connection(request: &Headers) -> bool {
    request.find_all(&header::AUTHORIZATION).any(|value| {
        let scheme = value
            .split(u8::is_ascii_whitespace)
            .next()
            .unwrap_or_default();
        [&b"negotiate"[..], b"ntlm", b"kerberos", b"nego2"]
            .iter()
            .any(|known| scheme.eq_ignore_ascii_case(known))
    })
}

/// Whether a server may close the connection after a response with these headers. A TLS handshake costs too much to assume this of
/// every server.
pub(super) fn may_close_unannounced(headers: &Headers, has_tls: bool) -> bool {
    is_event_stream(headers)
        && (!has_tls || headers.find_text(&header::SERVER) == Some("llama.cpp"))
}

fn is_event_stream(headers: &Headers) -> bool {
    let content_type = headers.find_text(&header::CONTENT_TYPE);
    let media_type = content_type.and_then(|text| text.split(';').next());
    media_type.is_some_and(|text| text.trim().eq_ignore_ascii_case("text/event-stream"))
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    #[test]
    fn over_tls_only_a_stream_of_llama_cpp_ends_its_connection() {
        for (server, media_type, expected) in [
            ("llama.cpp", "text/event-stream", [true, true]),
            ("llama.cpp", "application/json", [false, false]),
            ("cloudflare", "text/event-stream", [true, false]),
        ] {
            let mut headers = Headers::default();
            headers.set(header::SERVER, HeaderValue::from_static(server));
            headers.set(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
            let found = [false, true].map(|has_tls| may_close_unannounced(&headers, has_tls));
            assert_eq!(found, expected, "{server}, {media_type}");
        }
    }
}
