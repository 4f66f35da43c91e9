//! The signal that ends a body or a tunnel whose client has lost its access.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
    task::{Context, Waker},
};

/// One clone belongs to the stream, and another to the code that may end it. Both stay on one worker.
#[derive(Clone, Debug, Default)]
pub struct Withdrawal(Rc<State>);

#[derive(Debug, Default)]
struct State {
    is_signalled: Cell<bool>,
    waker: RefCell<Option<Waker>>,
}

impl Withdrawal {
    /// Ends the stream.
    pub fn signal(&self) {
        self.0.is_signalled.set(true);
        if let Some(waker) = self.0.waker.take() {
            waker.wake();
        }
    }

    /// Whether the stream still exists.
    #[must_use]
    pub fn has_stream(&self) -> bool {
        Rc::strong_count(&self.0) > 1
    }

    /// Whether the stream must end. If not, its task is woken when it must.
    pub fn is_signalled(&self, cx: &Context<'_>) -> bool {
        match &mut *self.0.waker.borrow_mut() {
            Some(waker) => waker.clone_from(cx.waker()),
            none => *none = Some(cx.waker().clone()),
        }
        self.0.is_signalled.get()
    }
}
