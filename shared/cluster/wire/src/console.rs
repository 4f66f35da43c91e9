//! The link with which `tidegate dev` opens the console as the administrator.

/// Path at which a node's loopback listener exchanges the query parameter `ticket` for a session cookie.
pub const LOGIN_PATH: &str = "/auth/ticket";

/// Derives the ticket of an admin token. It is valid only on that listener, and does not reveal the token.
pub fn login_ticket(admin_token: &str) -> blake3::Hash {
    blake3::derive_key(
        "tidegate console login ticket v1",
        admin_token.trim().as_bytes(),
    )
    .into()
}
