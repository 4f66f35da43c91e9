//! The load on one gateway, and the check that it does the work.

use std::{fs, net::SocketAddr, time::Instant};

use anyhow::{Context as _, ensure};
use tidegate_testkit::http::{self, Response};

use super::workload::{NAME, Workload, invalid_order, valid_order};
use crate::{
    http::h2load::{self, Summary},
    process,
    rounds::{Benchmark, Measurement},
};

pub(super) const CONNECTIONS: u32 = 64;
/// Requests of one run.
pub(super) const REQUESTS: u32 = 40_000;

pub(super) struct Load {
    pub name: &'static str,
    pub address: SocketAddr,
    pub pid: u32,
    pub workload: Workload,
}

impl Load {
    /// Returns whether a valid request succeeds.
    pub(super) fn is_served(&self) -> bool {
        self.post(self.workload.key(), &valid_order())
            .is_ok_and(|response| response.status == 200)
    }

    /// Checks that the upstream gets the header but no key, and that bad keys and bodies are rejected.
    pub(super) fn check(&self) -> anyhow::Result<()> {
        let (name, key) = (self.name, self.workload.key());
        let echo = self.post(key, &valid_order())?.text();
        ensure!(echo == "header=yes key=", "{name} responded with {echo:?}");
        if self.workload == Workload::Validation {
            for (case, key, body, expected) in [
                ("no key", None, valid_order(), 401),
                ("an unknown key", Some("unknown"), valid_order(), 401),
                ("an invalid order", key, invalid_order(), 400),
                ("malformed JSON", key, "{".to_owned(), 400),
            ] {
                let status = self.post(key, &body)?.status;
                ensure!(
                    status == expected,
                    "{name} responded to {case} with {status}, expected {expected}"
                );
            }
        }
        Ok(())
    }

    fn post(&self, key: Option<&str>, body: &str) -> anyhow::Result<Response> {
        let path = format!("/{NAME}/echo");
        http::request(self.address, "POST", &path, &headers(key), body.as_bytes())
    }
}

fn headers(key: Option<&str>) -> Vec<(&str, &str)> {
    let mut headers = vec![("Content-Type", "application/json")];
    headers.extend(key.map(|key| ("X-Gravitee-Api-Key", key)));
    headers
}

impl Benchmark for Load {
    fn name(&self) -> &str {
        self.name
    }

    fn measure(&self) -> anyhow::Result<Measurement> {
        let body = tempfile::NamedTempFile::new()?;
        fs::write(body.path(), valid_order())?;
        let mut command = h2load::command();
        command.args(["--h1", "--data"]).arg(body.path());
        command.args([format!("-c{CONNECTIONS}"), format!("-n{REQUESTS}")]);
        for (name, value) in headers(self.workload.key()) {
            command.arg(format!("--header={name}: {value}"));
        }
        command.arg(format!("http://{}/{NAME}/orders", self.address));

        let (before, start) = (process::cpu_us(self.pid)?, Instant::now());
        Summary::of(&mut command, "2xx").context(self.name)?;
        Ok(Measurement {
            cpu_us: (process::cpu_us(self.pid)? - before) / f64::from(REQUESTS),
            per_second: f64::from(REQUESTS) / start.elapsed().as_secs_f64(),
            p50_ms: 0.0,
            p99_ms: 0.0,
        })
    }
}
