//! The gRPC services as gRPC-Web, for the console and the portal.

use std::{
    convert::Infallible,
    sync::{Arc, Mutex, PoisonError},
};

use axum::{Router, routing::post_service};
use futures::{StreamExt as _, stream};
use http::{HeaderValue, Request, Response, header, request::Parts};
use tonic::{Status, body::Body};
use tonic_web::GrpcWebLayer;
use tower::{Layer as _, ServiceExt as _};

use crate::{caller::AdminApi, cookies::session_token, input::discard};

/// Its responses have session tokens, which scripts must not get.
const LOGIN_SERVICE: &str = "/tidegate.admin.v1.LoginService/";
/// It needs no token.
const CATALOGUE_SERVICE: &str = "/tidegate.portal.v1.CatalogueService/";

/// Returns the route of the services of one protobuf `package`.
pub(super) fn router(admin: AdminApi, package: &str) -> Router {
    let service = tower::service_fn(move |request: Request<Body>| call(admin.clone(), request));
    Router::new().route(
        &format!("/{package}.{{service}}/{{method}}"),
        post_service(GrpcWebLayer::new().layer(service)),
    )
}

async fn call(admin: AdminApi, request: Request<Body>) -> Result<Response<Body>, Infallible> {
    let (mut head, body) = request.into_parts();
    let frames = Arc::new(Mutex::new(axum::body::Body::new(body).into_data_stream()));
    let lent = Arc::clone(&frames);
    let body = axum::body::Body::from_stream(stream::poll_fn(move |context| {
        lent.lock()
            .unwrap_or_else(PoisonError::into_inner)
            .poll_next_unpin(context)
    }));
    let request = admit(&mut head).map(|()| Request::from_parts(head, Body::new(body)));
    let response = match request {
        Ok(request) => admin.oneshot(request).await?,
        Err(status) => status.into_http(),
    };
    // A call that is rejected early leaves its body unread, and the client would see a reset instead of the status.
    if let Some(Ok(unread)) = Arc::into_inner(frames).map(Mutex::into_inner) {
        discard(axum::body::Body::from_stream(unread)).await;
    }
    Ok(response)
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
    let token = match session_token(head) {
        Ok(token) => token,
        // The cookie of an ended session must not keep a visitor out.
        Err(_) if head.uri.path().starts_with(CATALOGUE_SERVICE) => None,
        Err(problem) => return Err(Status::unauthenticated(problem.message)),
    };
    if let Some(mut bearer) =
        token.and_then(|token| HeaderValue::try_from(format!("Bearer {token}")).ok())
    {
        bearer.set_sensitive(true);
        head.headers.insert(header::AUTHORIZATION, bearer);
    }
    Ok(())
}
