//! What a proxy says about the URL that its client has requested. Only the headers of a trusted proxy are true.

use http::{HeaderName, header::FORWARDED};

use super::headers::Headers;

static FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");
static FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");

impl Headers {
    /// Returns whether `X-Forwarded-Proto`, or else `Forwarded`, says that the client has used TLS.
    #[must_use]
    pub fn is_forwarded_secure(&self) -> bool {
        let scheme = self.first_member(&FORWARDED_PROTO);
        // Traefik writes `wss` for WebSocket.
        scheme
            .or_else(|| self.forwarded_parameter("proto"))
            .is_some_and(|scheme| {
                scheme.eq_ignore_ascii_case("https") || scheme.eq_ignore_ascii_case("wss")
            })
    }

    /// Returns the host in `X-Forwarded-Host`, or else in `Forwarded`.
    #[must_use]
    pub fn forwarded_host(&self) -> Option<&str> {
        let host = self.first_member(&FORWARDED_HOST);
        host.or_else(|| self.forwarded_parameter("host"))
    }

    /// Returns a parameter of the first element of `Forwarded`, which describes the client's connection (RFC 7239 §4).
    #[must_use]
    pub fn forwarded_parameter(&self, wanted: &str) -> Option<&str> {
        self.first_member(&FORWARDED)?.split(';').find_map(|pair| {
            let (name, value) = pair.split_once('=')?;
            let is_wanted = name.trim().eq_ignore_ascii_case(wanted);
            is_wanted.then(|| value.trim().trim_matches('"'))
        })
    }

    fn first_member(&self, name: &HeaderName) -> Option<&str> {
        self.find_text(name)?.split(',').next().map(str::trim)
    }
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    fn headers(fields: &[(&'static str, &'static str)]) -> Headers {
        let mut headers = Headers::default();
        for (name, value) in fields {
            headers.append(*name, HeaderValue::from_static(value));
        }
        headers
    }

    #[test]
    fn the_first_element_describes_the_client() {
        let standard = headers(&[(
            "forwarded",
            r#"for="[::1]"; Proto=https;host="shop.test:8443", proto=http;host=inner"#,
        )]);
        assert!(standard.is_forwarded_secure());
        assert_eq!(standard.forwarded_host(), Some("shop.test:8443"));

        let later = headers(&[("forwarded", "for=192.0.2.1, proto=https;host=inner")]);
        assert!(!later.is_forwarded_secure());
        assert_eq!(later.forwarded_host(), None);
    }

    /// A proxy that writes these passes on the `Forwarded` of its client.
    #[test]
    fn the_x_forwarded_headers_take_precedence() {
        let both = headers(&[
            ("forwarded", "proto=https;host=other.test"),
            ("x-forwarded-proto", "http"),
            ("x-forwarded-host", "shop.test, inner"),
        ]);
        assert!(!both.is_forwarded_secure());
        assert_eq!(both.forwarded_host(), Some("shop.test"));
    }
}
