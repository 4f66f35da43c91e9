//! Parses a request file: a raw HTTP/1.1 request, `curl -v` output, or the first request of an
//! editor's `.http` file.

use tidegate_model::text;
use tidegate_proto::report::v1::{HeaderField, HttpRequest};

/// Parses a request.
///
/// # Errors
/// Returns a description of the error, with its line number.
pub(crate) fn parse(content: &[u8]) -> Result<HttpRequest, String> {
    // The body may be binary, and keeps its line endings.
    let content = text::to_utf8(content).map_err(|error| error.to_string())?;
    let (head, body) = split(&content);
    let head = text::decode(head).map_err(|error| error.to_string())?;
    let lines = head
        .lines()
        .enumerate()
        .map(|(index, line)| (index + 1, line));
    // Tools such as `curl -v` prefix request lines with `>`.
    let is_curl_output = lines.clone().any(|(_, line)| line.starts_with("> "));
    let mut lines = lines
        .filter_map(|(number, line)| match line.strip_prefix('>') {
            Some(sent) if is_curl_output => Some((number, sent.trim_start())),
            _ => (!is_curl_output).then_some((number, line)),
        })
        .skip_while(|(_, line)| is_blank_or_comment(line));
    let (number, line) = lines.next().ok_or("the file has no request line")?;
    let (mut request, host) = request_line(line).map_err(|reason| at(number, &reason))?;
    for (number, line) in lines.take_while(|(_, line)| !line.trim().is_empty()) {
        let field = line.split_once(':');
        let (name, value) = field.ok_or_else(|| at(number, "expected NAME: VALUE"))?;
        request.headers.push(HeaderField {
            name: name.to_owned(),
            value: value.trim().to_owned(),
        });
    }
    if let (Some(value), None) = (host, header(&request, "host")) {
        let name = "Host".to_owned();
        request.headers.insert(0, HeaderField { name, value });
    }
    if header(&request, "transfer-encoding").is_some() {
        return Err("write the body as it is, without Transfer-Encoding".to_owned());
    }
    request.body = body_of(&request, if is_curl_output { b"" } else { body })?.into();
    Ok(request)
}

fn at(line: usize, reason: &str) -> String {
    format!("line {line}: {reason}")
}

/// Splits at the first empty line after the request line.
fn split(content: &[u8]) -> (&[u8], &[u8]) {
    let mut end = 0;
    let mut has_started = false;
    for line in content.split_inclusive(|byte| *byte == b'\n') {
        end += line.len();
        let text = line.trim_ascii();
        if text.is_empty() && has_started {
            return content.split_at(end);
        }
        has_started |= !std::str::from_utf8(text).is_ok_and(is_blank_or_comment);
    }
    (content, b"")
}

/// Returns whether a line is blank or a comment.
fn is_blank_or_comment(line: &str) -> bool {
    let line = line.trim();
    line.is_empty() || line.starts_with('#') || line.starts_with("//")
}

/// Method and target; the host if the target is a whole URL.
fn request_line(line: &str) -> Result<(HttpRequest, Option<String>), String> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let (method, target) = match words.as_slice() {
        [target] if target.contains('/') => ("GET", *target),
        [method, target] => (*method, *target),
        [method, target, version] if version.starts_with("HTTP/") => (*method, *target),
        _ => return Err("expected METHOD PATH HTTP/1.1".to_owned()),
    };
    let url = ["http://", "https://"]
        .iter()
        .find_map(|scheme| target.strip_prefix(scheme));
    let (host, target) = match url {
        None => (None, target.to_owned()),
        Some(url) => {
            let end = url.find(['/', '?']).unwrap_or(url.len());
            let (host, rest) = url.split_at(end);
            let slash = if rest.starts_with('/') { "" } else { "/" };
            (Some(host.to_owned()), format!("{slash}{rest}"))
        }
    };
    let request = HttpRequest {
        method: method.to_owned(),
        target,
        ..HttpRequest::default()
    };
    Ok((request, host))
}

