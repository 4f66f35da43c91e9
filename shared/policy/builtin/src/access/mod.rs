//! Authentication and authorisation of clients, and credentials for endpoints.

mod ant;
pub mod api_key;
mod audiences;
pub mod basic_authentication;
pub(crate) mod bearer;
pub mod external_auth;
pub mod generate_http_signature;
pub mod generate_jwt;
pub mod geoip_filtering;
pub mod http_signature;
pub mod ip_filtering;
pub mod jws;
pub mod jwt;
pub mod key_less;
pub mod llm_acl;
pub mod mcp_acl;
pub mod mtls;
pub mod oauth2;
pub mod oidc_login;
pub mod openid_userinfo;
mod pem;
pub mod rbac;
mod remote_cache;
pub mod resource_filtering;
pub mod ssl_enforcement;
mod user_auth;
pub mod wssecurity_authentication;
