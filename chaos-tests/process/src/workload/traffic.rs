//! Continuous requests through one edge. None may fail because of the control plane, the edge may
//! not roll back, and no response may mix two deployments.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    thread,
    time::Duration,
};

use tidegate_testkit::http::{self, Response};

use super::{
    deployments::{HEADERS, PATH},
    shared::WorkloadState,
};

/// Interval between requests across all edges: short enough to see every deployment, long enough to
/// leave CPU for the rest.
const PAUSE: Duration = Duration::from_millis(10);

/// An edge as a request target.
#[derive(Debug, Clone)]
pub struct Target {
    /// Such as `edge-1`.
    pub name: String,
    /// Its HTTP address.
    pub address: SocketAddr,
    /// Odd while a test keeps the edge down: requests may fail then.
    pub outages: Arc<AtomicU64>,
}

/// Sends requests to one of `edges` edges until the run is done.
pub(super) fn run(shared: &WorkloadState, target: &Target, edges: u32) {
    let (pause, mut newest) = (PAUSE * edges, 0);
    while !shared.is_done() {
        let outages = target.outages.load(Ordering::SeqCst);
        let response = http::get(target.address, PATH);
        let is_up = outages.is_multiple_of(2) && outages == target.outages.load(Ordering::SeqCst);
        if !is_up {
            thread::sleep(pause);
            continue;
        }
        shared.requests.fetch_add(1, Ordering::Relaxed);
        match response {
            Ok(response) if response.status == 200 => {
                match check_response(&response, newest, shared.deployments.proposed()) {
                    Ok(number) => newest = number,
                    Err(what) => shared.violated(format!("{}: {what}", target.name)),
                }
            }
            Ok(response) => shared.failed(&format!("{}: status {}", target.name, response.status)),
            Err(error) => shared.failed(&format!("{}: {error:#}", target.name)),
        }
        thread::sleep(pause);
    }
}

/// Returns the deployment number of a response, or the violation.
fn check_response(response: &Response, newest: u64, proposed: u64) -> Result<u64, String> {
    let numbers = HEADERS.map(|name| response.header(name).and_then(|value| value.parse().ok()));
    match numbers {
        [Some(first), Some(second)] if first == second => {
            if first < newest {
                Err(format!("went from deployment {newest} back to {first}"))
            } else if first > proposed {
                Err(format!("runs deployment {first}, which was never proposed"))
            } else {
                Ok(first)
            }
        }
        [first, second] => Err(format!(
            "a response mixes deployments {first:?} and {second:?}"
        )),
    }
}

/// The deployment that an edge runs now.
pub(super) fn running(address: SocketAddr) -> anyhow::Result<Option<u64>> {
    let response = http::get(address, PATH)?;
    let value = response.header(HEADERS[0]);
    Ok(value.and_then(|value| value.parse().ok()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_rollback_and_mixed_deployments() {
        let judged = |first: &str, second: &str| {
            let headers = [("x-first", first), ("x-second", second)];
            let headers = headers.map(|(name, value)| (name.to_owned(), value.to_owned()));
            let response = Response {
                status: 200,
                headers: headers.to_vec(),
                body: Vec::new(),
            };
            check_response(&response, 5, 7)
        };
        assert_eq!(judged("5", "5"), Ok(5));
        assert_eq!(judged("7", "7"), Ok(7));
        for (first, second, expected_text) in [
            ("4", "4", "back to 4"),
            ("8", "8", "never proposed"),
            ("6", "5", "mixes deployments"),
            ("", "", "mixes deployments"),
        ] {
            let what = judged(first, second).unwrap_err();
            assert!(what.contains(expected_text), "{what}");
        }
    }
}
