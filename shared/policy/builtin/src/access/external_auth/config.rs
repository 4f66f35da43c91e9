//! Configuration of `external-auth`, after the ExternalAuth filter of the Gateway API.

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::configuration::null_as_default;
use crate::support::environment::{EnvironmentFields, Field};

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
#[schemars(extend("x-instead" = traefik_options()))]
pub struct ExternalAuthConfig {
    /// How the service is called. Default `http`.
    #[schemars(extend("default" = "http"))]
    pub protocol: Option<AuthProtocol>,
    /// The URL of the service, with `http` or `https`; for gRPC also `grpc` or `grpcs`.
    #[schemars(extend("x-secret-references" = true))]
    pub target: String,
    /// Milliseconds that the call may take. Default 1000.
    #[schemars(range(min = 1, max = 60_000), extend("default" = 1000))]
    #[schemars(extend("x-access-neutral" = true))]
    pub timeout: Option<u64>,
    /// PEM certificates that are trusted besides those of the system.
    #[schemars(extend("x-secret-references" = true))]
    pub trusted_certificates: Option<String>,
    /// The settings for `http` and `forward-auth`.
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
    /// With a GET of `target`, whose headers describe the request, as Traefik and nginx do.
    #[serde(rename = "forward-auth")]
    ForwardAuth,
}

/// The settings for HTTP.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("x-instead" = traefik_options()))]
pub struct HttpAuthConfig {
    /// A prefix for the path of the request.
    #[schemars(extend("x-applies" = {"unless": "../protocol", "values": ["grpc", "forward-auth"]}))]
    pub path: Option<String>,
    /// The headers that are sent besides those of the protocol, such as `Authorization`.
    #[schemars(extend("x-applies" = {"unless": "../protocol", "values": ["grpc"]}))]
    pub allowed_headers: Option<Vec<String>>,
    /// The headers that are copied from the service's response to the request. The client's are removed.
    pub allowed_response_headers: Option<Vec<String>>,
    /// The statuses, from 200 to 299, that allow the request. By default 200, and with `forward-auth` all of them.
    #[schemars(extend("x-applies" = {"unless": "../protocol", "values": ["grpc"]}))]
    pub allowed_statuses: Option<Vec<u16>>,
    /// The headers that are copied from an allowing response to the client's. By default none, and with `forward-auth` `Set-Cookie`.
    #[schemars(extend("x-applies" = {"unless": "../protocol", "values": ["grpc"]}))]
    #[schemars(extend("x-access-neutral" = true))]
    pub allowed_client_headers: Option<Vec<String>>,
    /// The URL or path to which a browser is redirected when the service responds with 401.
    #[schemars(extend("x-applies" = {"unless": "../protocol", "values": ["grpc"]}))]
    #[schemars(extend("x-access-neutral" = true))]
    pub sign_in_url: Option<String>,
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

/// The options of Traefik's `forwardAuth`, with their equivalents.
fn traefik_options() -> Value {
    json!({
        "authRequestHeaders": "http.allowedHeaders",
        "authResponseHeaders": "http.allowedResponseHeaders",
        "authResponseHeadersRegex": "http.allowedResponseHeaders",
    })
}

impl ExternalAuthConfig {
    /// Returns the entries of all lists of headers, each after the path of its list.
    pub(super) fn listed_headers(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let (http, grpc) = (&self.http, &self.grpc);
        [
            ("http.allowedHeaders", &http.allowed_headers),
            (
                "http.allowedResponseHeaders",
                &http.allowed_response_headers,
            ),
            ("http.allowedClientHeaders", &http.allowed_client_headers),
            ("grpc.allowedHeaders", &grpc.allowed_headers),
            (
                "grpc.allowedResponseHeaders",
                &grpc.allowed_response_headers,
            ),
        ]
        .into_iter()
        .flat_map(|(path, list)| list.iter().flatten().map(move |entry| (path, entry.trim())))
    }
}

impl EnvironmentFields for ExternalAuthConfig {
    fn fields(&mut self) -> Vec<Field<'_>> {
        vec![
            Field::new("target", Some(&mut self.target), "https://service.invalid"),
            Field::new(
                "trustedCertificates",
                self.trusted_certificates.as_mut(),
                "",
            ),
            Field::new("http.path", self.http.path.as_mut(), ""),
            Field::new("http.signInUrl", self.http.sign_in_url.as_mut(), "/"),
        ]
    }
}
