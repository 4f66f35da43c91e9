//! Name spaces that do not touch.

use proptest::prelude::*;
use serde_json::{Value, json};
use tidegate_policy::KafkaResource::{Cluster, Group, Topic, TransactionalId};
use tidegate_policy::{KafkaConnection, Phase};

use super::prefix::PrefixFormat;
use crate::testing::{bind, connection, example, names, refusal};

const NAME: &str = "kafka-tenancy";

/// A connection whose client calls itself this.
fn called(name: &str) -> KafkaConnection {
    let mut connection = connection();
    connection.client.id = Some(name.into());
    connection
}

fn by_client(more: &Value) -> Value {
    let mut configuration = json!({"tenant": "{#client.id}"});
    let members = configuration.as_object_mut().unwrap();
    members.extend(more.as_object().unwrap().clone());
    configuration
}

#[test]
fn the_example_of_the_readme_gives_a_team_its_names() {
    let names = names(NAME, &example(include_str!("README.md")), connection());
    for (resource, client, broker) in [
        (Topic, "orders", "blue.orders"),
        (Topic, "reference.countries", "reference.countries"),
        (Group, "reference.countries", "blue.reference.countries"),
        (TransactionalId, "till-1", "blue.till-1"),
        (Cluster, "", ""),
    ] {
        assert_eq!(names.inward(resource, client).as_deref(), Some(broker));
        assert_eq!(names.outward(resource, broker).as_deref(), Some(client));
    }
    for (resource, foreign) in [(Topic, "red.orders"), (Topic, "orders"), (Group, "red.g")] {
        assert_eq!(names.outward(resource, foreign), None, "{foreign}");
    }
}

#[test]
fn some_names_can_be_left_alone() {
    let names = names(
        NAME,
        &by_client(&json!({"resources": ["TOPIC"]})),
        called("a"),
    );
    assert_eq!(names.inward(Topic, "x").as_deref(), Some("a.x"));
    assert_eq!(names.inward(Group, "x").as_deref(), Some("x"));
    assert_eq!(names.outward(Group, "b.x").as_deref(), Some("b.x"));
}

#[test]
fn tenants_without_a_proper_name_are_not_served() {
    for tenant in ["a.b", "", "a b", "é"] {
        let bound = bind(
            NAME,
            &by_client(&json!({})),
            Phase::Interact,
            called(tenant),
        );
        assert_eq!(
            bound.unwrap_err().member,
            "kafka-tenancy: tenant",
            "{tenant:?}"
        );
    }
    let bound = bind(NAME, &by_client(&json!({})), Phase::Interact, connection());
    assert!(bound.is_err(), "the client has no name");
}

#[test]
fn a_tenant_may_not_overlap_the_separator() {
    let configuration = by_client(&json!({"separator": "__"}));
    let is_served = |tenant| bind(NAME, &configuration, Phase::Interact, called(tenant)).is_ok();
    assert!(is_served("a") && is_served("_a") && is_served("a_b"));
    assert!(!is_served("a_"));
}

#[test]
fn tenants_are_escaped_on_request_only() {
    for (escapes, tenant, broker) in [
        (false, "team_eu", "team_eu.merger"),
        (true, "team_eu", "team--5feu.merger"),
        (true, "team.eu", "team--2eeu.merger"),
        (true, "team-eu", "team-eu.merger"),
    ] {
        let configuration = by_client(&json!({"escapeTenant": escapes}));
        let names = names(NAME, &configuration, called(tenant));
        assert_eq!(names.inward(Topic, "merger").as_deref(), Some(broker));
        assert_eq!(names.outward(Topic, broker).as_deref(), Some("merger"));
    }
    let configuration = by_client(&json!({"escapeTenant": true}));
    assert!(bind(NAME, &configuration, Phase::Interact, called("team--5feu")).is_err());
}

#[test]
fn wrong_configuration_is_refused_with_its_place() {
    for (configuration, path) in [
        (json!({}), "tenant"),
        (json!({"tenant": "{#a +}"}), "tenant"),
        (json!({"tenant": "a", "separator": ""}), "separator"),
        (json!({"tenant": "a", "separator": "/"}), "separator"),
        (
            json!({"tenant": "a", "separator": "-", "escapeTenant": true}),
            "separator",
        ),
        (
            json!({"tenant": "a", "sharedTopics": ["ok", "a b"]}),
            "sharedTopics[1]",
        ),
        (
            json!({"tenant": "a", "sharedTopics": ["*"]}),
            "sharedTopics[0]",
        ),
        (
            json!({"tenant": "a", "resources": ["CLUSTER"]}),
            "resources[0]",
        ),
    ] {
        assert_eq!(refusal(NAME, &configuration).path, path, "{configuration}");
    }
}

proptest! {
    /// No prefix begins with another one; with escaping not even for brokers, which take a dot for an underscore.
    #[test]
    fn prefixes_never_overlap(
        tenants in ("[a._-]{1,3}", "[a._-]{1,3}"),
        separator in "[._-]{1,2}",
        escapes: bool,
    ) {
        let prefix = |tenant: &str| {
            let prefix = PrefixFormat::new(&separator, escapes).ok()?.prefix(tenant).ok()?;
            Some(if escapes { prefix.replace('.', "_") } else { prefix })
        };
        if let (Some(first), Some(second)) = (prefix(&tenants.0), prefix(&tenants.1)) {
            prop_assert_eq!(first.starts_with(&second), tenants.0 == tenants.1);
        }
    }

    /// No name of one tenant leads to what a name of another one leads to, but for shared topics; and all lead back.
    #[test]
    fn tenants_never_meet(
        tenants in ("[ab-]{1,3}", "[ab-]{1,3}"),
        clients in ("[ab.-]{1,5}", "[ab.-]{1,5}"),
        shared in "[ab]{1,2}",
    ) {
        let configuration = by_client(&json!({"sharedTopics": [format!("{shared}*")]}));
        let first = names(NAME, &configuration, called(&tenants.0));
        let second = names(NAME, &configuration, called(&tenants.1));
        let inward = (first.inward(Topic, &clients.0), second.inward(Topic, &clients.1));
        if let Some(broker) = &inward.0 {
            let back = first.outward(Topic, broker);
            prop_assert_eq!(back.as_deref(), Some(clients.0.as_str()));
        }
        let is_shared = clients.0.starts_with(&shared) || clients.1.starts_with(&shared);
        if tenants.0 != tenants.1 && !is_shared {
            prop_assert_ne!(inward.0, inward.1);
        }
    }
}
