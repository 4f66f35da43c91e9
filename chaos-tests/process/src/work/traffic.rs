//! Requests through one edge, without an end. None may fail because of the control plane, no edge may go back to an older
//! deployment, and no answer may come from two.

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
    shared::Shared,
};

/// Pause between two requests through any of the edges: enough to see every deployment, and time for everybody else, however
/// many edges there are.
const PAUSE: Duration = Duration::from_millis(10);

/// An edge as its clients know it.
#[derive(Debug, Clone)]
pub struct Target {
    /// Such as `edge-1`.
    pub name: String,
    /// Where it takes requests.
    pub address: SocketAddr,
    /// Odd while a test keeps the edge down: requests may fail then.
    pub outages: Arc<AtomicU64>,
}

/// Sends requests until it is over, through one of `edges`.
pub(super) fn work(shared: &Shared, target: &Target, edges: u32) {
    let (pause, mut newest) = (PAUSE * edges, 0);
    while !shared.is_over() {
        let outages = target.outages.load(Ordering::SeqCst);
        let answer = http::get(target.address, PATH);
        let is_up = outages.is_multiple_of(2) && outages == target.outages.load(Ordering::SeqCst);
        if !is_up {
            thread::sleep(pause);
            continue;
        }
        shared.requests.fetch_add(1, Ordering::Relaxed);
        match answer {
            Ok(answer) if answer.status == 200 => {
                match judge(&answer, newest, shared.deployments.proposed()) {
                    Ok(number) => newest = number,
                    Err(what) => shared.violated(format!("{}: {what}", target.name)),
                }
            }
            Ok(answer) => shared.failed(&format!("{}: status {}", target.name, answer.status)),
            Err(error) => shared.failed(&format!("{}: {error:#}", target.name)),
        }
        thread::sleep(pause);
    }
}

/// The deployment an answer comes from, if it may.
fn judge(answer: &Response, newest: u64, proposed: u64) -> Result<u64, String> {
    let numbers = HEADERS.map(|name| answer.header(name).and_then(|value| value.parse().ok()));
    match numbers {
        [Some(first), Some(second)] if first == second => {
            if first < newest {
                Err(format!("went from deployment {newest} back to {first}"))
            } else if first > proposed {
                Err(format!("runs deployment {first}, which nobody has made"))
            } else {
                Ok(first)
            }
        }
        [first, second] => Err(format!(
            "an answer is of deployments {first:?} and {second:?}"
        )),
    }
}

/// The deployment that an edge runs now.
pub(super) fn running(address: SocketAddr) -> anyhow::Result<Option<u64>> {
    let answer = http::get(address, PATH)?;
    let value = answer.header(HEADERS[0]);
    Ok(value.and_then(|value| value.parse().ok()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_tells_whether_an_edge_went_back_or_mixed_two_deployments() {
        let judged = |first: &str, second: &str| {
            let headers = [("x-first", first), ("x-second", second)];
            let headers = headers.map(|(name, value)| (name.to_owned(), value.to_owned()));
            let answer = Response {
                status: 200,
                headers: headers.to_vec(),
                body: Vec::new(),
            };
            judge(&answer, 5, 7)
        };
        assert_eq!(judged("5", "5"), Ok(5));
        assert_eq!(judged("7", "7"), Ok(7));
        for (first, second, said) in [
            ("4", "4", "back to 4"),
            ("8", "8", "nobody has made"),
            ("6", "5", "of deployments"),
            ("", "", "of deployments"),
        ] {
            let what = judged(first, second).unwrap_err();
            assert!(what.contains(said), "{what}");
        }
    }
}
