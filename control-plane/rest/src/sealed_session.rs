//! Confines a session to the portal's own port. Its cookie holds the token encrypted, and no other port decrypts it.

use std::{error::Error, sync::Arc};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use http::request::Parts;
use tidegate_wire::problem::Problem;

use crate::response::internal;

/// Begins like a token, by which edges recognise the cookie. No token has a hyphen.
const PREFIX: &str = "tdg_portal-";

/// Encrypts session tokens under a key that all nodes have.
pub trait SessionSealer: Send + Sync {
    /// Encrypts `token`.
    ///
    /// # Errors
    /// Fails if the encryption fails.
    fn seal(&self, token: &str) -> Result<Vec<u8>, Box<dyn Error>>;

    /// Returns the token, if `sealed` is authentic.
    fn open(&self, sealed: &[u8]) -> Option<String>;
}

fn sealer(request: &Parts) -> Option<&Arc<dyn SessionSealer>> {
    request.extensions.get()
}

/// Returns the value of the cookie for `token`, on the port of `request`.
pub(crate) fn cookie_value(request: &Parts, token: &str) -> Result<String, Problem> {
    let Some(sealer) = sealer(request) else {
        return Ok(token.to_owned());
    };
    let sealed = sealer.seal(token).map_err(|error| internal(&error))?;
    Ok(format!("{PREFIX}{}", URL_SAFE_NO_PAD.encode(sealed)))
}

/// Returns the token in the value of a cookie, if that is sealed for the port of `request`.
pub(crate) fn open(request: &Parts, value: &str) -> Option<String> {
    sealer(request)?.open(&URL_SAFE_NO_PAD.decode(value.strip_prefix(PREFIX)?).ok()?)
}
