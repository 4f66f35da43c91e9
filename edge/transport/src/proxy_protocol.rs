//! PROXY protocol, versions 1 and 2: a load balancer starts each connection with a header that
//! holds the client's address. Used by all listeners of an edge. Source: "The PROXY protocol",
//! haproxy.org, §2.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, SocketAddr},
};

use tokio::{io::AsyncReadExt as _, net::TcpStream};

use crate::trusted_proxies::TrustedProxies;

/// Signature of a version 2 header.
const SIGNATURE: [u8; 12] = *b"\r\n\r\n\0\r\nQUIT\n";
/// Prefix of a version 1 header.
const PREFIX: &[u8] = b"PROXY ";
/// Longest header of version 1, including CR LF.
const LINE_BYTES_MAX: usize = 107;
/// Longest payload of version 2. Addresses take 36 bytes; the rest is for extensions.
const PAYLOAD_BYTES_MAX: usize = 4096;

/// Client and server addresses of a connection. IPv4 addresses are never mapped into IPv6.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProxiedAddresses {
    /// Address of the client.
    pub client: SocketAddr,
    /// Address that the client connected to.
    pub server: SocketAddr,
}

/// A parsed header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Header {
    /// The connection is proxied for this client.
    Client(ProxiedAddresses),
    /// The connection is proxied, but the client's address is not reported (`UNKNOWN`,
    /// `AF_UNSPEC`).
    Unknown,
    /// The balancer's own connection, such as a health check (`LOCAL`).
    Local,
}

/// The first bytes of a connection.
enum Preamble {
    Header(Header),
    /// No header, but perhaps the first bytes of a request.
    Other([u8; SIGNATURE.len()]),
}

/// Error reading a PROXY protocol header.
#[derive(Debug, thiserror::Error)]
pub enum HeaderError {
    /// The connection failed.
    #[error("the connection failed")]
    Io(#[from] io::Error),
    /// The peer is not a load balancer, or is not configured to send headers.
    #[error("the connection does not start with a PROXY protocol header")]
    Malformed,
}

/// Returns the addresses of a connection. If the peer is one of `balancers`, they are read from its
/// PROXY header.
///
/// Balancers must send a header; other peers are not trusted to. Nothing after the header is read.
/// The peer may never send anything, so the caller must set a timeout.
///
/// # Errors
/// A balancer sends no header, or the connection closes first.
pub async fn addresses(
    stream: &mut TcpStream,
    remote: SocketAddr,
    balancers: Option<&TrustedProxies>,
) -> Result<ProxiedAddresses, HeaderError> {
    let direct = ProxiedAddresses {
        client: canonical(remote),
        server: canonical(stream.local_addr()?),
    };
    if !balancers.is_some_and(|balancers| balancers.contains(remote.ip())) {
        return Ok(direct);
    }
    let header = read(stream).await;
    if let Err(HeaderError::Malformed) = &header {
        tracing::debug!(balancer = %remote, "load balancer sent no PROXY protocol header");
    }
    Ok(match header? {
        Header::Client(ProxiedAddresses { client, server }) => ProxiedAddresses {
            client: canonical(client),
            server: canonical(server),
        },
        // Using the balancer's address would give this client the balancer's trust.
        Header::Unknown => ProxiedAddresses {
            client: SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), direct.client.port()),
            ..direct
        },
        Header::Local => direct,
    })
}

/// Skips a header if there is one: some load balancers send it with their health checks too.
/// Returns the bytes that were read if there is none.
///
/// # Errors
/// The header cannot be read, or the connection closes first.
pub async fn skip(stream: &mut TcpStream) -> Result<Vec<u8>, HeaderError> {
    Ok(match read_preamble(stream).await? {
        Preamble::Header(_) => Vec::new(),
        Preamble::Other(read) => read.to_vec(),
    })
}

fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}

async fn read(stream: &mut TcpStream) -> Result<Header, HeaderError> {
    match read_preamble(stream).await? {
        Preamble::Header(header) => Ok(header),
        Preamble::Other(_) => Err(HeaderError::Malformed),
    }
}

async fn read_preamble(stream: &mut TcpStream) -> Result<Preamble, HeaderError> {
    let mut prefix = [0; SIGNATURE.len()];
    stream.read_exact(&mut prefix).await?;
    Ok(if prefix == SIGNATURE {
        Preamble::Header(read_binary(stream).await?)
    } else if prefix.starts_with(PREFIX) {
        Preamble::Header(parse_line(&read_line(stream, &prefix).await?)?)
    } else {
        Preamble::Other(prefix)
    })
}

