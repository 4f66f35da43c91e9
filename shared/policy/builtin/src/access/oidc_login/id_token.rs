//! Checks an ID token that the token endpoint has returned (OpenID Connect Core §3.1.3.7).
//!
//! The token comes straight from the provider over TLS, which that section accepts in place of its signature.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use serde_json::Value;

/// How far the provider's clock may be behind.
pub(super) const CLOCK_SKEW_S: f64 = 60.0;

/// Returns the JSON text of a token's claims.
pub(super) fn payload(token: &str) -> Option<String> {
    String::from_utf8(URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?).ok()
}

/// Returns the claims of a token for this client, or what is wrong with it.
pub(super) fn claims(
    token: &str,
    issuer: &str,
    client_id: &str,
    now_ms: u64,
) -> Result<Value, &'static str> {
    let claims: Value = payload(token)
        .and_then(|text| serde_json::from_str(&text).ok())
        .ok_or("the ID token is malformed")?;
    let audiences = claims["aud"]
        .as_array()
        .map_or(std::slice::from_ref(&claims["aud"]), Vec::as_slice);
    let is_for_client = match &claims["azp"] {
        Value::Null => audiences == [client_id],
        party => party == client_id && audiences.iter().any(|audience| audience == client_id),
    };
    let now_s = std::time::Duration::from_millis(now_ms).as_secs_f64();
    if claims["iss"] != issuer {
        Err("the ID token has another issuer")
    } else if !is_for_client {
        Err("the ID token is for another client")
    } else if claims["exp"]
        .as_f64()
        .is_none_or(|expiry_s| expiry_s + CLOCK_SKEW_S < now_s)
    {
        Err("the ID token has expired")
    } else if claims["sub"].as_str().is_none_or(str::is_empty) {
        Err("the ID token has no subject")
    } else {
        Ok(claims)
    }
}
