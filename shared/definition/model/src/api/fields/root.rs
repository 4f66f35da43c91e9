//! The top level of a definition, its plans, and the settings of the API as a whole.

use super::{
    conditions::{
        CALLS_ENDPOINTS, CHECKS_CREDENTIALS, HAS_EXPRESSION_IN_BODY, IN_HTTP_PROXIES,
        IN_MESSAGE_APIS, LOGS_SOMETHING, NOT_IN_TCP, OVER_HTTP, REPEATS_WRITES,
    },
    flow, group, listener, property_service,
    step_conditions::READS_CLIENT_VALUES,
    traffic_split,
};
use crate::{
    api::{
        ApiKind, ConditionMode, FlowMode, OnExpressionError, PlanMode, PlanStatus, SecurityKind,
    },
    schema::{
        Applies::{Enabled, Never, Unless, With},
        DefaultValue, Registry,
        Shape::{Any, Integer, List, Map, Plugin, Scalar, Text, Words},
        TEXTS, choice, flag, integer, object, one_of, texts,
    },
    tags::TagMatch,
};

pub(crate) const DAY_MS: i64 = 86_400_000;

object! {
    api tolerating [
        "definitionVersion", "workflowState", "primaryOwner", "disableMembershipNotifications", "originContext",
        "definitionContext", "createdAt", "updatedAt", "deployedAt", "_links", "apiPicture", "apiBackground", "picture", "background",
        "contextRef", "notifyMembers", "links"
    ] {
        /// The ID, which is unique in the environment. A manifest has it in `metadata.id`. By default it is generated.
        id: Text,
        /// The name. A manifest has it in `metadata.name`.
        name: Text,
        /// `proxy` forwards HTTP or TCP, `message` connects HTTP clients to a broker, and `native` serves Kafka clients.
        /// That can also be written `kafka`.
        /// `llm-proxy` and `mcp-proxy` serve language models and MCP servers. The type cannot change.
        r#type: one_of::<ApiKind>().required(),
        /// The version of the API, as free text.
        apiVersion: Scalar,
        /// The description that the console and the portal show.
        description: Text,
        /// An ID that is the same in all environments.
        crossId: Text,
        /// Where the API accepts clients. It has at most one listener of each type.
        listeners: List(&listener::SHAPE),
        /// Where requests go. The first group is the default.
        endpointGroups: List(&group::SHAPE).applies(&[CALLS_ENDPOINTS]),
        /// The ways in which clients get access.
        plans: List(&plan::SHAPE),
        /// The policies for all plans. They run after the flows of the plan.
        flows: List(&flow::SHAPE).applies(&[NOT_IN_TCP]),
        /// How the flows of the API and of its plans are chosen.
        flowExecution: flow_execution::SHAPE.applies(&[OVER_HTTP]),
        /// The caches, authorisation servers and user directories that policies use.
        resources: List(&resource::SHAPE).applies(&[NOT_IN_TCP]),
        /// Values that expressions read as `#api.properties['KEY']`.
        properties: List(&property::SHAPE),
        /// Background tasks of the API.
        services: api_services::SHAPE,
        /// Responses that replace the default ones of errors: by error key, status or `DEFAULT`, and then by media type or `*/*`.
        responseTemplates: Map(&Map(&response_template::SHAPE)).applies(&[OVER_HTTP]),
        /// Divides the requests among several endpoint groups.
        trafficSplit: traffic_split::SHAPE,
        /// Retries on other endpoints, with a circuit breaker.
        failover: failover::SHAPE.applies(&[OVER_HTTP, CALLS_ENDPOINTS, Enabled]),
        /// Announces in every response that the API is being retired.
        deprecation: deprecation::SHAPE.applies(&[OVER_HTTP]),
        /// What is counted, logged and traced.
        analytics: analytics::SHAPE,
        /// Sharding tags, which select the edges that serve the API.
        tags: TEXTS,
        /// Whether an edge needs `any` or `all` of several `tags`. In `tidegate/v2`, write `tags: {any: [eu, us]}` or `tags: {all: [internal, eu]}`.
        tagMatch: choice::<TagMatch>().since(9),
        /// Words by which users find the API.
        labels: TEXTS,
        /// The keys of the categories that list the API.
        categories: TEXTS,
        /// Who sees the API in the portal: all visitors, or only its members.
        visibility: Words(&["public", "private"]),
        /// The portal shows the API while this is `published`.
        lifecycleState: Words(&["created", "published", "unpublished", "deprecated", "archived"]),
        /// Whether `apply` starts or stops the API. Without this field it does neither to an existing API.
        state: Words(&["started", "stopped"]),
        /// Entries with `key` and `value`, which documentation pages read.
        metadata: List(&Any),
        /// The groups that become members of the API.
        groups: TEXTS,
        /// The users who become members of the API, as in a Gravitee export.
        members: List(&Any),
        /// The documentation pages of the API, as in a Gravitee export.
        pages: Any,
        /// The files of those pages, as in a Gravitee export.
        apiMedia: List(&Any),
        /// References to groups of Gravitee's Kubernetes operator. Use `groups`.
        groupRefs: Any.applies(&[Never]),
        /// References to notifications of that operator. Use a `Notifier`.
        notificationsRefs: Any.applies(&[Never]),
        /// Another spelling of `responseTemplates`, in some of Gravitee's files.
        responseTemplate: Any.applies(&[Never]),
    }

