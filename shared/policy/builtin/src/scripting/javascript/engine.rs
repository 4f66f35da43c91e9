//! Runs one script in a fresh engine. No state survives the run, and the script can access only its
//! input.
//!
//! Memory, stack and time are limited. Native built-ins can exceed the time limit because they
//! never poll the interrupt handler; `threads` deals with those. The engine has no modules, files
//! or sockets.

use std::{
    cell::{Cell, OnceCell},
    rc::Rc,
    sync::Arc,
    time::Duration,
};

use rquickjs::{
    CatchResultExt, CaughtError, Context, Ctx, Exception, Function, Object, Runtime, Value,
    context::EvalOptions,
};
use rustix::time::{ClockId, clock_gettime};
use tidegate_expression::{TimeAndRandom, limits::TEXT_BYTES_MAX};
use tidegate_pattern::{Pattern, ReplaceError};

/// Maximum memory of a script in bytes, including its data.
const MEMORY_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Maximum stack size of a script in bytes.
const STACK_BYTES_MAX: usize = 256 * 1024;

/// Maximum processor time of a script, so that a busy machine does not fail it. Few threads are available for scripts.
const TIME_MAX: Duration = Duration::from_millis(100);

/// Maximum number of interrupt polls, which occur about every ten thousand steps. This bound does
/// not depend on the clock.
const INTERRUPT_POLLS_MAX: u32 = 20_000;

/// Outcome of a run.
#[derive(Debug)]
pub(super) enum RunOutcome {
    /// The script finished, with the JSON that the prelude collected.
    Finished(String),
    /// The script waits for the HTTP calls in this JSON array.
    Suspended(String),
}

/// Returns whether the script must stop.
type MustStop = Rc<dyn Fn() -> bool>;

/// Checks a script's syntax under the options it will run with. A leading `throw` prevents any of
/// it from running.
pub(super) fn check(script: &str) -> Result<(), String> {
    let stopped = format!("throw 0; {script}");
    let mut options = options();
    // After the `throw`, a `use strict` directive has no effect, so apply it explicitly.
    options.strict = ["'use strict'", "\"use strict\""]
        .iter()
        .any(|directive| script.trim_start().starts_with(directive));
    with_engine(Rc::new(|| false), |ctx| {
        let thrown: rquickjs::Result<Value<'_>> = ctx.eval_with_options(stopped, options);
        match thrown.catch(ctx) {
            Ok(_) | Err(CaughtError::Value(_)) => Ok(()),
            Err(error) => Err(text(error)),
        }
    })
}

fn options() -> EvalOptions {
    let mut options = EvalOptions::default();
    options.global = true;
    options.strict = false;
    options
}

/// Runs a script on its data, JSON text as the prelude reads it.
pub(super) fn run(
    prelude: &str,
    script: &str,
    input: &str,
    time_and_random: &Arc<dyn TimeAndRandom>,
) -> Result<RunOutcome, String> {
    let calls = Rc::new(OnceCell::new());
    let must_stop: MustStop = {
        let (calls, time_and_random, started) = (
            Rc::clone(&calls),
            Arc::clone(time_and_random),
            time_and_random.nanos(),
        );
        let used_before = thread_time();
        Rc::new(move || {
            let elapsed = Duration::from_nanos(time_and_random.nanos().saturating_sub(started));
            // Reading the processor time is a system call.
            calls.get().is_some()
                || (elapsed > TIME_MAX && thread_time().saturating_sub(used_before) > TIME_MAX)
        })
    };
    let collected = with_engine(Rc::clone(&must_stop), |ctx| {
        let host = host(ctx, Rc::clone(&calls), must_stop).map_err(text)?;
        let setup: Function<'_> = ctx.eval(prelude).catch(ctx).map_err(text)?;
        let collect: Function<'_> = setup.call((input, host)).catch(ctx).map_err(text)?;
        let value: Value<'_> = ctx
            .eval_with_options(script, options())
            .catch(ctx)
            .map_err(text)?;
        collect.call((value,)).catch(ctx).map_err(text)
    });
    // A script can catch the exception that suspends it, so nothing that it did afterwards counts.
    match calls.get() {
        Some(calls) => Ok(RunOutcome::Suspended(calls.clone())),
        None => collected.map(RunOutcome::Finished),
    }
}

/// Builds the native functions of the prelude.
fn host<'js>(
    ctx: &Ctx<'js>,
    calls: Rc<OnceCell<String>>,
    must_stop: MustStop,
) -> rquickjs::Result<Object<'js>> {
    let throw = |ctx: &Ctx<'_>, message: String| Exception::throw_message(ctx, &message);
    // Compiling a pattern takes far longer than the step that the engine counts for it.
    let check_time = move |ctx: &Ctx<'_>| match must_stop() {
        true => Err(throw(ctx, "interrupted".to_owned())),
        false => Ok(()),
    };
    let check_time_too = check_time.clone();
    let matches = move |ctx: Ctx<'js>, subject: String, pattern: String| {
        check_time(&ctx)?;
        let pattern = Pattern::compile_whole(&pattern).map_err(|error| throw(&ctx, text(error)))?;
        let is_match = pattern.is_match(&subject);
        is_match.map_err(|error| throw(&ctx, text(error)))
    };
    let replace = move |ctx: Ctx<'js>, subject: String, pattern: String, by: String, all: bool| {
        check_time_too(&ctx)?;
        let Ok(pattern) = Pattern::compile(&pattern) else {
            return Ok(None);
        };
        let count = if all { usize::MAX } else { 1 };
        match tidegate_pattern::replace(&subject, &pattern, &by, count, TEXT_BYTES_MAX) {
            Ok(replaced) => Ok(Some(replaced)),
            Err(ReplaceError::Replacement) => Ok(None),
            Err(error) => Err(throw(&ctx, text(error))),
        }
    };
    let suspend = move |json: String| {
        calls.get_or_init(|| json);
    };
    let host = Object::new(ctx.clone())?;
    host.set("matches", Function::new(ctx.clone(), matches)?)?;
    host.set("replace", Function::new(ctx.clone(), replace)?)?;
    host.set("suspend", Function::new(ctx.clone(), suspend)?)?;
    Ok(host)
}

fn with_engine<T>(
    must_stop: MustStop,
    work: impl FnOnce(&Ctx<'_>) -> Result<T, String>,
) -> Result<T, String> {
    let runtime = Runtime::new().map_err(text)?;
    runtime.set_memory_limit(MEMORY_BYTES_MAX);
    runtime.set_max_stack_size(STACK_BYTES_MAX);
    let polls = Cell::new(0_u32);
    runtime.set_interrupt_handler(Some(Box::new(move || {
        polls.set(polls.get() + 1);
        must_stop() || polls.get() > INTERRUPT_POLLS_MAX
    })));
    let context = Context::full(&runtime).map_err(text)?;
    context.with(|ctx| work(&ctx))
}

fn thread_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime)
        .try_into()
        .unwrap_or_default()
}

fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}
