//! Finds addresses and other values that edges reject when they compile an API.
//!
//! They block a deployment. No value is shown, because a URL can hold a password.

use std::net::{IpAddr, SocketAddr};

use serde_json::Value;
use tidegate_model::{
    Violation,
    api::{
        Api, ApiKind, DiscoverySource, Endpoint, EndpointGroup, EndpointHeader, MessageConnector,
        MessageEndpoint, NATIVE_KAFKA, Selector, Service, SslOptions, TCP_PROXY, bootstrap_servers,
        is_http_connector,
    },
    validate::{find_strings, has_invalid_duration, is_template},
};
use tidegate_pattern::Pattern;

use crate::{
    deploy_scope::{Prediction, predict},
    expressions::shared_config_path,
    patterns::selector_pattern,
    property_reads::missing_properties,
    stores,
};

/// Maximum number of blockers per definition.
const BLOCKERS_MAX: usize = 100;
/// Maximum number of values that are evaluated per definition.
const VALUES_MAX: usize = 2000;

/// What a value must be: its description and its test.
#[derive(Clone, Copy)]
struct Format(&'static str, fn(&str) -> bool);

const TARGET: Format = Format("an absolute URL", |url| {
    is_url(url, &["http", "https", "ws", "wss", "grpc", "grpcs"])
});
const HTTP_URL: Format = Format("an HTTP URL", |url| is_url(url, &["http", "https"]));
const AMQP_URL: Format = Format("a URL such as amqp://host:5672", |url| {
    is_url(url, &["amqp", "amqps", "tcp", "tcps"])
});
const CHECK_TARGET: Format = Format("a path or an absolute URL", |text| {
    !text.contains("://") || TARGET.1(text)
});
const HOST: Format = Format("the name or address of a host", is_host);
const PORT: Format = Format("a port", |text| text == "-1" || text.parse::<u16>().is_ok());
const BROKERS: Format = Format("addresses such as kafka-1:9092", |text| {
    bootstrap_servers(text).is_ok()
});
const NAME_SERVER: Format = Format("an address such as 10.0.0.2:53", |text| {
    text.parse::<IpAddr>().is_ok() || text.parse::<SocketAddr>().is_ok()
});
const REGEX: Format = Format("a regular expression", |text| {
    Pattern::compile(text).is_ok()
});
const TEXT: Format = Format("text that is not empty", |text| !text.is_empty());
const HEADER_NAME: Format = Format("the name of a header", |text| {
    text.bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&byte))
});
const HEADER_VALUE: Format = Format("a value without line breaks", |text| {
    !text.contains(['\r', '\n'])
});

pub(crate) fn undeployable(document: &Value, api: &Api) -> Vec<Violation> {
    let mut checker = Checker {
        api,
        values: 0,
        blockers: Vec::new(),
    };
    for (index, group) in api.endpoint_groups.iter().enumerate() {
        let path = format!("endpointGroups[{index}]");
        if api.kind == ApiKind::Native && group.kind != NATIVE_KAFKA {
            checker.report(&format!("{path}.type"), NATIVE_KAFKA);
        }
        checker.health_check(group.health_check(), &path);
        checker.discovery(group, &path);
        for (position, endpoint) in group.endpoints.iter().enumerate() {
            checker.endpoint(group, endpoint, &path, position);
        }
    }
    checker.channels();
    checker.sampling();
    let mut blockers = checker.blockers;
    if !blockers.is_empty() {
        for missing in missing_properties(api, document) {
            if let Some(blocker) = blockers
                .iter_mut()
                .find(|blocker| blocker.path == missing.path)
            {
                blocker.value = missing.message;
            }
        }
    }
    blockers
}

/// Returns whether a URL has a user before its host. An expression may stand there, and may contain a slash.
pub(crate) fn has_credentials(url: &str) -> bool {
    let mut depth = 0_usize;
    let outside = url
        .split_once("://")
        .map_or("", |(_, rest)| rest)
        .chars()
        .filter(|letter| {
            match letter {
                '{' => depth += 1,
                '}' => depth = depth.saturating_sub(1),
                _ => {}
            }
            depth == 0
        });
    outside
        .take_while(|letter| !matches!(letter, '/' | '?' | '#'))
        .any(|letter| letter == '@')
}

