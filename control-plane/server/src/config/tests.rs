use std::fs;

use tidegate_input::parse_settings;

use super::{load::read_file, *};
use crate::node::NodeFile;

fn raw() -> RawConfig {
    RawConfig::default()
}

fn with_peers() -> RawConfig {
    RawConfig {
        peers: Some("1=10.0.0.1:7401/7400, 2=[::1]:7401/7400".to_owned()),
        cluster_id: Some("c1".to_owned()),
        rest_origins: Some("https://console.example.com".to_owned()),
        hosts: Some("control.example.com, 10.0.0.9".to_owned()),
        certificate_lifetime: Some("12h".to_owned()),
        ..raw()
    }
}

#[test]
fn defaults_to_standalone_on_loopback() {
    let config = Config::validate(&raw()).unwrap();
    assert_eq!(config.grpc, "127.0.0.1:7400".parse().unwrap());
    assert_eq!(config.raft, "127.0.0.1:7401".parse().unwrap());
    assert_eq!(config.membership.node_id, 1);
    assert!(config.membership.peers.is_empty());
    assert!(!config.membership.bootstrap);
}

#[test]
fn flag_overrides_file_overrides_default() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("control.toml");
    fs::write(
        &path,
        "node-id = 7\ngrpc = \"127.0.0.1:9000\"\nbootstrap = true\n",
    )
    .unwrap();
    let flags = RawConfig {
        node_id: Some(3),
        ..raw()
    };
    let config = load(flags, Some(&path)).unwrap();
    assert_eq!(config.membership.node_id, 3);
    assert_eq!(config.grpc, "127.0.0.1:9000".parse().unwrap());
    assert!(config.membership.bootstrap);
    assert_eq!(config.raft, "127.0.0.1:7401".parse().unwrap());
}

#[test]
fn accepts_windows_file_with_arrays() {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, "hosts = 'a,b'\nnode-id = 3\n").unwrap();
    let plain = read_file(file.path()).unwrap();
    let text = "\u{feff}hosts = ['a', 'b']\r\nnode-id = '3'\r\n".encode_utf16();
    fs::write(&file, text.flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap();
    assert_eq!(read_file(file.path()).unwrap(), plain);
}

#[test]
fn rejects_unknown_key_by_name() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("control.toml");
    fs::write(&path, "node-di = 7\n").unwrap();
    let error = load(raw(), Some(&path)).unwrap_err();
    let ConfigError::Parse { source, .. } = error else {
        panic!("{error:?}")
    };
    assert!(source.to_string().contains("node-di"), "{source}");
}

#[test]
fn error_reason_is_not_repeated() {
    let peers = Some("1=2".to_owned());
    let error = Config::validate(&RawConfig { peers, ..raw() }).unwrap_err();
    let message = format!("{:#}", anyhow::Error::from(error));
    assert!(message.starts_with("peers: "), "{message}");
    assert_eq!(message.matches("not of the form").count(), 1, "{message}");
}

#[test]
fn rejects_conflicting_settings() {
    let check = |change: fn(&mut RawConfig), expected: &str| {
        let mut raw = with_peers();
        change(&mut raw);
        let error = Config::validate(&raw).unwrap_err().to_string();
        assert!(
            error.contains(expected),
            "{error:?} does not say {expected:?}"
        );
    };
    check(|raw| raw.cluster_id = None, "cluster-id is needed");
    check(|raw| raw.hosts = Some("a/b".to_owned()), "hosts");
    for life in ["soon", "1s", "1year"] {
        let mut raw = with_peers();
        raw.certificate_lifetime = Some(life.to_owned());
        let error = Config::validate(&raw).unwrap_err().to_string();
        assert!(error.contains("certificate-lifetime"), "{life}: {error}");
    }
    check(
        |raw| raw.advertise = Some("n1".to_owned()),
        "cannot be combined with peers",
    );
    check(|raw| raw.node_id = Some(9), "this node (9)");
    check(
        |raw| raw.join = Some("n.join".to_owned()),
        "join: cannot be combined with",
    );
    check(|raw| raw.region = Some("a\nb".to_owned()), "region");
    check(|raw| raw.node_id = Some(0), "0 is not a node number");
    check(|raw| raw.cluster_id = Some("a b".to_owned()), "cluster-id");
    check(|raw| raw.timing = Some("fast".to_owned()), "timing: found");
    check(|raw| raw.edges_max = Some(20_001), "edges-max");
    check(|raw| raw.log_format = Some("xml".to_owned()), "log-format");
    check(
        |raw| raw.peers = Some("1=a:1/2,1=b:1/2".to_owned()),
        "listed twice",
    );
    check(
        |raw| raw.peers = Some("1=a:1".to_owned()),
        "not of the form",
    );
    check(
        |raw| raw.peers = Some("1=::1:7401/7400".to_owned()),
        "not of the form",
    );
    check(
        |raw| raw.raft = Some("127.0.0.1:7400".parse().unwrap()),
        "is also the gRPC address",
    );
}

