//! Configurations of API resources. Source: Gravitee APIM 4.6.
//!
//! The implementations need connections and live in the edge. The control plane validates with
//! these types, so an invalid configuration is rejected when it is saved.

mod access_management;
mod authentication;
mod cache;
mod content;
mod expressions;
mod fields;
mod oauth2;
mod registry;
mod ssl;
#[cfg(test)]
mod tests;

pub use access_management::{AccessManagementConfig, AmVersion, KeycloakConfig, KeycloakRealm};
pub use authentication::{HttpUsersConfig, InlineUser, InlineUsersConfig, LdapUsersConfig};
pub use cache::{CacheConfig, RedisCacheConfig, RedisNode, RedisSentinel, RedisStandalone};
pub use content::{
    HttpContentConfig, InlineContentConfig, RegistryAuthentication, SchemaRegistryConfig,
};
pub use fields::CallHeader;
pub use oauth2::{CallMethod, OAuth2ServerConfig};
pub use registry::{RESOURCE_KINDS, ResourceConfig, ResourceKind, find_resource};
