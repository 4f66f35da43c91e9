//! Decides which requests to a message API divide its messages, and which each get all of them.

use aws_lc_rs::digest;
use uuid::Uuid;

/// Who reads messages.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Subscriber {
    /// Names its consumer group or its queue.
    pub(super) identifier: String,
    /// Whether no later request can have that identifier.
    pub(super) is_transient: bool,
}

impl Subscriber {
    /// All requests with this client identifier.
    pub(super) fn shared(client_identifier: &str) -> Self {
        Self {
            identifier: client_identifier.to_owned(),
            is_transient: false,
        }
    }

    /// One user among those with this client identifier.
    pub(super) fn of_user(client_identifier: &str, user: &str) -> Self {
        let digest = digest::digest(&digest::SHA256, user.as_bytes());
        let bytes: [u8; 16] = digest.as_ref().first_chunk().copied().unwrap_or_default();
        // The user comes last, because a client chooses how its identifier begins.
        Self::shared(&format!(
            "{client_identifier}-{:032x}",
            u128::from_be_bytes(bytes)
        ))
    }

    /// One stream.
    pub(super) fn transient() -> Self {
        Self {
            identifier: Uuid::from_u128(rand::random()).to_string(),
            is_transient: true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_and_anonymous_streams_have_their_own_identifiers() {
        let ada = Subscriber::of_user("shop", "ada");
        assert_eq!(ada, Subscriber::of_user("shop", "ada"));
        for other in [
            Subscriber::of_user("shop", "bob"),
            Subscriber::of_user("tab-shop", "ada"),
            Subscriber::shared("shop"),
        ] {
            assert_ne!(ada, other);
        }
        assert_ne!(Subscriber::transient(), Subscriber::transient());
    }
}
