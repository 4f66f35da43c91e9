//! The error keys of requests that no plan accepts.

/// No plan accepts the request.
pub const PLAN_UNRESOLVABLE: &str = "GATEWAY_PLAN_UNRESOLVABLE";
/// No plan accepts the request, and at least one could not be evaluated.
pub const PLAN_RESOLUTION_FAILURE: &str = "GATEWAY_PLAN_RESOLUTION_FAILURE";
/// The key exists but has expired.
pub const API_KEY_INVALID: &str = "API_KEY_INVALID";
