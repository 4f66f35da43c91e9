//! Flows, their selectors and their steps.

use super::conditions::{
    BELOW_LISTENER, CAN_BE_CHOSEN, COVERS_PHASES, IN_HTTP_PROXIES, IN_ORGANIZATION,
    NAMES_ENTRYPOINTS, ON_MESSAGES, OVER_HTTP,
};
use super::step_conditions::{COULD_SKIP, EVALUATES_CONDITIONS, READS_CLIENT_VALUES};
use crate::{
    api::{ConditionMode, OnExpressionError, PathOperator},
    schema::{
        Applies::{Unless, With},
        DefaultValue, Registry,
        Shape::{Any, List, Map, Plugin, Scalar, Text, Words},
        TEXTS, choice, flag, object,
    },
    tags::TagMatch,
};

object! {
    flow {
        /// An ID of the flow.
        id: Text,
        /// The name that traces and the console show.
        name: Text,
        /// Whether the flow can run.
        enabled: flag(true),
        /// The flow runs if all of these match. It has at most one selector of each type.
        selectors: List(&selector::SHAPE).applies(&[OVER_HTTP]),
        /// The name of the endpoint group that gets the flow's requests. The first matching flow that names one decides.
        endpointGroup: Text.applies(&[IN_HTTP_PROXIES, CAN_BE_CHOSEN]).since(8),
        /// The steps that run on the request.
        request: List(&step::SHAPE).applies(&[CAN_BE_CHOSEN]),
        /// The steps that run on the response.
        response: List(&step::SHAPE).applies(&[CAN_BE_CHOSEN]),
        /// The steps that run on each message from a client.
        publish: List(&step::SHAPE).applies(&[CAN_BE_CHOSEN]),
        /// The steps that run on each message to a client.
        subscribe: List(&step::SHAPE).applies(&[CAN_BE_CHOSEN]),
        /// The steps that run once a Kafka client is authenticated.
        connect: List(&step::SHAPE),
        /// The address filters that run before a Kafka client is authenticated. Those of a plan run once it is chosen.
        entrypointConnect: List(&step::SHAPE),
        /// The steps that run on each request of a Kafka client.
        interact: List(&step::SHAPE),
        /// Sharding tags, which select the edges that run the flow.
        tags: TEXTS.applies(&[IN_ORGANIZATION]),
        /// Whether an edge needs `any` or `all` of several `tags`. In `tidegate/v2`, write `tags: {any: [eu, us]}` or `tags: {all: [internal, eu]}`.
        tagMatch: choice::<TagMatch>().since(9),
    }

    selector {
        /// What the selector compares.
        r#type: Words(&["http", "channel", "condition", "mcp"]).required(),
        /// The path. It can have parameters, as in `/orders/:id`.
        path: Text.or("/").applies(&[With("type", &["http"]), BELOW_LISTENER]),
        /// How the path is compared. For `/api`, `STARTS_WITH` also matches `/apiary`, and `SEGMENTS` only `/api` and the paths below it.
        /// `tidegate/v2` writes `SEGMENTS`, unless the flow has a step that protects.
        pathOperator: choice::<PathOperator>().applies(&[With("type", &["http"])]).value_since(&[("SEGMENTS", 8)]),
        /// The headers that the request must have, each with exactly this value.
        headers: Map(&Scalar).applies(&[With("type", &["http"])]).since(8),
        /// The methods, such as `GET` or `tools/call`. By default all match.
        methods: TEXTS.applies(&[With("type", &["http", "mcp"])]),
        /// The path, or the channel of a webhook.
        channel: Text.or("/").applies(&[With("type", &["channel"]), BELOW_LISTENER]),
        /// How the channel is compared, with the same values and defaults.
        channelOperator: choice::<PathOperator>().applies(&[With("type", &["channel"])]).value_since(&[("SEGMENTS", 8)]),
        /// The directions. By default both match.
        operations: List(&Words(&["publish", "subscribe"])).applies(&[With("type", &["channel"]), COVERS_PHASES]),
        /// The types of entrypoints. By default all match.
        entrypoints: TEXTS.applies(&[With("type", &["channel"]), NAMES_ENTRYPOINTS]),
        /// An expression, such as `{#request.method == 'GET'}`.
        condition: Text.applies(&[With("type", &["condition"])]),
        /// With `fail`, the request fails if `condition` cannot be evaluated. Otherwise the flow is skipped, unless `conditionMode` forbids that.
        onExpressionError: choice::<OnExpressionError>().in_v2(DefaultValue::Text("fail")).applies(&[With("type", &["condition"])]),
        /// With `safe`, a test of a missing value is false, and no failure skips a step that rejects or withholds something. With
        /// `gravitee`, using a missing value fails.
        conditionMode: choice::<ConditionMode>().safe_default(DefaultValue::Text("safe")).applies(&[With("type", &["condition"])]).v2_when(&[READS_CLIENT_VALUES]).since(9),
    }

    step {
        /// The policy that the step runs. It is required without `sharedPolicyGroupRef`.
        policy: Text,
        /// The name that traces and the console show.
        name: Text,
        /// A note for the readers of the definition.
        description: Text,
        /// Whether the step runs.
        enabled: flag(true),
        /// The step is skipped if this expression is false. If it fails to evaluate, `onExpressionError` decides.
        condition: Text,
        /// The same for each message.
        messageCondition: Text.applies(&[ON_MESSAGES]),
        /// With `fail`, the request or message fails if a condition or filter of the step cannot be evaluated, and a Kafka record is
        /// rejected if the step cannot read it. Otherwise the step is skipped, unless its policy or `conditionMode` forbids that.
        onExpressionError: choice::<OnExpressionError>().in_v2(DefaultValue::Text("fail")).applies(&[EVALUATES_CONDITIONS]).v2_when(&[COULD_SKIP]),
        /// With `safe`, a test of a missing value is false, and no failure skips a step that rejects or withholds something. With
        /// `gravitee`, using a missing value fails.
        conditionMode: choice::<ConditionMode>().safe_default(DefaultValue::Text("safe")).applies(&[EVALUATES_CONDITIONS]).v2_when(&[READS_CLIENT_VALUES]).since(9),
        /// The settings of the policy.
        configuration: Plugin(Registry::Policies).applies(&[Unless("sharedPolicyGroupRef", &[])]),
        /// The `name` of a shared policy group that runs in place of the step.
        sharedPolicyGroupRef: Any,
    }
}
