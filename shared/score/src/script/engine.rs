//! One JavaScript engine, with its limits.

use std::{cell::Cell, rc::Rc, sync::Arc, time::Duration};

use rquickjs::{
    CatchResultExt as _, CaughtError, Coerced, Context, Ctx, Error, Function, Object, Persistent,
    Runtime, Value as Js,
};

use super::{
    bundle::Bundle,
    host::host,
    loader::{self, Modules},
};
use crate::{budget, document::Inventory};

/// Each byte of the document and of the modules adds `MEMORY_PER_BYTE`, for their copies.
const MEMORY_BYTES_MAX: usize = 64 << 20;
const MEMORY_PER_BYTE: usize = 16;
/// The most that `rquickjs` takes as a limit. An unoptimised build needs 9 KiB for each call. The thread has more.
const STACK_BYTES_MAX: usize = 16 << 20;
const ERROR_BYTES_MAX: usize = 500;

/// In the time of `budget::thread_time`.
pub(super) type Deadline = Rc<Cell<Duration>>;

/// It must run on a thread of `budget::on_large_stack`. The fields are dropped in this order: values before their engine.
pub(super) struct Engine {
    /// What `install` in `prelude.mjs` returns.
    prelude: Persistent<Object<'static>>,
    context: Context,
    deadline: Deadline,
}

impl Engine {
    pub(super) fn start(bundle: &Arc<Bundle>, inventory: &Arc<Inventory>) -> Result<Self, String> {
        let runtime = Runtime::new().map_err(|error| error.to_string())?;
        runtime.set_memory_limit(
            MEMORY_BYTES_MAX + MEMORY_PER_BYTE * (inventory.bytes() + bundle.bytes()),
        );
        runtime.set_max_stack_size(STACK_BYTES_MAX);
        let deadline = Rc::new(Cell::new(Duration::MAX));
        let watched = Rc::clone(&deadline);
        runtime.set_interrupt_handler(Some(Box::new(move || {
            budget::thread_time() >= watched.get()
        })));
        let modules = Modules(Arc::clone(bundle));
        runtime.set_loader(modules.clone(), modules.clone());
        let context = Context::full(&runtime).map_err(|error| error.to_string())?;
        let prelude = context.with(|ctx| {
            let install = || {
                let install: Function<'_> =
                    loader::namespace(&ctx, "tidegate:prelude")?.get("install")?;
                let prelude: Object<'_> =
                    install.call((host(&ctx, modules, inventory, &deadline)?,))?;
                Ok(Persistent::save(&ctx, prelude))
            };
            install().catch(&ctx).map_err(|error| describe(&ctx, error))
        })?;
        Ok(Self {
            prelude,
            context,
            deadline,
        })
    }

    /// Runs `work` with the functions of the prelude, and interrupts it after `limit` of processor time.
    pub(super) fn run<T>(
        &self,
        limit: Duration,
        work: impl for<'js> FnOnce(&Ctx<'js>, Object<'js>) -> rquickjs::Result<T>,
    ) -> Result<T, String> {
        self.deadline.set(budget::thread_time() + limit);
        self.context.with(|ctx| {
            let result = self
                .prelude
                .clone()
                .restore(&ctx)
                .and_then(|prelude| work(&ctx, prelude));
            result.catch(&ctx).map_err(|error| describe(&ctx, error))
        })
    }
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
                .find(|line| line.contains("js:"))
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