    plan tolerating [
        "apiId", "definitionVersion", "type", "createdAt", "updatedAt", "publishedAt", "closedAt", "needRedeployAt"
    ] {
        /// The ID, which is unique in the environment. By default it is generated.
        id: Text,
        /// An ID that is the same in all environments.
        crossId: Text,
        /// The name.
        name: Text.required(),
        /// The description that consumers see.
        description: Text,
        /// With `standard` clients call the gateway, and with `push` the gateway calls their webhooks.
        mode: choice::<PlanMode>(),
        /// How clients authenticate. A push plan has none.
        security: plan_security::SHAPE,
        /// Edges serve a plan that is `published` or `deprecated`. Only a published plan takes new subscriptions.
        status: choice::<PlanStatus>().in_v2(DefaultValue::Text("published")),
        /// Announces to the clients of this plan that it is being retired. If the API has dates too, the earlier ones are sent.
        deprecation: deprecation::SHAPE.applies(&[OVER_HTTP, Unless("mode", &["push"])]),
        /// With `auto` a subscription is accepted at once, and with `manual` it waits for approval. By default, only a consumer's request waits.
        validation: Words(&["auto", "manual"]),
        /// The paths to which the plan applies, each with those below it, such as `/health`. They follow the API's path.
        paths: texts(&["/"]).since(8),
        /// The paths to which the plan does not apply, each with those below it, in any spelling. They follow the API's path.
        exceptPaths: TEXTS.field().since(9),
        /// A condition. The plan is skipped unless it is true.
        selectionRule: Text.applies(&[NOT_IN_TCP, Unless("mode", &["push"])]),
        /// With `fail`, the request fails if `selectionRule` cannot be evaluated. Otherwise the next plan is tried.
        onExpressionError: choice::<OnExpressionError>().in_v2(DefaultValue::Text("fail")).applies(&[With("selectionRule", &[])]),
        /// With `safe`, a missing value neither selects the plan nor fails the request. With `gravitee`, it is null, and using it fails.
        conditionMode: choice::<ConditionMode>().safe_default(DefaultValue::Text("safe")).applies(&[With("selectionRule", &[])]).v2_when(&[READS_CLIENT_VALUES]).since(9),
        /// The policies for the clients of this plan.
        flows: List(&flow::SHAPE).applies(&[NOT_IN_TCP]),
        /// Sharding tags, which select the edges that serve the plan.
        tags: TEXTS,
        /// Whether an edge needs `any` or `all` of several `tags`. In `tidegate/v2`, write `tags: {any: [eu, us]}` or `tags: {all: [internal, eu]}`.
        tagMatch: choice::<TagMatch>().since(9),
        /// The position of the plan in the portal.
        order: Integer(0, 2_147_483_647),
        /// Short statements about the plan, for the portal.
        characteristics: TEXTS,
        /// The groups whose members cannot see the plan in the portal, or subscribe to it.
        excludedGroups: TEXTS,
        /// Whether a consumer must send a comment with a subscription.
        commentRequired: flag(false),
        /// The text that asks for that comment.
        commentMessage: Text,
        /// The ID or name of the published Markdown page whose terms a consumer must accept.
        generalConditions: Text,
    }

    deprecation {
        /// When it was or will be deprecated, for the `Deprecation` header: a day in UTC such as `2027-06-30`, or an RFC 3339 time.
        date: Text,
        /// When it is expected to stop responding, for the `Sunset` header, in the same form. Edges keep serving it afterwards.
        sunset: Text,
        /// The URL of a page that tells clients what to do, for the `Link` header.
        link: Text,
    }

    plan_security {
        /// The credential that clients present.
        r#type: one_of::<SecurityKind>().required().applies(&[CHECKS_CREDENTIALS]),
        /// The settings of that type.
        configuration: Plugin(Registry::Security),
    }

    flow_execution {
        /// With `default` every matching flow runs, in order. With `best-match` only the one whose path fits best runs.
        mode: choice::<FlowMode>(),
        /// Whether a request that matches no flow gets 404.
        matchRequired: flag(false),
    }

