//! The private keys of the cluster: of its certificate authorities, and those that sign manifests.
//!
//! The replicated state keeps what a [`KeyHolder`] gives for each key, so that every node can use all of them. Sealed
//! keys come first; a KMS or an HSM would keep references there.

mod cluster_file;
mod holder;
mod property_keys;
mod sealed;
mod signing;

pub(crate) use self::cluster_file::newer;
pub use self::{
    cluster_file::{ClusterFile, ClusterFileError, missing},
    holder::{AUTHORITY_LIFE, AuthorityKey, KeyError, KeyHolder},
    property_keys::PropertyKeys,
    sealed::SealedKeys,
    signing::{SigningKeys, keysets, signing_key_id},
};
