//! Merges the sources of settings and validates each value.

use std::{
    collections::BTreeMap,
    ops::RangeInclusive,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use tidegate_edge_core::{
    access_log::{AccessLogTarget, SampleRate},
    outbound::OutboundSettings,
    plan::ApiKeyLocation,
};
use tidegate_edge_http::forwarded_headers::Forwarding;
use tidegate_edge_transport::upstream::ProxyOptions;
use tidegate_identity::is_edge_name;
use tidegate_input::{parse_settings, read_text};
use tidegate_model::{Secret, TagSelector};
use tidegate_net::AddressRule;
use tidegate_telemetry::LogFormat;

use super::{
    analytics::analytics,
    error::{ConfigError, invalid},
    file_access::{store_dirs, token_rule},
    listen::listen,
    raw::RawConfig,
    secrets::SettingSecrets,
    settings::{
        Config, Control, CounterStore, Counters, HttpLimits, Identity, JoinSource, OpenTelemetry,
    },
};

pub(super) const DATA_DIR: &str = "tidegate-edge";
/// Default drain timeout. Anything longer than the default upstream request timeout would delay
/// deployments.
pub(super) const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);
/// Minimum request head limit; browsers' requests would not fit in less.
const HEAD_BYTES_MIN: u32 = 1024;
/// Default probation period. A configuration that crashes the process does so when it is compiled
/// or on its first requests.
pub(super) const PROBATION: Duration = Duration::from_secs(60);
/// Maximum number of workers; more than any target machine has cores.
const WORKERS_MAX: usize = 1024;
/// Default number of shared rate-limit counters per edge, and its bounds; the maximum may need 20
/// GB.
pub(super) const COUNTERS_DEFAULT: usize = 262_144;
const COUNTERS_BOUNDS: RangeInclusive<usize> = 1024..=16_777_216;
/// Maximum number of control-plane addresses.
pub(crate) const CONTROL_MAX: usize = 32;

/// Settings with comma-separated values, which a file may write as arrays.
pub(super) const LISTS: &[&str] = &[
    "control",
    "discovery-token-urls",
    "forwarded-fields",
    "forwarded-headers",
    "proxy-protocol",
    "store-dirs",
    "tags",
    "tcp",
    "trusted-proxies",
    "via",
    "webhook-allowed-networks",
];

/// Policy setting that is safe only if the proxies that set this header are listed as trusted.
pub(super) const CLIENT_CERT_HEADER_SETTING: &str = "http.ssl.clientAuthHeader.name";

impl Config {
    /// Validates settings whose `secret://` references are resolved.
    pub(crate) fn check(raw: RawConfig) -> Result<Self, ConfigError> {
        let tags: Vec<String> = raw
            .tags
            .as_deref()
            .unwrap_or_default()
            .split(',')
            .map(|tag| tag.trim().to_owned())
            .filter(|tag| !tag.is_empty())
            .collect();
        TagSelector::parse(&tags)?;
        log_format(&raw)?;
        let listen = listen(&raw)?;
        let forwarding = forwarding(&raw)?;
        let (limits, analytics) = (limits(&raw)?, analytics(&raw)?);
        let (token_rule, store_dirs) = (token_rule(&raw)?, store_dirs(&raw));
        let counters = Counters {
            store: counter_store(raw.rate_limit_store.as_deref(), raw.rate_limit_redis)?,
            shared_max: counters_max(raw.rate_limit_counters)?,
        };
        let policy_settings = policy_settings(raw.policy_settings.unwrap_or_default())?;
        let workers = raw.workers.unwrap_or_else(available_workers);
        if workers == 0 || workers > WORKERS_MAX {
            return Err(invalid("workers", &workers.to_string(), "1 to 1024"));
        }
        let drain_delay = duration("drain-delay", raw.drain_delay.as_deref())?;
        let drain_timeout = duration("drain-timeout", raw.drain_timeout.as_deref())?;
        let probation = duration("stable-after", raw.stable_after.as_deref())?;
        Ok(Self {
            data_dir: raw.data_dir.unwrap_or_else(|| PathBuf::from(DATA_DIR)),
            identity: Identity {
                edge_id: raw.edge_id.map(check_edge_id).transpose()?,
                region: raw.region.unwrap_or_default(),
                tags,
                tenant: raw.tenant,
            },
            control: Control {
                join: raw.join.map(JoinSource::new),
                urls: control_urls("control", raw.control.as_deref())?,
                via: control_urls("via", raw.via.as_deref())?,
            },
            listen,
            workers,
            keys: ApiKeyLocation::from_settings(policy_settings.expose())
                .map_err(|name| invalid("policy.api-key.header", &name, "a header name"))?,
            counters,
            policy_settings,
            forwarding,
            token_rule,
            store_dirs,
            outbound: OutboundSettings {
                addresses: if raw.allow_link_local.unwrap_or(false) {
                    AddressRule::Any
                } else {
                    AddressRule::NotLinkLocal
                },
                system_proxy: raw.system_proxy.as_deref().map(system_proxy).transpose()?,
            },
            webhook_networks: raw.webhook_allowed_networks.unwrap_or_default().parse()?,
            access_log: access_log(raw.access_log.as_deref()),
            access_log_sample_rate: access_log_sample_rate(raw.access_log_sample_rate)?,
            analytics,
            limits,
            drain_delay: drain_delay.unwrap_or_default(),
            drain_timeout: drain_timeout.unwrap_or(DRAIN_TIMEOUT),
            probation: probation.unwrap_or(PROBATION),
            opentelemetry: raw.opentelemetry.as_ref().map(opentelemetry).transpose()?,
            secrets: SettingSecrets::default(),
        })
    }
}

