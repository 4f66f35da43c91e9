//! HTTP proxy for providers that the control plane cannot reach directly.

use std::{io, str::FromStr};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use http::Uri;
use tidegate_model::Secret;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

/// Maximum size of the proxy's response head.
const HEAD_BYTES_MAX: usize = 8 * 1024;

/// An HTTP proxy that tunnels connections (`CONNECT`, RFC 9110 §9.3.6).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SystemProxy {
    host: String,
    port: u16,
    /// Base64-encoded user and password.
    credentials: Option<Secret<String>>,
}

/// Error parsing a proxy URL. The URL is not echoed, since it may contain a password.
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
    /// Returns the proxy URL; `None` if it has credentials.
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

    /// Opens a tunnel to `host`.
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
        // Read byte by byte: everything after the head belongs to the provider.
        let mut head = Vec::new();
        while !head.ends_with(b"\r\n\r\n") {
            if head.len() == HEAD_BYTES_MAX {
                return Err(io::Error::other("the proxy's response is too long"));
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
