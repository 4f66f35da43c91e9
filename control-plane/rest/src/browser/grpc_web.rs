//! The admin API as gRPC-Web, for the console.

use std::convert::Infallible;

use axum::{Router, routing::post_service};
use http::{HeaderValue, Request, Response, header, request::Parts};
use tonic::{Status, body::Body};
use tonic_web::GrpcWebLayer;
use tower::{Layer as _, ServiceExt as _};

use super::session_token;
use crate::caller::AdminApi;

/// Its responses have session tokens, which scripts must not get.
const LOGIN_SERVICE: &str = "/tidegate.admin.v1.LoginService/";

pub(super) fn router(admin: AdminApi) -> Router {
    let service = tower::service_fn(move |request: Request<Body>| call(admin.clone(), request));
    Router::new().route(
        "/tidegate.admin.v1.{service}/{method}",
        post_service(GrpcWebLayer::new().layer(service)),
    )
}

async fn call(admin: AdminApi, request: Request<Body>) -> Result<Response<Body>, Infallible> {
    let (mut head, body) = request.into_parts();
    match admit(&mut head) {
        Ok(()) => admin.oneshot(Request::from_parts(head, body)).await,
        Err(status) => Ok(status.into_http()),
    }
}

/// Turns the session cookie into a bearer token, unless the request has credentials of its own.
fn admit(head: &mut Parts) -> Result<(), Status> {
    if head.uri.path().starts_with(LOGIN_SERVICE) {
        return Err(Status::unimplemented("browsers log in at /auth/login"));
    }
    // A browser adds a cached Basic password by itself; the services reject that scheme.
    if head
        .headers
        .get(header::AUTHORIZATION)
        .and_then(|value| value.as_bytes().get(..7))
        .is_some_and(|scheme| scheme.eq_ignore_ascii_case(b"bearer "))
    {
        return Ok(());
    }
    // After a login in another tab, this page's CSRF token is that of a session which is gone.
    let token = session_token(head).map_err(|problem| Status::unauthenticated(problem.message))?;
    if let Some(mut bearer) =
        token.and_then(|token| HeaderValue::try_from(format!("Bearer {token}")).ok())
    {
        bearer.set_sensitive(true);
        head.headers.insert(header::AUTHORIZATION, bearer);
    }
    Ok(())
}
