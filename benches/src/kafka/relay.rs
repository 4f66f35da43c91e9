//! A TCP relay that copies bytes and parses nothing.

use std::{fs, net::SocketAddr, path::Path, process::Command};

use anyhow::Context as _;
use tidegate_testkit::kafka::{Kafka, RelayedListener, own_address};
use tokio::{
    io::copy_bidirectional_with_sizes,
    net::{TcpListener, TcpStream},
};

use super::load::{RETENTION, Target};
use crate::peer::{Peer, WorkerProcess};

const BROKER_PORT: u16 = 9097;

/// One read takes all produce requests that a client has in flight.
const BUFFER_BYTES: usize = 512 * 1024;

/// The relay as a process of its own, whose CPU time can be read.
pub(super) struct Relay {
    pub target: Target,
    _process: Peer,
}

impl Relay {
    /// Starts the relay, and a broker that advertises it to the relay's clients.
    pub(super) fn start_with_broker() -> anyhow::Result<(Self, Kafka)> {
        let broker = SocketAddr::from((own_address(), BROKER_PORT));
        let program = std::env::current_exe()?;
        let process = Peer::start(
            "settings",
            WorkerProcess::Itself,
            |address, _root| format!("{address}\n{broker}"),
            |file| {
                let mut command = Command::new(program);
                command.args(["tcp-relay", file]);
                command
            },
        )?;
        let relay = process.address();
        let kafka = Kafka::start_relayed(RelayedListener { broker, relay }, RETENTION)?;
        let target = Target {
            pid: Some(process.pid()?),
            ..Target::new("bare TCP relay", relay.to_string())
        };
        Ok((
            Self {
                target,
                _process: process,
            },
            kafka,
        ))
    }
}

/// Relays on one thread until it is killed. The lines of the file are its address and that of the broker.
pub(crate) fn run(settings: &Path) -> anyhow::Result<()> {
    let settings = fs::read_to_string(settings)?;
    let (address, broker) = settings.split_once('\n').context("expected two lines")?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_io()
        .build()?;
    runtime.block_on(serve(address.parse()?, broker.parse()?))
}

async fn serve(address: SocketAddr, broker: SocketAddr) -> anyhow::Result<()> {
    let listener = TcpListener::bind(address).await?;
    loop {
        let (mut client, _) = listener.accept().await?;
        // An error closes the connection, which the client reports.
        tokio::spawn(async move {
            let mut server = TcpStream::connect(broker).await?;
            client.set_nodelay(true)?;
            server.set_nodelay(true)?;
            copy_bidirectional_with_sizes(&mut client, &mut server, BUFFER_BYTES, BUFFER_BYTES)
                .await
        });
    }
}
