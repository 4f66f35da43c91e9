//! Output of `--check-config`: the effective settings, as a reusable configuration file.

use std::time::Duration;

use serde_json::Value;
use tidegate_edge_analytics::OutboxSettings;
use tidegate_edge_http::GatewaySettings;
use tidegate_edge_kafka::KafkaLimits;
use tidegate_edge_transport::server::Limits;
use tidegate_secret::SecretRef;

use super::{
    RawConfig,
    analytics::FLUSH_INTERVAL,
    kafka,
    listen::{HTTP, TECHNICAL},
    load::{COUNTERS_DEFAULT, DATA_DIR, DRAIN_TIMEOUT, PROBATION, available_workers, is_pem_path},
    settings::is_bundle,
};

/// Renders settings as TOML. Secrets appear only by name, in comments.
pub(crate) fn describe(settings: RawConfig) -> Result<String, serde_json::Error> {
    let workers = settings.workers.unwrap_or_else(available_workers);
    // Strings, numbers and booleans of JSON are TOML as well.
    let mut settings = serde_json::to_value(settings.or(defaults(workers)))?;
    let policies = settings["policy-settings"].take();
    let mut text = table("", &settings);
    if let Some(policies) = policies.as_object() {
        text += "\n[policy-settings]\n";
        for (name, value) in policies {
            let is_secret = !value.as_str().is_some_and(is_pem_path) && !is_reference(value);
            text += &line(&Value::from(name.as_str()).to_string(), value, is_secret);
        }
    }
    Ok(text)
}

/// Renders the values of the table at `path`, and then the tables in it. Those without values are left out.
fn table(path: &str, settings: &Value) -> String {
    let (mut values, mut tables) = (String::new(), String::new());
    for (name, value) in settings.as_object().into_iter().flatten() {
        let is_bare = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
        let key = if is_bare {
            name.clone()
        } else {
            Value::from(name.as_str()).to_string()
        };
        let inner = if path.is_empty() {
            key.clone()
        } else {
            format!("{path}.{key}")
        };
        match value {
            Value::Null => {}
            Value::Object(_) => {
                let content = Some(table(&inner, value)).filter(|content| !content.is_empty());
                tables.extend(content.map(|content| format!("\n[{inner}]\n{content}")));
            }
            Value::Array(items) if value[0].is_object() => {
                tables.extend(
                    items
                        .iter()
                        .map(|item| format!("\n[[{inner}]]\n{}", table(&inner, item))),
                );
            }
            _ if path.ends_with(".headers") => values += &line(&key, value, !is_reference(value)),
            _ => values += &line(&key, value, is_secret(name, value)),
        }
    }
    values + &tables
}

fn is_reference(value: &Value) -> bool {
    value.as_str().and_then(SecretRef::from_setting).is_some()
}

fn line(name: &str, value: &Value, is_secret: bool) -> String {
    if is_secret {
        format!("# {name} is set, and not shown: it may be a secret\n")
    } else {
        format!("{name} = {value}\n")
    }
}

/// Returns true if a setting is an inline secret rather than a file path.
fn is_secret(name: &str, value: &Value) -> bool {
    let text = value.as_str().unwrap_or_default();
    match name {
        "join" => is_bundle(text),
        // The URL has a user name, and perhaps a password.
        "rate-limit-redis" | "system-proxy" => text.contains('@'),
        "token" | "secret-id" | "password" => !is_reference(value),
        _ => false,
    }
}

/// Returns the default settings. Omitted settings have no default.
fn defaults(workers: usize) -> RawConfig {
    let (requests, connections) = (GatewaySettings::default(), Limits::default());
    let outbox = OutboxSettings::default();
    let time = |time| Some(humantime::format_duration(time).to_string());
    let text = |text: &str| Some(text.to_owned());
    RawConfig {
        data_dir: Some(DATA_DIR.into()),
        http: text(HTTP),
        technical: text(TECHNICAL),
        kafka_api_name: text(kafka::API_NAME),
        kafka_broker_name: text(kafka::BROKER_NAME),
        kafka_connections_max: Some(KafkaLimits::default().connections_max),
        tls_client_auth: text("none"),
        workers: Some(workers),
        allow_link_local: Some(false),
        endpoint_ids: text("override"),
        request_timeout: time(requests.request_timeout.unwrap_or_default()),
        idle_timeout: time(connections.idle_timeout),
        head_max: u32::try_from(connections.head_bytes_max).ok(),
        content_max: Some(requests.content_bytes_max),
        connections_max: Some(connections.connections_max.saturating_mul(workers)),
        rate_limit_store: text("control-plane"),
        rate_limit_counters: Some(COUNTERS_DEFAULT),
        access_log: text("off"),
        access_log_sample_rate: Some(1.0),
        analytics: Some(true),
        analytics_flush_interval: time(FLUSH_INTERVAL),
        analytics_records_per_second: Some(outbox.records_per_second),
        analytics_buffer_size: Some(outbox.buffer_bytes),
        drain_delay: time(Duration::ZERO),
        drain_timeout: time(DRAIN_TIMEOUT),
        stable_after: time(PROBATION),
        log_format: text("text"),
        ..RawConfig::default()
    }
}