#[test]
fn standalone_node_can_advertise() {
    let check = |given: &str, expected: Option<&str>| {
        let advertise = Some(given.to_owned());
        let config = Config::validate(&RawConfig { advertise, ..raw() });
        let found = config.ok().and_then(|config| config.membership.advertise);
        assert_eq!(found.as_deref(), expected, "{given}");
    };
    check("node-1.example.com", Some("node-1.example.com"));
    check("10.0.0.1", Some("10.0.0.1"));
    check("2001:db8::1", Some("[2001:db8::1]"));
    check("[2001:db8::1]", Some("[2001:db8::1]"));
    for wrong in ["10.0.0.1:7401", "https://n", "", "*"] {
        check(wrong, None);
    }
}

#[test]
fn joining_node_cannot_set_ids() {
    let directory = tempfile::tempdir().unwrap();
    let joins = RawConfig {
        data_dir: Some(directory.path().to_owned()),
        join: Some("n.join".to_owned()),
        ..raw()
    };
    let config = load(joins.clone(), None).unwrap();
    assert_eq!(config.membership.node_id, 0, "it has none yet");
    assert!(!config.describe(&joins).unwrap().contains("node-id"));
    let numbered = RawConfig {
        node_id: Some(7),
        ..joins.clone()
    };
    let rejection = load(numbered.clone(), None).unwrap_err();
    assert!(rejection.to_string().contains("is assigned its number"));

    NodeFile::open(directory.path(), 7).unwrap();
    for settings in [joins, numbered] {
        let config = load(settings, None).unwrap();
        assert_eq!(config.membership.node_id, 7, "it has joined as that one");
    }
}

#[test]
fn standalone_load_ignores_join() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("control.toml");
    let data_dir = directory.path().join("data");
    let text = format!("data-dir = {data_dir:?}\njoin = \"/etc/tidegate/node.join\"\n");
    fs::write(&file, text).unwrap();
    let numbered = RawConfig {
        node_id: Some(7),
        ..raw()
    };
    assert!(load(numbered.clone(), Some(&file)).is_err());
    let config = Config::load_standalone(numbered, Some(&file)).unwrap();
    assert_eq!(
        (config.membership.node_id, config.membership.join),
        (7, None)
    );
}

