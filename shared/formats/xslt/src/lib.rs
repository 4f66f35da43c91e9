//! XSLT 1.0 (<https://www.w3.org/TR/xslt-10/>) with XPath 1.0. Stylesheets are compiled once, and
//! every transformation is limited in work, depth, size and time.
//!
//! Nothing is fetched: `document()`, `xsl:import` and `xsl:include` are rejected by name at compile
//! time, like all other unsupported constructs.

#![warn(missing_docs)]

#[cfg(test)]
mod differential;
mod run;
mod stylesheet;
#[cfg(test)]
mod tests;

pub use run::Output;
pub use stylesheet::Stylesheet;
pub use tidegate_xpath::{CompileError, Limits, TransformError};
