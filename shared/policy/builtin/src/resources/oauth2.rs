//! Configuration of a generic OAuth2 server.

use schemars::JsonSchema;
use serde::Deserialize;
use tidegate_model::Secret;

use super::fields::secret;

/// An OAuth2 server's endpoints and request format.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct OAuth2ServerConfig {
    /// URL of the server, for endpoints that are paths.
    #[serde(default)]
    pub authorization_server_url: Option<String>,
    /// Path or URL of the introspection endpoint. Default `/oauth/check_token`.
    #[serde(default)]
    pub introspection_endpoint: Option<String>,
    /// Method of that call. Without its safe default it is GET.
    #[serde(default)]
    #[schemars(extend("x-safe-default" = "POST", "x-v1-default" = "GET", "x-v2-unless" = [
        "tokenIsSuppliedByQueryParam: true", "tokenIsSuppliedByHttpHeader: true", "tokenIsSuppliedByFormUrlEncoded: false",
    ]))]
    pub introspection_endpoint_method: Option<CallMethod>,
    /// Path or URL of the user info endpoint. Default `/userinfo`.
    #[serde(default)]
    pub user_info_endpoint: Option<String>,
    /// Method of that call. Default GET.
    #[serde(default)]
    pub user_info_endpoint_method: Option<CallMethod>,
    /// Client ID of the gateway.
    pub client_id: String,
    /// Client secret of the gateway.
    #[serde(deserialize_with = "secret")]
    #[schemars(with = "String")]
    #[schemars(extend("x-secret" = true))]
    #[schemars(extend("x-access-neutral" = true))]
    pub client_secret: Secret<String>,
    /// Whether ID and secret are sent in a header. Default true.
    #[serde(default)]
    pub use_client_authorization_header: Option<bool>,
    /// That header. Default `Authorization`.
    #[serde(default)]
    pub client_authorization_header_name: Option<String>,
    /// Authentication scheme in that header. Default `Basic`.
    #[serde(default)]
    pub client_authorization_header_scheme: Option<String>,
    /// Whether the token is sent in the query, where logs can record it. Without its safe default it is.
    #[serde(default)]
    #[schemars(extend("x-safe-default" = false, "x-v1-default" = true, "x-v2-unless" = [
        "introspectionEndpointMethod: GET", "tokenIsSuppliedByFormUrlEncoded: false",
    ]))]
    pub token_is_supplied_by_query_param: Option<bool>,
    /// That query parameter. Default `token`.
    #[serde(default)]
    pub token_query_param_name: Option<String>,
    /// Whether the token is sent in a header. Default false.
    #[serde(default)]
    pub token_is_supplied_by_http_header: Option<bool>,
    /// That header.
    #[serde(default)]
    pub token_header_name: Option<String>,
    /// Whether the token is sent as a form, as RFC 7662 requires.
    #[serde(default)]
    #[schemars(extend("x-safe-default" = true, "x-v2-unless" = [
        "introspectionEndpointMethod: GET", "tokenIsSuppliedByQueryParam: true", "tokenIsSuppliedByHttpHeader: true",
    ]))]
    pub token_is_supplied_by_form_url_encoded: Option<bool>,
    /// Name of the form field. Default `token`.
    #[serde(default)]
    pub token_form_url_encoded_name: Option<String>,
    /// Separator of scopes in the response. Default is a space.
    #[serde(default)]
    pub scope_separator: Option<String>,
    /// Response field that identifies the user. Default `sub`.
    #[serde(default)]
    pub user_claim: Option<String>,
    /// Whether the server is called through the proxy of the edge. Default false.
    #[serde(default)]
    #[schemars(extend("x-access-neutral" = true))]
    pub use_system_proxy: Option<bool>,
}

/// Method of a call.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum CallMethod {
    /// GET.
    #[default]
    Get,
    /// POST.
    Post,
    /// PUT.
    Put,
}
