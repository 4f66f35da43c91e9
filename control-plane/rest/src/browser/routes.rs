//! The routes below `/auth`: login by password, the current session, and logout.

use axum::{
    Router,
    body::Body,
    extract::State,
    response::{IntoResponse, Response},
    routing::{get, post},
};
use cookie::time::Duration;
use http::{StatusCode, request::Parts};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_proto::admin::v1::{
    self as proto, GetLoginMethodsRequest, LoginRequest, LogoutRequest, WhoAmIRequest,
    login_service_client::LoginServiceClient, token_service_client::TokenServiceClient,
};
use tidegate_wire::problem::Problem;
use tonic::Code;

use super::{grpc_web, oidc};
use crate::{
    caller::{AdminApi, client},
    cookies,
    input::{self, RequestPart, discard, invalid_field},
    response::{self, ApiResponse as _, Entity, Found},
    sealed_session,
    timestamp::Timestamp,
};

/// Also for a token that lasts longer.
const COOKIE_LIFETIME_MAX: Duration = Duration::hours(12);

/// Returns the login routes, and all services as gRPC-Web.
pub(crate) fn router(admin: AdminApi) -> Router {
    portal_router(admin.clone()).merge(grpc_web::router(admin, "tidegate.admin.v1"))
}

/// Like [`router`], without the operator API.
pub(crate) fn portal_router(admin: AdminApi) -> Router {
    Router::new()
        .route("/auth/methods", get(methods))
        .route("/auth/login", post(login))
        .route("/auth/session", get(session))
        .route("/auth/logout", post(logout))
        .route("/auth/oidc/login", get(oidc::begin))
        .route(oidc::CALLBACK_PATH, get(oidc::complete))
        .with_state(admin.clone())
        .merge(grpc_web::router(admin, "tidegate.portal.v1"))
}

/// A [`Problem`] that a handler can return to axum.
pub(super) struct Rejection(Problem);

impl<E: Into<Problem>> From<E> for Rejection {
    fn from(error: E) -> Self {
        Self(error.into())
    }
}

impl IntoResponse for Rejection {
    fn into_response(self) -> Response {
        response::problem(&self.0)
    }
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct LoginMethods {
    oidc: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    passwords_disabled: bool,
}

impl Entity for LoginMethods {}

#[derive(Deserialize, JsonSchema)]
#[serde(untagged)]
enum Login {
    Password {
        user: String,
        password: String,
    },
    /// For a cluster without users.
    Token {
        token: String,
    },
}

impl RequestPart for Login {
    // Fits the longest password, even if every character is escaped.
    const BYTES_MAX: usize = 16 * 1024;
}

/// What scripts may know about a session, which excludes its token.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Session {
    /// Absent for a token with a role.
    #[serde(skip_serializing_if = "String::is_empty")]
    user: String,
    /// Of the user, or else of the token.
    name: String,
    expires_at: Option<Timestamp>,
    csrf_token: String,
}

impl Entity for Session {}

/// Describes the session of a token, which must be valid.
async fn describe(
    admin: AdminApi,
    request: &Parts,
    token: Option<&str>,
) -> Result<(Response, u64), Problem> {
    let mut tokens = TokenServiceClient::new(client(admin, request, token)?);
    let identity = tokens.who_am_i(WhoAmIRequest {}).await?.into_inner();
    if matches!(identity.role(), proto::Role::Edge | proto::Role::Node) {
        return Err(invalid_field(
            "token",
            "expected the token of a user, an administrator or a viewer",
        ));
    }
    let session = Session {
        user: identity.user,
        name: identity.name,
        expires_at: Timestamp::unless_zero(identity.expires_ms),
        csrf_token: cookies::csrf_token(token.unwrap_or_default()).to_string(),
    };
    Ok((Found(session).into_response()?, identity.expires_ms))
}

/// Sets the session cookie, to expire with the session.
pub(super) fn set_session(
    request: &Parts,
    response: &mut Response,
    session: &proto::Session,
) -> Result<(), Problem> {
    let left = Timestamp::unless_zero(session.expires_ms)
        .map(|expiry| Duration::seconds(expiry.seconds_left()));
    let lifetime = left.map_or(COOKIE_LIFETIME_MAX, |left| left.min(COOKIE_LIFETIME_MAX));
    let value = sealed_session::cookie_value(request, &session.token)?;
    cookies::set(response, cookies::SESSION, &value, lifetime)
}

async fn methods(State(admin): State<AdminApi>, request: Parts) -> Result<Response, Rejection> {
    let mut logins = LoginServiceClient::new(client(admin, &request, None)?);
    let methods = logins.get_login_methods(GetLoginMethodsRequest {}).await?;
    let methods = methods.into_inner();
    Ok(Found(LoginMethods {
        oidc: methods.oidc,
        passwords_disabled: methods.passwords_disabled,
    })
    .into_response()?)
}

async fn login(
    State(admin): State<AdminApi>,
    request: Parts,
    body: Body,
) -> Result<Response, Rejection> {
    let body = input::body::<Login>(&request.headers, body).await?;
    // The parser's message could quote the password.
    let login = serde_json::from_value(body).map_err(|_wrong_fields| {
        invalid_field("", "expected the strings user and password, or token")
    })?;
    let token = match login {
        Login::Token { token } => token.trim().to_owned(),
        Login::Password { user, password } => {
            let mut logins = LoginServiceClient::new(client(admin.clone(), &request, None)?);
            logins
                .login(LoginRequest { user, password })
                .await?
                .into_inner()
                .token
        }
    };
    let (mut response, expires_ms) = describe(admin, &request, Some(&token)).await?;
    set_session(
        &request,
        &mut response,
        &proto::Session {
            token,
            expires_ms,
            ..proto::Session::default()
        },
    )?;
    Ok(response)
}

async fn session(State(admin): State<AdminApi>, request: Parts) -> Result<Response, Rejection> {
    let token = cookies::session_token(&request)?;
    Ok(describe(admin, &request, token.as_deref()).await?.0)
}

async fn logout(
    State(admin): State<AdminApi>,
    request: Parts,
    body: Body,
) -> Result<Response, Rejection> {
    discard(body).await;
    let token = cookies::session_token(&request)?;
    let mut logins = LoginServiceClient::new(client(admin, &request, token.as_deref())?);
    match logins.logout(LogoutRequest {}).await {
        Err(status)
            if ![Code::Unauthenticated, Code::FailedPrecondition].contains(&status.code()) =>
        {
            return Err(status.into());
        }
        // The cookie is cleared too if its session has ended, or if it has another token, which stays valid.
        Ok(_) | Err(_) => {}
    }
    let mut response = StatusCode::NO_CONTENT.into_response();
    cookies::clear(&mut response, cookies::SESSION)?;
    Ok(response)
}
