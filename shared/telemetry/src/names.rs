//! Metric names, in one place so that documentation and dashboards can be checked against them.
//!
//! Shape: `tidegate_<edge|control>_<subject>_<unit>[_total]`, base units seconds and bytes. The last line of each comment
//! gives the type and the labels, for the manual.

/// Requests served, by API and status class.
/// Series: counter by `api`, `status`.
pub const EDGE_HTTP_REQUESTS: &str = "tidegate_edge_http_requests";
/// Time from the first byte of a request to the last byte of its response head.
/// Series: histogram.
pub const EDGE_HTTP_REQUEST_DURATION: &str = "tidegate_edge_http_request_duration_seconds";
/// Client connections open now.
/// Series: gauge.
pub const EDGE_HTTP_CONNECTIONS: &str = "tidegate_edge_http_connections";
/// Requests rejected before routing, by reason.
/// Series: counter by `reason`.
pub const EDGE_HTTP_REJECTED: &str = "tidegate_edge_http_rejected";
/// Finished requests, by API and outcome: `success`, `rejected`, `client_error`, `abandoned` or `failed`.
/// Series: counter by `api`, `outcome`.
pub const EDGE_HTTP_OUTCOMES: &str = "tidegate_edge_http_outcomes";
/// Conditions of steps, flows and plans that failed to evaluate and counted as false, by API.
/// Series: counter by `api`.
pub const EDGE_HTTP_FAILED_CONDITIONS: &str = "tidegate_edge_http_failed_conditions";
/// Tokens that LLM providers have reported. The type is `input` or `output`. Models beyond 128 per API count as `_other`.
/// Series: counter by `api`, `model`, `type`.
pub const EDGE_LLM_TOKENS: &str = "tidegate_edge_llm_tokens";
/// Cost of the reported tokens, in the currency of the models' prices.
/// Series: counter by `api`, `model`.
pub const EDGE_LLM_COST: &str = "tidegate_edge_llm_cost";
/// Calls of models whose tokens or cost are a lower bound.
/// Series: counter by `api`, `model`.
pub const EDGE_LLM_UNMETERED_CALLS: &str = "tidegate_edge_llm_unmetered_calls";
/// Requests, connections and tasks that were shed because their API had used up its share of a resource. The API is empty
/// for work that belongs to none.
/// Series: counter by `api`, `resource`.
pub const EDGE_SHED: &str = "tidegate_edge_shed";
/// The total of each resource that APIs share, in bytes for memory.
/// Series: gauge by `resource`.
pub const EDGE_RESOURCE_LIMIT: &str = "tidegate_edge_resource_limit";
/// How much of a shared resource an API holds now; absent while it holds none.
/// Series: gauge by `api`, `resource`.
pub const EDGE_RESOURCE_USED: &str = "tidegate_edge_resource_used";
/// Connections to endpoints open now, idle ones included.
/// Series: gauge.
pub const EDGE_UPSTREAM_CONNECTIONS: &str = "tidegate_edge_upstream_connections";
/// Tasks of the workers now: a few for each worker, one for each client connection, one for each HTTP/2 stream.
/// Series: gauge.
pub const EDGE_WORKER_TASKS: &str = "tidegate_edge_worker_tasks";
/// Failed attempts to reach an upstream, by kind of failure.
/// Series: counter by `kind`.
pub const EDGE_UPSTREAM_ERRORS: &str = "tidegate_edge_upstream_errors";
/// 1 while health checks let requests through to an endpoint, by API, group and endpoint.
/// Series: gauge by `api`, `group`, `endpoint`.
pub const EDGE_ENDPOINT_UP: &str = "tidegate_edge_endpoint_up";
/// Responses sent, by API, plan and status class.
/// Series: counter by `api`, `plan`, `status`.
pub const EDGE_PLAN_REQUESTS: &str = "tidegate_edge_plan_requests";
/// Responses of routes, by namespace, route, rule, backend and status class. Beyond 4,096 such rules and backends, labels are `_other`.
/// Series: counter by `backend`, `namespace`, `route`, `rule`, `status`.
pub const EDGE_ROUTE_REQUESTS: &str = "tidegate_edge_route_requests";
/// Time until the response heads of routes, by namespace, route, rule and backend.
/// Series: counter by `backend`, `namespace`, `route`, `rule`.
pub const EDGE_ROUTE_SECONDS: &str = "tidegate_edge_route_response_seconds";
/// Requests to endpoints, by API, group, endpoint and status class; `none` if there was no
/// response.
/// Series: counter by `api`, `endpoint`, `group`, `status`.
pub const EDGE_ENDPOINT_REQUESTS: &str = "tidegate_edge_endpoint_requests";
/// Time spent waiting for the response heads of endpoints, by API, group and endpoint.
/// Series: counter by `api`, `endpoint`, `group`.
pub const EDGE_ENDPOINT_SECONDS: &str = "tidegate_edge_endpoint_response_seconds";
/// 1 for each endpoint that is ejected after failed calls, by API, group and endpoint.
/// Series: gauge by `api`, `endpoint`, `group`.
pub const EDGE_ENDPOINT_EJECTED: &str = "tidegate_edge_endpoint_ejected";
/// Endpoints found for a discovered group, by API, group and kind of source.
/// Series: gauge by `api`, `group`, `source`.
pub const EDGE_DISCOVERY_ENDPOINTS: &str = "tidegate_edge_discovery_endpoints";
/// 1 while the source of a discovered group responds, by API, group and kind of source.
/// Series: gauge by `api`, `group`, `source`.
pub const EDGE_DISCOVERY_UP: &str = "tidegate_edge_discovery_up";
/// Failures of the source of a discovered group, by API, group and kind of source.
/// Series: counter by `api`, `group`, `source`.
pub const EDGE_DISCOVERY_FAILURES: &str = "tidegate_edge_discovery_failures";
/// 1 for the state that a secret is in, by reference and state: `PENDING`, `CURRENT`, `STALE` or `FAILED`.
/// Series: gauge by `reference`, `state`.
pub const EDGE_SECRET_STATE: &str = "tidegate_edge_secret_state";
/// Time since the value of a secret was last read or its lease renewed, by reference.
/// Series: gauge by `reference`.
pub const EDGE_SECRET_AGE: &str = "tidegate_edge_secret_age_seconds";
/// Time until the lease of a secret expires, by reference.
/// Series: gauge by `reference`.
pub const EDGE_SECRET_LEASE: &str = "tidegate_edge_secret_lease_remaining_seconds";
/// Secrets whose memory could not be locked, because the process has reached its `RLIMIT_MEMLOCK`.
/// Series: gauge.
pub const EDGE_SECRETS_UNLOCKED: &str = "tidegate_edge_secrets_unlocked";
/// Spans, log records and data points that an OpenTelemetry collector accepted, by signal.
/// Series: counter by `signal`.
pub const EDGE_OTLP_EXPORTED: &str = "tidegate_edge_otlp_exported";
/// Spans, log records and data points that were lost, by signal and reason: `queue_full`, `export_failed`, or
/// `rejected` in a partial success.
/// Series: counter by `signal`, `reason`.
pub const EDGE_OTLP_DROPPED: &str = "tidegate_edge_otlp_dropped";
/// Analytics that no node will store, by kind: `sampled_records`, or dropped `contents`, `records` and counts of `requests`.
/// Series: counter by `kind`.
pub const EDGE_ANALYTICS_LOSSES: &str = "tidegate_edge_analytics_losses";
/// Batches of analytics that a node has acknowledged.
/// Series: counter.
pub const EDGE_ANALYTICS_BATCHES: &str = "tidegate_edge_analytics_batches";
/// Bytes of analytics that wait for an acknowledgement.
/// Series: gauge.
pub const EDGE_ANALYTICS_BUFFER_BYTES: &str = "tidegate_edge_analytics_buffer_bytes";
/// Revision of the active configuration.
/// Series: gauge.
pub const EDGE_SNAPSHOT_REVISION: &str = "tidegate_edge_snapshot_revision";
/// Views rejected as a whole, by code.
/// Series: counter by `code`.
pub const EDGE_SYNC_REJECTIONS: &str = "tidegate_edge_sync_rejections";
/// Objects the edge could not use.
/// Series: gauge.
pub const EDGE_SYNC_OBJECTS_REFUSED: &str = "tidegate_edge_sync_objects_refused";
/// 1 while the stream to the control plane is up.
/// Series: gauge.
pub const EDGE_SYNC_CONNECTED: &str = "tidegate_edge_sync_connected";
/// 1 for each deployed API. Join it on `api` to give other metrics the API's name.
/// Series: gauge by `api`, `name`.
pub const EDGE_API_INFO: &str = "tidegate_edge_api_info";
/// 1 for each plan that has had HTTP requests. Join it on `api` and `plan` to give other metrics the plan's name.
/// Series: gauge by `api`, `plan`, `name`.
pub const EDGE_PLAN_INFO: &str = "tidegate_edge_plan_info";
/// Expiry of the edge's client certificate, in seconds since 1970; 0 before there is one.
/// Series: gauge.
pub const EDGE_CERTIFICATE_EXPIRY: &str = "tidegate_edge_certificate_expiry_seconds";
/// Full transfers received, by reason: `new` if the edge had nothing, `resent` if it had, which should not be.
/// Series: counter by `reason`.
pub const EDGE_SYNC_FULL: &str = "tidegate_edge_sync_full_transfers";
/// Named alarms raised since the start, by code.
/// Series: counter by `code`.
pub const EDGE_ALARMS: &str = "tidegate_edge_alarms";
/// Requests subject to a shared limit, by outcome; `uncounted_…` while no owner responds.
/// Series: counter by `outcome`.
pub const EDGE_QUOTA_REQUESTS: &str = "tidegate_edge_quota_requests";
/// Those of them that had to wait for an owner.
/// Series: counter.
pub const EDGE_QUOTA_WAITS: &str = "tidegate_edge_quota_waits";
/// Those of them whose counter exceeded the counter limit: this edge enforces their limit locally,
/// or rejects them.
/// Series: counter.
pub const EDGE_QUOTA_OVERFLOW: &str = "tidegate_edge_quota_overflow";
/// Tokens of shared limits leased to this edge and returned by it, by direction.
/// Series: counter by `direction`.
pub const EDGE_QUOTA_TOKENS: &str = "tidegate_edge_quota_tokens";
/// Counters of shared limits that this edge uses now.
/// Series: gauge.
pub const EDGE_QUOTA_COUNTERS: &str = "tidegate_edge_quota_counters";
/// 1 while an owner of shared limits can be reached, by node.
/// Series: gauge by `node`.
pub const EDGE_QUOTA_OWNER_UP: &str = "tidegate_edge_quota_owner_up";
/// Time since the last response from an owner of shared limits, by node.
/// Series: gauge by `node`.
pub const EDGE_QUOTA_RESPONSE_AGE: &str = "tidegate_edge_quota_response_age_seconds";
/// Access-log records dropped because the writer was behind.
/// Series: counter.
pub const EDGE_ACCESS_LOG_DROPPED: &str = "tidegate_edge_access_log_dropped";
/// Lines that were lost because their output was full or failed, by log: `process`, or `access` for all protocols.
/// Series: counter by `log`.
pub const EDGE_LOG_DROPPED: &str = "tidegate_edge_log_dropped_lines";
/// TCP client connections open now, by API.
/// Series: gauge by `api`.
pub const EDGE_TCP_CONNECTIONS: &str = "tidegate_edge_tcp_connections";
/// Closed TCP connections that were routed to an API, by API and close reason.
/// Series: counter by `api`, `reason`.
pub const EDGE_TCP_CLOSED: &str = "tidegate_edge_tcp_closed";
/// Rejected or failed TCP client connections, by reason.
/// Series: counter by `reason`.
pub const EDGE_TCP_REJECTED: &str = "tidegate_edge_tcp_rejected";
/// Bytes proxied by closed TCP connections, by API and receiver.
/// Series: counter by `api`, `to`.
pub const EDGE_TCP_BYTES: &str = "tidegate_edge_tcp_bytes";
/// Access-log records of TCP connections dropped because the writer was behind.
/// Series: counter.
pub const EDGE_TCP_ACCESS_LOG_DROPPED: &str = "tidegate_edge_tcp_access_log_dropped";
/// Messages of message APIs, by API, operation and outcome.
/// Series: counter by `api`, `operation`, `outcome`.
pub const EDGE_MESSAGES: &str = "tidegate_edge_messages";
/// Messages that message APIs have taken from clients and brokers, by API and operation.
/// Series: counter by `api`, `operation`.
pub const EDGE_MESSAGES_RECEIVED: &str = "tidegate_edge_messages_received";
/// Those of them that have reached their `state`: `delivered`, `filtered`, `dead-lettered`, `returned`, or `dropped` with a
/// `reason`. By API and operation.
/// Series: counter by `api`, `operation`, `state`, `reason`.
pub const EDGE_MESSAGES_SETTLED: &str = "tidegate_edge_messages_settled";
/// Conditions and filters that could not be evaluated on a message, by API and operation.
/// Series: counter by `api`, `operation`.
pub const EDGE_MESSAGE_FAILED_CONDITIONS: &str = "tidegate_edge_message_failed_conditions";
/// Payload bytes that message APIs have passed on, by API and operation.
/// Series: counter by `api`, `operation`.
pub const EDGE_MESSAGE_BYTES: &str = "tidegate_edge_message_bytes";
/// Requests to the callbacks of webhooks, by API and outcome.
/// Series: counter by `api`, `outcome`.
pub const EDGE_WEBHOOK_ATTEMPTS: &str = "tidegate_edge_webhook_attempts";
/// Subscriptions of clients to message endpoints that are open now, by API.
/// Series: gauge by `api`.
pub const EDGE_MESSAGE_SUBSCRIBERS: &str = "tidegate_edge_message_subscribers";
/// Connections of Kafka clients open now, by API.
/// Series: gauge by `api`.
pub const EDGE_KAFKA_CONNECTIONS: &str = "tidegate_edge_kafka_connections";
/// Closed Kafka client connections that were routed to an API, by API and close reason.
/// Series: counter by `api`, `reason`.
pub const EDGE_KAFKA_CLOSED: &str = "tidegate_edge_kafka_closed";
/// Rejected or failed Kafka client connections, by reason.
/// Series: counter by `reason`.
pub const EDGE_KAFKA_REJECTED: &str = "tidegate_edge_kafka_rejected";
/// Requests of Kafka clients, by API and kind.
/// Series: counter by `api`, `request`.
pub const EDGE_KAFKA_REQUESTS: &str = "tidegate_edge_kafka_requests";
/// Kafka requests that were denied entirely, so the edge responded itself, by API and kind.
/// Series: counter by `api`, `request`.
pub const EDGE_KAFKA_DENIED: &str = "tidegate_edge_kafka_denied";
/// Produce and fetch requests that have ended, by API, kind and outcome.
/// Series: counter by `api`, `request`, `outcome`.
pub const EDGE_KAFKA_REQUEST_OUTCOMES: &str = "tidegate_edge_kafka_request_outcomes";
/// Kafka records that steps have seen, by API, phase and outcome.
/// Series: counter by `api`, `phase`, `outcome`.
pub const EDGE_KAFKA_RECORDS: &str = "tidegate_edge_kafka_records";
/// Split Kafka batches that failed after a part was stored, by API. A producer that sends one again duplicates that part.
/// Series: counter by `api`.
pub const EDGE_KAFKA_PARTIAL_BATCHES: &str = "tidegate_edge_kafka_partial_batches";
/// Response time of Kafka clusters in seconds, including long polls, by API and kind of request.
/// Series: counter by `api`, `request`.
pub const EDGE_KAFKA_CLUSTER_SECONDS: &str = "tidegate_edge_kafka_cluster_seconds";
/// Bytes passed between Kafka clients and clusters, by API and receiver.
/// Series: counter by `api`, `to`.
pub const EDGE_KAFKA_BYTES: &str = "tidegate_edge_kafka_bytes";
/// Open connections of admitted Kafka clients, by API, application and API key ID.
/// Series: gauge by `api`, `application`, `key`.
pub const EDGE_KAFKA_APPLICATION_CONNECTIONS: &str = "tidegate_edge_kafka_application_connections";
/// Bytes exchanged with admitted Kafka clients, by API, application, API key ID and receiver.
/// Series: counter by `api`, `application`, `key`, `to`.
pub const EDGE_KAFKA_APPLICATION_BYTES: &str = "tidegate_edge_kafka_application_bytes";
/// Bytes of the records that applications write to topics and read from them, by API, application, topic and receiver; on request.
/// Series: counter by `api`, `application`, `topic`, `to`.
pub const EDGE_KAFKA_TOPIC_BYTES: &str = "tidegate_edge_kafka_topic_bytes";
/// The records themselves, by the same labels; on request.
/// Series: counter by `api`, `application`, `topic`, `to`.
pub const EDGE_KAFKA_TOPIC_RECORDS: &str = "tidegate_edge_kafka_topic_records";
/// Seconds for which Kafka clients were throttled, by API.
/// Series: counter by `api`.
pub const EDGE_KAFKA_THROTTLED_SECONDS: &str = "tidegate_edge_kafka_throttled_seconds";
/// Seconds that Kafka clients waited for policy inputs (counters, topic names, schemas), by API.
/// Series: counter by `api`.
pub const EDGE_KAFKA_DECISION_SECONDS: &str = "tidegate_edge_kafka_decision_seconds";
/// Access-log records of Kafka connections dropped because the writer was behind.
/// Series: counter.
pub const EDGE_KAFKA_ACCESS_LOG_DROPPED: &str = "tidegate_edge_kafka_access_log_dropped";
/// Log index up to which a control-plane node has applied the log.
/// Series: gauge.
pub const CONTROL_RAFT_APPLIED: &str = "tidegate_control_raft_applied_index";
/// 1 while a control-plane node leads.
/// Series: gauge.
pub const CONTROL_RAFT_LEADER: &str = "tidegate_control_raft_leader";
/// Log lines that were lost because standard error was full or failed.
/// Series: counter.
pub const CONTROL_LOG_DROPPED: &str = "tidegate_control_log_dropped_lines";
/// Edges connected to a control-plane node.
/// Series: gauge.
pub const CONTROL_EDGES: &str = "tidegate_control_edges";
/// Calls and connections that a control-plane node rejected because their caller had used its share of a resource, or
/// that ended while they waited for their turn.
/// Series: counter by `resource`.
pub const CONTROL_SHED: &str = "tidegate_control_shed";
/// Expiry of long-lived join tokens that still have uses, in seconds since 1970, by token.
/// Series: gauge by `token`.
pub const CONTROL_JOIN_TOKEN_EXPIRY: &str = "tidegate_control_join_token_expiry_seconds";
/// Changes of the nodes that own counters of quotas, since the cluster began.
/// Series: counter.
pub const CONTROL_QUOTA_OWNER_CHANGES: &str = "tidegate_control_quota_owner_changes";
/// Shards of counters that a control-plane node owns, of 4,096.
/// Series: gauge.
pub const CONTROL_QUOTA_SHARDS: &str = "tidegate_control_quota_shards";
/// Reports of edges about counters that a control-plane node owns.
/// Series: counter.
pub const CONTROL_QUOTA_REPORTS: &str = "tidegate_control_quota_reports";
/// Quota high-water marks that a control-plane node has written to the replicated state.
/// Series: counter.
pub const CONTROL_QUOTA_MARKS: &str = "tidegate_control_quota_marks";
/// Batches of analytics that a control-plane node has accepted from edges.
/// Series: counter.
pub const CONTROL_ANALYTICS_BATCHES: &str = "tidegate_control_analytics_batches";
/// Batches of analytics that a control-plane node could not store. Edges send them again.
/// Series: counter.
pub const CONTROL_ANALYTICS_FAILURES: &str = "tidegate_control_analytics_failures";
/// Size of the analytics store that a control-plane node writes to.
/// Series: gauge.
pub const CONTROL_ANALYTICS_BYTES: &str = "tidegate_control_analytics_store_bytes";
/// Spans and data points that an OpenTelemetry collector accepted, by signal.
/// Series: counter by `signal`.
pub const CONTROL_OTLP_EXPORTED: &str = "tidegate_control_otlp_exported";
/// Spans and data points that were lost, by signal and reason: `queue_full`, `export_failed`, or
/// `rejected` in a partial success.
/// Series: counter by `signal`, `reason`.
pub const CONTROL_OTLP_DROPPED: &str = "tidegate_control_otlp_dropped";
/// When each certificate of an edge's listeners expires, in Unix seconds, by its file or gateway.
/// Series: gauge by `certificate`.
pub const EDGE_LISTENER_CERTIFICATE_EXPIRY: &str =
    "tidegate_edge_listener_certificate_expiry_seconds";
