//! The policy `compression`, on the wire.

use std::{
    io::{BufRead as _, BufReader, Read, Write as _},
    net::TcpStream,
};

use serde_json::json;
use tidegate_edge_testkit::definition::{api, flow};

use crate::{
    client::{TestResponse, connect, read_head},
    edge::Edge,
    upstream::{ManualUpstream, Upstream},
};

const CODINGS: [&str; 3] = ["gzip", "br", "zstd"];

fn edge(url: &str) -> Edge {
    let mut definition = api("shop", "/", &[url]);
    definition["flows"] = json!([flow(
        "/",
        "STARTS_WITH",
        &json!([]),
        &json!([{"policy": "compression", "configuration": {}}])
    )]);
    Edge::serving(vec![definition])
}

/// Responds with `head` and that many bytes of text.
fn upstream(head: &'static str, length: usize) -> Upstream {
    Upstream::responding(move |received| {
        let has_body = !received.head.starts_with("HEAD") && !head.starts_with("304");
        let body = if has_body {
            text(length)
        } else {
            String::new()
        };
        format!("HTTP/1.1 {head}\r\ncontent-length: {length}\r\n\r\n{body}")
    })
}

fn text(length: usize) -> String {
    (0_u32..)
        .flat_map(|number| format!("{number} ").into_bytes())
        .take(length)
        .map(char::from)
        .collect()
}

fn request(edge: &Edge, method: &str, headers: &str) -> (TestResponse, BufReader<TcpStream>) {
    let mut stream = connect(edge.address);
    write!(
        stream,
        "{method} / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n{headers}\r\n\r\n"
    )
    .unwrap();
    (
        crate::client::parse(read_head(&mut stream).replace("chunked", "").as_bytes()),
        BufReader::new(stream),
    )
}

/// The content of a chunked body, as it arrives.
struct Chunks(BufReader<TcpStream>, std::io::Cursor<Vec<u8>>);

impl Read for Chunks {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        if self.1.fill_buf()?.is_empty() {
            let mut line = String::new();
            self.0.read_line(&mut line)?;
            let mut chunk = vec![0; usize::from_str_radix(line.trim(), 16).unwrap_or(0)];
            self.0.read_exact(&mut chunk)?;
            self.0.read_line(&mut line)?;
            self.1 = std::io::Cursor::new(chunk);
        }
        self.1.read(buffer)
    }
}

fn decoded(coding: &str, stream: BufReader<TcpStream>) -> Box<dyn Read> {
    let chunks = Chunks(stream, std::io::Cursor::default());
    match coding {
        "gzip" => Box::new(flate2::read::GzDecoder::new(chunks)),
        "br" => Box::new(brotli_decompressor::Decompressor::new(chunks, 4096)),
        _ => Box::new(zstd::Decoder::new(chunks).unwrap()),
    }
}

#[test]
fn a_body_arrives_whole_in_each_coding_with_a_head_that_describes_it() {
    let upstream = upstream(
        "200 OK\r\ncontent-type: Application/JSON; charset=utf-8\r\netag: \"1\"\r\naccept-ranges: bytes",
        300_000,
    );
    let edge = edge(&upstream.url());
    for (coding, method) in CODINGS
        .into_iter()
        .flat_map(|coding| [(coding, "GET"), (coding, "HEAD")])
    {
        let (head, mut stream) = request(
            &edge,
            method,
            &format!("accept-encoding: deflate, {coding}"),
        );
        let names = [
            "content-encoding",
            "vary",
            "etag",
            "content-length",
            "accept-ranges",
        ];
        let expected = [
            Some(coding),
            Some("Accept-Encoding"),
            Some("W/\"1-tidegate\""),
            None,
            None,
        ];
        assert_eq!(names.map(|name| head.header(name)), expected, "{method}");
        match method {
            "HEAD" => assert_eq!(stream.fill_buf().unwrap(), b""),
            _ => assert!(
                std::io::read_to_string(decoded(coding, stream)).unwrap() == text(300_000),
                "{coding}"
            ),
        }
    }
}

