//! The status of GatewayClasses.

use tidegate_model::gateway::Problem;

use super::{
    conditions::{Conditions, Type},
    patch::StatusPatch,
};
use crate::{
    objects::status::{ClassStatus, Feature},
    translate::{
        cause::{Cause, Reason},
        context::Context,
        gateway::class_rejection,
    },
};

/// Sorted, as the standard requires. The conformance suite selects its tests by this list.
const FEATURES: &[&str] = &[
    "BackendTLSPolicy",
    "BackendTLSPolicySANValidation",
    "GRPCRoute",
    "GRPCRouteNamedRouteRule",
    "Gateway",
    "GatewayAddressEmpty",
    "GatewayBackendClientCertificate",
    "GatewayFrontendClientCertificateValidation",
    "GatewayFrontendClientCertificateValidationInsecureFallback",
    "GatewayHTTPListenerIsolation",
    "GatewayHTTPSListenerDetectMisdirectedRequests",
    "GatewayPort8080",
    "GatewayStaticAddresses",
    "HTTPRoute",
    "HTTPRoute303RedirectStatusCode",
    "HTTPRoute307RedirectStatusCode",
    "HTTPRoute308RedirectStatusCode",
    "HTTPRouteBackendProtocolH2C",
    "HTTPRouteBackendProtocolWebSocket",
    "HTTPRouteBackendRequestHeaderModification",
    "HTTPRouteBackendTimeout",
    "HTTPRouteCORS",
    "HTTPRouteDestinationPortMatching",
    "HTTPRouteHostRewrite",
    "HTTPRouteMethodMatching",
    "HTTPRouteNamedRouteRule",
    "HTTPRouteParentRefPort",
    "HTTPRoutePathRedirect",
    "HTTPRoutePathRewrite",
    "HTTPRoutePortRedirect",
    "HTTPRouteQueryParamMatching",
    "HTTPRouteRequestMirror",
    "HTTPRouteRequestMultipleMirrors",
    "HTTPRouteRequestPercentageMirror",
    "HTTPRouteRequestTimeout",
    "HTTPRouteResponseHeaderModification",
    "HTTPRouteRetry",
    "HTTPRouteRetryBackendTimeout",
    "HTTPRouteRetryConnectionError",
    "HTTPRouteSchemeRedirect",
    "ListenerSet",
    "ReferenceGrant",
];

pub(super) fn patches(ctx: &Context<'_>, problem: Option<&Problem>, now: &str) -> Vec<StatusPatch> {
    let served = &ctx.settings.class;
    let mut patches = Vec::new();
    for (key, class) in &ctx.cluster.classes {
        if class.spec.controller_name != ctx.settings.controller_name {
            continue;
        }
        let mut conditions = Conditions::new(class.metadata.generation, now);
        let mut supported_features = Vec::new();
        if key.name == *served {
            conditions = conditions
                .true_unless(
                    Type::Accepted,
                    class_rejection(ctx.cluster, key, class).as_ref(),
                )
                .true_unless(Type::Synced, problem.map(Cause::of_problem).as_ref());
            supported_features.extend(FEATURES.iter().map(|&name| Feature { name: name.into() }));
        } else {
            let cause = Reason::Unsupported
                .because(format!("this controller serves only the class {served}"));
            conditions = conditions.true_unless(Type::Accepted, Some(&cause));
        }
        let status = ClassStatus {
            conditions: conditions.merge(&class.status.conditions),
            supported_features,
        };
        patches.extend(StatusPatch::if_changed(key, class.as_ref(), &status));
    }
    patches
}
