//! Browser sessions: the routes below `/auth`, and the cookie that authenticates all others.

mod grpc_web;
mod loopback;
mod oidc;
mod renaming;
mod routes;

pub use loopback::on_loopback;
pub(crate) use renaming::with_portal_cookies;
pub(crate) use routes::{portal_router, router};
