//! A small HTTP server, for the services that Vault calls.

use std::{
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{Ipv4Addr, TcpListener, TcpStream},
    thread,
};

/// Serves until the process ends, and returns its URL. `respond` maps a method, a path and a body to a status, which
/// header lines may follow, and a body.
pub(crate) fn serve(
    respond: impl Fn(&str, &str, &str) -> (String, String) + Send + 'static,
) -> String {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            // A client may leave early.
            let _ = exchange(&stream, &respond);
        }
    });
    format!("http://{address}")
}

fn exchange(
    mut stream: &TcpStream,
    respond: impl Fn(&str, &str, &str) -> (String, String),
) -> io::Result<()> {
    let mut reader = BufReader::new(stream);
    let lines = reader.by_ref().lines().map_while(Result::ok);
    let head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
    let length = head.iter().find_map(|line| {
        let line = line.to_ascii_lowercase();
        line.strip_prefix("content-length: ")?.parse().ok()
    });
    let mut body = String::new();
    reader.take(length.unwrap_or(0)).read_to_string(&mut body)?;
    let mut words = head.first().ok_or(io::ErrorKind::UnexpectedEof)?.split(' ');
    let (status, body) = respond(words.next().unwrap(), words.next().unwrap(), &body);
    let head = format!(
        "HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {}",
        body.len()
    );
    stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes())
}
