//! The kinds of resources of this release.

use http::Uri;
use schemars::JsonSchema;
use serde_json::Value;
use tidegate_model::Violation;
use tidegate_policy::ConfigError;

use super::{
    AccessManagementConfig, CacheConfig, HttpContentConfig, HttpUsersConfig, InlineContentConfig,
    InlineUsersConfig, KeycloakConfig, LdapUsersConfig, OAuth2ServerConfig, RedisCacheConfig,
    SchemaRegistryConfig,
};
use crate::configuration::read;

/// A parsed resource configuration.
#[derive(Clone, Debug)]
pub enum ResourceConfig {
    /// `cache`.
    Cache(CacheConfig),
    /// `cache-redis`.
    RedisCache(RedisCacheConfig),
    /// `oauth2`.
    OAuth2(Box<OAuth2ServerConfig>),
    /// `oauth2-am-resource`.
    AccessManagement(AccessManagementConfig),
    /// `oauth2-keycloak-resource`.
    Keycloak(KeycloakConfig),
    /// `auth-provider-inline-resource`.
    InlineUsers(InlineUsersConfig),
    /// `auth-provider-http-resource`.
    HttpUsers(HttpUsersConfig),
    /// `auth-provider-ldap-resource`.
    LdapUsers(LdapUsersConfig),
    /// `content-provider-inline-resource`.
    InlineContent(InlineContentConfig),
    /// `content-provider-http-resource`.
    HttpContent(HttpContentConfig),
    /// `schema-registry-confluent`.
    SchemaRegistry(SchemaRegistryConfig),
}

/// A kind of resource.
#[derive(Clone, Copy, Debug)]
pub struct ResourceKind {
    /// The `type` of a resource.
    pub name: &'static str,
    /// JSON Schema of the configuration (draft 2020-12).
    pub schema: fn() -> Value,
    /// Reads a configuration.
    pub parse: fn(&Value) -> Result<ResourceConfig, ConfigError>,
    /// Fields that are not evaluated at deployment, because the resource evaluates them per call or
    /// they hold content.
    pub deferred_fields: &'static [&'static str],
}

impl ResourceKind {
    /// Reports a trust or key store beside a URL without TLS, in the configuration at `path`.
    pub(crate) fn unused_store(&self, configuration: &Value, path: &str) -> Option<Violation> {
        let Ok(ResourceConfig::SchemaRegistry(config)) = (self.parse)(configuration) else {
            return None;
        };
        let has_store = config
            .ssl
            .is_some_and(|ssl| ssl.trust_store.is_some() || ssl.key_store.is_some());
        let is_plain = config
            .registry_url
            .trim()
            .to_ascii_lowercase()
            .starts_with("http:");
        (has_store && is_plain).then(|| {
            Violation::new(
                format!("{path}.registryUrl"),
                "an http URL",
                "an https URL, because ssl has a store",
            )
        })
    }
}

/// All kinds of resources.
pub const RESOURCE_KINDS: &[ResourceKind] = &[
    ResourceKind {
        name: "cache",
        schema: schema::<CacheConfig>,
        parse: |value| read(value).map(ResourceConfig::Cache),
        deferred_fields: &[],
    },
    ResourceKind {
        name: "cache-redis",
        schema: schema::<RedisCacheConfig>,
        parse: |value| redis(value).map(ResourceConfig::RedisCache),
        deferred_fields: &[],
    },
    ResourceKind {
        name: "oauth2",
        schema: schema::<OAuth2ServerConfig>,
        parse: |value| server(value).map(|config| ResourceConfig::OAuth2(Box::new(config))),
        deferred_fields: &[],
    },
    ResourceKind {
        name: "oauth2-am-resource",
        schema: schema::<AccessManagementConfig>,
        parse: |value| {
            let config: AccessManagementConfig = read(value)?;
            absolute("serverURL", &config.server_url)?;
            Ok(ResourceConfig::AccessManagement(config))
        },
        deferred_fields: &[],
    },
    ResourceKind {
        name: "oauth2-keycloak-resource",
        schema: schema::<KeycloakConfig>,
        parse: |value| keycloak(value).map(ResourceConfig::Keycloak),
        deferred_fields: &[],
    },
    ResourceKind {
        name: "auth-provider-inline-resource",
        schema: schema::<InlineUsersConfig>,
        parse: |value| read(value).map(ResourceConfig::InlineUsers),
        deferred_fields: &[],
    },
    ResourceKind {
        name: "auth-provider-http-resource",
        schema: schema::<HttpUsersConfig>,
        parse: |value| http_users(value).map(ResourceConfig::HttpUsers),
        deferred_fields: &["headers", "body", "condition"],
    },
    ResourceKind {
        name: "auth-provider-ldap-resource",
        schema: schema::<LdapUsersConfig>,
        parse: |value| ldap(value).map(ResourceConfig::LdapUsers),
        deferred_fields: &[],
    },
    ResourceKind {
        name: "content-provider-inline-resource",
        schema: schema::<InlineContentConfig>,
        parse: |value| read(value).map(ResourceConfig::InlineContent),
        deferred_fields: &["content"],
    },
    ResourceKind {
        name: "content-provider-http-resource",
        schema: schema::<HttpContentConfig>,
        parse: |value| {
            let config: HttpContentConfig = read(value)?;
            absolute("url", &config.url)?;
            Ok(ResourceConfig::HttpContent(config))
        },
        deferred_fields: &[],
    },
    ResourceKind {
        name: "schema-registry-confluent",
        schema: schema::<SchemaRegistryConfig>,
        parse: |value| {
            let config: SchemaRegistryConfig = read(value)?;
            absolute("registryUrl", &config.registry_url)?;
            Ok(ResourceConfig::SchemaRegistry(config))
        },
        deferred_fields: &[],
    },
];

