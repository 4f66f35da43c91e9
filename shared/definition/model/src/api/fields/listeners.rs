//! Listeners and their entrypoints.

use super::proxy;
use super::{conditions::IN_MESSAGE_APIS, llm_proxy, mcp_proxy, mcp_tools};
use crate::{
    api::{
        FailureClass, HTTP_GET, HTTP_POST, HTTP_PROXY, LLM_PROXY, ListenerKind, MCP, MCP_PROXY,
        NATIVE_KAFKA, Qos, SSE, TCP_PROXY, WEBHOOK, WEBSOCKET,
    },
    schema::{
        Applies::{Enabled, Unless, With},
        DefaultValue,
        Shape::{self, ByType, Integer, List, Text, Words},
        TEXTS, choice, flag, integer, object, one_of,
    },
};

const HOUR_MS: i64 = 3_600_000;
const FAILURE_CLASS: Shape = one_of::<FailureClass>();

object! {
    listener {
        /// The protocol of the clients. `subscription` is for webhooks, and `route` lets routes name an HTTP proxy API.
        r#type: one_of::<ListenerKind>().required(),
        /// The paths, each with an optional virtual host, on which the API is served. The edge removes the matched path
        /// before it forwards a request.
        paths: List(&http_path::SHAPE).applies(&[With("type", &["http"])]),
        /// Patterns such as `/products/:id`, which group paths in analytics.
        pathMappings: TEXTS.applies(&[With("type", &["http"])]),
        /// Which websites can call the API from a browser.
        cors: cors::SHAPE.applies(&[With("type", &["http"]), Enabled]),
        /// The server names (SNI) that select the API.
        hosts: TEXTS.applies(&[With("type", &["tcp"])]),
        /// The prefix of the server names that select the API.
        host: Text.applies(&[With("type", &["kafka"])]),
        /// The port that clients are told to use. By default it is that of the edge.
        port: Integer(1, 65_535).applies(&[With("type", &["kafka"])]),
        /// The IDs of the edge's servers on which the API is served. By default it is served on all.
        servers: TEXTS.applies(&[Unless("type", &["subscription", "route"])]),
        /// How clients use the API.
        entrypoints: List(&entrypoint::SHAPE).applies(&[Unless("type", &["route"])]),
        /// Whose routes can run the API's plans and flows.
        allow: List(&route_consent::SHAPE).applies(&[With("type", &["route"])]),
    }

    route_consent {
        /// The sharding tag of the routes, which must be among the API's `tags`.
        cluster: Text.required(),
        /// The namespaces of the routes, or `*` for all.
        namespaces: TEXTS.required(),
    }

    http_path {
        /// The start of the request's path, such as `/orders`. It cannot be a prefix of another API's path on the same host.
        path: Text,
        /// The virtual host, with an optional port. By default every host matches.
        host: Text,
        /// Whether the portal shows this host as it is, without the port of the gateway.
        overrideAccess: flag(false),
    }

    cors {
        /// Whether the edge responds to preflight requests, and sets the CORS headers.
        enabled: flag(false),
        /// Origins, `*`, or regular expressions that match the whole origin.
        allowOrigin: TEXTS,
        /// The request headers that scripts can send.
        allowHeaders: TEXTS,
        /// The methods that scripts can use.
        allowMethods: TEXTS,
        /// The response headers that scripts can read.
        exposeHeaders: TEXTS,
        /// Seconds for which a browser can cache a preflight response. With -1 the header is not sent.
        maxAge: integer(-1..=4_294_967_295, -1),
        /// Whether browsers can send cookies and other credentials.
        allowCredentials: flag(false),
        /// Whether the API's flows also run on preflight requests, without a plan.
        runPolicies: flag(false),
    }

