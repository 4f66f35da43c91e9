//! Completes the asynchronous work of a run. A check that a script has begun must not be left out of its result.

use std::{cell::RefCell, collections::HashSet, rc::Rc};

use rquickjs::{
    Ctx, Exception, Function, Persistent, Promise, Runtime, Value,
    promise::{PromiseHookType, PromiseState},
};

type Saved = Persistent<Value<'static>>;

/// The promises of a runtime, whose memory limit bounds their number. It must be dropped before that runtime.
#[derive(Default)]
pub(super) struct Promises {
    created: RefCell<Vec<Saved>>,
    /// Those that are rejected and have no handler.
    unhandled: RefCell<HashSet<Saved>>,
}

impl Promises {
    pub(super) fn track(runtime: &Runtime) -> Rc<Self> {
        let promises = Rc::new(Self::default());
        let tracked = Rc::downgrade(&promises);
        runtime.set_promise_hook(Some(Box::new(move |ctx, event, promise, _parent| {
            if let (PromiseHookType::Init, Some(tracked)) = (event, tracked.upgrade()) {
                tracked
                    .created
                    .borrow_mut()
                    .push(Persistent::save(&ctx, promise));
            }
        })));
        let tracked = Rc::downgrade(&promises);
        runtime.set_host_promise_rejection_tracker(Some(Box::new(
            move |ctx, promise, _reason, is_handled| {
                if let Some(tracked) = tracked.upgrade() {
                    let promise = Persistent::save(&ctx, promise);
                    if is_handled {
                        tracked.unhandled.borrow_mut().remove(&promise);
                    } else {
                        tracked.unhandled.borrow_mut().insert(promise);
                    }
                }
            },
        )));
        promises
    }

    /// Runs all jobs and the callbacks of all HTTP calls, and returns the script's `value`, or its result if it is a promise.
    /// It throws if a rejection has no handler, or if a promise is still pending.
    pub(super) fn settle<'js>(
        &self,
        ctx: &Ctx<'js>,
        value: Value<'js>,
        complete_call: &Function<'js>,
    ) -> rquickjs::Result<Value<'js>> {
        loop {
            if let Err(error) = ctx.drain_jobs() {
                return Err(ctx.throw(error.into_value(ctx)?));
            }
            if !complete_call.call::<_, bool>(())? {
                break;
            }
        }
        let mut is_pending = false;
        for saved in self.created.take() {
            let is_unhandled = self.unhandled.borrow().contains(&saved);
            let promise: Promise<'js> = saved.restore(ctx)?.get()?;
            if is_unhandled {
                // This throws the reason.
                return promise.finish();
            }
            is_pending |= promise.state() == PromiseState::Pending;
        }
        if is_pending {
            return Err(Exception::throw_message(ctx, "a promise is never settled"));
        }
        match value.as_promise() {
            Some(promise) => promise.finish(),
            None => Ok(value),
        }
    }
}
