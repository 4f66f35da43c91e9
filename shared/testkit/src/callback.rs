//! A receiver of webhooks that records each request, and responds as a test decides.

use std::{
    io::{BufRead as _, BufReader, Read, Write},
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    thread,
    time::Instant,
};

use anyhow::Context as _;
use http::{HeaderMap, HeaderName};
use rustls::{ServerConfig, ServerConnection, StreamOwned};

use crate::{TEST_TIMEOUT, tls::mutual_tls, wait_for};

/// One request.
#[derive(Clone, Debug)]
pub struct Call {
    /// Its path and query.
    pub target: String,
    /// Its headers.
    pub headers: HeaderMap,
    /// Its body.
    pub body: String,
    /// When it arrived.
    pub time: Instant,
}

/// What the receiver does with a request.
#[derive(Clone, Debug)]
pub enum Reply {
    /// Responds with this status and no body.
    Status(u16),
    /// Responds with this status and one header line.
    Header(u16, String),
    /// Responds 200 with this body.
    Body(String),
    /// Sends these bytes, and closes the connection.
    Truncated(&'static str),
    /// Sends nothing, until the client closes the connection.
    Hang,
}

/// The receiver. It stops accepting connections on drop.
pub struct Callback {
    address: SocketAddr,
    scheme: &'static str,
    state: Arc<Mutex<State>>,
}

struct State {
    /// `None` if they are not recorded.
    calls: Option<Vec<Call>>,
    /// `None` once it is stopped.
    decide: Option<Decide>,
}

type Decide = Box<dyn FnMut(&Call) -> Reply + Send>;

impl Call {
    /// Returns the value of a header; empty if it is absent.
    #[must_use]
    pub fn header(&self, name: &str) -> &str {
        self.headers
            .get(name)
            .and_then(|value| value.to_str().ok())
            .unwrap_or_default()
    }
}

impl Callback {
    /// Starts a receiver on 127.0.0.1.
    ///
    /// # Errors
    /// Fails if no port can be bound.
    pub fn start(decide: impl FnMut(&Call) -> Reply + Send + 'static) -> anyhow::Result<Self> {
        Self::start_at(Ipv4Addr::LOCALHOST, None, decide)
    }

    /// Starts a receiver on a loopback address. With `pem`, a self-signed certificate and its key, it uses TLS and
    /// requires the same certificate of its clients.
    ///
    /// # Errors
    /// Fails if no port can be bound, or the certificate is invalid.
    pub fn start_at(
        host: Ipv4Addr,
        pem: Option<&str>,
        decide: impl FnMut(&Call) -> Reply + Send + 'static,
    ) -> anyhow::Result<Self> {
        Self::listen((host, 0).into(), pem, decide)
    }

    /// As [`Callback::start_at`], on a given port.
    ///
    /// # Errors
    /// Fails if the address cannot be bound, or the certificate is invalid.
    pub fn listen(
        address: SocketAddr,
        pem: Option<&str>,
        decide: impl FnMut(&Call) -> Reply + Send + 'static,
    ) -> anyhow::Result<Self> {
        let (listener, tls) = (
            TcpListener::bind(address)?,
            pem.map(mutual_tls).transpose()?.map(Arc::new),
        );
        let state = Arc::new(Mutex::new(State {
            calls: Some(Vec::new()),
            decide: Some(Box::new(decide)),
        }));
        let scheme = if tls.is_some() { "https" } else { "http" };
        let callback = Self {
            address: listener.local_addr()?,
            scheme,
            state: Arc::clone(&state),
        };
        thread::spawn(move || {
            for stream in listener
                .incoming()
                .flatten()
                .take_while(|_| lock(&state).decide.is_some())
            {
                let (state, tls) = (Arc::clone(&state), tls.clone());
                // A broken connection is for the test to detect.
                thread::spawn(move || serve_connection(stream, tls, &state).ok());
            }
        });
        Ok(callback)
    }

    /// Stops recording requests, for load tests.
    #[must_use]
    pub fn unrecorded(self) -> Self {
        lock(&self.state).calls = None;
        self
    }

    /// Returns the URL of a path.
    #[must_use]
    pub fn url(&self, path: &str) -> String {
        format!("{}://{}{path}", self.scheme, self.address)
    }

    /// Changes how it responds to later requests.
    pub fn behave(&self, decide: impl FnMut(&Call) -> Reply + Send + 'static) {
        lock(&self.state).decide = Some(Box::new(decide));
    }

    /// Returns the requests for a path so far, in order.
    #[must_use]
    pub fn calls(&self, path: &str) -> Vec<Call> {
        lock(&self.state)
            .calls
            .iter()
            .flatten()
            .filter(|call| call.target == path)
            .cloned()
            .collect()
    }

    /// Waits until a path has had at least `count` requests, and returns them all.
    ///
    /// # Errors
    /// Fails after the test timeout.
    pub fn wait_for(&self, path: &str, count: usize) -> anyhow::Result<Vec<Call>> {
        let calls = wait_for(&format!("{count} requests to {path}"), TEST_TIMEOUT, || {
            Ok(Some(self.calls(path)).filter(|calls| calls.len() >= count))
        });
        calls.with_context(|| format!("it has had {}", self.calls(path).len()))
    }
}

impl Drop for Callback {
    fn drop(&mut self) {
        lock(&self.state).decide = None;
        // Wakes the accept loop.
        let _ = TcpStream::connect(self.address);
    }
}

impl std::fmt::Debug for Callback {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(&self.url(""))
    }
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

fn serve_connection(
    stream: TcpStream,
    tls: Option<Arc<ServerConfig>>,
    state: &Mutex<State>,
) -> anyhow::Result<()> {
    match tls {
        Some(tls) => serve(StreamOwned::new(ServerConnection::new(tls)?, stream), state),
        None => serve(stream, state),
    }
}

fn serve(stream: impl Read + Write, state: &Mutex<State>) -> anyhow::Result<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let call = read_call(&mut stream)?;
        let reply = {
            let mut state = lock(state);
            state
                .calls
                .iter_mut()
                .for_each(|calls| calls.push(call.clone()));
            state.decide.as_mut().context("it is stopped")?(&call)
        };
        let (status, header, body) = match reply {
            Reply::Status(status) => (status, String::new(), String::new()),
            Reply::Header(status, line) => (status, line + "\r\n", String::new()),
            Reply::Body(body) => (200, String::new(), body),
            Reply::Truncated(bytes) => return Ok(stream.get_mut().write_all(bytes.as_bytes())?),
            Reply::Hang => continue,
        };
        let response = format!(
            "HTTP/1.1 {status} Test\r\n{header}Content-Length: {}\r\n\r\n{body}",
            body.len()
        );
        stream.get_mut().write_all(response.as_bytes())?;
    }
}

fn read_call(stream: &mut BufReader<impl Read>) -> anyhow::Result<Call> {
    let mut lines = stream.by_ref().lines();
    let first = lines.next().context("the connection is closed")??;
    let target = first
        .strip_prefix("POST ")
        .and_then(|rest| rest.split(' ').next())
        .context("not a POST")?;
    let mut call = Call {
        target: target.to_owned(),
        headers: HeaderMap::new(),
        body: String::new(),
        time: Instant::now(),
    };
    while let Some((name, value)) = lines
        .next()
        .context("the head is incomplete")??
        .split_once(':')
    {
        call.headers
            .append(name.parse::<HeaderName>()?, value.trim().parse()?);
    }
    let mut body = vec![0; call.header("content-length").parse().unwrap_or(0)];
    stream.read_exact(&mut body)?;
    call.body = String::from_utf8(body)?;
    Ok(call)
}
