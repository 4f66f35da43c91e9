//! Metric names, in one place so that documentation and dashboards can be checked against them.
//!
//! Shape: `tidegate_<edge|control>_<subject>_<unit>[_total]`, base units seconds and bytes.

/// Requests served, by API and status class.
pub const EDGE_HTTP_REQUESTS: &str = "tidegate_edge_http_requests";
/// Time from the first byte of a request to the last byte of its response head.
pub const EDGE_HTTP_REQUEST_DURATION: &str = "tidegate_edge_http_request_duration_seconds";
/// Client connections open now.
pub const EDGE_HTTP_CONNECTIONS: &str = "tidegate_edge_http_connections";
/// Requests rejected before routing, by reason.
pub const EDGE_HTTP_REJECTED: &str = "tidegate_edge_http_rejected";
/// Finished requests, by API and outcome: `success`, `rejected`, `client_error`, `abandoned` or `failed`.
pub const EDGE_HTTP_OUTCOMES: &str = "tidegate_edge_http_outcomes";
/// Conditions of steps, flows and plans that failed to evaluate and counted as false, by API.
pub const EDGE_HTTP_FAILED_CONDITIONS: &str = "tidegate_edge_http_failed_conditions";
/// Connections to endpoints open now, idle ones included.
pub const EDGE_UPSTREAM_CONNECTIONS: &str = "tidegate_edge_upstream_connections";
/// Tasks of the workers now: a few for each worker, one for each client connection, one for each HTTP/2 stream.
pub const EDGE_WORKER_TASKS: &str = "tidegate_edge_worker_tasks";
/// Failed attempts to reach an upstream, by kind of failure.
pub const EDGE_UPSTREAM_ERRORS: &str = "tidegate_edge_upstream_errors";
/// 1 while health checks let requests through to an endpoint, by API, group and endpoint.
pub const EDGE_ENDPOINT_UP: &str = "tidegate_edge_endpoint_up";
/// Responses sent, by API, plan and status class.
pub const EDGE_PLAN_REQUESTS: &str = "tidegate_edge_plan_requests";
/// Requests to endpoints, by API, group, endpoint and status class; `none` if there was no
/// response.
pub const EDGE_ENDPOINT_REQUESTS: &str = "tidegate_edge_endpoint_requests";
/// Time spent waiting for the response heads of endpoints, by API, group and endpoint.
pub const EDGE_ENDPOINT_SECONDS: &str = "tidegate_edge_endpoint_response_seconds";
/// Endpoints found for a discovered group, by API, group and kind of source.
pub const EDGE_DISCOVERY_ENDPOINTS: &str = "tidegate_edge_discovery_endpoints";
/// 1 while the source of a discovered group responds, by API, group and kind of source.
pub const EDGE_DISCOVERY_CURRENT: &str = "tidegate_edge_discovery_current";
/// Standard name of `tidegate_edge_discovery_current`.
pub const EDGE_DISCOVERY_CURRENT_ALIAS: &str = "tidegate_edge_discovery_up";
/// Failures of the source of a discovered group, by API, group and kind of source.
pub const EDGE_DISCOVERY_FAILURES: &str = "tidegate_edge_discovery_failures";
/// 1 for the state that a secret is in, by reference and state: `PENDING`, `CURRENT`, `STALE` or `FAILED`.
pub const EDGE_SECRET_STATE: &str = "tidegate_edge_secret_state";
/// Time since the value of a secret was last read or its lease renewed, by reference.
pub const EDGE_SECRET_AGE: &str = "tidegate_edge_secret_age_seconds";
/// Time until the lease of a secret expires, by reference.
pub const EDGE_SECRET_LEASE: &str = "tidegate_edge_secret_lease_remaining_seconds";
/// Secrets whose memory could not be locked, because the process has reached its `RLIMIT_MEMLOCK`.
pub const EDGE_SECRETS_UNLOCKED: &str = "tidegate_edge_secrets_unlocked";
/// Spans, log records and data points that an OpenTelemetry collector accepted, by signal.
pub const EDGE_OTLP_EXPORTED: &str = "tidegate_edge_otlp_exported";
/// Spans, log records and data points that were lost, by signal and reason: `queue_full`, `export_failed`, or
/// `rejected` in a partial success.
pub const EDGE_OTLP_DROPPED: &str = "tidegate_edge_otlp_dropped";
/// Analytics that no node will store, by kind: `sampled_records`, or dropped `contents`, `records` and counts of `requests`.
pub const EDGE_ANALYTICS_LOSSES: &str = "tidegate_edge_analytics_losses";
/// Batches of analytics that a node has acknowledged.
pub const EDGE_ANALYTICS_BATCHES: &str = "tidegate_edge_analytics_batches";
/// Bytes of analytics that wait for an acknowledgement.
pub const EDGE_ANALYTICS_BUFFER_BYTES: &str = "tidegate_edge_analytics_buffer_bytes";
/// Revision of the active configuration.
pub const EDGE_SNAPSHOT_REVISION: &str = "tidegate_edge_snapshot_revision";
/// Views rejected as a whole, by code.
pub const EDGE_SYNC_REJECTIONS: &str = "tidegate_edge_sync_refusals";
/// Standard name of `tidegate_edge_sync_refusals`.
pub const EDGE_SYNC_REJECTIONS_ALIAS: &str = "tidegate_edge_sync_rejections";
/// Objects the edge could not use.
pub const EDGE_SYNC_OBJECTS_REFUSED: &str = "tidegate_edge_sync_objects_refused";
/// Standard name of `tidegate_edge_sync_objects_refused`.
pub const EDGE_SYNC_OBJECTS_REFUSED_ALIAS: &str = "tidegate_edge_sync_objects_rejected";
/// 1 while the stream to the control plane is up.
pub const EDGE_SYNC_CONNECTED: &str = "tidegate_edge_sync_connected";
/// Expiry of the edge's client certificate, in seconds since 1970; 0 before there is one.
pub const EDGE_CERTIFICATE_EXPIRY: &str = "tidegate_edge_certificate_expiry_seconds";
/// Full transfers received, by reason: `new` if the edge had nothing, `resent` if it had, which should not be.
pub const EDGE_SYNC_FULL: &str = "tidegate_edge_sync_full_transfers";
/// Named alarms raised since the start, by code.
pub const EDGE_ALARMS: &str = "tidegate_edge_alarms";
/// Requests subject to a shared limit, by outcome; `uncounted_…` while no owner responds.
pub const EDGE_QUOTA_REQUESTS: &str = "tidegate_edge_quota_requests";
/// Those of them that had to wait for an owner.
pub const EDGE_QUOTA_WAITS: &str = "tidegate_edge_quota_waits";
/// Those of them whose counter exceeded the counter limit: this edge enforces their limit locally,
/// or rejects them.
pub const EDGE_QUOTA_CROWDED: &str = "tidegate_edge_quota_crowded";
/// Standard name of `tidegate_edge_quota_crowded`.
pub const EDGE_QUOTA_CROWDED_ALIAS: &str = "tidegate_edge_quota_overflow";
/// Tokens of shared limits leased to this edge and returned by it, by direction.
pub const EDGE_QUOTA_TOKENS: &str = "tidegate_edge_quota_tokens";
/// Counters of shared limits that this edge uses now.
pub const EDGE_QUOTA_COUNTERS: &str = "tidegate_edge_quota_counters";
/// 1 while an owner of shared limits can be reached, by node.
pub const EDGE_QUOTA_OWNER_REACHED: &str = "tidegate_edge_quota_owner_reached";
/// Standard name of `tidegate_edge_quota_owner_reached`.
pub const EDGE_QUOTA_OWNER_REACHED_ALIAS: &str = "tidegate_edge_quota_owner_up";
/// Time since the last response from an owner of shared limits, by node.
pub const EDGE_QUOTA_RESPONSE_AGE: &str = "tidegate_edge_quota_answer_age_seconds";
/// Standard name of `tidegate_edge_quota_answer_age_seconds`.
pub const EDGE_QUOTA_RESPONSE_AGE_ALIAS: &str = "tidegate_edge_quota_response_age_seconds";
/// Access-log records dropped because the writer was behind.
pub const EDGE_ACCESS_LOG_DROPPED: &str = "tidegate_edge_access_log_dropped";
/// TCP client connections open now, by API.
pub const EDGE_TCP_CONNECTIONS: &str = "tidegate_edge_tcp_connections";
/// Closed TCP connections that were routed to an API, by API and close reason.
pub const EDGE_TCP_ENDED: &str = "tidegate_edge_tcp_ended";
/// Standard name of `tidegate_edge_tcp_ended`, with the label `reason` for `ending`.
pub const EDGE_TCP_ENDED_ALIAS: &str = "tidegate_edge_tcp_closed";
/// Rejected or failed TCP client connections, by reason.
pub const EDGE_TCP_REFUSED: &str = "tidegate_edge_tcp_refused";
/// Standard name of `tidegate_edge_tcp_refused`.
pub const EDGE_TCP_REFUSED_ALIAS: &str = "tidegate_edge_tcp_rejected";
/// Bytes proxied by closed TCP connections, by API and receiver.
pub const EDGE_TCP_BYTES: &str = "tidegate_edge_tcp_bytes";
/// Access-log records of TCP connections dropped because the writer was behind.
pub const EDGE_TCP_ACCESS_LOG_DROPPED: &str = "tidegate_edge_tcp_access_log_dropped";
/// Messages of message APIs, by API, operation and outcome.
pub const EDGE_MESSAGES: &str = "tidegate_edge_messages";
/// Messages that message APIs have taken from clients and brokers, by API and operation.
pub const EDGE_MESSAGES_RECEIVED: &str = "tidegate_edge_messages_received";
/// Those of them that have reached their `state`: `delivered`, `filtered`, `dead-lettered`, `returned`, or `dropped` with a
/// `reason`. By API and operation.
pub const EDGE_MESSAGES_SETTLED: &str = "tidegate_edge_messages_settled";
/// Conditions and filters that could not be evaluated on a message, by API and operation.
pub const EDGE_MESSAGE_FAILED_CONDITIONS: &str = "tidegate_edge_message_failed_conditions";
/// Payload bytes that message APIs have passed on, by API and operation.
pub const EDGE_MESSAGE_BYTES: &str = "tidegate_edge_message_bytes";
/// Requests to the callbacks of webhooks, by API and outcome.
pub const EDGE_WEBHOOK_ATTEMPTS: &str = "tidegate_edge_webhook_attempts";
/// Subscriptions of clients to message endpoints that are open now, by API.
pub const EDGE_MESSAGE_SUBSCRIBERS: &str = "tidegate_edge_message_subscribers";
/// Connections of Kafka clients open now, by API.
pub const EDGE_KAFKA_CONNECTIONS: &str = "tidegate_edge_kafka_connections";
/// Closed Kafka client connections that were routed to an API, by API and close reason.
pub const EDGE_KAFKA_ENDED: &str = "tidegate_edge_kafka_ended";
/// Standard name of `tidegate_edge_kafka_ended`, with the label `reason` for `ending`.
pub const EDGE_KAFKA_ENDED_ALIAS: &str = "tidegate_edge_kafka_closed";
/// Rejected or failed Kafka client connections, by reason.
pub const EDGE_KAFKA_REFUSED: &str = "tidegate_edge_kafka_refused";
/// Standard name of `tidegate_edge_kafka_refused`.
pub const EDGE_KAFKA_REFUSED_ALIAS: &str = "tidegate_edge_kafka_rejected";
/// Requests of Kafka clients, by API and kind.
pub const EDGE_KAFKA_REQUESTS: &str = "tidegate_edge_kafka_requests";
/// Kafka requests that were denied entirely, so the edge responded itself, by API and kind.
pub const EDGE_KAFKA_DENIED: &str = "tidegate_edge_kafka_denied";
/// Response time of Kafka clusters in seconds, including long polls, by API and kind of request.
pub const EDGE_KAFKA_CLUSTER_SECONDS: &str = "tidegate_edge_kafka_cluster_seconds";
/// Bytes passed between Kafka clients and clusters, by API and receiver.
pub const EDGE_KAFKA_BYTES: &str = "tidegate_edge_kafka_bytes";
/// Open connections of admitted Kafka clients, by API, application and API key ID.
pub const EDGE_KAFKA_APPLICATION_CONNECTIONS: &str = "tidegate_edge_kafka_application_connections";
/// Bytes exchanged with admitted Kafka clients, by API, application, API key ID and receiver.
pub const EDGE_KAFKA_APPLICATION_BYTES: &str = "tidegate_edge_kafka_application_bytes";
/// Bytes of the records that applications write to topics and read from them, by API, application, topic and receiver; on request.
pub const EDGE_KAFKA_TOPIC_BYTES: &str = "tidegate_edge_kafka_topic_bytes";
/// The records themselves, by the same labels; on request.
pub const EDGE_KAFKA_TOPIC_RECORDS: &str = "tidegate_edge_kafka_topic_records";
/// Seconds for which Kafka clients were throttled, by API.
pub const EDGE_KAFKA_THROTTLED_SECONDS: &str = "tidegate_edge_kafka_throttled_seconds";
/// Seconds that Kafka clients waited for policy inputs (counters, topic names, schemas), by API.
pub const EDGE_KAFKA_DECISION_SECONDS: &str = "tidegate_edge_kafka_decision_seconds";
/// Access-log records of Kafka connections dropped because the writer was behind.
pub const EDGE_KAFKA_ACCESS_LOG_DROPPED: &str = "tidegate_edge_kafka_access_log_dropped";
/// Log index up to which a control-plane node has applied the log.
pub const CONTROL_RAFT_APPLIED: &str = "tidegate_control_raft_applied_index";
/// 1 while a control-plane node leads.
pub const CONTROL_RAFT_LEADER: &str = "tidegate_control_raft_leader";
/// Edges connected to a control-plane node.
pub const CONTROL_EDGES: &str = "tidegate_control_edges";
/// Expiry of long-lived join tokens that still have uses, in seconds since 1970, by token.
pub const CONTROL_JOIN_TOKEN_EXPIRY: &str = "tidegate_control_join_token_expiry_seconds";
/// Changes of the nodes that own counters of quotas, since the cluster began.
pub const CONTROL_QUOTA_OWNER_CHANGES: &str = "tidegate_control_quota_owner_changes";
/// Shards of counters that a control-plane node owns, of 4,096.
pub const CONTROL_QUOTA_SHARDS: &str = "tidegate_control_quota_shards";
/// Reports of edges about counters that a control-plane node owns.
pub const CONTROL_QUOTA_REPORTS: &str = "tidegate_control_quota_reports";
/// Quota high-water marks that a control-plane node has written to the replicated state.
pub const CONTROL_QUOTA_MARKS: &str = "tidegate_control_quota_marks";
/// Batches of analytics that a control-plane node has accepted from edges.
pub const CONTROL_ANALYTICS_BATCHES: &str = "tidegate_control_analytics_batches";
/// Batches of analytics that a control-plane node could not store. Edges send them again.
pub const CONTROL_ANALYTICS_FAILURES: &str = "tidegate_control_analytics_failures";
/// Size of the analytics store that a control-plane node writes to.
pub const CONTROL_ANALYTICS_BYTES: &str = "tidegate_control_analytics_store_bytes";
/// Spans and data points that an OpenTelemetry collector accepted, by signal.
pub const CONTROL_OTLP_EXPORTED: &str = "tidegate_control_otlp_exported";
/// Spans and data points that were lost, by signal and reason: `queue_full`, `export_failed`, or
/// `rejected` in a partial success.
pub const CONTROL_OTLP_DROPPED: &str = "tidegate_control_otlp_dropped";
/// When each certificate of an edge's listeners expires, in Unix seconds, by its file.
pub const EDGE_LISTENER_CERTIFICATE_EXPIRY: &str =
    "tidegate_edge_listener_certificate_expiry_seconds";
/// 1 for the state of each rollout that runs, is paused, or finished in the last hour: `running`, `paused`, `completed` or
/// `rolled_back`. By environment, kind and name; only the leader has it.
pub const CONTROL_ROLLOUT_STATE: &str = "tidegate_control_rollout_state";
/// 1 for the state of each alert: `ok`, `pending`, `firing`, `unknown` or `disabled`. By environment, alert, its severity as
/// `level`, and whether it is `muted`; only the leader has it.
pub const CONTROL_ALERT_STATE: &str = "tidegate_control_alert_state";
/// Messages that wait for the webhooks of an API, by environment and API; only the leader has it.
pub const CONTROL_WEBHOOK_BACKLOG: &str = "tidegate_control_webhook_backlog_messages";
/// Webhook subscriptions in `FAILURE`, by environment and API; only the leader has it.
pub const CONTROL_WEBHOOKS_FAILED: &str = "tidegate_control_webhooks_failed";