#[test]
fn description_round_trips() {
    // Every setting, so that the next one is not forgotten.
    let settings = RawConfig {
        data_dir: Some("data \"one\"".into()),
        node_id: Some(2),
        cluster_id: Some("c1".to_owned()),
        grpc: "127.0.0.1:7500".parse().ok(),
        raft: "127.0.0.1:7501".parse().ok(),
        rest: "127.0.0.1:7502".parse().ok(),
        rest_origins: Some("https://console.example.com".to_owned()),
        peers: Some("1=10.0.0.1:7401/7400, 2=[::1]:7401/7400".to_owned()),
        advertise: None,
        join: None,
        seed: None,
        replace_lost_nodes: Some(true),
        root_key_marker: Some("root-key".into()),
        region: Some("eu".to_owned()),
        bootstrap: Some(true),
        cluster_key: Some("cluster.key".into()),
        ca_file: Some("ca.pem".into()),
        hosts: Some("control.example.com, 10.0.0.9".to_owned()),
        certificate_lifetime: Some("12h".to_owned()),
        admin_token_file: Some("token".into()),
        timing: Some("wan".to_owned()),
        disk_reserve_mib: Some(9),
        edges_max: Some(0),
        allow_link_local: Some(true),
        system_proxy: Some("http://[::1]:3128".to_owned()),
        restricted_domains: Some("api.example.com, example.org:8443".to_owned()),
        log_format: Some("json".to_owned()),
        webhook_allowed_networks: Some("10.1.0.0/16, ::1".to_owned()),
        console_http: "0.0.0.0:7503".parse().ok(),
        console_http_insecure: Some(true),
        console_dir: Some("dist".into()),
        portal: "127.0.0.1:7504".parse().ok(),
        portal_gateways: Some("[{url: \"https://api.example.org\"}]".to_owned()),
        portal_rate_limit: Some(0),
        audit_retention: Some("400d".to_owned()),
        audit_max_mib: Some(7),
        login_rate_limit: Some(3),
        registration_rate_limit: Some(4),
        password_login: Some(false),
        token_max_ttl: Some("90d".to_owned()),
        admin_rate_limit: Some(50),
        analytics_store: Some("embedded".to_owned()),
        analytics_retention: Some("400d".to_owned()),
        analytics_log_retention: Some("36h".to_owned()),
        analytics_max_mib: Some(100),
        // Only for a search engine.
        analytics_index_prefix: None,
        analytics_ca_file: None,
        // Shown only as comments: they have credentials.
        oidc: None,
        smtp_url: None,
        smtp_from: None,
        smtp_ca_file: None,
        opentelemetry: None,
    };
    let alone = RawConfig {
        advertise: Some("::1".to_owned()),
        ..raw()
    };
    for settings in [settings, alone, raw()] {
        let config = Config::validate(&settings).unwrap();
        let text = config.describe(&settings).unwrap();
        let again: RawConfig = parse_settings(&text, &raw().inspect().lists).unwrap();
        let again = Config::validate(&again).unwrap();
        assert_eq!(config, again, "{text}");
    }
}

#[test]
fn description_hides_secrets() {
    let settings = RawConfig {
        join: Some("{\"token\": \"hush\"}".to_owned()),
        system_proxy: Some("http://me:hush@proxy:3128".to_owned()),
        ..raw()
    };
    let text = Config::validate(&settings)
        .unwrap()
        .describe(&settings)
        .unwrap();
    assert!(!text.contains("hush"), "{text}");
    assert!(
        text.contains("# join") && text.contains("# system-proxy"),
        "{text}"
    );
}

#[test]
fn access_errors_name_the_setting() {
    let oidc = "[oidc]\nclient-id = 'a'\n";
    for (text, setting) in [
        ("audit-retention = 'long'".to_owned(), "audit-retention"),
        ("console-http = '0.0.0.0:80'".to_owned(), "console-http"),
        ("portal-gateways = '[{}]'".to_owned(), "portal-gateways"),
        ("audit-max-mib = 0".to_owned(), "audit-max-mib"),
        ("login-rate-limit = 0".to_owned(), "login-rate-limit"),
        (
            format!("{oidc}issuer = 'http://example.com'"),
            "oidc.issuer",
        ),
        (
            format!("{oidc}issuer = 'https://example.com'\nscopes = ['a b']"),
            "oidc.scopes",
        ),
        (format!("{oidc}issuer = 'https://a.test'"), "oidc.allow"),
    ] {
        let error =
            Config::validate(&parse_settings(&text, &raw().inspect().lists).unwrap()).unwrap_err();
        assert!(error.to_string().starts_with(setting), "{error}");
    }
}

fn load(flags: RawConfig, file: Option<&std::path::Path>) -> Result<Config, ConfigError> {
    Config::resolve(merge(flags, file)?)
}