    entrypoint {
        /// The protocol. Those from `http-get` to `webhook` belong to message APIs, and `mcp` offers a proxy API as tools.
        r#type: Words(&[HTTP_PROXY, TCP_PROXY, NATIVE_KAFKA, HTTP_GET, HTTP_POST, SSE, WEBSOCKET, WEBHOOK, LLM_PROXY, MCP_PROXY, MCP]).required(),
        /// The delivery guarantee of a message API.
        qos: choice::<Qos>().applies(&[IN_MESSAGE_APIS]),
        /// Whether each user of a subscription gets all messages, and a keyless stream without a client identifier has no durable
        /// position. Otherwise those of one subscription or address divide the messages. A change starts new consumer groups.
        separateCallers: flag(false).safe_default(DefaultValue::Flag(true)).since(9).applies(&[With("type", &[HTTP_GET, SSE, WEBSOCKET])]),
        /// Where messages go that cannot be delivered.
        dlq: dead_letters::SHAPE.applies(&[With("type", &[WEBHOOK])]),
        /// The settings of that type.
        configuration: ByType(&[
            (HTTP_GET, http_get::SHAPE),
            (HTTP_POST, http_post::SHAPE),
            (SSE, sse::SHAPE),
            (WEBSOCKET, websocket::SHAPE),
            (WEBHOOK, webhook::SHAPE),
            (LLM_PROXY, llm_proxy::SHAPE),
            (MCP_PROXY, mcp_proxy::SHAPE),
            (MCP, mcp_tools::SHAPE),
        ]).applies(&[Unless("type", &[HTTP_PROXY, TCP_PROXY, NATIVE_KAFKA])]),
    }

    dead_letters {
        /// The name of an endpoint or a group that has a producer.
        endpoint: Text,
        /// The failures after which a message goes there. By default all do.
        on: List(&FAILURE_CLASS).applies(&[With("endpoint", &[])]),
    }

    http_get {
        /// The maximum number of messages in a response.
        messagesLimitCount: integer(1..=100_000, 500),
        /// Milliseconds for which a request waits for messages.
        messagesLimitDurationMs: integer(1..=HOUR_MS, 5000),
        /// Whether each item has the headers of its message.
        headersInPayload: flag(false),
        /// Whether each item has the metadata of its message.
        metadataInPayload: flag(false),
    }

    http_post {
        /// Whether the headers of the request, except credentials, become those of the message.
        requestHeadersToMessage: flag(false),
        /// Whether a request with `Tidegate-Tombstone: true` publishes a record without a value.
        tombstones: flag(false),
        /// It must be false, because no policy creates messages.
        produceEmptyMessageFlowWhenCalled: flag(false),
    }

    sse {
        /// Milliseconds without a message after which the edge sends a heartbeat.
        heartbeatIntervalInMs: integer(2000..=HOUR_MS, 5000),
        /// Whether each event has the headers of its message as comments.
        headersAsComment: flag(false),
        /// Whether each event has the metadata of its message as comments.
        metadataAsComment: flag(false),
    }

    websocket {
        /// The publishing of the client's frames.
        publisher: websocket_side::SHAPE,
        /// The delivery of messages to the client.
        subscriber: websocket_side::SHAPE,
        /// Whether an empty text frame publishes a record without a value.
        tombstones: flag(false),
    }

    websocket_side {
        /// Whether messages flow in this direction.
        enabled: flag(true),
    }

    webhook {
        /// The connections to callbacks.
        http: webhook_http::SHAPE,
        /// The proxy between the edge and callbacks.
        proxy: proxy::SHAPE.applies(&[Enabled]),
        /// Whether the subscription fails after a 5xx status that has no dead letter. Otherwise the message is skipped.
        interruptConsumptionOnServerError: flag(true),
        /// The same for a call without a response.
        interruptConsumptionOnException: flag(true),
        /// The attempts after the first, for a subscription without its own `retry`. The delay doubles from 1 s up to 5 minutes.
        defaultRetries: integer(0..=10_000, 0).in_v2(DefaultValue::Integer(10)),
    }

    webhook_http {
        /// Milliseconds for the DNS lookup, the connection and the TLS handshake.
        connectTimeout: integer(1..=HOUR_MS, 3000),
        /// Milliseconds for a whole response.
        readTimeout: integer(1..=HOUR_MS, 10_000),
        /// Milliseconds for which an unused connection stays open.
        idleTimeout: integer(1..=HOUR_MS, 60_000),
        /// How many messages of a subscription are delivered at once.
        maxConcurrentConnections: integer(1..=20, 5).applies(&[Unless("../../qos", &["at-most-once", "at-least-once"])]),
    }
}
