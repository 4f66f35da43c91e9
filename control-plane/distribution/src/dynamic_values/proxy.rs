//! The proxy towards providers that the control plane does not reach by itself.

use std::{io, str::FromStr};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use http::Uri;
use tidegate_model::Secret;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

/// Largest head of the proxy's answer.
const HEAD_BYTES_MAX: usize = 8 * 1024;

/// An HTTP proxy that makes connections (`CONNECT`, RFC 9110 §9.3.6).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SystemProxy {
    host: String,
    port: u16,
    /// User and password as they are sent.
    credentials: Option<Secret<String>>,
}

/// The text is no URL of a proxy. It is not repeated: it may hold a password.
#[derive(Debug, thiserror::Error)]
#[error("expected a URL such as http://proxy:3128 or http://user:password@proxy:3128")]
pub struct InvalidProxy;

impl FromStr for SystemProxy {
    type Err = InvalidProxy;

    fn from_str(text: &str) -> Result<Self, InvalidProxy> {
        let url: Uri = text.parse().map_err(|_invalid| InvalidProxy)?;
        let authority = url.authority().ok_or(InvalidProxy)?;
        if url.scheme_str() != Some("http") || !matches!(url.path(), "" | "/") {
            return Err(InvalidProxy);
        }
        let user = authority.as_str().rsplit_once('@').map(|(user, _)| user);
        let host = authority.host();
        Ok(Self {
            host: host.trim_matches(['[', ']']).to_owned(),
            port: authority.port_u16().unwrap_or(80),
            credentials: user.map(|user| Secret::new(BASE64_STANDARD.encode(user))),
        })
    }
}

impl SystemProxy {
    /// As a setting; `None` if that would show who uses it.
    pub fn url(&self) -> Option<String> {
        let host = &self.host;
        let host = if host.contains(':') {
            format!("[{host}]")
        } else {
            host.clone()
        };
        let url = format!("http://{host}:{}", self.port);
        self.credentials.is_none().then_some(url)
    }

    /// Has the proxy connect to `host`.
    pub(super) async fn connect(&self, host: &str, port: u16) -> io::Result<TcpStream> {
        let mut stream = TcpStream::connect((self.host.as_str(), self.port)).await?;
        let authority = if host.contains(':') {
            format!("[{host}]:{port}")
        } else {
            format!("{host}:{port}")
        };
        let mut request = format!("CONNECT {authority} HTTP/1.1\r\nHost: {authority}\r\n");
        if let Some(credentials) = &self.credentials {
            request += &format!("Proxy-Authorization: Basic {}\r\n", credentials.expose());
        }
        request += "\r\n";
        stream.write_all(request.as_bytes()).await?;
        // Byte by byte: what follows the head belongs to the provider.
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            if head.len() == HEAD_BYTES_MAX {
                return Err(io::Error::other("the proxy's answer is too long"));
            }
            head.push(stream.read_u8().await?);
        }
        let status = head.get(b"HTTP/1.1 ".len()..).unwrap_or_default();
        if head.starts_with(b"HTTP/1.") && status.starts_with(b"2") {
            Ok(stream)
        } else {
            Err(io::Error::other("the proxy refused the connection"))
        }
    }
}
