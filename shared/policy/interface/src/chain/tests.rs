//! Tests for step order, conditions and early termination.

use std::{
    rc::Rc,
    sync::{Arc, mpsc},
    thread::{self, ThreadId},
    time::Duration,
};

use futures::{FutureExt as _, executor::block_on};
use http::StatusCode;
use parking_lot::Mutex;
use tidegate_expression::{Condition, EvalCost, Requirements};

use super::{Chain, CompiledStep};
use crate::{
    AsyncPolicy, CompiledPolicy, Compute, Exchange, Failure, InlinePolicy, Job, LaneTask, Outcome,
    Overloaded, Phase, Progress, Services, SlowLane,
    testing::{exchange, services},
};

/// Adds its letter to the header `trace`.
struct Trace(&'static str);

fn trace(exchange: &mut Exchange, letter: &str) {
    let headers = &mut exchange.request.headers;
    let before = headers
        .get("trace")
        .map_or("", |value| value.to_str().unwrap());
    let after = format!("{before}{letter}");
    headers.insert("trace", after.parse().unwrap());
}

impl InlinePolicy for Trace {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        trace(exchange, self.0);
        Outcome::Continue
    }
}

impl AsyncPolicy for Trace {
    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        _services: &'a Services,
    ) -> Progress<'a> {
        Progress::waiting(async {
            trace(exchange, self.0);
            Outcome::Continue
        })
    }
}

struct Stop;

impl InlinePolicy for Stop {
    fn on_request(&self, _exchange: &mut Exchange) -> Outcome {
        Outcome::fail(Failure::new(StatusCode::FORBIDDEN))
    }
}

/// Records whether it runs on the exchange's thread.
struct ThreadProbe(ThreadId);

impl InlinePolicy for ThreadProbe {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        let is_own = thread::current().id() == self.0;
        trace(exchange, if is_own { "own" } else { "other" });
        Outcome::Continue
    }
}

impl AsyncPolicy for ThreadProbe {
    fn on_request<'a>(&'a self, exchange: &'a mut Exchange, _: &'a Services) -> Progress<'a> {
        Progress::Done(InlinePolicy::on_request(self, exchange))
    }
}

/// Never finishes, and holds a sender that is dropped on cancellation.
struct Endless(Mutex<Option<mpsc::Sender<()>>>);

impl AsyncPolicy for Endless {
    fn on_request<'a>(&'a self, _: &'a mut Exchange, _: &'a Services) -> Progress<'a> {
        let held = self.0.lock().take();
        Progress::waiting(async move {
            let _held = held;
            std::future::pending().await
        })
    }
}

/// A thread for each job.
#[derive(Debug)]
struct Threads;

impl Compute for Threads {
    fn run(&self, job: Job) -> Result<(), Overloaded> {
        thread::spawn(job);
        Ok(())
    }
}

impl SlowLane for Threads {
    fn run(&self, task: LaneTask) -> Result<(), Overloaded> {
        thread::spawn(move || block_on(task(Rc::new(services()))));
        Ok(())
    }
}

fn step(policy: CompiledPolicy, condition: Option<&str>) -> CompiledStep {
    CompiledStep {
        name: "step".into(),
        policy_id: "test",
        policy,
        condition: condition.map(|source| Condition::compile(source).unwrap()),
        needs: Requirements::NONE,
    }
}

fn inline(policy: impl InlinePolicy + 'static) -> CompiledPolicy {
    CompiledPolicy::Inline(Arc::new(policy))
}

fn run(steps: Vec<CompiledStep>, phase: Phase) -> (Outcome, String) {
    let mut exchange = exchange("/shop/");
    let outcome = block_on(Chain::new(steps).run(phase, &mut exchange, &services()));
    let trace = exchange.request.headers.get("trace");
    let trace = trace.map_or(String::new(), |value| value.to_str().unwrap().to_owned());
    (outcome, trace)
}