/// Fills the settings that flags and variables leave unset from a file.
pub(crate) fn merge(flags: RawConfig, file: Option<&Path>) -> Result<RawConfig, ConfigError> {
    let mut raw = match file {
        None => flags,
        Some(path) => {
            let settings = parse_settings(&read("config", path)?, LISTS);
            flags.or(settings.map_err(|source| ConfigError::File {
                path: path.to_owned(),
                source,
            })?)
        }
    };
    raw.opentelemetry = tidegate_otlp::Settings::with_variables(raw.opentelemetry)?;
    Ok(raw)
}

fn opentelemetry(settings: &tidegate_otlp::Settings) -> Result<OpenTelemetry, ConfigError> {
    let trusted = settings
        .trusted_clients
        .as_ref()
        .map(|list| list.join(",").parse());
    Ok(OpenTelemetry {
        export: tidegate_otlp::Config::check(settings)?,
        trusted_clients: trusted.transpose().map_err(ConfigError::TrustedClients)?,
    })
}

/// Returns the log format, which is needed before the other settings can be checked.
pub(crate) fn log_format(raw: &RawConfig) -> Result<LogFormat, ConfigError> {
    Ok(raw.log_format.as_deref().unwrap_or("text").parse()?)
}

/// Parses the counter store. The URL may contain a password, so errors do not echo it.
fn counter_store(store: Option<&str>, redis: Option<String>) -> Result<CounterStore, ConfigError> {
    match (store.unwrap_or("control-plane"), redis) {
        ("control-plane", None) => Ok(CounterStore::ControlPlane),
        ("local", None) => Ok(CounterStore::Local),
        ("redis", None) => Err(ConfigError::Missing("rate-limit-redis")),
        ("redis", Some(url)) => Ok(CounterStore::Redis(Secret::new(url))),
        ("control-plane" | "local", Some(_)) => {
            let expected = "nothing, unless --rate-limit-store is redis";
            Err(invalid("rate-limit-redis", "(not shown)", expected))
        }
        (other, _) => {
            let expected = "control-plane, redis or local";
            Err(invalid("rate-limit-store", other, expected))
        }
    }
}

fn counters_max(count: Option<usize>) -> Result<usize, ConfigError> {
    let count = count.unwrap_or(COUNTERS_DEFAULT);
    if COUNTERS_BOUNDS.contains(&count) {
        return Ok(count);
    }
    let expected = "1024 to 16777216";
    Err(invalid("rate-limit-counters", &count.to_string(), expected))
}

fn access_log(target: Option<&str>) -> Option<AccessLogTarget> {
    match target {
        None | Some("" | "off") => None,
        Some("-") => Some(AccessLogTarget::Stdout),
        Some(path) => Some(AccessLogTarget::File(PathBuf::from(path))),
    }
}

fn access_log_sample_rate(share: Option<f64>) -> Result<SampleRate, ConfigError> {
    let Some(share) = share else {
        return Ok(SampleRate::ALL);
    };
    let expected = "a number from 0 to 1";
    SampleRate::new(share)
        .ok_or_else(|| invalid("access-log-sample-rate", &share.to_string(), expected))
}

pub(super) fn available_workers() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Replaces paths of PEM files with their contents, so that no request reads a file.
fn policy_settings(
    mut settings: BTreeMap<String, String>,
) -> Result<Secret<Arc<BTreeMap<String, String>>>, ConfigError> {
    for value in settings.values_mut() {
        if is_pem_path(value) {
            *value = read("policy-settings", Path::new(value))?;
        }
    }
    Ok(Secret::new(Arc::new(settings)))
}

/// Returns true if a policy setting is the path of a PEM file.
pub(super) fn is_pem_path(value: &str) -> bool {
    value.starts_with('/') && value.ends_with(".pem") && !value.contains('\n')
}

