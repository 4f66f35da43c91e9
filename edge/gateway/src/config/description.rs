//! Output of `--check-config`: the effective settings, as a reusable configuration file.

use std::time::Duration;

use serde_json::Value;
use tidegate_edge_http::GatewaySettings;
use tidegate_edge_kafka::KafkaLimits;
use tidegate_edge_transport::server::Limits;
use tidegate_secret::SecretRef;

use super::{
    RawConfig, kafka,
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
    let providers = settings["secret-providers"].take();
    let mut text = String::new();
    for (name, value) in settings.as_object().into_iter().flatten() {
        if !value.is_null() {
            text += &line(name, value, is_secret(name, value));
        }
    }
    if let Some(policies) = policies.as_object() {
        text += "\n[policy-settings]\n";
        for (name, value) in policies {
            let is_secret = !value.as_str().is_some_and(is_pem_path) && !is_reference(value);
            text += &line(&Value::from(name.as_str()).to_string(), value, is_secret);
        }
    }
    for provider in providers.as_array().into_iter().flatten() {
        text += &table("[[secret-providers]]", provider);
        if provider["auth"].is_object() {
            text += &table("[secret-providers.auth]", &provider["auth"]);
        }
        for rule in provider["allow"].as_array().into_iter().flatten() {
            text += &table("[[secret-providers.allow]]", rule);
        }
    }
    Ok(text)
}

/// Renders a table without the tables in it.
fn table(header: &str, settings: &Value) -> String {
    let is_table = |value: &Value| value.is_object() || value[0].is_object();
    let settings = settings.as_object().into_iter().flatten();
    let settings = settings.filter(|(_, value)| !value.is_null() && !is_table(value));
    let lines = settings.map(|(name, value)| line(name, value, is_secret(name, value)));
    format!("\n{header}\n{}", lines.collect::<String>())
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
        drain_delay: time(Duration::ZERO),
        drain_timeout: time(DRAIN_TIMEOUT),
        stable_after: time(PROBATION),
        log_format: text("text"),
        ..RawConfig::default()
    }
}
