//! Runs that share a batch have the results that they would have alone.

use std::{collections::VecDeque, fmt, pin::pin, sync::Arc, time::Duration};

use futures::{FutureExt as _, future::join_all};
use parking_lot::Mutex;
use serde_json::json;
use tidegate_expression::TimeAndRandom;
use tidegate_policy::{
    Chain, Compute, Job, Overloaded, Phase, ScriptProcessError, ScriptProcesses, Services,
};

use super::{
    protocol::{BATCH_RUNS_MAX, BatchResponse},
    respond::{batch_time_limit, respond},
    tests::Ticking,
};
use crate::testing::{chain, exchange, failure, services};

const SCRIPT: &str = "var tenant = request.headers.get('x-tenant');
    if (tenant === 'throws') throw new Error();
    if (tenant === 'global') undeclared = 1;
    while (tenant === 'endless') {}
    request.headers.set('x-out', tenant)";

/// A thread pool whose jobs the test runs, and a process that the tenant `crashes` stops.
struct Host {
    jobs: Mutex<VecDeque<Job>>,
    clock: Mutex<Arc<dyn TimeAndRandom>>,
    /// The number of runs in each response.
    batches: Mutex<Vec<usize>>,
    /// The [`batch_time_limit`] of each request that stopped the process.
    stopped: Mutex<Vec<Option<Duration>>>,
}

impl fmt::Debug for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Host")
    }
}

impl Compute for Host {
    fn run(&self, job: Job) -> Result<(), Overloaded> {
        self.jobs.lock().push_back(job);
        Ok(())
    }
}

impl ScriptProcesses for Host {
    fn call(&self, request: &[u8]) -> Result<Vec<u8>, ScriptProcessError> {
        if String::from_utf8_lossy(request).contains("crashes") {
            self.stopped.lock().push(batch_time_limit(request));
            return Err(ScriptProcessError::Stopped("killed".to_owned()));
        }
        let response = respond(request, &self.clock.lock()).unwrap();
        let batch: BatchResponse = postcard::from_bytes(&response).unwrap();
        self.batches.lock().push(batch.runs().count());
        Ok(response)
    }
}

struct Fixture {
    host: Arc<Host>,
    services: Services,
    step: Chain,
}

impl Fixture {
    /// Its script has had one run, which took no time.
    fn new() -> Self {
        let mut services = services();
        let host = Arc::new(Host {
            jobs: Mutex::default(),
            clock: Mutex::new(Arc::clone(&services.time_and_random)),
            batches: Mutex::default(),
            stopped: Mutex::default(),
        });
        services.scripts = host.clone();
        services.slow_scripts = host.clone();
        services.script_processes = Some(host.clone());
        let step = chain("javascript", &json!({"script": SCRIPT}), Phase::Request);
        let fixture = Self {
            host,
            services,
            step,
        };
        fixture.call_together(&["first"]);
        fixture.host.batches.lock().clear();
        fixture
    }

    /// Returns the header that the script has set, or the status of its failure.
    async fn call(&self, api: &str, tenant: &str) -> String {
        let (mut exchange, services) = (exchange(), self.services.for_api(api));
        exchange
            .request
            .headers
            .insert("x-tenant", tenant.parse().unwrap());
        let outcome = self
            .step
            .run(Phase::Request, &mut exchange, &services)
            .await;
        match exchange.request.headers.get("x-out") {
            Some(value) => value.to_str().unwrap().to_owned(),
            None => failure(outcome).status.as_u16().to_string(),
        }
    }

    fn call_together(&self, tenants: &[&str]) -> Vec<String> {
        self.finish(join_all(
            tenants.iter().map(|tenant| self.call("shop", tenant)),
        ))
    }

    fn finish<T>(&self, calls: impl Future<Output = T>) -> T {
        let mut calls = pin!(calls);
        loop {
            if let Some(results) = calls.as_mut().now_or_never() {
                return results;
            }
            let job = self.host.jobs.lock().pop_front().unwrap();
            job();
        }
    }
}

#[test]
fn waiting_runs_share_batches_and_get_their_own_results() {
    let fixture = Fixture::new();
    let tenants = Vec::from_iter((0..BATCH_RUNS_MAX + 2).map(|number| number.to_string()));
    let tenants = Vec::from_iter(tenants.iter().map(String::as_str));
    assert_eq!(fixture.call_together(&tenants), tenants);
    assert_eq!(*fixture.host.batches.lock(), [BATCH_RUNS_MAX, 2]);
}

#[test]
fn a_run_that_fails_or_needs_a_new_engine_affects_no_other_result() {
    for (tenant, result) in [("throws", "500"), ("crashes", "500"), ("global", "global")] {
        for position in 0..3 {
            let [mut tenants, mut results] = [["a", "b", "c"]; 2];
            (tenants[position], results[position]) = (tenant, result);
            assert_eq!(Fixture::new().call_together(&tenants), results);
        }
    }
}

#[test]
fn a_run_that_stops_its_process_gets_the_full_time_only_once() {
    let fixture = Fixture::new();
    fixture.call_together(&["a", "crashes", "b"]);
    let limits = [Some(Duration::from_millis(150)), None];
    assert_eq!(*fixture.host.stopped.lock(), limits);
}

#[test]
fn a_long_run_ends_its_batch() {
    let fixture = Fixture::new();
    *fixture.host.clock.lock() = Arc::new(Ticking::default());
    assert_eq!(
        fixture.call_together(&["endless", "a", "b"]),
        ["500", "a", "b"]
    );
    assert_eq!(*fixture.host.batches.lock(), [1, 1, 1]);
}

#[test]
fn large_inputs_end_their_batch() {
    let (fixture, large) = (Fixture::new(), "x".repeat(40_000));
    fixture.call_together(&[large.as_str(); 3]);
    assert_eq!(*fixture.host.batches.lock(), [2, 1]);
}

#[test]
fn a_batch_has_neither_cancelled_runs_nor_those_of_another_api() {
    let fixture = Fixture::new();
    let apis = ["a", "b", "a"];
    let mut calls = pin!(join_all(apis.map(|api| fixture.call(api, api))));
    assert_eq!(calls.as_mut().now_or_never(), None);
    assert_eq!(fixture.call("a", "cancelled").now_or_never(), None);
    assert_eq!(fixture.finish(calls), apis);
    assert_eq!(*fixture.host.batches.lock(), [2, 1]);
}