/// Reads a version 2 header after its signature.
async fn read_binary(stream: &mut TcpStream) -> Result<Header, HeaderError> {
    let mut head = [0; 4];
    stream.read_exact(&mut head).await?;
    let [command, family, length @ ..] = head;
    let length = usize::from(u16::from_be_bytes(length));
    if length > PAYLOAD_BYTES_MAX {
        return Err(HeaderError::Malformed);
    }
    let mut payload = vec![0; length];
    stream.read_exact(&mut payload).await?;
    let parsed = match (command, family) {
        (0x20, _) => return Ok(Header::Local),
        // TCP over IPv4 and IPv6.
        (0x21, 0x11) => parse_addresses::<4>(&payload),
        (0x21, 0x21) => parse_addresses::<16>(&payload),
        (0x21, _) => return Ok(Header::Unknown),
        _ => None,
    };
    parsed.map(Header::Client).ok_or(HeaderError::Malformed)
}

/// Parses the two addresses, followed by the two ports.
fn parse_addresses<const N: usize>(payload: &[u8]) -> Option<ProxiedAddresses>
where
    IpAddr: From<[u8; N]>,
{
    let (client, rest) = payload.split_first_chunk::<N>()?;
    let (server, rest) = rest.split_first_chunk::<N>()?;
    let (client_port, rest) = rest.split_first_chunk::<2>()?;
    let (server_port, _) = rest.split_first_chunk::<2>()?;
    let at = |address: &[u8; N], port: &[u8; 2]| {
        SocketAddr::new(IpAddr::from(*address), u16::from_be_bytes(*port))
    };
    Some(ProxiedAddresses {
        client: at(client, client_port),
        server: at(server, server_port),
    })
}

/// Reads the rest of a version 1 header, and nothing after it.
async fn read_line(stream: &mut TcpStream, prefix: &[u8]) -> Result<Vec<u8>, HeaderError> {
    let mut line = prefix.to_vec();
    let mut ahead = [0; LINE_BYTES_MAX];
    while !line.ends_with(b"\n") {
        let remaining = LINE_BYTES_MAX.saturating_sub(line.len());
        let seen = stream.peek(&mut ahead[..remaining]).await?;
        let end = ahead[..seen].iter().position(|byte| *byte == b'\n');
        let taken = end.map_or(seen, |end| end + 1);
        if taken == 0 {
            // The line is too long, or the connection has closed.
            return Err(HeaderError::Malformed);
        }
        stream.read_exact(&mut ahead[..taken]).await?;
        line.extend_from_slice(&ahead[..taken]);
    }
    Ok(line)
}

/// Parses a line such as `PROXY TCP4 192.0.2.7 198.51.100.1 56324 9092`.
fn parse_line(line: &[u8]) -> Result<Header, HeaderError> {
    let line = str::from_utf8(line).ok();
    let line = line.and_then(|line| line.strip_suffix("\r\n"));
    let words: Vec<&str> = line.unwrap_or_default().split(' ').collect();
    let at = |address: &str, port: &str| {
        let address: Option<IpAddr> = address.parse().ok();
        let port: Option<u16> = port.parse().ok();
        let end = address.zip(port).map(SocketAddr::from);
        end.ok_or(HeaderError::Malformed)
    };
    match words[..] {
        ["PROXY", "UNKNOWN", ..] => Ok(Header::Unknown),
        [
            "PROXY",
            "TCP4" | "TCP6",
            client,
            server,
            client_port,
            server_port,
        ] => Ok(Header::Client(ProxiedAddresses {
            client: at(client, client_port)?,
            server: at(server, server_port)?,
        })),
        _ => Err(HeaderError::Malformed),
    }
}

#[cfg(test)]
mod tests {
    use tokio::{io::AsyncWriteExt as _, net::TcpListener};

    use super::*;

    /// Runs `read` on a connection that delivers `bytes` in two writes.
    async fn reading<T>(bytes: &[u8], cut: usize, read: impl AsyncFnOnce(TcpStream) -> T) -> T {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let sending = async {
            let mut balancer = TcpStream::connect(address).await.unwrap();
            balancer.set_nodelay(true).unwrap();
            for piece in [&bytes[..cut], &bytes[cut..]] {
                balancer.write_all(piece).await.unwrap();
                tokio::task::yield_now().await;
            }
        };
        let reading = async { read(listener.accept().await.unwrap().0).await };
        tokio::join!(sending, reading).1
    }