struct Checker<'a> {
    api: &'a Api,
    values: usize,
    blockers: Vec<Violation>,
}

impl Checker<'_> {
    fn report(&mut self, path: &str, expected: &str) {
        self.block(Violation::new(
            path,
            "a value that edges cannot use",
            expected,
        ));
    }

    fn block(&mut self, blocker: Violation) {
        // An inherited setting is checked once for each endpoint.
        if self.blockers.len() < BLOCKERS_MAX
            && self.blockers.iter().all(|known| known.path != blocker.path)
        {
            self.blockers.push(blocker);
        }
    }

    fn value(&mut self, source: &str, path: &str, Format(expected, is_valid): Format) {
        self.values += 1;
        if self.values > VALUES_MAX {
            return;
        }
        match predict(self.api, source) {
            Prediction::Text(text) if !is_valid(&text) => self.report(path, expected),
            Prediction::Failure => self.report(
                path,
                "an expression that can be evaluated at deployment, without a request",
            ),
            Prediction::Text(_) | Prediction::Unknown => {}
        }
    }

    fn credentials(&mut self, url: &str, path: &str) {
        if has_credentials(url) {
            let expected = "a URL without them: set the header `Authorization` in a `transform-headers` step, with a secret as its value";
            self.block(Violation::new(
                path,
                "a user or a password, which edges do not send",
                expected,
            ));
        }
    }

    fn endpoint(
        &mut self,
        group: &EndpointGroup,
        endpoint: &Endpoint,
        group_path: &str,
        position: usize,
    ) {
        let path = format!("{group_path}.endpoints[{position}]");
        let field = |name: &str| format!("{path}.configuration.{name}");
        let shared = shared_config_path(endpoint, group_path, &path);
        let mut tls = None;
        match endpoint.kind.as_str() {
            kind if is_http_connector(kind) => {
                if let Ok(http) = endpoint.http_configuration(group) {
                    self.value(&http.target, &field("target"), TARGET);
                    self.credentials(&http.target, &field("target"));
                    self.headers(&http.headers, &shared);
                }
                let own = endpoint.health_check(group);
                self.health_check(own.filter(|_| own != group.health_check()), &path);
            }
            TCP_PROXY => {
                if let Ok(tcp) = endpoint.tcp_configuration(group) {
                    // Edges evaluate no expression here, except to insert secrets.
                    if !tcp.host.contains("#secrets") && !is_host(tcp.host.trim()) {
                        self.report(&field("target.host"), HOST.0);
                    }
                    tls = tcp.secured.then_some(tcp.ssl);
                }
            }
            NATIVE_KAFKA => {
                if let Ok(kafka) = endpoint.kafka_configuration(group) {
                    self.value(
                        &kafka.bootstrap_servers,
                        &field("bootstrapServers"),
                        BROKERS,
                    );
                    tls = kafka.tls;
                }
            }
            _ => {
                if let Ok(broker) = endpoint.message_configuration(group, group_path, position) {
                    self.broker(&broker);
                    tls = match broker.connector {
                        MessageConnector::Kafka(kafka) => kafka.tls,
                        MessageConnector::Mqtt5(server, _)
                        | MessageConnector::RabbitMq(server, _)
                        | MessageConnector::Solace { server, .. } => server.ssl,
                        MessageConnector::Mock(_) => None,
                    };
                }
            }
        }
        if let Some(tls) = tls {
            self.stores(
                &tls,
                endpoint.effective_shared_configuration(group),
                &shared,
            );
        }
    }

    /// Opens the inline stores of the connection settings at `path`. Those of HTTP endpoints are opened for validation.
    fn stores(&mut self, ssl: &SslOptions, settings: &Value, path: &str) {
        let (source, path) = match settings.get("security") {
            Some(security) => (&security["ssl"], format!("{path}.security.ssl")),
            None => (&settings["ssl"], format!("{path}.ssl")),
        };
        if find_strings(source, |text| text.contains("{#") || is_template(text)).is_empty() {
            for (name, expected) in stores::unusable(ssl) {
                self.report(&format!("{path}.{name}"), &expected);
            }
        }
    }

    fn broker(&mut self, endpoint: &MessageEndpoint) {
        let formats = match &endpoint.connector {
            MessageConnector::Kafka(kafka) => vec![
                (Some(&kafka.bootstrap_servers), BROKERS),
                (kafka.topic_pattern.as_ref(), REGEX),
            ],
            MessageConnector::Mqtt5(server, _) | MessageConnector::RabbitMq(server, _) => {
                vec![(Some(&server.address), HOST), (server.port.as_ref(), PORT)]
            }
            MessageConnector::Solace { server, .. } => vec![(Some(&server.address), AMQP_URL)],
            MessageConnector::Mock(_) => Vec::new(),
        };
        for field in endpoint.deploy_time_fields() {
            let format = formats.iter().find(|(known, _)| *known == Some(field));
            self.value(
                field.source.expose(),
                &field.path,
                format.map_or(TEXT, |(_, format)| *format),
            );
        }
    }

    fn headers(&mut self, headers: &[EndpointHeader], path: &str) {
        for (index, header) in headers.iter().enumerate() {
            self.value(
                &header.name,
                &format!("{path}.headers[{index}].name"),
                HEADER_NAME,
            );
            self.value(
                &header.value,
                &format!("{path}.headers[{index}].value"),
                HEADER_VALUE,
            );
        }
    }

    fn health_check(&mut self, service: Option<&Service>, owner: &str) {
        if let Some(Ok(check)) = service.map(Service::http_health_check) {
            let path = format!("{owner}.services.healthCheck.configuration");
            self.value(&check.target, &format!("{path}.target"), CHECK_TARGET);
            self.headers(&check.headers, &path);
        }
    }

    fn discovery(&mut self, group: &EndpointGroup, path: &str) {
        let Some((service, Ok(discovery))) = group
            .discovery()
            .map(|service| (service, service.discovery()))
        else {
            return;
        };
        let path = format!("{path}.services.discovery.configuration");
        let field = |name: &str| format!("{path}.{name}");
        let mut server = |url: &str, ssl| {
            self.value(url, &field("url"), HTTP_URL);
            self.stores(ssl, &service.configuration, &path);
        };
        match &discovery.source {
            DiscoverySource::Consul(consul) => server(&consul.url, &consul.ssl),
            DiscoverySource::Kubernetes(cluster) => server(&cluster.url, &cluster.ssl),
            DiscoverySource::Dns(dns) => {
                self.value(&dns.name, &field("name"), HOST);
                for (index, server) in dns.servers.iter().enumerate() {
                    self.value(server, &field(&format!("servers[{index}]")), NAME_SERVER);
                }
            }
        }
    }

    fn sampling(&mut self) {
        if has_invalid_duration(&self.api.analytics.message_sampling) {
            self.report("analytics.messageSampling.value", "a duration such as PT1S");
        }
    }

    fn channels(&mut self) {
        let api = self.api;
        let plans = api.plans.iter().enumerate();
        let lists = plans.map(|(index, plan)| (format!("plans[{index}].flows"), &plan.flows));
        for (path, flows) in lists.chain([("flows".to_owned(), &api.flows)]) {
            for (index, flow) in flows.iter().enumerate().filter(|(_, flow)| flow.enabled) {
                for (position, selector) in flow.selectors.iter().enumerate() {
                    if let Selector::Channel { channel, .. } = selector
                        && !REGEX.1(&selector_pattern(channel))
                    {
                        let expected = "a path whose segments are names or regular expressions";
                        self.report(
                            &format!("{path}[{index}].selectors[{position}].channel"),
                            expected,
                        );
                    }
                }
            }
        }
    }
}

fn is_host(host: &str) -> bool {
    let is_name = host
        .bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    (is_name && !host.is_empty()) || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
}

fn is_url(url: &str, schemes: &[&str]) -> bool {
    let Some((scheme, rest)) = url.split_once("://") else {
        return false;
    };
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let address = authority.rsplit('@').next().unwrap_or_default();
    let with_port = address
        .rsplit_once(':')
        .filter(|(_, port)| port.parse::<u16>().is_ok());
    schemes
        .iter()
        .any(|known| known.eq_ignore_ascii_case(scheme))
        && is_host(with_port.map_or(address, |(host, _)| host))
        && !authority.contains(['{', '}'])
        && !url.contains(char::is_whitespace)
}
