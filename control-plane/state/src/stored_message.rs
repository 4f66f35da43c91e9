//! Rejection messages whose stored text is unclear, and the text that users see instead.
//!
//! Stored messages are part of the state digest, so they must not change.

pub(crate) const TOKEN_USED_UP: &str = "the token has let in all it was made for";
pub(crate) const WRONG_TOKEN_KIND: &str = "nobody joins with a token of this kind";
pub(crate) const IDENTITY_REVOKED: &str = "revoked after this token was made: make a new token";
pub(crate) const IDEMPOTENCY_KEY_REUSED: &str = "was used for another request";

/// Returns the text to show for the message of a [`Reply::Rejected`](crate::Reply::Rejected).
#[must_use]
pub fn display_message(stored: &str) -> &str {
    match stored {
        TOKEN_USED_UP => "join token has no uses left",
        WRONG_TOKEN_KIND => "this kind of token cannot be used to join",
        IDENTITY_REVOKED => {
            "identity was revoked after this join token was created; create a new token"
        }
        IDEMPOTENCY_KEY_REUSED => "idempotency key was used for another request",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaces_only_unclear_messages() {
        assert_eq!(
            display_message("the token has let in all it was made for"),
            "join token has no uses left"
        );
        assert_eq!(
            display_message("nobody joins with a token of this kind"),
            "this kind of token cannot be used to join"
        );
        let plain = "the token has expired";
        assert_eq!(display_message(plain), plain);
    }
}
