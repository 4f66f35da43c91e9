//! Gives the same requests to our HTTP/1 codec and to hyper. Whatever both accept, they must frame alike.
//!
//! Each byte above 127 stands for a piece of a request, so that the framing headers occur often.

#![no_main]

use std::sync::Mutex;

use bytes::{Bytes, BytesMut};
use http_body_util::{BodyExt as _, Empty};
use hyper::{body::Incoming, server::conn::http1, service::service_fn};
use libfuzzer_sys::fuzz_target;
use tidegate_edge_transport::h1::{ChunkDecoder, Decoded, Framing, HeadLimits, parse_request};

const PIECES: [&str; 16] = [
    "POST / HTTP/1.1\r\nHost: a\r\n",
    "GET / HTTP/1.1\r\nHost: a\r\n",
    "PUT / HTTP/1.0\r\n",
    "Transfer-Encoding:",
    "Content-Length:",
    " chunked",
    " gzip,",
    " identity",
    " 3",
    "\r\n",
    "\r\n\r\n",
    "3\r\nabc\r\n",
    "0\r\n\r\n",
    ";a=\"b\"",
    "Connection: keep-alive\r\n",
    "Transfer-Encoding: chunked\r\n\r\n",
];
/// Follows every input, so that a codec that misplaces the end of a request misreads this one.
const LAST: &[u8] = b"DELETE / HTTP/1.1\r\nHost: a\r\n\r\n";

/// The method and the body.
type Framed = (http::Method, Bytes);

fuzz_target!(|data: &[u8]| {
    let piece = |byte: &u8| {
        if byte.is_ascii() {
            vec![*byte]
        } else {
            PIECES[usize::from(byte % 16)].into()
        }
    };
    let input = [data.iter().flat_map(piece).collect(), LAST.to_vec()].concat();
    let mut rest = BytesMut::from(&input[..]);
    let ours = Vec::from_iter(std::iter::from_fn(|| next_request(&mut rest)));
    for (ours, theirs) in ours.iter().zip(of_hyper(&input)) {
        assert_eq!(*ours, theirs, "{}", input.escape_ascii());
    }
});

fn next_request(input: &mut BytesMut) -> Option<Framed> {
    let length = input.windows(4).position(|window| window == b"\r\n\r\n")? + 4;
    let head = parse_request(&input.split_to(length).freeze(), &HeadLimits::default()).ok()?;
    let mut body = BytesMut::new();
    match head.framing {
        Framing::Empty | Framing::UntilClose => {}
        Framing::Length(length) => {
            body = input.split_to(
                usize::try_from(length)
                    .ok()
                    .filter(|length| *length <= input.len())?,
            )
        }
        Framing::Chunked => {
            let mut decoder = ChunkDecoder::default();
            loop {
                match decoder.decode(input).ok()? {
                    Decoded::Data(data) => body.extend_from_slice(&data),
                    Decoded::Trailers(_) => {}
                    Decoded::End => break,
                    Decoded::NeedMore => return None,
                }
            }
        }
    }
    Some((head.parts.method, body.freeze()))
}

fn of_hyper(input: &[u8]) -> Vec<Framed> {
    let framed = Mutex::new(Vec::new());
    let service = service_fn(|request: http::Request<Incoming>| async {
        let (parts, body) = request.into_parts();
        let body = body.collect().await?.to_bytes();
        framed.lock().unwrap().push((parts.method, body));
        Ok::<_, hyper::Error>(http::Response::new(Empty::<Bytes>::new()))
    });
    let stream = hyper_util::rt::TokioIo::new(tokio::io::join(input, tokio::io::sink()));
    let connection = http1::Builder::new()
        .half_close(true)
        .serve_connection(stream, service);
    let _ = tokio::runtime::Builder::new_current_thread()
        .build()
        .unwrap()
        .block_on(connection);
    framed.into_inner().unwrap()
}
