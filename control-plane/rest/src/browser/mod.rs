//! Browser sessions: the routes below `/auth`, and the cookie that authenticates all others.

mod cookies;
mod grpc_web;
mod loopback;
mod oidc;
mod routes;

pub(crate) use cookies::{adapt_response, session_token};
pub use loopback::on_loopback;
pub(crate) use routes::router;
