//! The roles of a new Gravitee installation, except those of integrations, and the custom API role `AUDITOR`.

use super::id::uuid;

/// What a role applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    Organization,
    Environment,
    Api,
    Application,
    Group,
}

impl Scope {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Organization => "ORGANIZATION",
            Self::Environment => "ENVIRONMENT",
            Self::Api => "API",
            Self::Group => "GROUP",
            Self::Application => "APPLICATION",
        }
    }
}

const ALL_OF_APPLICATION: &str =
    "DEFINITION MEMBER ANALYTICS LOG SUBSCRIPTION NOTIFICATION ALERT METADATA";

/// Scope, name and permissions. A permission without letters allows `CRUD`.
const ROLES: &[(Scope, &str, &str)] = &[
    (
        Scope::Organization,
        "ADMIN",
        "USER ENVIRONMENT ROLE CUSTOM_USER_FIELDS IDENTITY_PROVIDER IDENTITY_PROVIDER_ACTIVATION \
         NOTIFICATION_TEMPLATES SETTINGS INSTALLATION TAG TENANT ENTRYPOINT POLICIES AUDIT \
         LICENSE_MANAGEMENT USER_TOKEN",
    ),
    (
        Scope::Organization,
        "USER",
        "ENVIRONMENT:R ROLE:R TAG:R TENANT:R ENTRYPOINT:R",
    ),
    (
        Scope::Environment,
        "ADMIN",
        "INSTANCE GROUP TAG TENANT API APPLICATION PLATFORM AUDIT NOTIFICATION MESSAGE DICTIONARY \
         ALERT ENTRYPOINT SETTINGS DASHBOARD QUALITY_RULE METADATA DOCUMENTATION CATEGORY TOP_APIS \
         API_HEADER CLIENT_REGISTRATION_PROVIDER THEME IDENTITY_PROVIDER_ACTIVATION INTEGRATION \
         SHARED_POLICY_GROUP",
    ),
    (
        Scope::Environment,
        "API_PUBLISHER",
        "API APPLICATION INTEGRATION SHARED_POLICY_GROUP TAG:R GROUP:R TENANT:R PLATFORM:R",
    ),
    (
        Scope::Environment,
        "USER",
        "API:R APPLICATION GROUP:R DOCUMENTATION:R INTEGRATION:R SHARED_POLICY_GROUP:R",
    ),
    (Scope::Environment, "FEDERATION_AGENT", "INTEGRATION"),
    (
        Scope::Api,
        "PRIMARY_OWNER",
        "DEFINITION PLAN SUBSCRIPTION MEMBER METADATA ANALYTICS EVENT HEALTH LOG DOCUMENTATION \
         GATEWAY_DEFINITION RATING RATING_ANSWER AUDIT DISCOVERY NOTIFICATION MESSAGE ALERT \
         RESPONSE_TEMPLATES QUALITY_RULE",
    ),
    (
        Scope::Api,
        "OWNER",
        "DEFINITION:CRU GATEWAY_DEFINITION:CR PLAN SUBSCRIPTION MEMBER METADATA ANALYTICS EVENT \
         HEALTH LOG DOCUMENTATION AUDIT RATING RATING_ANSWER DISCOVERY NOTIFICATION ALERT",
    ),
    (
        Scope::Api,
        "REVIEWER",
        "DEFINITION:R GATEWAY_DEFINITION:R PLAN:R METADATA:R DOCUMENTATION:R DISCOVERY:R \
         NOTIFICATION:RU ALERT:R QUALITY_RULE:CRU REVIEWS",
    ),
    (
        Scope::Api,
        "USER",
        "DEFINITION:R PLAN:R SUBSCRIPTION:R MEMBER:R METADATA:R EVENT:R DOCUMENTATION:R RATING:CR",
    ),
    (Scope::Api, "AUDITOR", "DEFINITION:R AUDIT:R LOG:R"),
    (Scope::Group, "ADMIN", "MEMBER INVITATION"),
    (Scope::Application, "PRIMARY_OWNER", ALL_OF_APPLICATION),
    (Scope::Application, "OWNER", ALL_OF_APPLICATION),
    (
        Scope::Application,
        "USER",
        "DEFINITION:R MEMBER:R ANALYTICS:R LOG:R SUBSCRIPTION:CR METADATA:R",
    ),
];

pub(super) fn id(scope: Scope, name: &str) -> String {
    uuid(&format!("{}/{name}", scope.name()), 0)
}

/// Returns the scope and name of each role.
pub(super) fn all() -> impl Iterator<Item = (Scope, &'static str)> {
    ROLES.iter().map(|&(scope, name, _)| (scope, name))
}

/// Returns each permission of a role with its letters.
pub(super) fn permissions(scope: Scope, name: &str) -> Vec<(&'static str, &'static str)> {
    ROLES
        .iter()
        .filter(|role| role.0 == scope && role.1 == name)
        .flat_map(|role| role.2.split(' '))
        .map(|entry| entry.split_once(':').unwrap_or((entry, "CRUD")))
        .collect()
}
