//! Configuration of `external-auth`, after the ExternalAuth filter of the Gateway API.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Asks a service whether a request may pass.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("x-form" = {
    "summary": ["Asks {target}"],
    "rows": [
        {"protocol": "Protocol", "target": "URL of the service"},
        {"http.allowedHeaders": "HTTP: further headers to send"},
        {"http.allowedResponseHeaders": "HTTP: headers that the service sets"},
    ],
}))]
pub struct ExternalAuthConfig {
    /// How the service is called. Default `http`.
    #[schemars(extend("default" = "http"))]
    pub protocol: Option<AuthProtocol>,
    /// The URL of the service, with `http` or `https`; for gRPC also `grpc` or `grpcs`.
    pub target: String,
    /// Milliseconds that the call may take. Default 1000.
    #[schemars(range(min = 1, max = 60_000), extend("default" = 1000))]
    pub timeout: Option<u64>,
    /// PEM certificates that are trusted besides those of the system.
    pub trusted_certificates: Option<String>,
    /// The settings for `http`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<HttpAuthConfig>")]
    pub http: HttpAuthConfig,
    /// The settings for `grpc`.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<GrpcAuthConfig>")]
    pub grpc: GrpcAuthConfig,
    /// Sends the request's body too.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<ForwardBody>")]
    pub forward_body: ForwardBody,
}

/// How the service is called.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum AuthProtocol {
    /// With the method and path of the request.
    #[default]
    #[serde(alias = "HTTP")]
    Http,
    /// With `envoy.service.auth.v3.Authorization/Check`.
    #[serde(alias = "GRPC")]
    Grpc,
}

/// The settings for HTTP.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct HttpAuthConfig {
    /// A prefix for the path of the request.
    #[schemars(extend("x-applies" = {"unless": "../protocol", "values": ["grpc"]}))]
    pub path: Option<String>,
    /// The headers that are sent besides `Host` and `Authorization`.
    #[schemars(extend("x-applies" = {"unless": "../protocol", "values": ["grpc"]}))]
    pub allowed_headers: Option<Vec<String>>,
    /// The headers that are copied from the service's response to the request. The client's are removed.
    pub allowed_response_headers: Option<Vec<String>>,
}

/// The settings for gRPC.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct GrpcAuthConfig {
    /// The headers that are sent; by default all.
    #[schemars(extend("x-applies" = {"with": "../protocol", "values": ["grpc"]}))]
    pub allowed_headers: Option<Vec<String>>,
    /// The headers that the service may set in the request; by default any. The client's are removed.
    pub allowed_response_headers: Option<Vec<String>>,
}

/// Whether the body is sent.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct ForwardBody {
    /// The largest body in bytes; a longer one is rejected. With 0, the default, no body is sent.
    #[schemars(extend("default" = 0))]
    pub max_size: Option<u32>,
}
