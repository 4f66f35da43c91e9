//! Stores the subscriptions of a migration, with their IDs and keys. They need no approval and no acceptance of terms.
//!
//! What is final stays so: a closed subscription is not reopened, and a revoked key stays revoked.

mod key_list;
mod subscription;

pub use self::{
    key_list::{ImportedKeys, LeftBehind},
    subscription::{Import, editable_fields, resume, withdraw},
};
