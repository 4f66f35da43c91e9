//! State that the connections of one API share on one thread.

use std::{
    cell::RefCell,
    collections::HashMap,
    rc::{Rc, Weak},
};

/// One value for each API, which lives for as long as it is in use.
#[derive(Debug)]
pub struct ApiStates<T>(RefCell<HashMap<Box<str>, Weak<T>>>);

impl<T> ApiStates<T> {
    /// Returns the value of the API with this ID, or creates it.
    pub fn get(&self, api: &str, create: impl FnOnce() -> T) -> Rc<T> {
        let mut states = self.0.borrow_mut();
        if let Some(state) = states.get(api).and_then(Weak::upgrade) {
            return state;
        }
        // Only before the table would grow, and with room for as many again, which keeps the mean cost constant.
        if states.len() == states.capacity() {
            states.retain(|_, state| state.strong_count() > 0);
            let kept = states.len();
            states.reserve(kept);
        }
        let state = Rc::new(create());
        states.insert(api.into(), Rc::downgrade(&state));
        state
    }
}

impl<T> Default for ApiStates<T> {
    fn default() -> Self {
        Self(RefCell::default())
    }
}
