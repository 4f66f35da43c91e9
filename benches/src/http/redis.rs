//! Redis, where an edge can keep the counters of its limits.

use std::process::Command;

use crate::peer::{Peer, WorkerProcess};

/// Starts a server that keeps nothing on disk.
pub(crate) fn start() -> anyhow::Result<Peer> {
    Peer::start(
        "redis.conf",
        WorkerProcess::Itself,
        |address, folder| {
            let (host, port) = (address.ip(), address.port());
            format!("bind {host}\nport {port}\ndir {folder}\nsave \"\"\nappendonly no\n")
        },
        |file| {
            let mut command = Command::new("redis-server");
            command.arg(file);
            command
        },
    )
}
