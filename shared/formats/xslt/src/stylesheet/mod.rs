//! Compiles stylesheet text to instructions. Unsupported constructs are rejected by name.

mod body;
mod compile;
mod compiled;
mod instructions;
mod pattern;
mod top;

pub(crate) use body::{Binding, Content, Instruction, Level, Numbering, Part, Sort, ValueTemplate};
pub use compiled::Stylesheet;
pub(crate) use compiled::{Method, OutputRules, SpaceRule, Template};
pub(crate) use pattern::Pattern;