pub(super) fn check_id(name: &'static str, id: String) -> Result<String, ConfigError> {
    let is_valid = (1..=tidegate_sync::limits::EDGE_ID_CHARS_MAX).contains(&id.chars().count())
        && id.chars().all(|c| c.is_ascii_graphic() && c != '/');
    if is_valid {
        Ok(id)
    } else {
        Err(invalid(
            name,
            &id,
            "1 to 128 printable characters without /",
        ))
    }
}

/// Validates the edge ID, which is embedded in certificates.
fn check_edge_id(id: String) -> Result<String, ConfigError> {
    if is_edge_name(&id) {
        return Ok(id);
    }
    let expected = "1 to 128 letters, digits, '.', '_' or '-'";
    Err(invalid("edge-id", &id, expected))
}

pub(super) fn duration(
    name: &'static str,
    text: Option<&str>,
) -> Result<Option<Duration>, ConfigError> {
    let parse = |text| {
        humantime::parse_duration(text)
            .map_err(|_malformed| invalid(name, text, "a duration such as 30s"))
    };
    text.map(parse).transpose()
}

fn limits(raw: &RawConfig) -> Result<HttpLimits, ConfigError> {
    let request_timeout = duration("request-timeout", raw.request_timeout.as_deref())?;
    if let Some(bytes) = raw.head_max.filter(|bytes| *bytes < HEAD_BYTES_MIN) {
        return Err(invalid("head-max", &bytes.to_string(), "at least 1024"));
    }
    if raw.connections_max == Some(0) {
        return Err(invalid("connections-max", "0", "at least 1"));
    }
    Ok(HttpLimits {
        request_timeout: request_timeout.map(|time| Some(time).filter(|time| !time.is_zero())),
        idle_timeout: duration("idle-timeout", raw.idle_timeout.as_deref())?,
        head_bytes_max: raw.head_max,
        body_bytes_max: raw.body_max,
        content_bytes_max: raw.content_max,
        connections_max: raw.connections_max,
    })
}

pub(super) fn forwarding(raw: &RawConfig) -> Result<Forwarding, ConfigError> {
    let invalid_setting = |name| move |source| ConfigError::Forwarding { name, source };
    let trusted = raw.trusted_proxies.as_deref().map(str::parse);
    let fields = raw.forwarded_headers.as_deref().unwrap_or_default();
    let fields = fields.split(',').map(str::trim);
    let fields: Result<_, _> = fields
        .filter(|name| !name.is_empty())
        .map(str::parse)
        .collect();
    let settings = raw.policy_settings.as_ref();
    if trusted.is_none()
        && settings
            .is_some_and(|policy_settings| policy_settings.contains_key(CLIENT_CERT_HEADER_SETTING))
    {
        return Err(ConfigError::Missing("trusted-proxies"));
    }
    let endpoint_ids = raw.endpoint_ids.as_deref().map(str::parse);
    Ok(Forwarding {
        trusted: trusted
            .transpose()
            .map_err(invalid_setting("trusted-proxies"))?,
        fields: fields.map_err(invalid_setting("forwarded-headers"))?,
        endpoint_ids: endpoint_ids
            .transpose()
            .map_err(invalid_setting("endpoint-ids"))?
            .unwrap_or_default(),
    })
}

/// Parses the system proxy. The URL may contain a password, so errors do not echo it.
fn system_proxy(text: &str) -> Result<ProxyOptions, ConfigError> {
    ProxyOptions::parse(text).ok_or_else(|| {
        invalid(
            "system-proxy",
            "(not shown)",
            "a URL such as http://proxy:3128 or socks5://user:password@proxy:1080",
        )
    })
}

fn control_urls(name: &'static str, text: Option<&str>) -> Result<Vec<String>, ConfigError> {
    let urls: Vec<String> = text
        .unwrap_or_default()
        .split(',')
        .map(|url| url.trim().trim_end_matches('/').to_owned())
        .filter(|url| !url.is_empty())
        .collect();
    if urls.len() > CONTROL_MAX {
        return Err(invalid(
            name,
            &urls.len().to_string(),
            "at most 32 addresses",
        ));
    }
    match urls.iter().find(|url| !is_control_url(url)) {
        Some(url) => Err(invalid(name, url, "https://host:port")),
        None => Ok(urls),
    }
}

/// Requires HTTPS: tokens and API-key secrets must never be sent in clear.
pub(crate) fn is_control_url(url: &str) -> bool {
    let uri: Result<http::Uri, _> = url.parse();
    uri.is_ok_and(|uri| uri.scheme_str() == Some("https") && uri.authority().is_some())
}

pub(super) fn read(name: &'static str, path: &Path) -> Result<String, ConfigError> {
    read_text(path).map_err(|cause| ConfigError::Unreadable { name, cause })
}
