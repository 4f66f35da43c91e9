//! Which values of a definition are secret, where it may refer to secrets, and which ones it refers to. The control plane
//! and the edges use the same rules.
//!
//! The model marks a field with `secret()`, `sensitive()` and `with_references()`. A plugin's JSON Schema has the keywords
//! `x-secret`, `x-sensitive` and `x-secret-references`.

mod fields;
mod find;
mod keys;
mod marks;
mod values;

pub use fields::is_store_or_proxy_field;
pub use find::{SecretField, find_secrets, misplaced_secrets};
pub use keys::{KeyField, find_keys};
pub use marks::is_marked;
pub use values::{SecretValue, is_literal, mask_user_info, redact_violations, visit_secrets};
