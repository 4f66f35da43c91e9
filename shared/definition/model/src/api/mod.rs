//! The typed API definition.
//!
//! It is read from the canonical document with all defaults applied. The document remains the
//! source of truth: unmodelled fields exist only there.

mod balancing;
mod definition;
mod deprecation;
mod discovery;
mod endpoint;
pub(crate) mod fields;
mod flow;
mod health_check;
mod http_configuration;
mod kafka_configuration;
mod kafka_endpoint;
mod kafka_oauth;
mod listener;
mod llm;
mod llm_model;
mod mcp;
mod message;
mod oauth2_client;
mod path_notation;
mod plan;
mod plan_paths;
mod property;
mod resource;
mod route_listener;
mod selector;
mod settings;
mod steps;
mod tcp_configuration;
#[cfg(test)]
mod tests;

pub use balancing::{
    BalancerOptions, Ejection, LoadBalancer, SplitGroup, StickySession, TrafficSplit,
};
pub use definition::{Api, ApiKind, UNASSIGNED};
pub use deprecation::Deprecation;
pub use discovery::{
    CONSUL_DISCOVERY, ConsulDiscovery, DNS_DISCOVERY, DiscoveryConfiguration, DiscoverySource,
    DnsDiscovery, DnsRecords, KUBERNETES_DISCOVERY, KubernetesDiscovery, KubernetesPort,
};
pub use endpoint::{
    Endpoint, EndpointGroup, EndpointServices, HTTP_PROXY, LLM_PROXY, MCP_PROXY, Service,
    is_http_connector,
};
pub use fields::{POLICY_CONDITIONS, depends_on_client_values};
pub use flow::{Flow, IMPORTED_SCHEMA_START, PHASE_FIELDS, SHARED_POLICY_GROUP, Step};
pub use health_check::{
    HTTP_HEALTH_CHECK, HealthCheckConfiguration, HealthCheckRule, TCP_HEALTH_CHECK,
};
pub use http_configuration::{
    EndpointHeader, Http2Options, HttpEndpointConfiguration, HttpOptions, HttpProxy, HttpVersion,
    KeyStore, ProxyKind, SslOptions, StoreFormat, StoreSource, TrustStore, V2_READ_TIMEOUT_MS,
};
pub use kafka_configuration::{
    KafkaEndpointConfiguration, KafkaSasl, NATIVE_KAFKA, PasswordMechanism, UnsupportedMechanism,
    bootstrap_servers,
};
pub use kafka_endpoint::{KafkaEndpoint, is_same_kafka_cluster};
pub use kafka_oauth::SaslExtension;
pub use listener::{
    Cors, Entrypoint, HttpListener, HttpPath, KafkaListener, Listener, ListenerKind, Qos,
    SubscriptionListener, TcpListener, normalize_path,
};
pub use llm::{LlmConfiguration, LlmCredential, LlmEntrypoint, LlmProvider};
pub use llm_model::{LlmModel, ModelPrices};
pub use mcp::{MCP, McpConfiguration, McpTool, PathPart};
pub use message::{
    AmqpExchange, BrokerServer, FailureClass, GroupScope, HTTP_GET, HTTP_POST, HttpGetOptions,
    IsolationLevel, KAFKA, KafkaOptions, MOCK, MQTT5, MessageConnector, MessageEndpoint,
    MessageEntrypoint, MockOptions, MqttOptions, OffsetReset, RABBITMQ, RabbitMqOptions, SOLACE,
    SSE, SseOptions, TextField, WEBHOOK, WEBSOCKET, WebhookOptions, incompatible_qos,
    jaas_credentials,
};
pub use oauth2_client::OAuth2Client;
pub use path_notation::PathMistake;
pub use plan::{Plan, PlanMode, PlanSecurity, PlanStatus, SecurityKind};
pub use plan_paths::PlanPaths;
pub use property::Property;
pub use resource::Resource;
pub use route_listener::{RouteConsent, RouteListener};
pub use selector::{ConditionMode, OnExpressionError, PathOperator, Selector};
pub use settings::{
    Analytics, ApiServices, Failover, FlowExecution, FlowMode, ResponseTemplate, ResponseTemplates,
};
pub use tcp_configuration::{TCP_PROXY, TcpEndpointConfiguration};
