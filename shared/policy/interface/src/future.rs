//! The future that policies and their services return.

use std::{future::Future, pin::Pin};

/// A boxed future on the worker that serves the exchange; it never moves to another thread.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;
