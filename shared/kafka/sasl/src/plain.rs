//! PLAIN: user and password in one token. Source: RFC 4616, as strict as Kafka's brokers.

use std::fmt;

use crate::Malformed;

const MALFORMED: Malformed = Malformed("PLAIN");

/// Maximum size of a token, in bytes.
const BYTES_MAX: usize = 64 * 1024;

/// PLAIN credentials.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Credentials<'a> {
    /// The user name.
    pub user: &'a str,
    /// The password.
    pub password: &'a str,
}

impl fmt::Debug for Credentials<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Credentials")
            .field("user", &self.user)
            .finish_non_exhaustive()
    }
}

/// Parses a client's token: `[authzid] NUL user NUL password`. An `authzid` must equal the user.
///
/// # Errors
/// The token is malformed.
pub fn read(token: &[u8]) -> Result<Credentials<'_>, Malformed> {
    if token.len() > BYTES_MAX {
        return Err(MALFORMED);
    }
    let text = std::str::from_utf8(token).map_err(|_bytes| MALFORMED)?;
    let mut parts = text.split('\0');
    let (Some(authzid), Some(user), Some(password), None) =
        (parts.next(), parts.next(), parts.next(), parts.next())
    else {
        return Err(MALFORMED);
    };
    let is_itself = authzid.is_empty() || authzid == user;
    if user.is_empty() || password.is_empty() || !is_itself {
        return Err(MALFORMED);
    }
    Ok(Credentials { user, password })
}

/// Encodes a client's token.
///
/// # Errors
/// The user or password is empty or contains a NUL, which would change how the server parses it.
pub fn write(credentials: Credentials<'_>) -> Result<Vec<u8>, Malformed> {
    let Credentials { user, password } = credentials;
    let token = ["\0", user, "\0", password].concat().into_bytes();
    read(&token).map(|_readable| ())?;
    Ok(token)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_has_a_user_and_a_password() {
        let alice = Credentials {
            user: "alice",
            password: "sécret",
        };
        assert_eq!(read("\0alice\0sécret".as_bytes()), Ok(alice));
        assert_eq!(read("alice\0alice\0sécret".as_bytes()), Ok(alice));
        assert_eq!(write(alice).unwrap(), "\0alice\0sécret".as_bytes());
    }

    #[test]
    fn rejects_malformed_tokens() {
        let long = format!("\0a\0{}", "x".repeat(BYTES_MAX));
        for token in [
            "",
            "alice",
            "\0alice",
            "\0alice\0",
            "\0\0secret",
            "bob\0alice\0secret",
            "\0alice\0sec\0ret",
            long.as_str(),
        ] {
            assert_eq!(read(token.as_bytes()), Err(MALFORMED), "{token:.20}");
        }
        assert_eq!(read(b"\0al\xffice\0secret"), Err(MALFORMED));
        let (user, password) = ("a\0b", "secret");
        assert!(write(Credentials { user, password }).is_err());
    }
}
