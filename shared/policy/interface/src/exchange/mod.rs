//! One HTTP request with its response, as policies see and change it.

mod attributes;
mod conditions;
mod content;
mod field_kind;
mod header_name;
mod headers;
mod lines;
mod path;
mod query;
mod readings;
mod request;
mod response;
mod scope;
mod state;
#[cfg(test)]
mod tests;

pub use attributes::Attributes;
pub(crate) use attributes::without_prefix;
pub use conditions::FailedConditions;
pub use content::Content;
pub use field_kind::FieldKind;
pub use header_name::{are_lookalike_names, is_unusual_name};
pub use headers::Headers;
pub use lines::FieldLine;
pub use path::RequestPath;
pub use query::{Query, QueryParameter, escape_query};
pub use readings::other_readings;
pub use request::{BodyLimit, PathParameter, RequestFacts, TlsFacts};
pub use response::{ErrorFacts, Invoker, MockResponse, Responder, ResponseFacts};
pub use state::Exchange;
