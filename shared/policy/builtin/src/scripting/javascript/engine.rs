//! Runs one script in an engine of its own: nothing survives it, and it reaches nothing but its data.
//!
//! Memory, stack and time are limited; only what is built into the language can take longer, as it never asks whether to
//! go on: that is what `threads` is for. There are no modules, files or sockets: the engine has only the language itself.

use std::cell::{Cell, OnceCell};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use rquickjs::context::EvalOptions;
use rquickjs::{
    CatchResultExt, CaughtError, Context, Ctx, Exception, Function, Object, Runtime, Value,
};
use tidegate_expression::Ambient;
use tidegate_expression::limits::TEXT_BYTES_MAX;
use tidegate_pattern::{Pattern, ReplaceError};

/// Most memory of a script in bytes, its data included.
const MEMORY_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Most stack of a script in bytes.
const STACK_BYTES_MAX: usize = 256 * 1024;

/// Longest run of a script. There are few threads for such work.
const TIME_MAX: Duration = Duration::from_millis(100);

/// Most times the engine may ask whether to go on, about every ten thousand steps: a bound that holds
/// whatever the clock says.
const QUESTIONS_MAX: u32 = 20_000;

/// How a run ended.
#[derive(Debug)]
pub(super) enum Ending {
    /// The script finished, with the JSON that the prelude collected.
    Finished(String),
    /// The script waits for the HTTP calls in this JSON array.
    Suspended(String),
}

/// Returns whether the script must stop.
type MustStop = Rc<dyn Fn() -> bool>;

/// Checks that a script can be parsed as it will run. It begins by throwing, so that nothing of it runs.
pub(super) fn check(script: &str) -> Result<(), String> {
    let stopped = format!("throw 0; {script}");
    let mut options = options();
    // The directive is none behind another statement.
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
    ambient: &Arc<dyn Ambient>,
) -> Result<Ending, String> {
    let calls = Rc::new(OnceCell::new());
    let must_stop: MustStop = {
        let (calls, ambient, begun) = (Rc::clone(&calls), Arc::clone(ambient), ambient.nanos());
        Rc::new(move || {
            let elapsed = Duration::from_nanos(ambient.nanos().saturating_sub(begun));
            calls.get().is_some() || elapsed > TIME_MAX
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
        Some(calls) => Ok(Ending::Suspended(calls.clone())),
        None => collected.map(Ending::Finished),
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
        let pattern = Pattern::whole(&pattern).map_err(|error| throw(&ctx, text(error)))?;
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
    let questions = Cell::new(0_u32);
    runtime.set_interrupt_handler(Some(Box::new(move || {
        questions.set(questions.get() + 1);
        must_stop() || questions.get() > QUESTIONS_MAX
    })));
    let context = Context::full(&runtime).map_err(text)?;
    context.with(|ctx| work(&ctx))
}

fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}