fn header<'r>(request: &'r HttpRequest, name: &str) -> Option<&'r str> {
    let mut fields = request.headers.iter();
    let found = fields.find(|field| field.name.eq_ignore_ascii_case(name));
    found.map(|field| field.value.as_str())
}

/// Returns `Content-Length` bytes. Without that header the body runs to the next request in the
/// file, minus the final line ending.
fn body_of(request: &HttpRequest, rest: &[u8]) -> Result<Vec<u8>, String> {
    let body = match header(request, "content-length") {
        Some(length) => {
            let length: usize = length
                .parse()
                .map_err(|_not_a_number| "Content-Length is not a number".to_owned())?;
            let short = || {
                let available = rest.len();
                format!("Content-Length is {length}, but the body has {available} bytes")
            };
            rest.get(..length).ok_or_else(short)?
        }
        None => {
            let mut end = 0;
            for line in rest.split_inclusive(|byte| *byte == b'\n') {
                if line.starts_with(b"###") {
                    break;
                }
                end += line.len();
            }
            let body = rest.get(..end).unwrap_or(rest);
            let body = body.trim_suffix(b"\n");
            body.trim_suffix(b"\r")
        }
    };
    Ok(body.to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_may_have_a_byte_order_mark_or_be_utf16() {
        let plain = "POST /a\r\nHost: b\r\n\r\né\r\nc";
        let marked = format!("\u{feff}{plain}");
        let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for content in [marked.as_bytes(), &utf16] {
            assert_eq!(parse(content).unwrap(), parse(plain.as_bytes()).unwrap());
        }
    }

    fn parsed(text: &str) -> (String, Vec<String>, String) {
        let request = parse(text.as_bytes()).unwrap();
        let headers = request.headers.iter();
        (
            format!("{} {}", request.method, request.target),
            headers
                .map(|field| format!("{}: {}", field.name, field.value))
                .collect(),
            String::from_utf8(request.body.to_vec()).unwrap(),
        )
    }

    #[test]
    fn parses_raw_curl_and_editor_formats() {
        let host = || vec!["Host: a".to_owned()];
        for (text, line, headers, body) in [
            (
                "GET /x?y=1 HTTP/1.1\r\nHost: a\r\n\r\n",
                "GET /x?y=1",
                host(),
                "",
            ),
            ("/x", "GET /x", vec![], ""),
            (
                "* Connected to a\n> PUT /x HTTP/1.1\n> Host: a\n> \n< HTTP/1.1 200 OK\n< B: c\n",
                "PUT /x",
                host(),
                "",
            ),
            (
                "### a remark\n\n# another\nPOST http://a/x\n\n{\n\n}\n\n### next\nGET /y\n",
                "POST /x",
                host(),
                "{\n\n}\n",
            ),
            ("GET https://a?b=c", "GET /?b=c", host(), ""),
            ("POST /x\nHost: a\n\nbody\r\n", "POST /x", host(), "body"),
            (
                "POST /x\nContent-Length: 4\n\n###\n\n",
                "POST /x",
                vec!["Content-Length: 4".to_owned()],
                "###\n",
            ),
        ] {
            let expected = (line.to_owned(), headers, body.to_owned());
            assert_eq!(parsed(text), expected, "{text:?}");
        }
    }

    #[test]
    fn errors_include_line_number() {
        for (text, reason) in [
            ("", "the file has no request line"),
            ("# only a remark\n", "the file has no request line"),
            ("hello", "line 1: expected METHOD PATH HTTP/1.1"),
            (
                "\nGET /x HTTP/1.1\nnonsense\n",
                "line 3: expected NAME: VALUE",
            ),
            (
                "POST /x\nContent-Length: 9\n\nshort",
                "Content-Length is 9, but the body has 5 bytes",
            ),
            (
                "POST /x\nTransfer-Encoding: chunked\n\n0\n\n",
                "write the body as it is, without Transfer-Encoding",
            ),
        ] {
            assert_eq!(parse(text.as_bytes()).unwrap_err(), reason, "{text:?}");
        }
    }
}
