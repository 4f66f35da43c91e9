//! Adapts the routes to a plain-HTTP listener on loopback, which spares a developer the browser's
//! certificate warning.

use std::path::PathBuf;

use axum::{
    Router,
    extract::{Request, State},
    middleware::{self, Next},
    response::{IntoResponse as _, Redirect, Response},
    routing::get,
};
use http::{header, request::Parts, uri::Authority};
use tidegate_model::{ErrorCode, ErrorKind};
use tidegate_proto::admin::v1::Session;
use tidegate_wire::{
    console::{LOGIN_PATH, login_ticket},
    problem::Problem,
};

use super::{
    renaming,
    routes::{Rejection, set_session},
};
use crate::response;

/// Marks the requests of this listener.
#[derive(Clone, Copy)]
pub(super) struct PlainHttp;

/// Returns `router` for the loopback listener at `port`, with the route that logs in with the token in `admin_token`.
pub fn on_loopback(router: Router, port: u16, admin_token: PathBuf) -> Router {
    // Browsers share cookies between ports, and several systems may run at once.
    let prefix = format!("tidegate-{port}-");
    router
        .route(LOGIN_PATH, get(log_in).with_state(admin_token))
        .layer(middleware::from_fn_with_state(prefix, adapt))
}

async fn log_in(State(admin_token): State<PathBuf>, request: Parts) -> Result<Response, Rejection> {
    let ticket = request
        .uri
        .query()
        .and_then(|query| blake3::Hash::from_hex(query.strip_prefix("ticket=")?).ok());
    let token = tokio::fs::read_to_string(admin_token).await.ok();
    // Hashes are compared in constant time.
    let Some(token) = token.filter(|token| ticket == Some(login_ticket(token))) else {
        let message = "this link is not that of the running system: open the one that `tidegate dev` has printed";
        return Err(Problem::new(
            ErrorKind::Unauthenticated,
            ErrorCode::TicketInvalid,
            message,
        )
        .into());
    };
    let mut response = Redirect::to("/console/").into_response();
    set_session(
        &request,
        &mut response,
        &Session {
            token: token.trim().to_owned(),
            ..Session::default()
        },
    )?;
    Ok(response)
}

async fn adapt(State(prefix): State<String>, mut request: Request, next: Next) -> Response {
    // A page of another site could point its own host name at this address (DNS rebinding).
    let host = request
        .headers()
        .get(header::HOST)
        .and_then(|host| Authority::try_from(host.as_bytes()).ok());
    if !host.is_some_and(|host| ["localhost", "127.0.0.1", "[::1]"].contains(&host.host())) {
        let message = "this listener serves only localhost, 127.0.0.1 and [::1]";
        return response::problem(&Problem::new(
            ErrorKind::PermissionDenied,
            ErrorCode::HostNotAllowed,
            message,
        ));
    }
    request.extensions_mut().insert(PlainHttp);
    let mut response = renaming::run(&prefix, request, next).await;
    renaming::rewrite(response.headers_mut(), header::SET_COOKIE, |cookie| {
        cookie.replace("; Secure", "")
    });
    response
}