/// 1 for the state of each rollout that runs, is paused, or finished in the last hour: `running`, `paused`, `completed` or
/// `rolled_back`. By environment, kind and name; only the leader has it.
/// Series: gauge by `environment`, `kind`, `name`, `state`.
pub const CONTROL_ROLLOUT_STATE: &str = "tidegate_control_rollout_state";
/// 1 for the state of each alert: `ok`, `pending`, `firing`, `unknown` or `disabled`. By environment, alert, its severity as
/// `level`, and whether it is `muted`; only the leader has it.
/// Series: gauge by `environment`, `alert`, `level`, `muted`, `state`.
pub const CONTROL_ALERT_STATE: &str = "tidegate_control_alert_state";
/// 1 for the health of each API: `healthy`, `degraded`, `down` or `stopped`. `incomplete` is `true` if data or traffic is
/// missing; only the leader has it.
/// Series: gauge by `environment`, `api`, `name`, `health`, `incomplete`.
pub const CONTROL_API_HEALTH: &str = "tidegate_control_api_health";
/// Expiry of each uploaded or ordered `Certificate`, in Unix seconds; only the leader has it.
/// Series: gauge by `environment`, `certificate`.
pub const CONTROL_MANAGED_CERTIFICATE_EXPIRY: &str =
    "tidegate_control_managed_certificate_expiry_seconds";
/// 1 for each `Certificate` that expires soon or has expired; only the leader has it.
/// Series: gauge by `environment`, `certificate`.
pub const CONTROL_MANAGED_CERTIFICATE_EXPIRING: &str =
    "tidegate_control_managed_certificate_expiring";
/// Consecutive failures of each ACME order that fails; only the leader has it.
/// Series: gauge by `environment`, `certificate`.
pub const CONTROL_MANAGED_CERTIFICATE_FAILURES: &str =
    "tidegate_control_managed_certificate_failures";
/// Messages that wait for the webhooks of an API, by environment and API; only the leader has it.
/// Series: gauge by `environment`, `api`.
pub const CONTROL_WEBHOOK_BACKLOG: &str = "tidegate_control_webhook_backlog_messages";
/// Webhook subscriptions in `FAILURE`, by environment and API; only the leader has it.
/// Series: gauge by `environment`, `api`.
pub const CONTROL_WEBHOOKS_FAILED: &str = "tidegate_control_webhooks_failed";
