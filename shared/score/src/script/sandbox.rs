//! Loads and calls custom functions.

use std::{collections::HashMap, sync::Arc, time::Duration};

use rquickjs::{
    CatchResultExt as _, CaughtError, Coerced, Context, Ctx, Error, Exception, Function, Module,
    Object, Persistent, Promise, Runtime, Value as Js,
};

use super::{
    convert::{self, Converter},
    host::host,
};
use crate::{
    NoFiles, budget,
    call::Call,
    document::{Document, Inventory},
    ruleset::Rule,
    value::Value,
};

/// The maximum size of a function's source.
const FUNCTION_BYTES_MAX: usize = 256 << 10;
/// Each byte of the document adds `MEMORY_PER_BYTE`, for its copies.
const MEMORY_BYTES_MAX: usize = 64 << 20;
const MEMORY_PER_BYTE: usize = 16;
const STACK_BYTES_MAX: usize = 1 << 20;
const ERROR_BYTES_MAX: usize = 500;
/// What a stack trace calls a CommonJS module.
const EVAL_NAME: &str = "eval_script";
/// The processor time of [`check_function`].
const LOAD_TIME: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) struct Script {
    name: String,
    source: String,
}

impl Script {
    pub(crate) fn new(name: &str, source: &str) -> Result<Self, String> {
        if source.len() > FUNCTION_BYTES_MAX {
            return Err(format!(
                "a function may have at most {FUNCTION_BYTES_MAX} bytes"
            ));
        }
        Ok(Self {
            name: format!("{name}.js"),
            source: source.trim_start_matches('\u{feff}').to_owned(),
        })
    }

    fn describe<'js>(&self, ctx: &Ctx<'js>, error: CaughtError<'js>) -> String {
        describe(ctx, error).replace(EVAL_NAME, &self.name)
    }
}

/// Loads the source of a custom function, without calling it. `name` is that of its file, without `.js`.
///
/// # Errors
/// Why every rule that calls it would fail, such as a syntax error with its line.
pub fn check_function(name: &str, source: &str) -> Result<(), String> {
    let script = Script::new(name, source)?;
    let inventory = Arc::new(Inventory::new(Document::parse("", "{}"), &NoFiles));
    let mut engine = Engine::start(&inventory, &Value::from(&serde_json::json!({})), LOAD_TIME)?;
    engine.context.clone().with(|ctx| {
        let loaded = engine.function(&ctx, &script).catch(&ctx);
        loaded
            .map(drop)
            .map_err(|error| script.describe(&ctx, error))
    })
}

/// The fields are dropped in this order: values before their engine.
struct Engine {
    functions: HashMap<String, Persistent<Function<'static>>>,
    call: Persistent<Function<'static>>,
    context: Context,
}

/// The engine of one rule, which starts with the first call.
pub(crate) struct Sandbox<'a> {
    code: &'a str,
    rule: &'a Rule,
    inventory: &'a Arc<Inventory>,
    engine: Option<Engine>,
}

impl<'a> Sandbox<'a> {
    pub(crate) fn new(code: &'a str, rule: &'a Rule, inventory: &'a Arc<Inventory>) -> Self {
        Self {
            code,
            rule,
            inventory,
            engine: None,
        }
    }

    pub(crate) fn call(
        &mut self,
        script: &Script,
        input: Option<&Value>,
        options: &Value,
        call: &mut Call<'_>,
    ) -> Result<(), String> {
        let engine = match &mut self.engine {
            Some(engine) => engine,
            absent => {
                let Rule {
                    description,
                    message,
                    severity,
                    is_resolved,
                    ..
                } = self.rule;
                let rule = serde_json::json!({
                    "name": self.code, "description": description, "message": message, "severity": severity, "resolved": is_resolved,
                });
                absent.insert(Engine::start(
                    self.inventory,
                    &Value::from(&rule),
                    call.budget.left(),
                )?)
            }
        };
        let results = engine.context.clone().with(|ctx| {
            let mut run = || -> rquickjs::Result<Vec<Vec<String>>> {
                let mut converter = Converter::default();
                let (input, options) = (
                    converter.optional(&ctx, input)?,
                    converter.convert(&ctx, options)?,
                );
                let arguments = (
                    engine.function(&ctx, script)?,
                    input,
                    options,
                    convert::path(&ctx, call.path)?,
                );
                engine
                    .call
                    .clone()
                    .restore(&ctx)?
                    .call::<_, Promise<'_>>(arguments)?
                    .finish()
            };
            run()
                .catch(&ctx)
                .map_err(|error| format!("{}: {}", script.name, script.describe(&ctx, error)))
        });
        // An interrupted function has failed with a less useful message.
        call.budget.check();
        for mut result in results?.into_iter().filter(|result| !result.is_empty()) {
            let message = result.remove(0);
            call.report_from_root(result, message);
        }
        Ok(())
    }
}

