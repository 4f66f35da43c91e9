//! HTTPRoute and GRPCRoute, which share their types. Rare fields are boxed to keep routes small.

use serde::Deserialize;
use tidegate_model::gateway::{HeaderChanges, RETRY_ATTEMPTS_MAX};

use super::{object::Object, reference::Reference, status::RouteStatus};

pub(crate) type Route = Object<RouteSpec, RouteStatus>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct RouteSpec {
    pub parent_refs: Vec<Reference>,
    pub hostnames: Vec<String>,
    pub rules: Vec<RuleSpec>,
    pub use_default_gateways: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct RuleSpec {
    pub name: Option<String>,
    pub matches: Vec<MatchSpec>,
    pub filters: Vec<FilterSpec>,
    pub backend_refs: Vec<BackendRef>,
    pub timeouts: Option<Box<TimeoutsSpec>>,
    pub retry: Option<Box<RetrySpec>>,
    pub session_persistence: Option<Unsupported>,
}

/// An object of which only the presence matters.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct Unsupported {}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct MatchSpec {
    pub path: PathSpec,
    pub method: Option<MethodSpec>,
    pub headers: Vec<ValueSpec>,
    pub query_params: Vec<ValueSpec>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub(crate) enum MatchType {
    Exact,
    PathPrefix,
    RegularExpression,
    #[serde(other)]
    Unknown,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct PathSpec {
    pub r#type: Option<MatchType>,
    pub value: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct ValueSpec {
    pub r#type: Option<MatchType>,
    pub name: String,
    pub value: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(untagged)]
pub(crate) enum MethodSpec {
    Http(String),
    Grpc(Box<GrpcMethod>),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct GrpcMethod {
    pub r#type: Option<MatchType>,
    pub service: Option<String>,
    pub method: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct BackendRef {
    #[serde(flatten)]
    pub target: Reference,
    pub weight: Option<u32>,
    pub filters: Vec<FilterSpec>,
}

/// A filter. The CRDs ensure that exactly the field of its type is set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct FilterSpec {
    pub r#type: String,
    pub request_header_modifier: Option<Box<HeaderChanges>>,
    pub response_header_modifier: Option<Box<HeaderChanges>>,
    pub request_mirror: Option<Box<MirrorSpec>>,
    pub request_redirect: Option<Box<UrlChange>>,
    pub url_rewrite: Option<Box<UrlChange>>,
    pub cors: Option<Box<CorsSpec>>,
    pub extension_ref: Option<Box<Reference>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct MirrorSpec {
    pub backend_ref: Reference,
    pub percent: Option<u32>,
    pub fraction: Option<FractionSpec>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct FractionSpec {
    pub numerator: u32,
    pub denominator: Option<u32>,
}

/// A redirect, or a rewrite, which has only a hostname and a path.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct UrlChange {
    pub scheme: Option<String>,
    pub hostname: Option<String>,
    pub port: Option<u16>,
    pub path: Option<PathModifier>,
    pub status_code: Option<u16>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct PathModifier {
    pub r#type: String,
    pub replace_full_path: String,
    pub replace_prefix_match: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct CorsSpec {
    pub allow_origins: Vec<String>,
    pub allow_methods: Vec<String>,
    pub allow_headers: Vec<String>,
    pub expose_headers: Vec<String>,
    pub allow_credentials: bool,
    pub max_age: Option<u32>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct TimeoutsSpec {
    pub request: Option<String>,
    pub backend_request: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct RetrySpec {
    pub codes: Vec<u16>,
    pub attempts: Option<i64>,
    pub backoff: Option<String>,
}

impl RetrySpec {
    /// Returns `attempts` within the range that edges support. The CRD has no upper limit.
    pub(crate) fn effective_attempts(&self) -> Option<u32> {
        u32::try_from(self.attempts?.clamp(0, RETRY_ATTEMPTS_MAX.into())).ok()
    }

    pub(crate) fn is_clamped(&self) -> bool {
        self.effective_attempts().map(i64::from) != self.attempts
    }
}
