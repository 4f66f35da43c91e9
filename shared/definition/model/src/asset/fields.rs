//! The schemas of shared policy groups, dictionaries and the organisation.

use super::GroupPhase;
use crate::{
    api::{
        ApiKind,
        fields::{dynamic_properties, flow, flow_execution, step},
    },
    schema::{
        Applies::{NotEnforced, Unless},
        Shape::{List, Map, Scalar, Text, Words},
        integer, object, one_of,
    },
};

object! {
    shared_policy_group tolerating ["id", "name"] {
        /// What the group is for.
        description: Text,
        /// An ID that is the same in all environments.
        crossId: Text,
        /// The type of the APIs that can use the group.
        apiType: one_of::<ApiKind>().required(),
        /// The phase of the flows that can use the group.
        phase: one_of::<GroupPhase>().required(),
        /// The steps. None of them can be another group.
        steps: List(&step::SHAPE),
        /// What an API needs before it uses the group.
        prerequisiteMessage: Text,
        /// Whether `apply` deploys or undeploys the group.
        lifecycleState: Words(&["deployed", "undeployed"]),
    }

    dictionary tolerating ["id", "name"] {
        /// The name in expressions, as in `#dictionaries['KEY']['entry']`. By default it is the ID.
        key: Text,
        /// What the dictionary is for.
        description: Text,
        /// Whether the entries are listed or fetched. By default a dictionary with a `provider` is dynamic.
        r#type: Words(&["manual", "dynamic"]),
        /// The entries of a manual dictionary.
        properties: Map(&Scalar),
        /// Where a dynamic dictionary fetches its entries.
        provider: provider::SHAPE.open().applies(&[Unless("type", &["manual"])]),
        /// How often a dynamic dictionary fetches them.
        trigger: trigger::SHAPE.open().applies(&[Unless("type", &["manual"])]),
        /// Whether `apply` starts or stops the fetching.
        state: Words(&["started", "stopped"]),
    }

    provider {
        /// The protocol.
        r#type: Words(&["http"]).or("http"),
        /// The request.
        configuration: provider_request::SHAPE.open().required(),
    }

    provider_request {
        /// The URL to call.
        url: dynamic_properties::url,
        /// The method of the request.
        method: dynamic_properties::method,
        /// The headers of the request.
        headers: dynamic_properties::headers,
        /// The body of the request.
        body: dynamic_properties::body,
        /// A JOLT specification that turns the response into a list of objects with `key` and `value`.
        specification: dynamic_properties::transformation,
        /// Whether the call uses the node's `--system-proxy`.
        useSystemProxy: dynamic_properties::systemProxy,
    }

    trigger {
        /// The interval, which must be at least a second.
        rate: integer(1..=1_000_000, 1),
        /// The unit of the interval.
        unit: Words(&["milliseconds", "seconds", "minutes", "hours", "days"]).or("seconds"),
    }

    organization tolerating ["id", "name"] {
        /// A note about the organisation.
        description: Text,
        /// The flows that run around those of every API. They have only `request` and `response` steps.
        flows: List(&flow::SHAPE),
        /// How those flows are chosen.
        flowExecution: flow_execution::SHAPE,
        /// The domains to which Gravitee restricts the hosts of APIs.
        domainRestrictions: List(&Text).applies(&[NotEnforced("Set `--restricted-domains` on the nodes.")]),
    }
}
