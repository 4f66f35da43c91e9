/** The common settings of each type of endpoint and entrypoint. The others are edited as YAML. */

import { choice, flag, headers, list, number, required, type Setting, text } from "./Settings";

interface Connector {
  title: string;
  /** The `configuration` of an endpoint. */
  address: Setting[];
  /** The parts of a shared configuration, by their titles. */
  shared: Record<string, Setting[]>;
  /** The sides of a broker, and their topics. */
  topics?: Setting[];
}

const STORES = ["PEM", "PKCS12", "JKS"];

const tls = (at: string): Setting[] => [
  choice(`${at}.trustStore.type`, "Trust store type", STORES, "system"),
  text(`${at}.trustStore.path`, "Trust store file on the edge"),
  text(`${at}.trustStore.password`, "Trust store password"),
  choice(`${at}.keyStore.type`, "Key store type", STORES),
  text(`${at}.keyStore.path`, "Key store file on the edge"),
  text(`${at}.keyStore.password`, "Key store password"),
  text(`${at}.keyStore.certPath`, "PEM certificate file"),
  text(`${at}.keyStore.keyPath`, "PEM key file"),
  flag(`${at}.hostnameVerifier`, "Verify the host name", true),
  flag(`${at}.trustAll`, "Trust any certificate"),
];

const proxy = (types: string[]): Setting[] => [
  choice("proxy.type", "Proxy type", types),
  text("proxy.host", "Proxy host"),
  number("proxy.port", "Proxy port"),
  text("proxy.username", "Proxy user"),
  text("proxy.password", "Proxy password"),
  flag("proxy.enabled", "Use a proxy"),
  flag("proxy.useSystemProxy", "Use the edge's system proxy"),
];

const SECRET = "Prefer a secret or an encrypted property.";
const LOGIN = [text("security.auth.username", "User"), text("security.auth.password", "Password", undefined, SECRET)];
const BROKER_SECURITY = { Authentication: LOGIN, TLS: tls("security.ssl") };
const BOOTSTRAP = [required(text("bootstrapServers", "Bootstrap servers", "kafka-1.internal:9092"))];
const SIDES = [flag("consumer.enabled", "Clients can subscribe"), flag("producer.enabled", "Clients can publish")];
const TOPICS = [
  list("consumer.topics", "Topics to consume"),
  list("producer.topics", "Topics to produce to"),
  ...SIDES,
];

const server = (port: number): Setting[] => [
  required(text("serverHost", "Host", "broker.internal")),
  required(number("serverPort", "Port", port)),
];

const kafkaSecurity = (...mechanisms: string[]) => ({
  Authentication: [
    choice("security.protocol", "Protocol", ["PLAINTEXT", "SASL_PLAINTEXT", "SSL", "SASL_SSL"], "PLAINTEXT"),
    choice("security.sasl.mechanism.type", "SASL mechanism", [
      "PLAIN",
      "SCRAM-SHA-256",
      "SCRAM-SHA-512",
      ...mechanisms,
    ]),
    text("security.sasl.mechanism.username", "User"),
    text("security.sasl.mechanism.password", "Password", undefined, SECRET),
  ],
  TLS: tls("security.ssl"),
});

