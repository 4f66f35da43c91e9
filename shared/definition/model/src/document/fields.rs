//! The known fields of each part of a definition. Unknown fields are kept without effect and
//! reported, since they may be typos. Sources: Gravitee APIM 4.6 and Tidegate's extensions.

use serde_json::{Map, Value};

use super::message_fields as message;
use crate::{
    api::{
        CONSUL_DISCOVERY, DNS_DISCOVERY, HTTP_HEALTH_CHECK, HTTP_PROXY, KAFKA,
        KUBERNETES_DISCOVERY, MOCK, MQTT5, NATIVE_KAFKA, RABBITMQ, SOLACE, TCP_HEALTH_CHECK,
        TCP_PROXY,
    },
    asset::HTTP_DYNAMIC_PROPERTIES,
    read::field_path,
    validate::unknown_security_setting,
    violation::{Notice, Violation},
};

use Shape::{Each, Object, Plugin};

/// Maximum number of notices per document.
const NOTICES_MAX: usize = 100;

/// The schema of a part of a document.
#[derive(Clone, Copy, Debug)]
pub(super) enum Shape {
    /// Space-separated names of leaf fields, and nested fields with their shapes.
    Object(&'static str, &'static [(&'static str, Shape)]),
    /// A list of similar parts, or a map of them with user-defined keys.
    Each(&'static Shape),
    /// A plugin configuration, selected by the sibling `type` field. Other plugins are not
    /// inspected.
    Plugin(&'static [(&'static str, Shape)]),
}

/// An API definition.
pub(super) const API: Shape = Object(
    "id name type apiVersion definitionVersion tags description crossId groups visibility labels \
     categories lifecycleState workflowState primaryOwner disableMembershipNotifications \
     originContext definitionContext createdAt updatedAt deployedAt _links members metadata pages \
     apiMedia apiPicture apiBackground picture background contextRef notifyMembers groupRefs \
     notificationsRefs links responseTemplate",
    &[
        ("listeners", Each(&LISTENER)),
        ("endpointGroups", Each(&GROUP)),
        ("plans", Each(&PLAN)),
        ("flows", Each(&FLOW)),
        ("flowExecution", FLOW_EXECUTION),
        ("responseTemplates", Each(&Each(&TEMPLATE))),
        ("failover", FAILOVER),
        ("analytics", ANALYTICS),
        ("services", Object("", &[("dynamicProperty", SERVICE)])),
        ("properties", Each(&PROPERTY)),
        ("resources", Each(&RESOURCE)),
    ],
);

/// A shared policy group.
pub(super) const SHARED_POLICY_GROUP: Shape = Object(
    "id crossId name description prerequisiteMessage apiType phase",
    &[("steps", Each(&STEP))],
);

/// A dictionary.
pub(super) const DICTIONARY: Shape = Object(
    "id key name description type properties provider trigger",
    &[],
);

/// An organisation.
pub(super) const ORGANIZATION: Shape = Object(
    "id name description domainRestrictions",
    &[("flows", Each(&FLOW)), ("flowExecution", FLOW_EXECUTION)],
);

/// An application.
pub(super) const APPLICATION: Shape = Object(
    "id name description clientId clientCertificate contextRef notifyMembers",
    &[(
        "settings",
        Object(
            "",
            &[
                ("app", Object("type clientId", &[])),
                ("tls", Object("clientCertificate", &[])),
            ],
        ),
    )],
);

/// A subscription.
pub(super) const SUBSCRIPTION: Shape = Object(
    "plan endingAt",
    &[("api", REFERENCE), ("application", REFERENCE)],
);

const REFERENCE: Shape = Object("name namespace kind", &[]);

const LISTENER: Shape = Object(
    "type pathMappings servers hosts host port",
    &[
        ("paths", Each(&Object("path host overrideAccess", &[]))),
        ("cors", CORS),
        ("entrypoints", Each(&ENTRYPOINT)),
    ],
);

const CORS: Shape = Object(
    "enabled allowOrigin allowHeaders allowMethods exposeHeaders maxAge allowCredentials \
     runPolicies",
    &[],
);

const ENTRYPOINT: Shape = Object(
    "type qos",
    &[
        ("dlq", Object("endpoint on", &[])),
        ("configuration", message::ENTRYPOINT),
    ],
);

const GROUP: Shape = Object(
    "name type",
    &[
        ("loadBalancer", Object("type", &[])),
        ("sharedConfiguration", CONNECTION),
        ("endpoints", Each(&ENDPOINT)),
        ("services", ENDPOINT_SERVICES),
    ],
);

const ENDPOINT: Shape = Object(
    "name type weight secondary tenants inheritConfiguration",
    &[
        ("configuration", TARGET),
        ("sharedConfigurationOverride", CONNECTION),
        ("services", ENDPOINT_SERVICES),
    ],
);

const ENDPOINT_SERVICES: Shape = Object("", &[("healthCheck", SERVICE), ("discovery", SERVICE)]);

const TARGET: Shape = Plugin(&[
    (HTTP_PROXY, Object("target", &[])),
    (
        TCP_PROXY,
        Object("", &[("target", Object("host port secured", &[]))]),
    ),
    (NATIVE_KAFKA, Object("bootstrapServers", &[])),
    (KAFKA, Object("bootstrapServers", &[])),
    (MQTT5, Object("serverHost serverPort", &[])),
    (RABBITMQ, Object("serverHost serverPort virtualHost", &[])),
    (SOLACE, Object("url vpnName", &[])),
    (MOCK, message::MOCK),
]);

const CONNECTION: Shape = Plugin(&[
    (
        HTTP_PROXY,
        Object(
            "",
            &[
                ("http", HTTP),
                ("headers", Each(&HEADER)),
                ("proxy", PROXY),
                ("ssl", SSL),
            ],
        ),
    ),
    (
        TCP_PROXY,
        Object("", &[("tcp", TCP), ("proxy", PROXY), ("ssl", SSL)]),
    ),
    (NATIVE_KAFKA, Object("", &[("security", KAFKA_SECURITY)])),
    (KAFKA, message::KAFKA),
    (MQTT5, message::MQTT5),
    (RABBITMQ, message::RABBITMQ),
    (SOLACE, message::SOLACE),
]);

const HTTP: Shape = Object(
    "version connectTimeout readTimeout idleTimeout keepAlive keepAliveTimeout pipelining \
     maxConcurrentConnections useCompression propagateClientAcceptEncoding propagateClientHost \
     followRedirects clearTextUpgrade http2MultiplexingLimit http2ConnectionWindowSize \
     http2StreamWindowSize http2MaxFrameSize",
    &[],
);

pub(super) const HEADER: Shape = Object("name value", &[]);

pub(super) const PROXY: Shape = Object(
    "enabled useSystemProxy type host port username password",
    &[],
);

const SSL: Shape = Object(
    "hostnameVerifier trustAll",
    &[
        ("trustStore", STORE),
        ("keyStore", STORE),
        ("truststore", STORE),
        ("keystore", STORE),
    ],
);

const STORE: Shape = Object(
    "type path content password alias keyPassword certPath certContent keyPath keyContent",
    &[],
);

const TCP: Shape = Object(
    "connectTimeout reconnectAttempts reconnectInterval idleTimeout readIdleTimeout \
     writeIdleTimeout",
    &[],
);

const KAFKA_SECURITY: Shape = Object(
    "protocol",
    &[
        ("sasl", Object("", &[("mechanism", KAFKA_MECHANISM)])),
        ("ssl", SSL),
    ],
);

pub(super) const KAFKA_MECHANISM: Shape = Object(
    "type username password tokenUrl clientId clientSecret scope token accessKey secretKey \
     sessionToken region scopes",
    &[(
        "saslExtensions",
        Each(&Object("extensionKey extensionValue", &[])),
    )],
);

const SERVICE: Shape = Object(
    "type enabled overrideConfiguration",
    &[(
        "configuration",
        Plugin(&[
            (HTTP_HEALTH_CHECK, HEALTH_CHECK),
            (
                TCP_HEALTH_CHECK,
                Object("schedule successThreshold failureThreshold", &[]),
            ),
            (HTTP_DYNAMIC_PROPERTIES, DYNAMIC_PROPERTIES),
            (CONSUL_DISCOVERY, CONSUL),
            (KUBERNETES_DISCOVERY, KUBERNETES),
            (DNS_DISCOVERY, DNS),
        ]),
    )],
);

const HEALTH_CHECK: Shape = Object(
    "schedule method target overrideEndpointPath body assertion successThreshold failureThreshold",
    &[("headers", Each(&HEADER))],
);

const DYNAMIC_PROPERTIES: Shape = Object(
    "schedule method url body transformation systemProxy",
    &[("headers", Each(&HEADER))],
);

const CONSUL: Shape = Object(
    "url service dc acl token tags secured path host",
    &[("ssl", SSL)],
);

const KUBERNETES: Shape = Object(
    "url namespace service port tokenFile caFile secured path host",
    &[("ssl", SSL)],
);

const DNS: Shape = Object("name type port servers secured path host", &[]);

const PLAN: Shape = Object(
    "id crossId apiId definitionVersion name description mode status selectionRule tags type \
     validation order characteristics excludedGroups commentRequired commentMessage \
     generalConditions createdAt updatedAt publishedAt closedAt needRedeployAt",
    &[
        ("security", Object("type configuration", &[])),
        ("flows", Each(&FLOW)),
    ],
);

const FLOW: Shape = Object(
    "id name enabled tags",
    &[
        ("selectors", Each(&SELECTOR)),
        ("request", Each(&STEP)),
        ("response", Each(&STEP)),
        ("publish", Each(&STEP)),
        ("subscribe", Each(&STEP)),
        ("connect", Each(&STEP)),
        ("interact", Each(&STEP)),
    ],
);

const SELECTOR: Shape = Object(
    "type path pathOperator methods channel channelOperator operations entrypoints condition",
    &[],
);

const STEP: Shape = Object(
    "policy name description enabled configuration condition messageCondition sharedPolicyGroupRef",
    &[],
);

const FLOW_EXECUTION: Shape = Object("mode matchRequired", &[]);

const TEMPLATE: Shape = Object("status headers body propagateErrorKeyToLogs", &[]);

const FAILOVER: Shape = Object(
    "enabled maxRetries slowCallDuration openStateDuration maxFailures perSubscription idempotentOnly",
    &[],
);

const ANALYTICS: Shape = Object(
    "enabled",
    &[
        ("messageSampling", Object("type value", &[])),
        ("tracing", Object("enabled verbose", &[])),
        ("logging", LOGGING),
    ],
);

const LOGGING: Shape = Object(
    "condition messageCondition",
    &[
        ("mode", Object("entrypoint endpoint", &[])),
        ("phase", Object("request response", &[])),
        (
            "content",
            Object(
                "headers payload messageHeaders messagePayload messageMetadata",
                &[],
            ),
        ),
    ],
);

const PROPERTY: Shape = Object("key value encrypted dynamic encryptable", &[]);

const RESOURCE: Shape = Object("name type configuration enabled ref", &[]);

/// An unknown field at its first occurrence.
struct UnknownField {
    path: String,
    /// The path without indexes, so that a field is reported once for all similar parts.
    kind: String,
    /// Number of further occurrences.
    others: usize,
}

/// Returns notices about the unknown fields of a document.
pub(super) fn unknown_field_notices(document: &Map<String, Value>, shape: Shape) -> Vec<Notice> {
    let mut found = Vec::new();
    if let Object(known, parts) = shape {
        walk_object(document, known, parts, "", &mut |path, _, _| {
            UnknownField::add(path, &mut found)
        });
    }
    found.iter().map(UnknownField::notice).collect()
}

/// Lists the unknown fields of an API definition that require TLS or authentication, except in the
/// configurations of policies, plans and resources.
#[must_use]
pub fn unknown_security_settings(document: &Value) -> Vec<Violation> {
    let mut found = Vec::new();
    walk_value(document, API, "", &mut |path, name, parent| {
        if parent.get("enabled") != Some(&Value::Bool(false)) {
            found.extend(unknown_security_setting(&path, name, &parent[name]));
        }
    });
    found
}

/// Receives the path and the name of an unknown field, and the object that has it.
type Visitor<'a> = dyn FnMut(String, &str, &Map<String, Value>) + 'a;

fn walk_value(value: &Value, shape: Shape, path: &str, found: &mut Visitor<'_>) {
    match (shape, value) {
        (Object(known, parts), Value::Object(fields)) => {
            walk_object(fields, known, parts, path, found);
        }
        (Each(shape), Value::Array(items)) => {
            for (index, item) in items.iter().enumerate() {
                walk_value(item, *shape, &format!("{path}[{index}]"), found);
            }
        }
        (Each(shape), Value::Object(fields)) => {
            for (name, item) in fields {
                walk_value(item, *shape, &field_path(path, name), found);
            }
        }
        // Values of the wrong type are reported when they are read.
        (Object(..) | Each(_) | Plugin(_), _) => {}
    }
}

fn walk_object(
    fields: &Map<String, Value>,
    known: &str,
    parts: &[(&str, Shape)],
    path: &str,
    found: &mut Visitor<'_>,
) {
    let plugin = fields.get("type").and_then(Value::as_str);
    for (name, value) in fields {
        match find(parts, name) {
            Some(Plugin(plugins)) => {
                if let Some(shape) = find(plugins, plugin.unwrap_or_default()) {
                    walk_value(value, shape, &field_path(path, name), found);
                }
            }
            Some(shape) => walk_value(value, shape, &field_path(path, name), found),
            None => {
                let is_known = known.split(' ').any(|known| known == name);
                if !is_known && !name.starts_with("x-tidegate-") && !is_empty(value) {
                    found(field_path(path, name), name, fields);
                }
            }
        }
    }
}

fn find(shapes: &[(&str, Shape)], name: &str) -> Option<Shape> {
    let found = shapes.iter().find(|(known, _)| *known == name);
    found.map(|(_, shape)| *shape)
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        Value::Bool(_) | Value::Number(_) => false,
    }
}

impl UnknownField {
    fn add(path: String, found: &mut Vec<Self>) {
        let between = path.split(']').filter_map(|part| part.split('[').next());
        let kind: String = between.collect();
        if let Some(known) = found.iter_mut().find(|known| known.kind == kind) {
            known.others += 1;
        } else if found.len() < NOTICES_MAX {
            let others = 0;
            found.push(Self { path, kind, others });
        }
    }

    fn notice(&self) -> Notice {
        let message = "unknown field; it is kept but has no effect";
        let message = match self.others {
            0 => message.to_owned(),
            1 => format!("{message}, here and in another place"),
            others => format!("{message}, here and in {others} other places"),
        };
        Notice::new("unknown-field", self.path.as_str(), message)
    }
}
