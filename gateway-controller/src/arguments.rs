//! The command line.

use std::{net::SocketAddr, ops::RangeInclusive, path::PathBuf};

use hyper::http::uri::Authority;
use k8s_openapi::api::core::v1::Service;

use crate::translate::Settings;

/// Settings of `tidegate-gateway-controller`.
#[derive(Debug, clap::Args)]
#[group(skip)]
pub struct Arguments {
    /// gRPC address of a node; repeat it to fail over to others
    #[arg(long, value_name = "HOST:PORT", required = true, value_delimiter = ',', value_parser = server)]
    pub(crate) server: Vec<Authority>,
    /// File with the controller's token, read for each call
    #[arg(long, value_name = "FILE")]
    pub(crate) token_file: PathBuf,
    /// File with the CA of the control plane, read for each connection
    #[arg(long, value_name = "FILE")]
    pub(crate) ca_file: PathBuf,
    /// Sharding tag of this Kubernetes cluster and its edges
    #[arg(long, value_parser = dns_label)]
    pub(crate) tag: String,
    /// Namespace of the edges, the Gateways' Services and the Lease
    #[arg(long, value_parser = dns_label)]
    pub(crate) namespace: String,
    /// Labels of the edges' pods, separated by commas
    #[arg(long, value_name = "KEY=VALUE", required = true, value_delimiter = ',', value_parser = label)]
    edge_selector: Vec<(String, String)>,
    /// Environment of the edges, if it is not the default one
    #[arg(long)]
    pub(crate) environment: Option<String>,
    /// GatewayClass whose Gateways are served
    #[arg(long, value_name = "CLASS", default_value = "tidegate")]
    gateway_class: String,
    /// controllerName of that class; by default tidegate.io/CLASS
    #[arg(long, value_name = "NAME")]
    controller_name: Option<String>,
    /// Ports that edges may bind, one for each port of a Gateway
    #[arg(long, value_name = "FIRST-LAST", default_value = "10000-10999", value_parser = ports)]
    ports: RangeInclusive<u16>,
    /// Service with the type and other settings of the Gateways' Services
    #[arg(long, value_name = "JSON", default_value = r#"{"spec":{"type":"LoadBalancer"}}"#, value_parser = service)]
    service_template: Service,
    /// Prefixes of labels and annotations that Gateways may give Services, or *
    #[arg(long, value_name = "DOMAIN", value_delimiter = ',')]
    infrastructure_prefixes: Vec<String>,
    /// Share of the ports, Gateways and routes that one namespace may use
    #[arg(long, value_name = "PERCENT", default_value_t = 30, value_parser = clap::value_parser!(u8).range(1..=100))]
    namespace_share_percent: u8,
    /// Namespaces whose TLS Secrets are read; by default all
    #[arg(long, value_name = "NAMESPACE", value_delimiter = ',', value_parser = dns_label)]
    secret_namespaces: Vec<String>,
    /// Lease that elects the active replica; by default tidegate-CLASS
    #[arg(long, value_name = "NAME")]
    lease: Option<String>,
    /// Address on which to serve /healthz
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) health_listen: Option<SocketAddr>,
}

impl Arguments {
    pub(crate) fn settings(&self) -> Settings {
        let class = &self.gateway_class;
        let controller_name = self.controller_name.clone();
        Settings {
            tag: self.tag.clone(),
            class: class.clone(),
            controller_name: controller_name.unwrap_or_else(|| format!("tidegate.io/{class}")),
            namespace: self.namespace.clone(),
            ports: self.ports.clone(),
            selector: self.edge_selector.iter().cloned().collect(),
            service_template: self.service_template.clone(),
            infrastructure_prefixes: self.infrastructure_prefixes.clone(),
            namespace_share_percent: self.namespace_share_percent,
            secret_namespaces: self.secret_namespaces.clone(),
        }
    }

    pub(crate) fn lease(&self) -> String {
        let lease = self.lease.clone();
        lease.unwrap_or_else(|| format!("tidegate-{}", self.gateway_class))
    }
}

fn server(text: &str) -> Result<Authority, &'static str> {
    let address = text.trim_prefix("https://");
    let address = address.parse::<Authority>().ok();
    address
        .filter(|authority| {
            authority.port().is_some() && !authority.host().is_empty() && !text.contains('@')
        })
        .ok_or("expected a host and a port, such as control.example:7400")
}

fn dns_label(text: &str) -> Result<String, &'static str> {
    let is_valid = (1..=63).contains(&text.len())
        && text.trim_matches('-') == text
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    is_valid
        .then(|| text.to_ascii_lowercase())
        .ok_or("expected at most 63 letters, digits and inner hyphens")
}

fn label(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=')
        .map(|(key, value)| (key.trim().to_owned(), value.trim().to_owned()))
        .filter(|(key, value)| !key.is_empty() && !key.ends_with('!') && !value.contains('='))
        .ok_or("expected KEY=VALUE")
}

fn ports(text: &str) -> Result<RangeInclusive<u16>, &'static str> {
    let port = |text: &str| text.parse::<u16>().ok().filter(|port| *port > 0);
    text.split_once('-')
        .and_then(|(first, last)| Some(port(first)?..=port(last)?))
        .filter(|range| !range.is_empty())
        .ok_or("expected an ascending range of ports, such as 10000-10999")
}

fn service(text: &str) -> Result<Service, serde_json::Error> {
    serde_json::from_str(text)
}

#[cfg(test)]
pub(crate) mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    #[command(args_override_self = true)]
    struct Command {
        #[command(flatten)]
        arguments: Arguments,
    }

    pub(crate) fn parse(more: &str) -> Result<Arguments, clap::Error> {
        let line = format!(
            "controller --server control.test:7400 --token-file token --ca-file ca.pem --tag eu \
             --namespace edges --edge-selector app=edge,release=one {more}"
        );
        Command::try_parse_from(line.split_whitespace()).map(|command| command.arguments)
    }

    #[test]
    fn names_follow_the_class() {
        let arguments = parse("--gateway-class inner").unwrap();
        assert_eq!(arguments.lease(), "tidegate-inner");
        let settings = arguments.settings();
        assert_eq!(settings.controller_name, "tidegate.io/inner");
        assert_eq!(settings.ports, 10_000..=10_999);
        assert_eq!(settings.selector.len(), 2);
    }

    #[test]
    fn an_invalid_value_is_reported_with_its_flag() {
        for (flag, value) in [
            ("--server", "control.test"),
            ("--tag", "eu.west"),
            ("--edge-selector", "app"),
            ("--edge-selector", "app!=edge"),
            ("--ports", "2-1"),
            ("--ports", "0-9"),
            ("--service-template", "[]"),
        ] {
            let error = parse(&format!("{flag} {value}")).unwrap_err().to_string();
            assert!(
                error.contains(flag) && error.contains("expected"),
                "{error}"
            );
        }
    }
}
