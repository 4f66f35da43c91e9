use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use tidegate_identity::{JoinBundle, PeerKind};
use tidegate_input::{SettingsError, parse_settings};

use super::{
    description,
    error::ConfigError,
    load::CLIENT_CERT_HEADER_SETTING,
    raw::RawConfig,
    settings::{Config, CounterStore, HttpLimits},
};

fn raw() -> RawConfig {
    RawConfig {
        control: Some("https://a:7400, https://b:7400/".to_owned()),
        ..RawConfig::default()
    }
}

fn https() -> RawConfig {
    RawConfig {
        https: Some("127.0.0.1:0".to_owned()),
        tls_cert: Some(PathBuf::from("edge.pem")),
        tls_key: Some(PathBuf::from("edge.key")),
        ..raw()
    }
}

#[test]
fn defaults_match_the_contract() {
    let config = Config::check(&raw()).unwrap();
    assert_eq!(config.control.urls, ["https://a:7400", "https://b:7400"]);
    assert_eq!(config.listen.http.address.port(), 8082);
    assert_eq!(config.listen.http.id, "http");
    assert!(config.listen.tls.is_none() && config.listen.tcp.is_empty());
    assert_eq!(config.listen.technical.port(), 18082);
    assert_eq!(config.drain_timeout, Duration::from_secs(30));
    assert!(config.access_log.is_none());
}

#[test]
fn definitions_get_only_the_listed_files_and_token_servers() {
    use tidegate_edge_core::token_rule::TokenRule;
    let rule = |urls: Option<&str>| {
        let settings = RawConfig {
            discovery_token_urls: urls.map(str::to_owned),
            ..raw()
        };
        Config::check(&settings)
            .ok()
            .map(|config| config.token_rule)
    };
    assert_eq!(rule(None), Some(TokenRule::Listed([].into())));
    let listed = TokenRule::Listed(["https://a", "https://b"].map(str::to_owned).into());
    assert_eq!(rule(Some("https://a, https://b")), Some(listed));
    assert_eq!(rule(Some("a:6443")), None);
    let directories = Config::check(&raw()).unwrap().store_dirs;
    assert!(matches!(&directories[..], [only] if only.ends_with("serviceaccount")));
}