export const ENDPOINTS = new Map<string, Connector>(
  Object.entries<Connector>({
    "http-proxy": {
      title: "HTTP",
      address: [required(text("target", "Target URL", "https://backend.internal/v1"))],
      shared: {
        "Timeouts and connections": [
          number("http.connectTimeout", "Connect timeout (ms)", 3000),
          number("http.readTimeout", "Read timeout (ms)", 10000),
          number("http.idleTimeout", "Idle timeout (ms)", 60000),
          number("http.keepAliveTimeout", "Keep-alive timeout (ms)", 30000),
          number("http.maxConcurrentConnections", "Connections per edge", 20),
          choice(
            "http.version",
            "HTTP version",
            [
              { value: "HTTP_1_1", label: "HTTP/1.1" },
              { value: "HTTP_2", label: "HTTP/2" },
            ],
            "HTTP/1.1",
          ),
          flag("http.keepAlive", "Reuse connections", true),
          flag("http.followRedirects", "Follow redirects"),
          flag("http.propagateClientHost", "Send the client's Host"),
        ],
        Headers: [headers("headers", "Set on every request, after all policies")],
        TLS: tls("ssl"),
        Proxy: proxy(["HTTP", "SOCKS4", "SOCKS5"]),
      },
    },
    "tcp-proxy": {
      title: "TCP",
      address: [
        required(text("target.host", "Host", "db.internal")),
        required(number("target.port", "Port")),
        flag("target.secured", "Use TLS"),
      ],
      shared: {
        "Timeouts and connections": [
          number("tcp.connectTimeout", "Connect timeout (ms)", 3000),
          number("tcp.idleTimeout", "Idle timeout (ms)", "Never"),
          number("tcp.reconnectAttempts", "Reconnect attempts", 3),
          number("tcp.reconnectInterval", "Reconnect interval (ms)", 1000),
        ],
        TLS: tls("ssl"),
        Proxy: proxy(["SOCKS4", "SOCKS5"]),
      },
    },
    "native-kafka": { title: "Kafka", address: BOOTSTRAP, shared: kafkaSecurity("DELEGATE_TO_BROKER") },
    kafka: {
      title: "Kafka",
      address: BOOTSTRAP,
      topics: TOPICS,
      shared: {
        "Offsets and compression": [
          choice("consumer.autoOffsetReset", "New consumers start at", ["earliest", "latest"], "latest"),
          choice(
            "consumer.isolationLevel",
            "Records of transactions",
            ["read_uncommitted", "read_committed"],
            "read_uncommitted",
          ),
          choice("producer.compressionType", "Compression", ["none", "gzip", "snappy", "lz4", "zstd"], "none"),
        ],
        ...kafkaSecurity(),
      },
    },
    mqtt5: {
      title: "MQTT 5",
      address: server(1883),
      topics: [text("consumer.topic", "Topic to consume"), text("producer.topic", "Topic to produce to"), ...SIDES],
      shared: BROKER_SECURITY,
    },
    rabbitmq: {
      title: "RabbitMQ",
      address: [...server(5672), text("virtualHost", "Virtual host", "/")],
      topics: [
        text("consumer.exchange.name", "Exchange to consume"),
        text("producer.exchange.name", "Exchange to produce to"),
        text("consumer.routingKey", "Routing key to consume"),
        text("consumer.queue", "Existing queue to consume instead"),
        text("producer.routingKey", "Routing key to produce with"),
        flag("producer.mandatory", "Reject a message that no queue takes"),
        ...SIDES,
      ],
      shared: BROKER_SECURITY,
    },
    solace: {
      title: "Solace",
      address: [required(text("url", "URL", "amqps://solace.internal:5671")), text("vpnName", "VPN")],
      topics: TOPICS,
      shared: BROKER_SECURITY,
    },
    mock: {
      title: "Mock",
      address: [
        text("messageContent", "Message"),
        number("messageInterval", "Interval (ms)", 1000),
        number("messageCount", "Number of messages", "Unlimited"),
      ],
      shared: {},
    },
  }),
);

export const MESSAGE_ENDPOINTS = ["kafka", "mqtt5", "rabbitmq", "solace", "mock"];

export const ENTRYPOINTS = new Map<string, { title: string; description: string; settings: Setting[] }>(
  Object.entries({
    "http-get": {
      title: "HTTP GET",
      description: "Clients fetch pages of messages.",
      settings: [
        number("messagesLimitCount", "Messages per page", 500),
        number("messagesLimitDurationMs", "Longest wait (ms)", 5000),
        flag("headersInPayload", "Include headers"),
        flag("metadataInPayload", "Include metadata"),
      ],
    },
    "http-post": {
      title: "HTTP POST",
      description: "Clients publish one message per request.",
      settings: [flag("requestHeadersToMessage", "Copy request headers to the message")],
    },
    sse: {
      title: "Server-sent events",
      description: "Clients receive a stream of messages.",
      settings: [
        number("heartbeatIntervalInMs", "Heartbeat interval (ms)", 5000),
        flag("headersAsComment", "Send headers as comments"),
        flag("metadataAsComment", "Send metadata as comments"),
      ],
    },
    websocket: {
      title: "WebSocket",
      description: "Clients publish and subscribe on one connection.",
      settings: [
        flag("publisher.enabled", "Clients can publish", true),
        flag("subscriber.enabled", "Clients can subscribe", true),
      ],
    },
    webhook: {
      title: "Webhook",
      description: "Edges push messages to each subscriber's URL.",
      settings: [
        number("http.connectTimeout", "Connect timeout (ms)", 3000),
        number("http.readTimeout", "Read timeout (ms)", 10000),
        flag("interruptConsumptionOnServerError", "Stop after a server error", true),
        flag("interruptConsumptionOnException", "Stop if the callback does not respond", true),
      ],
    },
  }),
);
