//! The one backend of both APIs.

use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
};

use tokio::{
    io::{AsyncWriteExt as _, BufReader},
    net::TcpStream,
    runtime::Runtime,
};

use super::{
    cases::{CACHED_MIB, LARGE_MIB, MIB},
    wire::{Head, READ_BYTES, discard, socket},
};

/// Differs in every response, so that a repeated value shows a cache hit.
pub(super) const NONCE_HEADER: &str = "x-nonce";
const BACKLOG: u32 = 4096;

/// Stops when dropped.
pub(super) struct Backend {
    pub address: SocketAddr,
    _runtime: Runtime,
}

struct Bodies {
    large: String,
    cached: String,
}

impl Backend {
    pub(super) fn start() -> anyhow::Result<Self> {
        let (runtime, socket) = (Runtime::new()?, socket()?);
        socket.bind((Ipv4Addr::LOCALHOST, 0).into())?;
        let listener = runtime.block_on(async { socket.listen(BACKLOG) })?;
        let address = listener.local_addr()?;
        // One long string is cheap to validate, so that these cases cost memory rather than CPU.
        let body = |mib| format!(r#"[{{"id":1,"note":"{}"}}]"#, "x".repeat(mib * MIB));
        let bodies = Arc::new(Bodies {
            large: body(LARGE_MIB),
            cached: body(CACHED_MIB),
        });
        runtime.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(stream, Arc::clone(&bodies)));
            }
        });
        Ok(Self {
            address,
            _runtime: runtime,
        })
    }
}

/// Serves requests until the gateway closes the connection.
async fn serve(stream: TcpStream, bodies: Arc<Bodies>) -> anyhow::Result<()> {
    stream.set_nodelay(true)?;
    let mut stream = BufReader::with_capacity(READ_BYTES, stream);
    loop {
        let head = Head::read(&mut stream).await?;
        discard(&mut stream, head.content_length()?.unwrap_or(0)).await?;
        let body = match head.path_or_status()? {
            "/noisy/hang" => continue,
            "/noisy/streamed" | "/noisy/buffered" => &bodies.large,
            "/noisy/cached" => &bodies.cached,
            _ => "{}",
        };
        let (nonce, length) = (rand::random::<u64>(), body.len());
        let head = format!(
            "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n{NONCE_HEADER}: {nonce}\r\nContent-Length: {length}\r\n\r\n"
        );
        stream.write_all(head.as_bytes()).await?;
        stream.write_all(body.as_bytes()).await?;
    }
}
