//! Requests during an operation. They are paced, because the cluster needs the machine's cores.

use std::{
    net::SocketAddr,
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::{Duration, SystemTime},
};

use anyhow::{anyhow, ensure};
use tidegate_testkit::http;

const PAUSE: Duration = Duration::from_millis(20);

/// Requests `path` on new connections until `operation` returns. Fails unless every response is 200.
pub(crate) fn without_failed_requests(
    address: SocketAddr,
    path: &str,
    operation: impl FnOnce() -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    thread::scope(|scope| {
        let (running, stopped) = mpsc::channel::<()>();
        let client = scope.spawn(move || {
            let (mut sent, mut failures) = (0, Vec::new());
            while stopped.recv_timeout(PAUSE) == Err(RecvTimeoutError::Timeout) {
                sent += 1;
                let time = humantime::format_rfc3339_millis(SystemTime::now());
                if let Err(error) = get(address, path) {
                    failures.push(format!("{time}: {error:#}"));
                }
            }
            let failed = failures.len();
            failures.truncate(10);
            ensure!(
                sent > 0 && failed == 0,
                "{failed} of {sent} requests failed: {failures:#?}"
            );
            Ok(())
        });
        operation()?;
        drop(running);
        client
            .join()
            .unwrap_or_else(|_| Err(anyhow!("the client panicked")))
    })
}

/// Fails unless the response is 200.
pub(crate) fn get(address: SocketAddr, path: &str) -> anyhow::Result<()> {
    let response = http::get(address, path)?;
    ensure!(
        response.status == 200,
        "{}: {}",
        response.status,
        response.text()
    );
    Ok(())
}
