//! Merges the sources of settings and validates each value.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use tidegate_edge_core::endpoint::time_limit;
use tidegate_edge_core::{
    access_log::{AccessLogTarget, SampleRate},
    outbound::OutboundSettings,
    plan::ApiKeyLocation,
};
use tidegate_edge_http::forwarded_headers::Forwarding;
use tidegate_edge_transport::upstream::ProxyOptions;
use tidegate_input::{InvalidSetting, parse_settings, read_text};
use tidegate_model::{Secret, TagSelector};
use tidegate_net::AddressRule;
use tidegate_telemetry::LogFormat;

use super::{
    analytics::analytics,
    changed_defaults::ChangedDefault,
    error::{ConfigError, invalid},
    file_access::{require_access_rules, store_dirs, token_rule},
    listen::listen,
    raw::RawConfig,
    secrets::SettingSecrets,
    settings::{
        Config, Control, CounterStore, Counters, HttpLimits, Identity, JoinSource, OpenTelemetry,
    },
};

/// Maximum number of control-plane addresses.
pub(crate) const CONTROL_MAX: usize = 32;

/// Policy setting that is safe only if the proxies that set this header are listed as trusted.
pub(super) const CLIENT_CERT_HEADER_SETTING: &str = "http.ssl.clientAuthHeader.name";

impl Config {
    /// Validates settings whose `secret://` references are resolved.
    pub(crate) fn check(raw: &RawConfig) -> Result<Self, ConfigError> {
        if let Some(InvalidSetting {
            name,
            value,
            expected,
        }) = raw.inspect().invalid
        {
            return Err(invalid(name, &value, expected));
        }
        let tags: Vec<String> = raw
            .tags
            .as_deref()
            .unwrap_or_default()
            .split(',')
            .map(|tag| tag.trim().to_owned())
            .filter(|tag| !tag.is_empty())
            .collect();
        let selector = TagSelector::parse_setting(&tags)?;
        log_format(raw)?;
        let listen = listen(raw)?;
        let forwarding = forwarding(raw)?;
        let (limits, analytics) = (limits(raw)?, analytics(raw)?);
        require_access_rules(raw)?;
        let counters = Counters {
            store: counter_store(&raw.rate_limit_store(), raw.rate_limit_redis.clone())?,
            shared_max: raw.rate_limit_counters(),
        };
        let policy_settings = policy_settings(raw.policy_settings.clone().unwrap_or_default())?;
        let access_log_sample_rate = sample_rate(raw.access_log_sample_rate())?;
        Ok(Self {
            data_dir: raw.data_dir(),
            identity: Identity {
                edge_id: raw.edge_id.clone(),
                region: raw.region.clone().unwrap_or_default(),
                tags,
                selector,
                tenant: raw.tenant.clone(),
            },
            control: Control {
                join: raw.join.clone().map(JoinSource::new),
                urls: control_urls("control", raw.control.as_deref())?,
                via: control_urls("via", raw.via.as_deref())?,
            },
            listen,
            workers: raw.workers(),
            keys: ApiKeyLocation::from_settings(policy_settings.expose())
                .map_err(|name| invalid("policy.api-key.header", &name, "a header name"))?,
            counters,
            policy_settings,
            forwarding,
            token_rule: token_rule(raw)?,
            store_dirs: store_dirs(raw),
            changed_defaults: ChangedDefault::in_effect(raw),
            geoip_database: raw.geoip_database.clone(),
            outbound: outbound(raw)?,
            webhook_networks: raw
                .webhook_allowed_networks
                .as_deref()
                .unwrap_or_default()
                .parse()?,
            access_log: access_log(&raw.access_log()),
            access_log_sample_rate,
            analytics,
            limits,
            drain_delay: parse_duration("drain-delay", &raw.drain_delay())?,
            drain_timeout: parse_duration("drain-timeout", &raw.drain_timeout())?,
            stable_after: parse_duration("stable-after", &raw.stable_after())?,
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
            let settings = parse_settings(&read("config", path)?, &flags.inspect().lists);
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
    Ok(raw.log_format().parse()?)
}

/// Parses the counter store. The URL may contain a password, so errors do not echo it.
fn counter_store(store: &str, redis: Option<String>) -> Result<CounterStore, ConfigError> {
    match (store, redis) {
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

fn outbound(raw: &RawConfig) -> Result<OutboundSettings, ConfigError> {
    Ok(OutboundSettings {
        addresses: if raw.allow_link_local() {
            AddressRule::Any
        } else {
            AddressRule::NotLinkLocal
        },
        system_proxy: raw.system_proxy.as_deref().map(system_proxy).transpose()?,
    })
}

fn sample_rate(rate: f64) -> Result<SampleRate, ConfigError> {
    let expected = "a number from 0 to 1";
    SampleRate::new(rate)
        .ok_or_else(|| invalid("access-log-sample-rate", &rate.to_string(), expected))
}

fn access_log(target: &str) -> Option<AccessLogTarget> {
    match target {
        "" | "off" => None,
        "-" => Some(AccessLogTarget::Stdout),
        path => Some(AccessLogTarget::File(PathBuf::from(path))),
    }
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

pub(super) fn duration(
    name: &'static str,
    text: Option<&str>,
) -> Result<Option<Duration>, ConfigError> {
    text.map(|text| parse_duration(name, text)).transpose()
}

pub(super) fn parse_duration(name: &'static str, text: &str) -> Result<Duration, ConfigError> {
    humantime::parse_duration(text)
        .map_err(|_malformed| invalid(name, text, "a duration such as 30s"))
}

fn limits(raw: &RawConfig) -> Result<HttpLimits, ConfigError> {
    let request_timeout = duration("request-timeout", raw.request_timeout.as_deref())?;

    Ok(HttpLimits {
        request_timeout: request_timeout
            .map(|time| if time.is_zero() { time_limit(0) } else { time }),
        idle_timeout: duration("idle-timeout", raw.idle_timeout.as_deref())?,
        head_bytes_max: raw.head_max,
        body_bytes_max: raw.body_max,
        content_bytes_max: raw.content_max,
        memory_budget_bytes: raw
            .memory_budget_mib
            .unwrap_or_else(super::machine_memory::default_budget_mib)
            << 20,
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

    let console_apis = raw.console_apis.iter().flat_map(|ids| ids.split(','));
    Ok(Forwarding {
        trusted: trusted
            .transpose()
            .map_err(invalid_setting("trusted-proxies"))?
            .unwrap_or_default(),
        fields: fields.map_err(invalid_setting("forwarded-headers"))?,
        endpoint_ids: raw
            .endpoint_ids()
            .parse()
            .map_err(invalid_setting("endpoint-ids"))?,
        console_apis: console_apis.map(|id| id.trim().to_owned()).collect(),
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
