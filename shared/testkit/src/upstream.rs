//! A test upstream that responds with a fixed text, so that a test sees which one was reached.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread,
};

/// A running upstream, stopped on drop.
#[derive(Debug)]
pub struct Upstream {
    address: SocketAddr,
    requests: Arc<AtomicU64>,
    stopped: Arc<AtomicBool>,
}

impl Upstream {
    /// Starts an upstream that responds with 200.
    ///
    /// The body is `text`, a line break, then the request head as received.
    ///
    /// # Errors
    /// Fails if no port can be bound.
    pub fn start(text: &'static str) -> anyhow::Result<Self> {
        Self::start_at(Ipv4Addr::LOCALHOST, text)
    }

    /// As [`Upstream::start`], on another address of this machine.
    ///
    /// # Errors
    /// Fails if no port can be bound.
    pub fn start_at(address: Ipv4Addr, text: &'static str) -> anyhow::Result<Self> {
        let listener = TcpListener::bind((address, 0))?;
        let address = listener.local_addr()?;
        let requests = Arc::new(AtomicU64::new(0));
        let stopped = Arc::new(AtomicBool::new(false));
        let (counter, end) = (Arc::clone(&requests), Arc::clone(&stopped));
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                if end.load(Ordering::Relaxed) {
                    return;
                }
                let counter = Arc::clone(&counter);
                // Client disconnects are for the test to detect.
                thread::spawn(move || serve(stream, text, &counter).ok());
            }
        });
        Ok(Self {
            address,
            requests,
            stopped,
        })
    }

    /// Where it listens.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Number of requests received so far.
    #[must_use]
    pub fn requests(&self) -> u64 {
        self.requests.load(Ordering::Relaxed)
    }
}

impl Drop for Upstream {
    fn drop(&mut self) {
        self.stopped.store(true, Ordering::Relaxed);
        // Wakes the accept loop so that it sees the stop flag.
        let _ = TcpStream::connect(self.address);
    }
}

fn serve(stream: TcpStream, text: &str, counter: &AtomicU64) -> anyhow::Result<()> {
    let mut writer = stream.try_clone()?;
    let mut reader = BufReader::new(stream);
    loop {
        let mut head = String::new();
        loop {
            let start = head.len();
            if reader.read_line(&mut head)? == 0 {
                return Ok(());
            }
            if head[start..].trim_end().is_empty() {
                break;
            }
        }
        counter.fetch_add(1, Ordering::Relaxed);
        let body = format!("{text}\n{head}");
        let sent = if head.starts_with("HEAD ") { "" } else { &body };
        // A second write would wait for the client's delayed acknowledgement.
        let response = format!(
            "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: {}\r\n\r\n{sent}",
            body.len()
        );
        writer.write_all(response.as_bytes())?;
    }
}
