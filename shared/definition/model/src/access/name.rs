//! Names of users, groups and roles. They are parts of index keys, which `/` separates.

use crate::Violation;

/// Maximum length of the name of a user or group.
pub const MEMBER_NAME_BYTES_MAX: usize = 100;
/// Maximum length of the name of a role.
pub const ROLE_NAME_BYTES_MAX: usize = 64;

/// Checks the name of a user, group or role.
///
/// # Errors
/// Returns the violation of `field`.
pub fn check_access_name(field: &str, name: &str, bytes_max: usize) -> Result<(), Violation> {
    let is_allowed =
        |c: char| c.is_alphanumeric() || c == ' ' || (c.is_ascii_graphic() && c != '/');
    if (1..=bytes_max).contains(&name.len()) && name.trim() == name && name.chars().all(is_allowed)
    {
        return Ok(());
    }
    let expected = format!(
        "1 to {bytes_max} bytes of letters, digits, punctuation other than '/', and inner spaces"
    );
    let found: String = name.chars().take(bytes_max).collect();
    Err(Violation::new(field, format!("{found:?}"), expected))
}