/// Finds a kind of resource by its `type`.
#[must_use]
pub fn find_resource(name: &str) -> Option<&'static ResourceKind> {
    RESOURCE_KINDS.iter().find(|kind| kind.name == name)
}

fn schema<C: JsonSchema>() -> Value {
    schemars::schema_for!(C).to_value()
}

fn absolute(path: &str, url: &str) -> Result<(), ConfigError> {
    let parsed: Option<Uri> = url.trim().parse().ok();
    let is_valid = parsed.is_some_and(|url| {
        matches!(url.scheme_str(), Some("http" | "https")) && url.host().is_some()
    });
    if is_valid {
        Ok(())
    } else {
        Err(ConfigError::new(
            path,
            format!("{url:?}"),
            "an absolute URL with http or https",
        ))
    }
}

fn server(configuration: &Value) -> Result<OAuth2ServerConfig, ConfigError> {
    let config: OAuth2ServerConfig = read(configuration)?;
    let base = config.authorization_server_url.as_deref().unwrap_or("");
    let is_url = |endpoint: &Option<String>| {
        endpoint
            .as_deref()
            .is_some_and(|endpoint| absolute("", endpoint).is_ok())
    };
    if !(is_url(&config.introspection_endpoint) && base.is_empty()) {
        absolute("authorizationServerUrl", base)?;
    }
    Ok(config)
}

fn redis(configuration: &Value) -> Result<RedisCacheConfig, ConfigError> {
    let config: RedisCacheConfig = read(configuration)?;
    if let Some(sentinel) = config.enabled_sentinel() {
        if sentinel.nodes.as_ref().is_none_or(Vec::is_empty) {
            return Err(ConfigError::new(
                "sentinel.nodes",
                "none",
                "at least one sentinel",
            ));
        }
        if sentinel
            .master_id
            .as_deref()
            .unwrap_or("")
            .trim()
            .is_empty()
        {
            let expected = "the name of the group";
            return Err(ConfigError::new("sentinel.masterId", "nothing", expected));
        }
    }
    Ok(config)
}

fn keycloak(configuration: &Value) -> Result<KeycloakConfig, ConfigError> {
    let config: KeycloakConfig = read(configuration)?;
    let path = "keycloakConfiguration";
    let Some(realm) = config.realm() else {
        let expected = "the JSON that Keycloak exports, with realm, auth-server-url and resource";
        return Err(ConfigError::new(path, "something else", expected));
    };
    absolute(path, &realm.auth_server_url)?;
    Ok(config)
}

fn http_users(configuration: &Value) -> Result<HttpUsersConfig, ConfigError> {
    let config: HttpUsersConfig = read(configuration)?;
    absolute("url", &config.url)?;
    for (index, header) in config.headers.iter().enumerate() {
        ConfigError::template(format!("headers[{index}].value"), &header.value)?;
    }
    if let Some(body) = &config.body {
        ConfigError::template("body", body)?;
    }
    if let Some(condition) = &config.condition {
        ConfigError::condition("condition", condition)?;
    }
    Ok(config)
}

fn ldap(configuration: &Value) -> Result<LdapUsersConfig, ConfigError> {
    let config: LdapUsersConfig = read(configuration)?;
    let is_ldap = |url: &str| {
        let rest = url.strip_prefix("ldap://").or(url.strip_prefix("ldaps://"));
        rest.is_some_and(|rest| !rest.is_empty() && !rest.starts_with('/'))
    };
    if let Some(url) = config.urls().find(|url| !is_ldap(url)) {
        let expected = "a URL with ldap or ldaps, and a host";
        return Err(ConfigError::new(
            "contextSourceUrl",
            format!("{url:?}"),
            expected,
        ));
    }
    Ok(config)
}
