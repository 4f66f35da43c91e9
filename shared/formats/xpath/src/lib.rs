//! XPath 1.0 (<https://www.w3.org/TR/xpath-10/>) with the additional functions of XSLT 1.0 §12.
//!
//! [`XPath`] evaluates one expression on the text of a document. The syntax tree, the document [`tree`] and the
//! [`Environment`] trait are for a host language that supplies variables and keys, as XSLT does. All evaluation is counted
//! against [`Limits`].

#![warn(missing_docs)]

mod ast;
mod error;
mod evaluate;
mod functions;
mod instructions;
mod lexer;
mod limits;
pub mod number;
mod parser;
mod query;
pub mod tree;
mod value;

pub use ast::{Axis, Expr, NodeTest, Operator, Path, Step};
pub use error::{CompileError, TransformError};
pub use evaluate::{Context, Environment, axis_nodes, test_matches};
pub use functions::Function;
pub use instructions::is_instruction;
pub use limits::{Limits, WorkBudget};
pub use number::format_number;
pub use parser::{Namespaces, compile, compile_path_pattern, qualified};
pub use query::{TreeCache, XPath, XPathValue};
pub use value::{Value, to_number};
