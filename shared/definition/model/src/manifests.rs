//! The kinds that manifests can have, with their schemas.

pub use crate::document::API_VERSION;
use crate::{
    Kind, access, alert, api, asset, category, certificate, dashboard, document, gateway, media,
    notifier, page, portal, ruleset,
    schema::{
        Field,
        Shape::{Any, Map, Text},
        object,
    },
    test_suite,
};

/// The field `metadata` of every manifest.
pub const METADATA: Field = metadata::SHAPE
    .open()
    .field()
    .named("metadata", "What identifies the resource.");

/// Each kind that a cluster stores, with its field `spec`, whose description is that of the kind.
#[rustfmt::skip]
pub const SPECS: &[(Kind, Field)] = &[
    (Kind::Api, spec(api::fields::api::SHAPE, "An API: where clients reach it, who can call it, which policies run, and where requests go.")),
    (Kind::SharedPolicyGroup, spec(asset::fields::shared_policy_group::SHAPE, "Steps that several APIs run.")),
    (Kind::Dictionary, spec(asset::fields::dictionary::SHAPE, "Values that the expressions of all APIs can read.")),
    (Kind::Organization, spec(asset::fields::organization::SHAPE, "The flows that run for every API.")),
    (Kind::Certificate, spec(certificate::fields::certificate::SHAPE, "A TLS certificate that edges serve: uploaded, read from a secret provider, or ordered by ACME.")),
    (Kind::Gateway, spec(gateway::ports::routing_gateway::SHAPE, "Ports that the edges of one sharding tag open for routes.")),
    (Kind::Route, spec(gateway::route::gateway_route::SHAPE, "Rules that send the requests of a gateway to backends, and can run the plans of an API.")),
    (Kind::Application, spec(document::consumer_fields::application::SHAPE, "A client, which subscribes to plans.")),
    (Kind::Environment, spec(access::kinds::environment::SHAPE, "A separate set of APIs and edges, with its settings.")),
    (Kind::User, spec(access::manifests::user::SHAPE, "The account of a user, without a password.")),
    (Kind::UserGroup, spec(access::kinds::user_group::SHAPE, "A group of users.")),
    (Kind::Role, spec(access::kinds::role::SHAPE, "A named set of permissions.")),
    (Kind::Members, spec(access::manifests::members::SHAPE, "The members of one target, with their roles.")),
    (Kind::Portal, spec(portal::portal::SHAPE, "The appearance of the developer portal, and the addresses that it shows.")),
    (Kind::Page, spec(page::read::page::SHAPE, "A documentation page or a folder, which the portal shows.")),
    (Kind::Category, spec(category::category::SHAPE, "A heading under which APIs are listed.")),
    (Kind::Media, spec(media::media::SHAPE, "An image or an attachment. The resource is named after its file.")),
    (Kind::Alert, spec(alert::definition::alert::SHAPE, "A condition on traffic or health, which notifiers report.")),
    (Kind::Notifier, spec(notifier::definition::notifier::SHAPE, "Where events are sent, by e-mail or to a URL.")),
    (Kind::Dashboard, spec(dashboard::dashboard::SHAPE, "Charts of the analytics, which the console shows.")),
    (Kind::Ruleset, spec(ruleset::ruleset::SHAPE, "Spectral rules that score the APIs of an environment.")),
    (Kind::RulesetFunction, spec(ruleset::ruleset_function::SHAPE, "A JavaScript function that rulesets can call.")),
];

object! {
    metadata {
        /// The name, which is unique among the resources of its kind.
        name: Text,
        /// The ID. By default it is generated.
        id: Text,
        /// The version that an export has written. `apply` fails if the resource has changed since.
        etag: Text,
        /// The pipeline that owns the resource, which `apply --managed-by` sets.
        managedBy: Text,
        /// Notes for other tools, which are kept.
        annotations: Map(&Text),
        /// The labels that tools such as Kustomize and Helm add. They have no effect, unlike the `labels` in the `spec` of an API.
        labels: Any,
        /// The namespace that such tools add. It neither selects an environment nor keeps equal names apart.
        namespace: Any,
    }
}

const fn spec(shape: crate::schema::Shape, description: &'static str) -> Field {
    shape.field().named("spec", description)
}

/// Returns the `kind` and the field `spec` of every manifest: those of [`SPECS`], and tests.
pub fn all() -> impl Iterator<Item = (&'static str, Field)> {
    let stored = SPECS
        .iter()
        .map(|(kind, spec)| (kind.manifest_kind(), *spec));
    stored.chain([(test_suite::KIND, test_suite::SPEC)])
}

/// Returns the kind that is called `name` in manifests or in commands, in any letter case.
#[must_use]
pub fn find(name: &str) -> Option<&'static (Kind, Field)> {
    SPECS.iter().find(|(kind, _)| {
        [kind.manifest_kind(), kind.name()]
            .iter()
            .any(|own| own.eq_ignore_ascii_case(name))
    })
}

/// Reports the settings of a valid canonical document that have no effect. `kind` is as for [`find`].
#[must_use]
pub fn ineffective_settings(kind: &str, document: &serde_json::Value) -> Vec<crate::Notice> {
    find(kind).map_or_else(Vec::new, |(_, spec)| {
        crate::schema::ineffective_settings(document, spec.shape)
    })
}

#[cfg(test)]
mod tests {
    use strum::VariantArray as _;

    use super::*;

    #[test]
    fn every_kind_of_manifest_has_a_schema() {
        // Only Gravitee's operator has manifests of subscriptions.
        for kind in Kind::VARIANTS
            .iter()
            .filter(|kind| **kind != Kind::Subscription)
        {
            assert_eq!(
                SPECS.iter().any(|(own, _)| own == kind),
                !kind.manifest_kind().is_empty(),
                "{kind}"
            );
        }
    }
}