    resource {
        /// The name by which policies refer to the resource. It is required without `ref`.
        name: Text,
        /// The kind of resource. It is required without `ref`.
        r#type: Text,
        /// Whether the resource is started.
        enabled: flag(true),
        /// The settings of that type.
        configuration: Plugin(Registry::Resources),
        /// The `name` of an `ApiResource` manifest of Gravitee's Kubernetes operator, which is applied with the API.
        r#ref: Any,
    }

    property {
        /// The name.
        key: Text.required(),
        /// The value.
        value: Scalar,
        /// Whether the value is encrypted before it is stored.
        encryptable: flag(false),
        /// Whether the value is already encrypted. Tidegate sets this field.
        encrypted: flag(false),
        /// Whether the value was fetched by the dynamic property service.
        dynamic: flag(false),
    }

    api_services {
        /// Fetches properties over HTTP. Its type is `http-dynamic-properties`.
        dynamicProperty: property_service::SHAPE,
    }

    response_template {
        /// The status. By default it is that of the error.
        status: Integer(100, 599),
        /// Headers, which are sent as they are written.
        headers: Map(&Scalar),
        /// The body. Its expressions can read `#error` and `#parameters`.
        body: Text,
        /// Whether the values of expressions in `body` are escaped for JSON, XML, HTML or a form.
        escapeValues: flag(false).in_v2(DefaultValue::Flag(true)).v2_when(&[HAS_EXPRESSION_IN_BODY]).since(9),
        /// A setting of Gravitee, which has no effect: the log always has the error key.
        propagateErrorKeyToLogs: flag(false),
    }

    failover {
        /// Whether a call without a response is sent to the next endpoint.
        enabled: flag(false),
        /// The number of attempts after the first.
        maxRetries: integer(0..=100, 2),
        /// Milliseconds without response headers after which an attempt has failed, unless the endpoint's own timeout is shorter.
        slowCallDuration: integer(1..=DAY_MS, 2000).in_v2(DefaultValue::Integer(DAY_MS)).v2_when(&[IN_HTTP_PROXIES]),
        /// The number of consecutive failed calls that opens the circuit.
        maxFailures: integer(1..=10_000, 5)
            .in_v2(DefaultValue::Integer(10_000))
            .v2_when(&[IN_HTTP_PROXIES, Unless("openStateDuration", &[]), Unless("perSubscription", &[])]),
        /// Milliseconds for which the circuit stays open.
        openStateDuration: integer(1..=DAY_MS, 10_000),
        /// Whether each subscription has its own circuit, instead of one for the API.
        perSubscription: flag(true),
        /// Whether a request whose method is not idempotent is retried only if it was never sent.
        idempotentOnly: flag(false).safe_default(DefaultValue::Flag(true)).v2_when(&[REPEATS_WRITES]),
    }

    analytics {
        /// Whether edges send counts and records of the API. Its metrics do not depend on this.
        enabled: flag(true),
        /// Which headers and payloads the records hold.
        logging: logging::SHAPE.applies(&[OVER_HTTP, Unless("enabled", &["false"]), LOGS_SOMETHING]),
        /// Which messages of a message API get a record.
        messageSampling: message_sampling::SHAPE.applies(&[IN_MESSAGE_APIS]),
        /// OpenTelemetry spans of the API.
        tracing: tracing::SHAPE.applies(&[NOT_IN_TCP, Unless("enabled", &["false"]), Enabled]),
    }

    logging {
        /// A condition that selects the requests.
        condition: Text,
        /// A condition that selects the messages.
        messageCondition: Text.applies(&[IN_MESSAGE_APIS]),
        /// Which sides of the gateway are logged.
        mode: logging_mode::SHAPE,
        /// Which directions are logged.
        phase: logging_phase::SHAPE,
        /// Which parts are logged.
        content: logging_content::SHAPE,
    }

    logging_mode {
        /// What the client sends and gets.
        entrypoint: flag(false),
        /// What the endpoint gets and sends.
        endpoint: flag(false),
    }

    logging_phase {
        /// Requests, and published messages.
        request: flag(false),
        /// Responses, and delivered messages.
        response: flag(false),
    }

    logging_content {
        /// The headers of requests and responses.
        headers: flag(false),
        /// The bodies, in a proxy API.
        payload: flag(false),
        /// The headers of messages.
        messageHeaders: flag(false),
        /// The content of messages.
        messagePayload: flag(false),
        /// The metadata of messages.
        messageMetadata: flag(false),
    }

    message_sampling {
        /// How the sample is chosen.
        r#type: Words(&["count", "probability", "temporal"]),
        /// For `count`, one in this many messages, from 10. For `probability`, a share up to 0.5. For `temporal`, a duration such
        /// as `PT1S`.
        value: Scalar.applies(&[With("type", &[])]),
    }

    tracing {
        /// Whether edges send spans of the API.
        enabled: flag(false),
        /// Whether the spans also have headers, metadata and attributes.
        verbose: flag(false),
    }
}
