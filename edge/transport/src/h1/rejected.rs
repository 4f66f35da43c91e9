//! Reads what a record needs from a request head that was rejected.

use http::{HeaderValue, Method, Version, header::HOST, uri::PathAndQuery};

use crate::message::RequestParts;

const PATH_BYTES_MAX: usize = 1024;
const HOST_BYTES_MAX: usize = 261;

/// Returns the method, the path and the host at the front of `text`; `None` if it does not look like a request.
pub(crate) fn rejected_head(text: &[u8]) -> Option<Box<RequestParts>> {
    let mut lines = text
        .split(|byte| *byte == b'\n')
        .map(<[u8]>::trim_ascii_end);
    let mut words = lines.next()?.split(|byte| *byte == b' ');
    let method = words
        .next()
        .filter(|word| word.len() <= super::request::METHOD_BYTES_MAX)?;
    let target = words.next().filter(|word| word.starts_with(b"/"))?;
    let path = target.split(|byte| *byte == b'?').next()?;
    let mut parts = RequestParts {
        method: Method::from_bytes(method).ok()?,
        uri: PathAndQuery::try_from(&path[..path.len().min(PATH_BYTES_MAX)])
            .ok()?
            .into(),
        version: Version::HTTP_11,
        ..RequestParts::default()
    };
    let host = lines.take_while(|line| !line.is_empty()).find_map(|line| {
        let (name, value) = line.split_at_checked("host:".len())?;
        name.eq_ignore_ascii_case(b"host:")
            .then(|| value.trim_ascii_start())
    });
    if let Some(Ok(host)) = host
        .filter(|host| host.len() <= HOST_BYTES_MAX)
        .map(HeaderValue::from_bytes)
    {
        parts.headers.set(HOST, host);
    }
    Some(Box::new(parts))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_method_path_and_host_but_no_query() {
        let head = rejected_head(
            b"PUT /b/./a?api-key=secret HTTP/1.1\r\nbad line\r\nHOST: s3.test\r\n\r\n",
        )
        .unwrap();
        assert_eq!(
            (head.method.as_str(), head.uri.to_string().as_str()),
            ("PUT", "/b/./a")
        );
        assert_eq!(head.headers.find_text(&HOST), Some("s3.test"));
        for noise in [
            &b"\x16\x03\x01\x02\x00"[..],
            b"",
            b"SSH-2.0-OpenSSH_9.2 Debian\r\n",
        ] {
            assert!(rejected_head(noise).is_none());
        }
    }
}
