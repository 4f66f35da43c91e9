//! `kafka-acl`: allows clients only what is listed, as a broker's own access control lists do.

mod config;
mod operations;
mod patterns;
mod policy;
mod rule;
#[cfg(test)]
mod tests;

pub use config::{
    AuthorizationConfig, KafkaAclConfig, PatternKind, Permission, ResourceConfig, ResourceKind,
};
pub use policy::KafkaAcl;
