//! Reads responses as raw bytes.

use tidegate_testkit::HANG_TIMEOUT;
use tokio::io::{AsyncRead, AsyncReadExt};

/// Reads until the end; a reset counts as the end.
pub(crate) async fn read_all(stream: &mut (impl AsyncRead + Unpin)) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut piece = [0u8; 4096];
    loop {
        let read = tokio::time::timeout(HANG_TIMEOUT, stream.read(&mut piece)).await;
        match read.expect("the connection ends in time") {
            Ok(0) | Err(_) => return bytes,
            Ok(length) => bytes.extend_from_slice(&piece[..length]),
        }
    }
}

/// Reads one head, in lower-case field names as the server writes them.
pub(crate) async fn read_head(stream: &mut (impl AsyncRead + Unpin)) -> String {
    let mut bytes = Vec::new();
    while !bytes.ends_with(b"\r\n\r\n") {
        let byte = tokio::time::timeout(HANG_TIMEOUT, stream.read_u8()).await;
        bytes.push(byte.expect("a head in time").expect("a whole head"));
    }
    String::from_utf8(bytes).unwrap()
}

/// Reads one response: its head, and its body as it came, chunks and all.
pub(crate) async fn read_response(stream: &mut (impl AsyncRead + Unpin)) -> (String, Vec<u8>) {
    let head = read_head(stream).await;
    let mut body = Vec::new();
    if let Some((_, rest)) = head.split_once("content-length: ") {
        let length = rest.split("\r\n").next().unwrap().parse::<usize>().unwrap();
        body.resize(length, 0);
        stream.read_exact(&mut body).await.unwrap();
    } else if head.contains("transfer-encoding: chunked") {
        let last_chunk = |body: &[u8]| body.windows(3).position(|bytes| bytes == b"0\r\n");
        while !(body.ends_with(b"\r\n\r\n") && last_chunk(&body).is_some()) {
            body.push(stream.read_u8().await.unwrap());
        }
    }
    (head, body)
}