#[test]
fn every_secret_provider_needs_access_rules() {
    let check = |providers: serde_json::Value| {
        let settings = RawConfig {
            secret_providers: serde_json::from_value(providers).unwrap(),
            ..raw()
        };
        Config::check(&settings).map(drop)
    };
    check(serde_json::json!([{"allow": []}, {"allow": [{"paths": ["/"]}]}])).unwrap();
    let error = check(serde_json::json!([{"allow": []}, {"environments": ["test"]}]));
    let message = error.unwrap_err().to_string();
    assert!(
        message.starts_with("secret-providers[1].allow"),
        "{message}"
    );
    assert!(message.contains(r#"[{paths = ["/"]}]"#), "{message}");
}

#[test]
fn validates_log_sample_rate_and_api_key_location() {
    let share = |share| RawConfig {
        access_log_sample_rate: Some(share),
        ..raw()
    };
    assert!(Config::check(&share(0.25)).is_ok());
    assert!(Config::check(&share(25.0)).is_err());
    let header = |name: &str| RawConfig {
        policy_settings: Some([("policy.api-key.header".to_owned(), name.to_owned())].into()),
        ..raw()
    };
    let keys = Config::check(&header("X-Key")).unwrap().keys;
    assert_eq!(keys.header().map(AsRef::as_ref), Some("x-key"));
    assert!(Config::check(&header("no name")).is_err());
}

#[test]
fn server_ids_default_to_setting_names() {
    let settings = RawConfig {
        http: Some("public = 0.0.0.0:80".to_owned()),
        tcp: Some("127.0.0.1:1, mqtt=127.0.0.1:2, 127.0.0.1:3".to_owned()),
        ..https()
    };
    let listen = Config::check(&settings).unwrap().listen;
    assert_eq!(listen.http.id, "public");
    assert_eq!(listen.https.unwrap().id, "https");
    let tcp: Vec<(&str, u16)> = listen
        .tcp
        .iter()
        .map(|server| (server.id.as_str(), server.address.port()))
        .collect();
    assert_eq!(tcp, [("tcp", 1), ("mqtt", 2), ("tcp-3", 3)]);
    let twice = RawConfig {
        tcp: Some("http=127.0.0.1:1".to_owned()),
        ..https()
    };
    assert!(Config::check(&twice).is_err());
    let without_certificate = RawConfig {
        tcp: Some("127.0.0.1:1".to_owned()),
        ..raw()
    };
    assert!(Config::check(&without_certificate).is_ok());
}

#[test]
fn limits_have_defaults() {
    let defaults_config = Config::check(&raw()).unwrap().limits;
    let memory_budget_bytes = defaults_config.memory_budget_bytes;
    assert!(memory_budget_bytes >= 16 << 20);
    assert_eq!(
        defaults_config,
        HttpLimits {
            memory_budget_bytes,
            ..HttpLimits::default()
        }
    );
    let settings = |request_timeout: &str, head_max| RawConfig {
        request_timeout: Some(request_timeout.to_owned()),
        head_max: Some(head_max),
        ..raw()
    };
    let limits = Config::check(&settings("2m", 8192)).unwrap().limits;
    assert_eq!(limits.request_timeout, Some(Duration::from_secs(120)));
    assert_eq!(limits.head_bytes_max, Some(8192));
    let endless = Config::check(&settings("0s", 8192)).unwrap().limits;
    assert_eq!(endless.request_timeout, Some(Duration::from_hours(24)));
    for wrong in [settings("soon", 8192), settings("2m", 10)] {
        assert!(Config::check(&wrong).is_err());
    }
}

#[test]
fn validates_trusted_proxies_and_forwarded_headers() {
    let forwarding = |proxies: &str, fields: &str, ids: &str| {
        let settings = RawConfig {
            trusted_proxies: Some(proxies.to_owned()),
            forwarded_headers: Some(fields.to_owned()),
            endpoint_ids: Some(ids.to_owned()),
            ..raw()
        };
        Config::check(&settings).map(|config| config.forwarding)
    };
    let known = forwarding("10.0.0.0/8, ::1", "forwarded, via", "merge").unwrap();
    assert!(known.trusted.contains([10, 0, 0, 1].into()));
    assert_eq!(known.fields.len(), 2);
    for (proxies, fields, ids) in [
        ("proxy", "", "keep"),
        ("", "x-real-ip", "keep"),
        ("", "", ""),
    ] {
        assert!(forwarding(proxies, fields, ids).is_err());
    }
    let default = Config::check(&raw()).unwrap().forwarding;
    assert!(!default.trusted.contains([127, 0, 0, 1].into()));
}

#[test]
fn proxy_protocol_requires_trusted_proxies() {
    let settings = |servers: &str, trusted: Option<&str>| {
        let settings = RawConfig {
            http: Some("public=127.0.0.1:0".to_owned()),
            kafka_plain: Some("127.0.0.1:0".to_owned()),
            proxy_protocol: Some(servers.to_owned()),
            trusted_proxies: trusted.map(str::to_owned),
            ..https()
        };
        Config::check(&settings)
    };
    let config = settings("public, kafka", Some("10.0.0.0/8")).unwrap();
    let has_some = |server| config.balancers(server).is_some();
    assert_eq!(
        ["public", "https", "kafka"].map(has_some),
        [true, false, true]
    );
    assert!(settings("", None).is_ok());
    for (servers, trusted, named) in [
        ("public", None, "--trusted-proxies"),
        ("public", Some(""), "--trusted-proxies"),
        ("http", Some("10.0.0.0/8"), "--proxy-protocol"),
    ] {
        let error = settings(servers, trusted).unwrap_err().to_string();
        assert!(error.contains(named), "{error}");
    }
}

#[test]
fn proxy_protocol_names_the_https_ports_of_gateways() {
    for (servers, expected) in [
        ("", [false, false]),
        ("https", [false, true]),
        ("http", [true, true]),
    ] {
        let config = Config::check(&RawConfig {
            proxy_protocol: Some(servers.to_owned()),
            trusted_proxies: Some("10.0.0.0/8".to_owned()),
            ..raw()
        })
        .unwrap();
        assert_eq!(
            [
                config.balancers("http").is_some(),
                config.https_balancers().is_some()
            ],
            expected
        );
    }
}

#[test]
fn client_cert_header_requires_trusted_proxies() {
    let settings = |trusted_proxies: Option<&str>| RawConfig {
        trusted_proxies: trusted_proxies.map(str::to_owned),
        policy_settings: Some(
            [(CLIENT_CERT_HEADER_SETTING.to_owned(), "x-cert".to_owned())].into(),
        ),
        ..raw()
    };
    assert!(Config::check(&settings(None)).is_err());
    assert!(Config::check(&settings(Some("10.0.0.1"))).is_ok());
}

#[test]
fn parses_counter_store() {
    let store = |store: Option<&str>, redis: Option<&str>| {
        let settings = RawConfig {
            rate_limit_store: store.map(str::to_owned),
            rate_limit_redis: redis.map(str::to_owned),
            ..raw()
        };
        Config::check(&settings)
    };
    let url = Some("redis://:hush@host");
    let counters = |config: Result<Config, ConfigError>| config.unwrap().counters.store;
    assert!(matches!(
        counters(store(None, None)),
        CounterStore::ControlPlane
    ));
    assert!(matches!(
        counters(store(Some("local"), None)),
        CounterStore::Local
    ));
    assert!(matches!(
        counters(store(Some("redis"), url)),
        CounterStore::Redis(_)
    ));
    for (name, redis) in [
        (Some("redis"), None),
        (Some("local"), url),
        (None, url),
        (Some("mongodb"), None),
    ] {
        let error = store(name, redis).unwrap_err().to_string();
        assert!(!error.contains("hush"), "{error}");
    }
}

#[test]
fn counter_capacity_is_bounded() {
    let capacity = |rate_limit_counters| {
        let settings = RawConfig {
            rate_limit_counters,
            ..raw()
        };
        Config::check(&settings).map(|config| config.counters.shared_max)
    };
    assert_eq!(capacity(None).unwrap(), 262_144);
    assert_eq!(capacity(Some(1_000_000)).unwrap(), 1_000_000);
    for wrong in [0, 1023, usize::MAX] {
        let error = capacity(Some(wrong)).unwrap_err().to_string();
        assert!(error.starts_with("--rate-limit-counters"), "{error}");
    }
}

#[test]
fn kafka_connection_limit_is_validated() {
    let settings = RawConfig {
        kafka_connections_max: Some(0),
        ..raw()
    };
    let error = Config::check(&settings).unwrap_err().to_string();
    assert!(error.starts_with("--kafka-connections-max"), "{error}");
}

#[test]
fn the_access_log_is_off_by_any_of_its_spellings() {
    for off in ["off", ""] {
        let settings = RawConfig {
            access_log: Some(off.to_owned()),
            ..raw()
        };
        assert!(Config::check(&settings).unwrap().access_log.is_none());
    }
}

#[test]
fn the_description_reads_back_as_the_same_settings() {
    let file = "tags = 'a,!b'
kafka = '127.0.0.1:9092'
tls-cert = 'edge \"one\".pem'
tls-key = 'edge.key'
access-log-sample-rate = 0.25
trusted-proxies = ''
rate-limit-store = 'local'
[policy-settings]
'policy.jws.kid.default' = '/nowhere/signer.pem'";
    let given: RawConfig = from_toml(file).unwrap();
    let text = description::describe(&given).unwrap();
    let again: RawConfig = from_toml(&text).unwrap();
    assert_eq!(again.tls_cert, given.tls_cert);
    assert_eq!(again.trusted_proxies.as_deref(), Some(""));
    assert_eq!(again.policy_settings, given.policy_settings);
    assert_eq!(description::describe(&again).unwrap(), text);

    let defaults = description::describe(&RawConfig::default()).unwrap();
    let defaults = Config::check(&from_toml(&defaults).unwrap()).unwrap();
    let defaults_config = Config::check(&RawConfig::default()).unwrap();
    let limits = HttpLimits::default();
    // The description writes a default, which then counts as set.
    let changed_defaults = defaults_config.changed_defaults.clone();
    assert_eq!(
        format!(
            "{:?}",
            Config {
                limits,
                changed_defaults,
                ..defaults
            }
        ),
        format!(
            "{:?}",
            Config {
                limits,
                ..defaults_config
            }
        )
    );
}

#[test]
fn description_redacts_secrets() {
    let bundle = JoinBundle::new(PeerKind::Edge, "tdg_a.hush".to_owned());
    let settings = RawConfig {
        join: Some(bundle.to_text()),
        rate_limit_store: Some("redis".to_owned()),
        rate_limit_redis: Some("redis://:hush@host".to_owned()),
        system_proxy: Some("http://me:hush@proxy:3128".to_owned()),
        policy_settings: Some([("key".to_owned(), "hush".to_owned())].into()),
        ..raw()
    };
    let text = super::describe(&settings).unwrap();
    assert!(!text.contains("hush"), "{text}");
    for name in ["join", "rate-limit-redis", "system-proxy", "\"key\""] {
        assert!(text.contains(&format!("# {name} is set")), "{name}: {text}");
    }
}

#[test]
fn a_flag_wins_over_the_file() {
    let file = RawConfig {
        region: Some("file".to_owned()),
        workers: Some(3),
        ..raw()
    };
    let flags = RawConfig {
        region: Some("flag".to_owned()),
        ..RawConfig::default()
    };
    let config = Config::check(&flags.or(file)).unwrap();
    assert_eq!(
        (config.identity.region.as_str(), config.workers),
        ("flag", 3)
    );
}

fn from_toml(text: &str) -> Result<RawConfig, SettingsError> {
    parse_settings(text, &RawConfig::default().inspect().lists)
}

#[test]
fn a_file_from_windows_with_arrays_is_read() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let text = "\u{feff}tags = ['eu', 'us']\r\nworkers = '3'\r\n".encode_utf16();
    fs::write(&file, text.flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap();
    let config = Config::check(&super::merge(raw(), Some(file.path())).unwrap()).unwrap();
    assert_eq!(config.identity.tags, ["eu", "us"]);
    assert_eq!(config.workers, 3);
}

#[test]
fn every_comma_separated_setting_may_be_an_array() {
    let command = <RawConfig as clap::Args>::augment_args(clap::Command::new("edge"));
    for flag in command.get_arguments() {
        let help = flag.get_help().map(ToString::to_string).unwrap_or_default();
        if help.contains("comma-separated") {
            let line = format!("{} = ['a', 'b']", flag.get_long().unwrap());
            assert!(from_toml(&line).is_ok(), "{line}");
        }
    }
}

#[test]
fn rejects_unknown_setting_in_file() {
    assert!(from_toml("colour = \"blue\"").is_err());
    let read: RawConfig = from_toml("join = \"j\"\nworkers = 2").unwrap();
    assert_eq!(read.workers, Some(2));
}

#[test]
fn policy_settings_that_name_a_pem_file_hold_its_content() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("key.pem");
    fs::write(&path, "-----BEGIN PUBLIC KEY-----").unwrap();
    let with = |value: &Path| RawConfig {
        policy_settings: Some(BTreeMap::from([
            ("key".to_owned(), value.display().to_string()),
            ("other".to_owned(), "ssh-rsa AAAA me.pem".to_owned()),
        ])),
        ..raw()
    };
    let config = Config::check(&with(&path)).unwrap();
    let settings = config.policy_settings.expose();
    assert_eq!(settings["key"], "-----BEGIN PUBLIC KEY-----");
    assert_eq!(settings["other"], "ssh-rsa AAAA me.pem");
    let missing = Config::check(&with(&directory.path().join("none.pem")));
    assert!(matches!(
        missing,
        Err(ConfigError::Unreadable {
            name: "policy-settings",
            ..
        })
    ));
}

#[test]
fn errors_name_the_invalid_setting() {
    type Change = fn(&mut RawConfig);
    let cases: [(&str, RawConfig, Change); 10] = [
        ("--control", raw(), |raw| {
            raw.control = Some("http://a:1".into())
        }),
        ("--workers", raw(), |raw| raw.workers = Some(0)),
        ("--http", raw(), |raw| raw.http = Some("8082".into())),
        ("--tls-cert", https(), |raw| raw.tls_cert = None),
        ("--tls-client-ca", https(), |raw| {
            raw.tls_client_auth = Some("required".into())
        }),
        ("--tls-client-auth", https(), |raw| {
            raw.tls_client_auth = Some("maybe".into())
        }),
        ("--drain-delay", raw(), |raw| {
            raw.drain_delay = Some("5".into())
        }),
        ("--drain-timeout", raw(), |raw| {
            raw.drain_timeout = Some("soon".into())
        }),
        ("--edge-id", raw(), |raw| raw.edge_id = Some("a/b".into())),
        ("both included", raw(), |raw| raw.tags = Some("a,!a".into())),
    ];
    for (named, mut raw, change) in cases {
        change(&mut raw);
        let message = Config::check(&raw).unwrap_err().to_string();
        assert!(message.contains(named), "{message:?} does not name {named}");
    }
}

#[test]
fn a_join_bundle_is_a_file_or_the_text_itself() {
    let bundle = JoinBundle::new(PeerKind::Edge, "tdg_a.secret".to_owned());
    let with = |join: String| {
        let settings = RawConfig {
            join: Some(join),
            ..raw()
        };
        Config::check(&settings).unwrap()
    };
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("edge.join");
    fs::write(&path, bundle.to_text()).unwrap();
    for config in [with(bundle.to_text()), with(path.display().to_string())] {
        let read = config.control.join.as_ref().unwrap().read().unwrap();
        assert_eq!(read, bundle);
    }
    let missing = with("/nowhere/edge.join".to_owned());
    let error = missing.control.join.unwrap().read().unwrap_err();
    assert!(error.to_string().contains("/nowhere/edge.join"), "{error}");
}

#[test]
fn kafka_clients_find_apis_by_name_or_port() {
    let kafka = |raw: RawConfig| Config::check(&raw).map(|config| config.listen.kafka);
    let off = kafka(RawConfig::default()).unwrap();
    assert!(!off.is_enabled());
    let named = kafka(RawConfig {
        kafka: Some("127.0.0.1:9092".to_owned()),
        kafka_domain: Some("kafka.example.org".to_owned()),
        tls_cert: Some("c".into()),
        tls_key: Some("k".into()),
        ..RawConfig::default()
    });
    let advertised = named.unwrap().advertised;
    assert_eq!(
        advertised.naming.bootstrap("orders"),
        "orders.kafka.example.org"
    );
    assert_eq!(
        advertised.naming.broker("orders", 7),
        "broker-7-orders.kafka.example.org"
    );
    assert!(advertised.shares_ports && advertised.plain.is_none());
    let unreadable = kafka(RawConfig {
        kafka_broker_name: Some("{host}".to_owned()),
        ..RawConfig::default()
    });
    assert!(matches!(unreadable, Err(ConfigError::KafkaNames(_))));
    let without_chain = kafka(RawConfig {
        tls_key: Some("edge.key".into()),
        kafka: Some("127.0.0.1:9092".to_owned()),
        ..RawConfig::default()
    });
    assert!(matches!(
        without_chain,
        Err(ConfigError::Missing("tls-cert"))
    ));
}
