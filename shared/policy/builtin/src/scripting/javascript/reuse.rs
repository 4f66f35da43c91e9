//! Keeps an engine for each script that a thread runs, because starting one costs some thirty times a short run.
//!
//! `reuse.mjs` freezes all that outlasts a run. A script that changes a global or a prototype therefore raises an error, and a run
//! that raises any error is repeated in a new engine. That is safe, because a run has no effect until its changes are applied.

use std::{
    cell::RefCell,
    sync::{Arc, Weak},
    time::Duration,
};

use rquickjs::{CatchResultExt, Function, Module, Persistent};
use tidegate_expression::TimeAndRandom;

use super::{
    engine::{self, Collected, Engine, RunOutcome, text},
    input::Input,
    script::Script,
};

const PREPARE: &str = include_str!("reuse.mjs");

/// Maximum engines of a thread. Further scripts start a new engine for each run, so that they do not displace each other.
pub(super) const ENGINES_MAX: usize = 64;

/// An engine that was not used for this long gives way to another.
const IDLE_MAX: Duration = Duration::from_secs(10);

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
    script: Weak<Script>,
    /// It must be dropped before its engine.
    run: Persistent<Function<'static>>,
    engine: Engine,
    used_nanos: u64,
    /// The runs in a row that have needed a new engine.
    repeats: u32,
}

/// Runs a script in its kept engine, or else in a new one.
pub(super) fn run(
    script: &Arc<Script>,
    input: &Input,
    clock: &Arc<dyn TimeAndRandom>,
) -> Result<RunOutcome, String> {
    match run_kept(script, input, clock)? {
        Some(changes) => Ok(RunOutcome::Finished(changes)),
        None => engine::run(script, input, clock),
    }
}

/// Returns the changes of a run; nothing if it needs a new engine.
pub(super) fn run_kept(
    script: &Arc<Script>,
    input: &Input,
    clock: &Arc<dyn TimeAndRandom>,
) -> Result<Option<Collected>, String> {
    if !script.is_reusable {
        return Ok(None);
    }
    ENGINES.with_borrow_mut(|engines| {
        let now = clock.nanos();
        let found = engines
            .iter()
            .position(|kept| kept.script.as_ptr() == Arc::as_ptr(script));
        let mut kept = if let Some(index) = found {
            engines.swap_remove(index)
        } else {
            engines.retain(|kept| kept.script.strong_count() > 0);
            if engines.len() >= ENGINES_MAX {
                engines.retain(|kept| {
                    Duration::from_nanos(now.saturating_sub(kept.used_nanos)) < IDLE_MAX
                });
            }
            if engines.len() >= ENGINES_MAX {
                return Ok(None);
            }
            Kept::new(script)?
        };
        kept.used_nanos = now;
        let changes = kept.run(script, input, clock)?;
        // Jobs of promises never run, and would keep the data of their run.
        if !kept.engine.context.runtime().is_job_pending() {
            engines.push(kept);
        }
        Ok(changes)
    })
}

impl Kept {
    fn new(script: &Arc<Script>) -> Result<Self, String> {
        let engine = Engine::new()?;
        let run = engine.context.with(|ctx| {
            let prepare = || {
                let (module, evaluated) = Module::declare(ctx.clone(), "reuse", PREPARE)?.eval()?;
                evaluated.finish::<()>()?;
                let prelude: Function<'_> = ctx.eval(&*script.prelude)?;
                let host = engine::host(&ctx, &engine.budget)?;
                let arguments = (
                    prelude,
                    host,
                    script.calls.clone(),
                    &*script.text,
                    script.has_value,
                );
                module.get::<_, Function<'_>>("default")?.call(arguments)
            };
            let run: Function<'_> = prepare().catch(&ctx).map_err(text)?;
            Ok::<_, String>(Persistent::save(&ctx, run))
        })?;
        Ok(Self {
            script: Arc::downgrade(script),
            run,
            engine,
            used_nanos: 0,
            repeats: 0,
        })
    }

    /// Fails only if the run has used up its time, which a new engine would not change.
    fn run(
        &mut self,
        script: &Script,
        input: &Input,
        clock: &Arc<dyn TimeAndRandom>,
    ) -> Result<Option<Collected>, String> {
        if self.repeats >= REPEATS_MAX && !self.repeats.is_multiple_of(REPEATS_MAX) {
            self.repeats = self.repeats.wrapping_add(1);
            return Ok(None);
        }
        let Engine { context, budget } = &self.engine;
        context.runtime().set_gc_threshold(GARBAGE_BYTES_MAX);
        let input = input.arguments(script, true);
        budget.start(clock);
        let outcome: Result<Option<Collected>, String> = context.with(|ctx| {
            let run = self.run.clone().restore(&ctx).map_err(text)?;
            engine::call(&run, &input).catch(&ctx).map_err(text)
        });
        script.record(budget, &**clock);
        if !matches!(outcome, Ok(Some(_))) && budget.is_used_up() {
            return Err(outcome.err().unwrap_or_else(|| "interrupted".to_owned()));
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
        Ok(changes)
    }
}
