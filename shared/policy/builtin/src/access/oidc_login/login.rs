//! The authorisation code flow with PKCE (RFC 7636).

use aws_lc_rs::digest::{SHA256, digest};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use http::{HeaderName, Method, StatusCode};
use percent_encoding::percent_decode_str;
use serde::{Deserialize, Serialize};

use super::{
    cookie::random_bytes,
    id_token,
    provider::{TokenError, with_query},
    response::{Handled, login_failed, login_required, respond, unavailable},
    session::Session,
    step::Visit,
};

const FETCH_MODE: HeaderName = HeaderName::from_static("sec-fetch-mode");

/// How long a user may take at the provider.
const LOGIN_TIMEOUT_S: u64 = 15 * 60;

/// The longest target that the browser returns to. After a longer one it gets the root of the API.
const TARGET_BYTES_MAX: usize = 2048;

/// A login that is in progress. Each has a cookie that is named after its `state`, so that several tabs can log in at once.
#[derive(Serialize, Deserialize)]
struct PendingLogin {
    verifier: String,
    nonce: String,
    target: String,
    expires_ms: u64,
}

/// Returns the name and the path of the cookie of a login.
fn cookie_of(visit: &Visit<'_>, state: &str) -> (String, String) {
    let (step, base) = (
        visit.step,
        visit
            .exchange
            .request
            .path
            .context_path()
            .trim_end_matches('/'),
    );
    (
        format!("{}.login.{state}", step.cookie_name),
        format!("{base}{}", step.callback_path),
    )
}

/// Redirects a browser that navigates to the provider. Scripts and images could not show its page.
pub(super) async fn start(visit: &Visit<'_>) -> Handled {
    let (step, request) = (visit.step, &visit.exchange.request);
    // A session that cannot be refreshed is deleted, or every request would try again.
    let session = visit.session_cookie();
    if request.method != Method::GET
        || request
            .headers
            .find(&FETCH_MODE)
            .is_some_and(|mode| mode != b"navigate")
    {
        return Err(login_required(session.expired(0)));
    }
    let metadata = step
        .provider
        .metadata(visit.services)
        .await
        .map_err(unavailable)?;
    let random = || {
        random_bytes::<32>()
            .map(|bytes| URL_SAFE_NO_PAD.encode(bytes))
            .ok_or_else(|| unavailable("no randomness"))
    };
    let target = Some(visit.target()).filter(|target| target.len() <= TARGET_BYTES_MAX);
    let login = PendingLogin {
        verifier: random()?,
        nonce: random()?,
        target: target.unwrap_or(request.path.context_path()).to_owned(),
        expires_ms: visit.now_ms + LOGIN_TIMEOUT_S * 1000,
    };
    let state = random()?;
    let (name, path) = cookie_of(visit, &state);
    let parameters = [
        ("response_type", "code"),
        ("client_id", &step.client_id),
        ("redirect_uri", &visit.url(&path)),
        ("scope", &step.scope),
        ("state", &state),
        ("nonce", &login.nonce),
        (
            "code_challenge",
            &URL_SAFE_NO_PAD.encode(digest(&SHA256, login.verifier.as_bytes())),
        ),
        ("code_challenge_method", "S256"),
    ];
    let cookies = visit
        .cookie(&name, &path)
        .write(&login, LOGIN_TIMEOUT_S)
        .map_err(unavailable)?;
    let cookies = cookies.into_iter().chain(session.expired(0));
    respond(
        StatusCode::FOUND,
        Some(&with_query(
            &metadata.value.authorization_endpoint,
            &parameters,
        )),
        cookies,
    )
}

/// Completes the login that this browser has started, and sends it back to where it was.
pub(super) async fn finish(visit: &Visit<'_>) -> Handled {
    let (step, query) = (visit.step, &visit.exchange.request.query);
    let (name, path) = cookie_of(visit, query.first("state").unwrap_or_default());
    let cookie = visit.cookie(&name, &path);
    let login = cookie
        .read()
        .filter(|login: &PendingLogin| visit.now_ms < login.expires_ms);
    let login = login
        .ok_or_else(|| login_failed("this browser has not started the login, or too long ago"))?;
    let parameter = |name| {
        let encoded = query.first(name)?.replace('+', " ");
        Some(
            percent_decode_str(&encoded)
                .decode_utf8_lossy()
                .into_owned(),
        )
    };
    // RFC 9207.
    if parameter("iss").is_some_and(|issuer| issuer != step.provider.issuer) {
        return Err(login_failed("the response is from another issuer"));
    }
    let denied = || {
        login_failed(&format!(
            "the provider reports {:.64}",
            query.first("error").unwrap_or("no code")
        ))
    };
    let grant = [
        ("grant_type", "authorization_code"),
        ("code", &parameter("code").ok_or_else(denied)?),
        ("redirect_uri", &visit.url(&path)),
        ("code_verifier", &login.verifier),
    ];
    let tokens = visit.tokens(&grant).await.map_err(|error| match error {
        TokenError::InvalidGrant => login_failed("the provider does not accept the code"),
        TokenError::Failed(cause) => unavailable(cause),
        TokenError::Shed(shed) => shed.into(),
    })?;
    let token = tokens.id_token.as_deref().unwrap_or_default();
    let claims = id_token::claims(token, &step.provider.issuer, &step.client_id, visit.now_ms)
        .map_err(login_failed)?;
    if claims["nonce"] != login.nonce {
        return Err(login_failed("the ID token is of another login"));
    }
    let session =
        Session::new(claims["sub"].as_str().unwrap_or_default(), visit).with(tokens, visit);
    let cookies = session.store(visit)?.into_iter().chain(cookie.expired(0));
    respond(StatusCode::FOUND, Some(&visit.url(&login.target)), cookies)
}
