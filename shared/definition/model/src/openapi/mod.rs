//! OpenAPI support: describes an API for its callers, and imports an API from its upstream's
//! description.

mod describe;
mod flows;
mod import;
mod parse;
mod reduce;
mod swagger;
#[cfg(test)]
mod tests;

pub use describe::openapi;
pub use import::{OpenapiImport, import_openapi};
pub use parse::{OPENAPI_BYTES_MAX, parse_openapi};

/// Methods that a path item may have.
const METHODS: &[&str] = &[
    "get", "put", "post", "delete", "options", "head", "patch", "trace",
];
