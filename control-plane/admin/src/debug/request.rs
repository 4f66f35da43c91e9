//! What a request must look like before an edge sees it.

use http::{HeaderName, HeaderValue, Method, Uri};
use tidegate_proto::report::v1::HttpRequest;

use crate::Fault;

/// Longest path and query, in bytes.
const TARGET_BYTES_MAX: usize = 8 * 1024;
/// Most header fields, and their bytes together.
const HEADERS_MAX: usize = 100;
const HEADER_BYTES_MAX: usize = 64 * 1024;
/// Longest body.
const BODY_BYTES_MAX: usize = 1024 * 1024;

/// Gives the request back if a client could send it, within bounds.
pub(super) fn checked(request: HttpRequest) -> Result<HttpRequest, Fault> {
    let wrong = |field: &str, expected: &str| Err(Fault::field(field, expected));
    let method = Method::from_bytes(request.method.as_bytes());
    if !method.is_ok_and(|method| method != Method::CONNECT) {
        return wrong("request.method", "an HTTP method other than CONNECT");
    }
    let target = &request.target;
    let is_origin = target.starts_with('/') && target.parse::<Uri>().is_ok();
    if !is_origin || target.len() > TARGET_BYTES_MAX {
        return wrong(
            "request.target",
            "path and query, beginning with / and at most 8 KiB",
        );
    }
    let bytes = request.headers.iter();
    let bytes: usize = bytes
        .map(|field| field.name.len() + field.value.len())
        .sum();
    if request.headers.len() > HEADERS_MAX || bytes > HEADER_BYTES_MAX {
        return wrong("request.headers", "at most 100 fields and 64 KiB");
    }
    for (index, field) in request.headers.iter().enumerate() {
        let is_fine = HeaderName::from_bytes(field.name.as_bytes()).is_ok()
            && HeaderValue::from_str(&field.value).is_ok();
        if !is_fine {
            return wrong(
                &format!("request.headers[{index}]"),
                "a header name, and a value of one line",
            );
        }
    }
    if request.body.len() > BODY_BYTES_MAX {
        return wrong("request.body", "at most 1 MiB");
    }
    Ok(request)
}

#[cfg(test)]
mod tests {
    use tidegate_proto::report::v1::HeaderField;

    use super::*;

    fn request(method: &str, target: &str, header: (&str, &str)) -> HttpRequest {
        HttpRequest {
            method: method.to_owned(),
            target: target.to_owned(),
            headers: vec![HeaderField {
                name: header.0.to_owned(),
                value: header.1.to_owned(),
            }],
            body: vec![1; 10].into(),
        }
    }

    #[test]
    fn requests_that_no_client_could_send_are_refused_with_the_field() {
        let fine = request("POST", "/a?b=c", ("Host", "a"));
        assert_eq!(checked(fine.clone()).unwrap(), fine);
        let large = HttpRequest {
            body: vec![0; BODY_BYTES_MAX + 1].into(),
            ..fine.clone()
        };
        for (wrong, field) in [
            (request("", "/a", ("a", "b")), "request.method"),
            (request("CONNECT", "/a", ("a", "b")), "request.method"),
            (request("GET", "a", ("a", "b")), "request.target"),
            (request("GET", "http://a/b", ("a", "b")), "request.target"),
            (request("GET", "/a b", ("a", "b")), "request.target"),
            (request("GET", "/a", ("a b", "b")), "request.headers[0]"),
            (request("GET", "/a", ("a", "b\r\nc")), "request.headers[0]"),
            (large, "request.body"),
        ] {
            let Err(Fault::Invalid(violations)) = checked(wrong) else {
                panic!("{field} was not refused");
            };
            assert_eq!(violations[0].path, field);
        }
    }
}
