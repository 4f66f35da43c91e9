//! A Kafka broker that only tells edges its cluster ID.

use std::{
    io::{self, Read as _, Write as _},
    net::{SocketAddr, TcpListener, TcpStream},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
};

const PRODUCE: i16 = 0;
const METADATA: i16 = 3;
const API_VERSIONS: i16 = 18;
/// The one version that it supports of each request.
const VERSIONS: [(i16, i16); 3] = [(PRODUCE, 3), (METADATA, 2), (API_VERSIONS, 0)];
const UNSUPPORTED_VERSION: i16 = 35;
const NODE_ID: i32 = 1;

/// Its address is free again when it has been dropped.
pub(super) struct Broker {
    address: SocketAddr,
    is_stopped: Arc<AtomicBool>,
    accepting: Option<JoinHandle<()>>,
}

impl Broker {
    pub(super) fn listen(address: &str, cluster_id: &str) -> anyhow::Result<Self> {
        let listener = TcpListener::bind(address)?;
        let address = listener.local_addr()?;
        let metadata = metadata(address, cluster_id)?;
        let is_stopped = Arc::new(AtomicBool::new(false));
        let must_stop = Arc::clone(&is_stopped);
        let accepting = thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                if must_stop.load(Ordering::SeqCst) {
                    break;
                }
                let metadata = metadata.clone();
                thread::spawn(move || serve(stream, &metadata));
            }
        });
        Ok(Self {
            address,
            is_stopped,
            accepting: Some(accepting),
        })
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::SeqCst);
        // The connection wakes the thread.
        if let (Ok(_stream), Some(accepting)) =
            (TcpStream::connect(self.address), self.accepting.take())
        {
            let _ = accepting.join();
        }
    }
}

/// Ends with an error when the edge closes the connection.
fn serve(mut stream: TcpStream, metadata: &[u8]) -> anyhow::Result<()> {
    loop {
        let mut head = [0; 12];
        stream.read_exact(&mut head)?;
        let length = u32::from_be_bytes(head[..4].try_into()?);
        let key = i16::from_be_bytes(head[4..6].try_into()?);
        let version = i16::from_be_bytes(head[6..8].try_into()?);
        let correlation_id = &head[8..];
        let rest = length.saturating_sub(8).into();
        io::copy(&mut (&stream).take(rest), &mut io::sink())?;
        let body = match (key, version) {
            (API_VERSIONS, 0) => api_versions(0)?,
            (API_VERSIONS, _) => api_versions(UNSUPPORTED_VERSION)?,
            (METADATA, _) => metadata.to_vec(),
            // A produce request with `acks=0` has no response.
            _ => continue,
        };
        stream.write_all(&frame(&[correlation_id, &body].concat())?)?;
    }
}

fn api_versions(error_code: i16) -> anyhow::Result<Vec<u8>> {
    let mut body = error_code.to_be_bytes().to_vec();
    body.extend(i32::try_from(VERSIONS.len())?.to_be_bytes());
    for (key, version) in VERSIONS {
        body.extend([key, version, version].map(i16::to_be_bytes).concat());
    }
    Ok(body)
}

fn metadata(address: SocketAddr, cluster_id: &str) -> anyhow::Result<Vec<u8>> {
    let (brokers, no_rack, topics) = (1_i32, -1_i16, 0_i32);
    let fields: [&[u8]; _] = [
        &brokers.to_be_bytes(),
        &NODE_ID.to_be_bytes(),
        &string(&address.ip().to_string())?,
        &i32::from(address.port()).to_be_bytes(),
        &no_rack.to_be_bytes(),
        &string(cluster_id)?,
        // The controller.
        &NODE_ID.to_be_bytes(),
        &topics.to_be_bytes(),
    ];
    Ok(fields.concat())
}

/// Returns a produce request with `acks=0` and no records.
pub(super) fn produce_request() -> anyhow::Result<Vec<u8>> {
    let (version, correlation_id, null) = (3_i16, 1_i32, -1_i16);
    let (acks, timeout_ms, topics) = (0_i16, 1000_i32, 0_i32);
    let fields: [&[u8]; _] = [
        &PRODUCE.to_be_bytes(),
        &version.to_be_bytes(),
        &correlation_id.to_be_bytes(),
        &string("recording")?,
        // The transactional ID.
        &null.to_be_bytes(),
        &acks.to_be_bytes(),
        &timeout_ms.to_be_bytes(),
        &topics.to_be_bytes(),
    ];
    frame(&fields.concat())
}

fn string(text: &str) -> anyhow::Result<Vec<u8>> {
    Ok([&i16::try_from(text.len())?.to_be_bytes(), text.as_bytes()].concat())
}

fn frame(content: &[u8]) -> anyhow::Result<Vec<u8>> {
    Ok([&i32::try_from(content.len())?.to_be_bytes(), content].concat())
}
