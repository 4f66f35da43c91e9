//! JOLT: JSON-to-JSON transformation driven by a JSON specification.
//!
//! A specification is a chain of operations: `shift`, `default`, `remove`, `cardinality`, `sort`
//! and the three `modify-…-beta` operations. It is compiled once. Transforming parses nothing, is
//! pure, and is bounded in work, size and depth for any specification and document.
//!
//! ```
//! let specification = serde_json::json!([
//!     {"operation": "shift", "spec": {"user": {"name": "customer.fullName"}}}
//! ]);
//! let transformation = tidegate_jolt::Transformation::compile(&specification).unwrap();
//! let input = serde_json::json!({"user": {"name": "Ada"}});
//! let output = transformation.apply(input).unwrap();
//! assert_eq!(output, serde_json::json!({"customer": {"fullName": "Ada"}}));
//! ```

#![warn(missing_docs)]

mod cardinality;
mod default;
mod error;
mod key;
pub mod limits;
mod modify;
mod path;
mod remove;
mod shift;
mod sort;
#[cfg(test)]
mod tests;
mod transformation;
mod walk;

pub use error::{CompileError, TransformError};
pub use transformation::Transformation;
