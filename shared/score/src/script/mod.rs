//! Custom functions and rulesets in JavaScript.
//!
//! A [`Bundle`] has the sources of all modules that a ruleset imports, and is collected when the ruleset is loaded. The
//! engine gets only that bundle and the document, so it does no I/O. The `.mjs` files here run inside the engine.

mod bundle;
mod convert;
mod engine;
mod host;
mod loader;
mod resolve;
mod sandbox;

pub(crate) use self::{
    bundle::Bundle,
    resolve::{Condition, package_file},
    sandbox::{Sandbox, Script, ruleset_definition},
};
pub use self::{bundle::is_module, sandbox::check_function};
