//! Keeps an engine for each script that a thread runs, because starting one costs some thirty times a short run.
//!
//! `reuse.mjs` freezes all that outlasts a run. A script that changes a global or a prototype therefore raises an error, and a run
//! that raises any error is repeated in a new engine. That is safe, because a run has no effect until its changes are applied.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
    sync::Arc,
    time::Duration,
};

use rquickjs::{CatchResultExt, Function, Module, Persistent};
use tidegate_expression::TimeAndRandom;
use tidegate_policy::ScriptId;

use super::{
    calls,
    engine::{self, Engine, text},
    prelude,
    protocol::{Collected, RunOutcome, RunRequest, RunResponse},
};

const PREPARE: &str = include_str!("reuse.mjs");

/// Maximum engines of a thread. Further scripts start a new engine for each run, so that they do not displace each other.
pub(super) const ENGINES_MAX: usize = 64;

/// An engine that was not used for this long is dropped when another is needed. Its script may no longer be deployed.
const IDLE_MAX: Duration = Duration::from_secs(30);

/// An engine collects its cycles once it has this many bytes. It has about a quarter of that between runs.
const GARBAGE_BYTES_MAX: usize = 1024 * 1024;

/// A longer run may have left much garbage, which is collected at once.
const SHORT_RUN_MAX: Duration = Duration::from_millis(1);

/// After this many repeated runs in a row, only every such run tries the kept engine.
const REPEATS_MAX: u32 = 16;

thread_local! {
    static ENGINES: RefCell<Vec<Kept>> = const { RefCell::new(Vec::new()) };
}

struct Kept {
    script: ScriptId,
    /// It must be dropped before its engine.
    run: Persistent<Function<'static>>,
    engine: Engine,
    /// Whether a run has created a promise.
    has_promise: Rc<Cell<bool>>,
    used_nanos: u64,
    /// The runs in a row that have needed a new engine.
    repeats: u32,
}

const NEEDS_NEW_ENGINE: RunResponse = RunResponse {
    outcome: Ok(None),
    is_slow: false,
};

/// Runs a script in its kept engine. It fails if there can be no engine.
pub(super) fn run(
    script: ScriptId,
    request: &RunRequest<'_>,
    clock: &Arc<dyn TimeAndRandom>,
) -> Result<RunResponse, String> {
    ENGINES.with_borrow_mut(|engines| {
        let now = clock.nanos();
        let mut kept = if let Some(index) = engines.iter().position(|kept| kept.script == script) {
            engines.swap_remove(index)
        } else {
            engines.retain(|kept| {
                Duration::from_nanos(now.saturating_sub(kept.used_nanos)) < IDLE_MAX
            });
            if engines.len() >= ENGINES_MAX {
                return Ok(NEEDS_NEW_ENGINE);
            }
            Kept::new(script, request)?
        };
        kept.used_nanos = now;
        let response = kept.run(request, clock);
        // Only a new engine runs jobs. This one is dropped, because they hold the data of their run.
        let is_asynchronous =
            kept.has_promise.get() || kept.engine.context.runtime().is_job_pending();
        if response.outcome.is_ok() {
            if is_asynchronous {
                return Ok(NEEDS_NEW_ENGINE);
            }
            engines.push(kept);
        }
        Ok(response)
    })
}

impl Kept {
    fn new(script: ScriptId, request: &RunRequest<'_>) -> Result<Self, String> {
        let (rewritten, calls) = calls::rewrite(request.source);
        let engine = Engine::new()?;
        let run = engine.context.with(|ctx| {
            let prepare = || {
                let (module, evaluated) = Module::declare(ctx.clone(), "reuse", PREPARE)?.eval()?;
                evaluated.finish::<()>()?;
                let prelude: Function<'_> = ctx.eval(prelude::for_script(request.source))?;
                let host = engine::host(&ctx, &engine.budget)?;
                let arguments = (prelude, host, calls, rewritten, request.has_value);
                module.get::<_, Function<'_>>("default")?.call(arguments)
            };
            let run: Function<'_> = prepare().catch(&ctx).map_err(text)?;
            Ok::<_, String>(Persistent::save(&ctx, run))
        })?;
        let has_promise = Rc::new(Cell::new(false));
        let flag = Rc::clone(&has_promise);
        engine
            .context
            .runtime()
            .set_promise_hook(Some(Box::new(move |_, _, _, _| flag.set(true))));
        Ok(Self {
            script,
            run,
            engine,
            has_promise,
            used_nanos: 0,
            repeats: 0,
        })
    }

    /// The outcome is an error only if the run has used up its time, which a new engine would not change.
    fn run(&mut self, request: &RunRequest<'_>, clock: &Arc<dyn TimeAndRandom>) -> RunResponse {
        if self.repeats >= REPEATS_MAX && !self.repeats.is_multiple_of(REPEATS_MAX) {
            self.repeats = self.repeats.wrapping_add(1);
            return NEEDS_NEW_ENGINE;
        }
        let Engine { context, budget } = &self.engine;
        context.runtime().set_gc_threshold(GARBAGE_BYTES_MAX);
        budget.start(clock);
        let outcome: Result<Option<Collected>, String> = context.with(|ctx| {
            let run = self.run.clone().restore(&ctx).map_err(text)?;
            engine::call(&run, request).catch(&ctx).map_err(text)
        });
        let is_slow = budget.is_slow();
        if !matches!(outcome, Ok(Some(_))) && budget.is_used_up() {
            let outcome = Err(outcome.err().unwrap_or_else(|| "interrupted".to_owned()));
            return RunResponse { outcome, is_slow };
        }
        if budget.has_taken(SHORT_RUN_MAX) {
            context.runtime().run_gc();
        }
        let changes = outcome.ok().flatten();
        self.repeats = if changes.is_some() {
            0
        } else {
            self.repeats.wrapping_add(1)
        };
        let outcome = Ok(changes.map(RunOutcome::Finished));
        RunResponse { outcome, is_slow }
    }
}
