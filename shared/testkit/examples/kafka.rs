//! Starts a Kafka cluster to try things with: `cargo run -p tidegate-testkit --example kafka -- 3 7
//! 1001`. The arguments are node IDs. It runs until its standard input ends (Ctrl-D) or it is
//! interrupted.

use std::io::{self, Write as _};

use tidegate_testkit::kafka::{Kafka, Listener, USERS};

fn main() -> anyhow::Result<()> {
    let ids = std::env::args()
        .skip(1)
        .map(|id| id.parse())
        .collect::<Result<Vec<u32>, _>>()?;
    let kafka = Kafka::start(if ids.is_empty() { &[1] } else { &ids })?;
    let mut out = io::stdout().lock();
    for listener in [
        Listener::Plaintext,
        Listener::Sasl,
        Listener::Tls,
        Listener::SaslTls,
    ] {
        writeln!(out, "{listener:?}: {}", kafka.bootstrap(listener))?;
    }
    writeln!(out, "users: {USERS:?}")?;
    writeln!(out, "authority: {}", kafka.authority().display())?;
    writeln!(
        out,
        "client certificate: {}",
        kafka.client_certificate().display()
    )?;
    io::stdin().lines().for_each(drop);
    Ok(())
}