    /// Returns the parsed header and the remaining bytes.
    async fn read_split(bytes: &[u8], cut: usize) -> (Result<Header, String>, Vec<u8>) {
        let reading = reading(bytes, cut, async |mut stream| {
            let read = read(&mut stream).await.map_err(|error| error.to_string());
            let mut rest = Vec::new();
            stream.read_to_end(&mut rest).await.unwrap();
            (read, rest)
        });
        reading.await
    }

    fn client(client: &str, server: &str) -> Header {
        let [client, server] = [client, server].map(|end| end.parse().unwrap());
        Header::Client(ProxiedAddresses { client, server })
    }

    #[tokio::test]
    async fn parses_both_versions_and_leaves_payload() {
        let content = |head: [u8; 4], content: &[u8]| [&SIGNATURE[..], &head, content].concat();
        let four = [192, 0, 2, 7, 198, 51, 100, 1, 220, 4, 35, 132];
        let mut six = [0_u8; 40];
        (six[15], six[31], six[33], six[35]) = (7, 1, 5, 6);
        for (header, expected) in [
            (
                b"PROXY TCP4 192.0.2.7 198.51.100.1 56324 9092\r\n".to_vec(),
                client("192.0.2.7:56324", "198.51.100.1:9092"),
            ),
            (
                b"PROXY TCP6 2001:db8::7 2001:db8::1 5 6\r\n".to_vec(),
                client("[2001:db8::7]:5", "[2001:db8::1]:6"),
            ),
            (b"PROXY UNKNOWN\r\n".to_vec(), Header::Unknown),
            (
                content([0x21, 0x11, 0, 12], &four),
                client("192.0.2.7:56324", "198.51.100.1:9092"),
            ),
            // With four bytes of an extension.
            (
                content([0x21, 0x21, 0, 40], &six),
                client("[::7]:5", "[::1]:6"),
            ),
            (content([0x21, 0, 0, 0], &[]), Header::Unknown),
            (content([0x20, 0x11, 0, 12], &four), Header::Local),
        ] {
            let bytes = [&header[..], b"\0\0\0\nfirst\n"].concat();
            for cut in [1, 13, header.len()] {
                let (read, rest) = read_split(&bytes, cut).await;
                assert_eq!(read, Ok(expected), "{header:?}");
                assert_eq!(rest, b"\0\0\0\nfirst\n");
            }
        }
    }

    #[tokio::test]
    async fn rejects_malformed_header() {
        let long = [b"PROXY TCP4 ", &[b'1'; 200][..]].concat();
        for bytes in [
            &b"\0\0\0\x0a\0\x12\0\0\0\0\0\x01\xff\xff"[..],
            b"PROXY TCP4 192.0.2.7 9092\r\n",
            b"PROXY TCP4 192.0.2.7 198.51.100.1 56324 90920\r\n",
            &long,
            b"\r\n\r\n\0\r\nQUIT\n\x21\x11\xff\xff",
            b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x04\0\0\0\0",
        ] {
            let (read, _) = read_split(bytes, 12).await;
            assert!(read.unwrap_err().contains("PROXY"), "{bytes:?}");
        }
    }

    /// Returns the client IP of a connection from 127.0.0.1 that starts with `header`.
    async fn client_ip(header: &[u8]) -> String {
        let reading = reading(header, 12, async |mut stream| {
            let remote = stream.peer_addr().unwrap();
            let balancers = "127.0.0.1".parse().unwrap();
            addresses(&mut stream, remote, Some(&balancers))
                .await
                .unwrap()
        });
        reading.await.client.ip().to_string()
    }

    #[tokio::test]
    async fn only_local_header_uses_balancer_address() {
        for (header, expected) in [
            (
                &b"PROXY TCP6 ::ffff:192.0.2.7 ::ffff:198.51.100.1 5 6\r\n"[..],
                "192.0.2.7",
            ),
            (b"PROXY UNKNOWN\r\n", "0.0.0.0"),
            (b"\r\n\r\n\0\r\nQUIT\n\x21\0\0\0", "0.0.0.0"),
            (b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0", "127.0.0.1"),
        ] {
            assert_eq!(client_ip(header).await, expected, "{header:?}");
        }
    }
}
