//! Which members the parts of a definition have. Others are kept without effect and reported, because one of them may be a
//! typing error. Sources: Gravitee APIM 4.6, and what is Tidegate's own.

use serde_json::{Map, Value};

use crate::{
    api::{
        CONSUL_DISCOVERY, DNS_DISCOVERY, HTTP_HEALTH_CHECK, HTTP_PROXY, KUBERNETES_DISCOVERY,
        NATIVE_KAFKA, TCP_HEALTH_CHECK, TCP_PROXY,
    },
    asset::HTTP_DYNAMIC_PROPERTIES,
    read::member_path,
    validate::unknown_security_setting,
    violation::{Notice, Violation},
};

use Shape::{Each, Object, Plugin};

/// Most remarks on one document: more help nobody.
const NOTICES_MAX: usize = 100;

/// What a part of a document consists of.
#[derive(Clone, Copy, Debug)]
pub(super) enum Shape {
    /// Names of members that are not looked into, with blanks between them, and members with a shape.
    Object(&'static str, &'static [(&'static str, Shape)]),
    /// A list of parts that are alike, or such parts by names of somebody's choice.
    Each(&'static Shape),
    /// The configuration of a plugin, by the `type` beside it; those of others are not looked into.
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

/// What an organisation has in common.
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
    "type qos configuration",
    &[("dlq", Object("endpoint", &[]))],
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
]);

const HTTP: Shape = Object(
    "version connectTimeout readTimeout idleTimeout keepAlive keepAliveTimeout pipelining \
     maxConcurrentConnections useCompression propagateClientAcceptEncoding propagateClientHost \
     followRedirects clearTextUpgrade http2MultiplexingLimit http2ConnectionWindowSize \
     http2StreamWindowSize http2MaxFrameSize",
    &[],
);

const HEADER: Shape = Object("name value", &[]);

const PROXY: Shape = Object(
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

const KAFKA_MECHANISM: Shape = Object(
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

/// A member that is not known, in the first part that has it.
struct Unknown {
    path: String,
    /// The path without positions: what parts of the same kind have is said once.
    kind: String,
    /// How many other parts have it.
    others: usize,
}

/// Remarks on the members of a document that are not known.
pub(super) fn unknown(document: &Map<String, Value>, shape: Shape) -> Vec<Notice> {
    let mut found = Vec::new();
    if let Object(known, parts) = shape {
        look_at(document, known, parts, "", &mut |path, _, _| {
            Unknown::add(path, &mut found)
        });
    }
    found.iter().map(Unknown::notice).collect()
}

/// Lists the unknown fields of an API definition that ask for TLS or authentication, except in the configurations of
/// policies, plans and resources.
#[must_use]
pub fn unknown_security_settings(document: &Value) -> Vec<Violation> {
    let mut found = Vec::new();
    look_into(document, API, "", &mut |path, name, parent| {
        if parent.get("enabled") != Some(&Value::Bool(false)) {
            found.extend(unknown_security_setting(&path, name, &parent[name]));
        }
    });
    found
}

/// Receives the path and the name of an unknown field, and the object that has it.
type Visitor<'a> = dyn FnMut(String, &str, &Map<String, Value>) + 'a;

fn look_into(value: &Value, shape: Shape, path: &str, found: &mut Visitor<'_>) {
    match (shape, value) {
        (Object(known, parts), Value::Object(members)) => {
            look_at(members, known, parts, path, found);
        }
        (Each(shape), Value::Array(items)) => {
            for (index, item) in items.iter().enumerate() {
                look_into(item, *shape, &format!("{path}[{index}]"), found);
            }
        }
        (Each(shape), Value::Object(members)) => {
            for (name, item) in members {
                look_into(item, *shape, &member_path(path, name), found);
            }
        }
        // Values of the wrong kind are reported where they are read.
        (Object(..) | Each(_) | Plugin(_), _) => {}
    }
}

fn look_at(
    members: &Map<String, Value>,
    known: &str,
    parts: &[(&str, Shape)],
    path: &str,
    found: &mut Visitor<'_>,
) {
    let plugin = members.get("type").and_then(Value::as_str);
    for (name, value) in members {
        match find(parts, name) {
            Some(Plugin(plugins)) => {
                if let Some(shape) = find(plugins, plugin.unwrap_or_default()) {
                    look_into(value, shape, &member_path(path, name), found);
                }
            }
            Some(shape) => look_into(value, shape, &member_path(path, name), found),
            None => {
                let is_known = known.split(' ').any(|known| known == name);
                if !is_known && !name.starts_with("x-tidegate-") && !says_nothing(value) {
                    found(member_path(path, name), name, members);
                }
            }
        }
    }
}

fn find(shapes: &[(&str, Shape)], name: &str) -> Option<Shape> {
    let found = shapes.iter().find(|(known, _)| *known == name);
    found.map(|(_, shape)| *shape)
}

fn says_nothing(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(members) => members.is_empty(),
        Value::Bool(_) | Value::Number(_) => false,
    }
}

impl Unknown {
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
        let message = "this member is not known; it is kept without effect";
        let message = match self.others {
            0 => message.to_owned(),
            1 => format!("{message}, here and in another place"),
            others => format!("{message}, here and in {others} other places"),
        };
        Notice::new("unknown-field", self.path.as_str(), message)
    }
}
