//! Browser sessions: the routes below `/auth`, and the cookie that authenticates all others.

mod cookies;
mod oidc;
mod routes;

pub(crate) use cookies::{adapt_response, session_token};
pub(crate) use routes::router;