#[test]
fn what_must_not_be_compressed_is_sent_as_it_is() {
    const PLAIN: &str = "200 OK\r\ncontent-type: text/plain";
    const GZIP: &str = "accept-encoding: gzip";
    for (head, length, headers, varies) in [
        (PLAIN, 1023, GZIP, true),
        (PLAIN, 2000, "accept-encoding: gzip;q=0", true),
        (PLAIN, 2000, "accept: */*", true),
        (
            PLAIN,
            2000,
            "accept-encoding: gzip\r\ncache-control: no-transform",
            true,
        ),
        (
            "206 Partial\r\ncontent-type: text/plain\r\ncontent-range: bytes 0-1999/3000",
            2000,
            GZIP,
            true,
        ),
        ("200 OK\r\ncontent-type: image/png", 2000, GZIP, false),
        (
            "200 OK\r\ncontent-type: application/grpc+json",
            2000,
            GZIP,
            false,
        ),
        (
            "200 OK\r\ncontent-type: text/plain\r\ncontent-encoding: br",
            2000,
            GZIP,
            false,
        ),
        (
            "200 OK\r\ncontent-type: text/plain\r\ncache-control: private, No-Transform",
            2000,
            GZIP,
            false,
        ),
        (
            "200 OK\r\ncontent-type: text/plain\r\ncontent-digest: sha-256=:AA==:",
            2000,
            GZIP,
            false,
        ),
    ] {
        let upstream = upstream(head, length);
        let edge = edge(&upstream.url());
        let (response, body) = request(&edge, "GET", headers);
        assert_eq!(
            std::io::read_to_string(body).unwrap(),
            text(length),
            "{head} {headers}"
        );
        assert_eq!(
            response.header("vary").is_some(),
            varies,
            "{head} {headers}"
        );
    }
}

#[test]
fn preconditions_reach_the_endpoint_with_its_own_tags() {
    let upstream = Upstream::echo("a");
    let edge = edge(&upstream.url());
    let compressed = r#"W/"1-tidegate""#;
    for (headers, expected) in [
        (&[("if-match", compressed)][..], r#""1""#),
        (&[("if-none-match", compressed)], r#""1""#),
        (
            &[("if-match", r#"W/"0",W/"a,b-tidegate", "2-tidegate""#)],
            r#"W/"0", "a,b", "2""#,
        ),
        (&[("if-match", "W/1-tidegate")], "1"),
        (&[("if-match", r#"W/"1""#)], r#"W/"1""#),
        (
            &[("if-match", compressed), ("range", "bytes=1-")],
            compressed,
        ),
        (&[("if-range", compressed)], compressed),
    ] {
        let echo = crate::client::send(edge.address, "PUT", "/", headers, "").body;
        assert!(
            echo.contains(&format!("{}: {expected}\r\n", headers[0].0)),
            "{echo}"
        );
    }
}

#[test]
fn not_modified_repeats_the_validator_that_the_client_has() {
    let upstream = upstream(
        "304 Not Modified\r\netag: \"1\"\r\nvary: accept-encoding",
        2000,
    );
    let edge = edge(&upstream.url());
    for tag in ["W/\"1-tidegate\"", "\"1\""] {
        let (head, _) = request(
            &edge,
            "GET",
            &format!("accept-encoding: gzip\r\nif-none-match: \"0\", {tag}"),
        );
        assert_eq!(
            (head.header("etag"), head.header("content-encoding")),
            (Some(tag), None)
        );
        assert_eq!(head.head.to_lowercase().matches("vary").count(), 1);
    }
}

#[test]
fn each_event_can_be_decoded_before_the_next_is_sent_and_a_truncated_stream_is_not_completed() {
    for coding in CODINGS {
        let upstream = ManualUpstream::bind();
        let edge = edge(&upstream.url());
        let mut client = connect(edge.address);
        write!(
            client,
            "GET / HTTP/1.1\r\nhost: a\r\naccept-encoding: {coding}\r\n\r\n"
        )
        .unwrap();
        let (mut source, _) = upstream.accept();
        let head = "HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\ntransfer-encoding: chunked\r\n\r\n";
        write!(source, "{head}9\r\ndata: 0\n\n\r\n").unwrap();
        assert!(read_head(&mut client).contains(coding));
        let mut events = decoded(coding, BufReader::new(client));
        for number in 0..3 {
            let mut event = [0; 9];
            events.read_exact(&mut event).unwrap();
            assert_eq!(event, format!("data: {number}\n\n").as_bytes(), "{coding}");
            write!(source, "9\r\ndata: {}\n\n\r\n", number + 1).unwrap();
        }
        drop(source);
        assert!(std::io::read_to_string(events).is_err(), "{coding}");
    }
}
