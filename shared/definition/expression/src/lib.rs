//! The expression language: text with embedded expressions, compiled once and evaluated per
//! request.
//!
//! Source text → [pieces](Template) → tokens → syntax tree → program. Compilation resolves methods,
//! functions, regular expressions and paths, and folds constants. Evaluation is pure, bounded in
//! steps and sizes, and reads all variable input from a [`Scope`].
//!
//! Types: integers have 64 bits and overflow is an error; `int` and `long` are one type. A
//! floating-point operand makes arithmetic floating-point, and `/` on integers truncates. `+`
//! concatenates if either side is a string. Values of different types are never equal; `<` and the
//! like take two numbers, two strings or two booleans, and null sorts first. `and`, `or`, `not` and
//! `?:` take a boolean, a string that parses as one, or a list that starts with either. String
//! positions count Unicode characters.

#![warn(missing_docs)]

mod error;
mod json_path;
pub mod limits;
mod methods;
mod program;
mod requirements;
mod scope;
mod syntax;
mod template;
mod value;

pub use error::{CompileError, EvalError, EvalErrorKind};
pub use json_path::JsonPath;
pub use methods::DatePattern;
pub use program::SecretUse;
pub use requirements::{EvalCost, Requirements};
pub use scope::{Key, Lookup, MissingValues, ParsedBody, SECRETS, Scope, Segment, TimeAndRandom};
pub use template::{AffirmedTest, Comparison};
pub use template::{
    Condition, ConditionEffect, EntryReads, Escaper, Escaping, EvaluatedPart, Piece, TargetUse,
    Template,
};
pub use tidegate_xpath::TreeCache;
pub use value::{Object, Text, Value, ValueMap, parse_document, parse_json, parse_xml};
