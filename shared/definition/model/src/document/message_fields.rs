//! The known fields of the entrypoints and endpoints of message APIs. Source: Gravitee APIM 4.6.

use super::fields::{
    HEADER, KAFKA_MECHANISM, PROXY,
    Shape::{self, Each, Object, Plugin},
};
use crate::api::{HTTP_GET, HTTP_POST, SSE, WEBHOOK, WEBSOCKET};

pub(super) const ENTRYPOINT: Shape = Plugin(&[
    (
        HTTP_GET,
        Object(
            "messagesLimitCount messagesLimitDurationMs headersInPayload metadataInPayload",
            &[],
        ),
    ),
    (
        HTTP_POST,
        Object(
            "requestHeadersToMessage produceEmptyMessageFlowWhenCalled tombstones",
            &[],
        ),
    ),
    (
        SSE,
        Object(
            "heartbeatIntervalInMs metadataAsComment headersAsComment",
            &[],
        ),
    ),
    (
        WEBSOCKET,
        Object(
            "tombstones",
            &[("publisher", SWITCH), ("subscriber", SWITCH)],
        ),
    ),
    (
        WEBHOOK,
        Object(
            "interruptConsumptionOnServerError interruptConsumptionOnException",
            &[
                (
                    "http",
                    Object(
                        "connectTimeout readTimeout idleTimeout maxConcurrentConnections",
                        &[],
                    ),
                ),
                ("proxy", PROXY),
            ],
        ),
    ),
]);

const SWITCH: Shape = Object("enabled", &[]);

pub(super) const MOCK: Shape = Object(
    "messageInterval messageContent messageCount",
    &[("headers", Each(&HEADER)), ("metadata", Each(&HEADER))],
);

pub(super) const KAFKA: Shape = Object(
    "",
    &[
        (
            "security",
            Object("protocol", &[("sasl", SASL), ("ssl", SSL)]),
        ),
        (
            "consumer",
            Object(
                "enabled topics topicPattern topics.pattern autoOffsetReset encodeMessageId \
                 checkTopicExistence removeConfluentHeader isolationLevel groupScope",
                &[],
            ),
        ),
        ("producer", Object("enabled topics compressionType", &[])),
    ],
);

pub(super) const MQTT5: Shape = Object(
    "sessionExpiryInterval reconnectAttempts",
    &[
        ("security", SECURITY),
        ("consumer", Object("enabled topic", &[])),
        (
            "producer",
            Object(
                "enabled topic retained messageExpiryInterval responseTopic",
                &[],
            ),
        ),
    ],
);

pub(super) const RABBITMQ: Shape = Object(
    "",
    &[
        ("security", SECURITY),
        (
            "consumer",
            Object("enabled routingKey queue", &[("exchange", EXCHANGE)]),
        ),
        (
            "producer",
            Object("enabled routingKey mandatory", &[("exchange", EXCHANGE)]),
        ),
    ],
);

const EXCHANGE: Shape = Object("name type durable autoDelete", &[]);

pub(super) const SOLACE: Shape = Object(
    "",
    &[
        ("security", SECURITY),
        ("consumer", Object("enabled topics", &[])),
        ("producer", Object("enabled topics deliveryMode", &[])),
    ],
);

const SECURITY: Shape = Object(
    "",
    &[("auth", Object("username password", &[])), ("ssl", SSL)],
);

const SASL: Shape = Object(
    "saslMechanism saslJaasConfig",
    &[("mechanism", KAFKA_MECHANISM)],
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
    "type path content password alias keyPassword certPath certContent keyPath keyContent \
     location certificates certificateChain key",
    &[],
);