#[test]
fn steps_run_in_order_and_those_whose_condition_fails_are_skipped() {
    let steps = vec![
        step(inline(Trace("a")), None),
        step(inline(Trace("b")), Some("{#request.method == 'PUT'}")),
        step(
            inline(Trace("c")),
            Some("{#request.headers['none'][0] == '1'}"),
        ),
        step(
            CompiledPolicy::Async(Arc::new(Trace("d"))),
            Some("{#request.method == 'GET'}"),
        ),
        step(
            inline(Trace("e")),
            Some("{#request.headers['trace'][0] == 'ad'}"),
        ),
    ];
    let (outcome, trace) = run(steps, Phase::Request);
    assert!(outcome.is_continue());
    assert_eq!(trace, "ade");
}

#[test]
fn a_failure_ends_the_chain() {
    let steps = vec![
        step(inline(Trace("a")), None),
        step(inline(Stop), None),
        step(inline(Trace("b")), None),
    ];
    let (outcome, trace) = run(steps, Phase::Request);
    assert!(matches!(outcome, Outcome::Fail(failure) if failure.status == 403));
    assert_eq!(trace, "a");
}

#[test]
fn a_phase_that_a_policy_does_not_implement_continues() {
    for phase in [Phase::Response, Phase::MessageRequest] {
        let (outcome, trace) = run(vec![step(inline(Stop), None)], phase);
        assert!(outcome.is_continue());
        assert_eq!(trace, "");
    }
}

#[test]
fn a_chain_needs_what_its_steps_need() {
    let mut reader = step(inline(Stop), None);
    reader.needs.response_content = true;
    let chain = Chain::new(vec![step(inline(Stop), None), reader]);
    assert!(chain.needs().response_content && !chain.needs().request_content);
    assert!(Chain::default().is_empty());
}

#[test]
fn inline_step_offloads_large_bodies() {
    let mut services = services();
    services.compute = Arc::new(Threads);
    for (length, expected) in [(1_000, "own"), (100_000, "other")] {
        let policy = inline(ThreadProbe(thread::current().id()));
        let mut reader = step(policy, Some("{#request.content != ''}"));
        reader.needs.request_content = true;
        let mut exchange = exchange("/shop/");
        exchange.request.content.set(vec![b'x'; length].into());
        let chain = Chain::new(vec![reader]);
        let outcome = block_on(chain.run(Phase::Request, &mut exchange, &services));
        assert!(outcome.is_continue(), "{outcome:?}");
        assert_eq!(exchange.request.headers["trace"], expected);
    }
}

#[test]
fn async_step_uses_slow_lane_for_large_input() {
    let mut services = services();
    services.slow_lane = Some(Rc::new(Threads));
    for (length, evaluation, expected) in [
        (1_000, EvalCost::Linear, "own"),
        (100_000, EvalCost::Negligible, "own"),
        (100_000, EvalCost::Linear, "other"),
        (0, EvalCost::Superlinear, "other"),
    ] {
        let probe = ThreadProbe(thread::current().id());
        let mut reader = step(CompiledPolicy::Async(Arc::new(probe)), None);
        reader.needs.request_content = true;
        reader.needs.cost = evaluation;
        let mut exchange = exchange("/shop/");
        exchange.request.content.set(vec![b'x'; length].into());
        let chain = Chain::new(vec![reader]);
        let outcome = block_on(chain.run(Phase::Request, &mut exchange, &services));
        assert!(outcome.is_continue(), "{outcome:?}");
        let probe = &exchange.request.headers["trace"];
        assert_eq!(probe, expected, "{length} {evaluation:?}");
    }
}

#[test]
fn dropping_future_cancels_offloaded_step() {
    let mut services = services();
    services.slow_lane = Some(Rc::new(Threads));
    let (held, sender) = mpsc::channel();
    let endless = Endless(Mutex::new(Some(held)));
    let mut endless = step(CompiledPolicy::Async(Arc::new(endless)), None);
    endless.needs.cost = EvalCost::Superlinear;
    let chain = Chain::new(vec![endless]);
    let mut exchange = exchange("/shop/");
    let running = chain.run(Phase::Request, &mut exchange, &services);
    assert!(running.now_or_never().is_none());
    let receiver = sender.recv_timeout(Duration::from_secs(60));
    assert_eq!(receiver, Err(mpsc::RecvTimeoutError::Disconnected));
}
