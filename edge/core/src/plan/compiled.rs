//! A compiled plan and its security type.

use std::sync::Arc;

use tidegate_expression::{Condition, Requirements};
use tidegate_model::api::{PlanPaths, SecurityKind};
use tidegate_policies::access::{jwt::JwtVerifier, oauth2::OAuth2Verifier};
use tidegate_policy::PlanInfo;

use super::key_location::ApiKeyLocation;
use crate::{flow::Flows, traffic::Traffic};

/// A published or deprecated plan of an API, compiled.
#[derive(Debug)]
pub struct CompiledPlan {
    /// Plan metadata for expressions, policies and logs.
    pub info: Arc<PlanInfo>,
    /// How clients identify themselves.
    pub security: Security,
    /// The paths to which it applies; `None` for all.
    pub paths: Option<PlanPaths>,
    /// The paths to which it does not apply.
    pub except_paths: Option<PlanPaths>,
    /// Must hold for the plan to be chosen.
    pub selection_rule: Option<Condition>,
    /// The plan's flows.
    pub flows: Flows,
    /// Its traffic statistics.
    pub traffic: Traffic,
}

/// A plan whose messages the edge sends to its subscribers. No request can select it.
#[derive(Debug)]
pub struct PushPlan {
    /// Plan metadata for expressions, policies and logs.
    pub info: Arc<PlanInfo>,
    /// The plan's flows.
    pub flows: Flows,
}

/// How the clients of a plan identify themselves.
#[derive(Debug)]
pub enum Security {
    /// No authentication.
    KeyLess,
    /// By an API key.
    ApiKey(ApiKeyLocation),
    /// By a signed token.
    Jwt(Box<JwtVerifier>),
    /// By a token that is introspected at its issuer.
    OAuth2(Box<OAuth2Verifier>),
    /// By a client certificate.
    Mtls,
}

impl Security {
    /// Returns the position in the chain: lower first, with ties in definition order.
    #[must_use]
    pub fn order(&self) -> u8 {
        let kind = match self {
            Security::Mtls => SecurityKind::Mtls,
            Security::Jwt(_) => SecurityKind::Jwt,
            Security::OAuth2(_) => SecurityKind::OAuth2,
            Security::ApiKey(_) => SecurityKind::ApiKey,
            Security::KeyLess => SecurityKind::KeyLess,
        };
        kind.order()
    }

    /// True if clients do not identify themselves.
    #[must_use]
    pub fn is_anonymous(&self) -> bool {
        matches!(self, Security::KeyLess)
    }

    /// Name for logs.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Security::KeyLess => "KEY_LESS",
            Security::ApiKey(_) => "API_KEY",
            Security::Jwt(_) => "JWT",
            Security::OAuth2(_) => "OAUTH2",
            Security::Mtls => "MTLS",
        }
    }

    /// Bodies that the check reads.
    pub(super) fn needs(&self) -> Requirements {
        match self {
            Security::KeyLess | Security::ApiKey(_) | Security::Mtls => Requirements::NONE,
            Security::Jwt(verifier) => verifier.needs(),
            Security::OAuth2(verifier) => verifier.needs(),
        }
    }
}
