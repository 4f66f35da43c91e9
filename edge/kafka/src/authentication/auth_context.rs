//! The authentication context that policies decide by at connect time. A client that
//! re-authenticates with a different one needs new decisions.

use tidegate_expression::{Value, ValueMap, parse_json};
use tidegate_policy::KafkaConnection;

/// Attributes set by authentication, besides the plan and subscription.
const AUTH_ATTRIBUTES: [&str; 5] = [
    "jwt.claims",
    "oauth.client_id",
    "oauth.payload",
    "user",
    "user.roles",
];

/// Claims that describe the token rather than its owner, and differ in each token. The short ones
/// are those of Entra ID.
const PER_TOKEN_CLAIMS: [&str; 11] = [
    "aio",
    "auth_time",
    "exp",
    "expires_in",
    "iat",
    "jti",
    "nbf",
    "rh",
    "session_state",
    "sid",
    "uti",
];

/// Returns true if policies would decide the same for both contexts.
pub(super) fn has_same_auth_context(one: &KafkaConnection, other: &KafkaConnection) -> bool {
    let plan = |of: &KafkaConnection| of.plan.as_ref().map(|plan| plan.id.clone());
    let subscription = |of: &KafkaConnection| {
        let info = of.subscription.as_ref();
        info.map(|info| (info.id.clone(), info.metadata.clone()))
    };
    let attribute =
        |of: &KafkaConnection, name| of.attributes.get_platform(name).map(stable_claims);
    plan(one) == plan(other)
        && subscription(one) == subscription(other)
        && AUTH_ATTRIBUTES
            .iter()
            .all(|name| attribute(one, name) == attribute(other, name))
}

/// Returns an attribute without its per-token claims.
fn stable_claims(attribute: &Value) -> Value {
    match attribute {
        Value::Map(claims) => {
            let claims = claims.iter();
            let stable = claims.filter(|(name, _)| !PER_TOKEN_CLAIMS.contains(&name.as_str()));
            let stable = stable.map(|(name, value)| (name.clone(), value.clone()));
            stable.collect::<ValueMap>().into()
        }
        // The authorisation server's response is stored as raw text.
        Value::Text(text) => match parse_json(text.as_bytes()) {
            Ok(claims @ Value::Map(_)) => stable_claims(&claims),
            Ok(_) | Err(_) => attribute.clone(),
        },
        other => other.clone(),
    }
}