impl Engine {
    fn start(inventory: &Arc<Inventory>, rule: &Value, limit: Duration) -> Result<Self, String> {
        let runtime = Runtime::new().map_err(|error| error.to_string())?;
        runtime.set_memory_limit(MEMORY_BYTES_MAX + MEMORY_PER_BYTE * inventory.bytes());
        runtime.set_max_stack_size(STACK_BYTES_MAX);
        let deadline = budget::thread_time() + limit;
        runtime.set_interrupt_handler(Some(Box::new(move || budget::thread_time() >= deadline)));
        let context = Context::full(&runtime).map_err(|error| error.to_string())?;
        let call = context.with(|ctx| {
            let install = || {
                let install: Function<'_> =
                    evaluate(&ctx, "prelude", include_str!("prelude.mjs"))?.get("install")?;
                let installed: Object<'_> = install.call((
                    host(&ctx, inventory, deadline)?,
                    Converter::default().convert(&ctx, rule)?,
                ))?;
                // A module that is loaded is found by its name, and there is no loader for any other.
                for module in installed
                    .get::<_, Object<'_>>("modules")?
                    .props::<String, Object<'_>>()
                {
                    let (name, exports) = module?;
                    let export = |key: String| {
                        format!("const _{key} = all.{key}; export {{ _{key} as {key} }};")
                    };
                    let exports: String = exports
                        .keys()
                        .map(|key| key.map(export))
                        .collect::<rquickjs::Result<_>>()?;
                    evaluate(
                        &ctx,
                        &name,
                        &format!("const all = require({name:?}); export default all; {exports}"),
                    )?;
                }
                Ok(Persistent::save(
                    &ctx,
                    installed.get::<_, Function<'_>>("call")?,
                ))
            };
            install().catch(&ctx).map_err(|error| describe(&ctx, error))
        })?;
        Ok(Self {
            functions: HashMap::new(),
            call,
            context,
        })
    }

    /// Returns what an ES module or a CommonJS module exports.
    fn function<'js>(
        &mut self,
        ctx: &Ctx<'js>,
        script: &Script,
    ) -> rquickjs::Result<Function<'js>> {
        if let Some(function) = self.functions.get(&script.name) {
            return function.clone().restore(ctx);
        }
        let exported: Js<'js> = if script.source.contains("export default")
            || script.source.contains("as default")
        {
            evaluate(ctx, &script.name, &script.source)?.get("default")?
        } else {
            let mut options = rquickjs::context::EvalOptions::default();
            options.strict = false;
            let wrapped = format!(
                "((module) => {{ ((exports) => {{ {}\n}})(module.exports); return module.exports?.default ?? module.exports }})({{ exports: {{}} }})",
                script.source
            );
            ctx.eval_with_options(wrapped, options)?
        };
        let function = exported
            .into_function()
            .ok_or_else(|| Exception::throw_type(ctx, "its default export must be a function"))?;
        self.functions
            .insert(script.name.clone(), Persistent::save(ctx, function.clone()));
        Ok(function)
    }
}

fn evaluate<'js>(ctx: &Ctx<'js>, name: &str, source: &str) -> rquickjs::Result<Object<'js>> {
    let (module, evaluated) = Module::declare(ctx.clone(), name, source)?.eval()?;
    evaluated.finish::<()>()?;
    module.namespace()
}

fn describe<'js>(ctx: &Ctx<'js>, error: CaughtError<'js>) -> String {
    let text = |value: Js<'js>| {
        value
            .get::<Coerced<String>>()
            .catch(ctx)
            .map_or_else(|_| "it threw a value".to_owned(), |text| text.0)
    };
    let mut text = match error {
        CaughtError::Error(Error::WouldBlock) => "its promise is never settled".to_owned(),
        CaughtError::Error(Error::Allocation) => "out of memory".to_owned(),
        CaughtError::Error(error) => error.to_string(),
        CaughtError::Value(value) if value.is_null() => "out of memory".to_owned(),
        CaughtError::Value(value) => text(value),
        CaughtError::Exception(exception) => {
            let stack = exception.stack().unwrap_or_default();
            let place = stack
                .lines()
                .find(|line| line.contains(".js:") || line.contains(EVAL_NAME))
                .unwrap_or_default()
                .trim();
            format!("{} {place}", text(exception.into_value()))
                .trim_end()
                .to_owned()
        }
    };
    text.truncate(text.floor_char_boundary(ERROR_BYTES_MAX));
    text
}
