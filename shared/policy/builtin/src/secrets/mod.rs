//! Where a definition may refer to secrets, and which ones it refers to. The control plane and the edges use the same
//! rules.

mod fields;
mod find;

pub use fields::is_store_or_proxy_field;
pub use find::{SecretField, find_secrets};
