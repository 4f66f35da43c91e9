//! Configurations of the resources an API may have. Source: Gravitee APIM 4.6.
//!
//! Only the configurations: what a resource does needs connections and lives in the edge. The control
//! plane checks with these types, so a wrong configuration is refused when it is saved.

mod access_management;
mod authentication;
mod cache;
mod content;
mod expressions;
mod fields;
mod oauth2;
mod registry;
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
