//! The configuration of the entrypoints `mcp-proxy` and `mcp`.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{
    definition::Api,
    endpoint::MCP_PROXY,
    fields::{mcp_proxy, mcp_tool, mcp_tools, tool_definition, tool_mapping, tool_request},
};
use crate::{
    limits,
    read::{JsonCursor, ViolationCollector},
    violation::Violation,
};

/// The ID of the entrypoint that offers the operations of a proxy API as tools.
pub const MCP: &str = "mcp";

const TOOLS_MAX: usize = 1000;
const ARGUMENTS_MAX: usize = 256;
const METHODS: [&str; 7] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"];
/// The headers that the edge or the endpoint trusts, or that frame a message.
const RESERVED_HEADERS: &[&str] = &[
    "authorization",
    "cookie",
    "host",
    "connection",
    "keep-alive",
    "expect",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
    "forwarded",
    "x-real-ip",
];
const RESERVED_PREFIXES: &[&str] = &["content-", "proxy-", "x-forwarded-"];

/// How an API serves MCP clients.
#[derive(Clone, Debug)]
pub struct McpConfiguration {
    /// The URL that tokens must be issued for.
    pub resource: Option<String>,
    /// The audiences that are accepted instead of that URL.
    pub audiences: Vec<String>,
    /// The issuers of those tokens.
    pub authorization_servers: Vec<String>,
    /// Whether the entrypoint lists them. Otherwise they are those of the API's resources.
    lists_servers: bool,
    /// The scopes that clients should ask for.
    pub scopes: Vec<String>,
    /// For `mcp-proxy`: whether task IDs are signed.
    pub signs_ids: bool,
    /// For `mcp`: its path below the listener's, without a slash at the end.
    pub path: String,
    /// For `mcp`: its tools.
    pub tools: Vec<McpTool>,
}

/// A tool that is a request to its API.
#[derive(Clone, Debug)]
pub struct McpTool {
    /// Its name.
    pub name: String,
    /// Its entry in `tools/list`.
    pub definition: Value,
    /// The method of the request, in upper case.
    pub method: String,
    /// Its path below the listener's.
    pub path: Vec<PathPart>,
    /// The arguments that become query parameters.
    pub query: Vec<String>,
    /// The arguments that become headers.
    pub headers: Vec<String>,
    /// The media type of its body.
    pub content_type: String,
}

/// A part of a tool's path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PathPart {
    /// Text that is valid in a URL.
    Literal(String),
    /// The name of an argument.
    Argument(String),
}

impl Api {
    /// Parses the configuration of its MCP entrypoint; `None` if it has none.
    #[must_use]
    pub fn mcp(&self) -> Option<Result<McpConfiguration, Vec<Violation>>> {
        let (path, entrypoint) =
            self.listeners
                .iter()
                .enumerate()
                .find_map(|(listener, all)| {
                    let mut entrypoints = all.entrypoints().iter().enumerate();
                    let (index, found) = entrypoints
                        .find(|(_, one)| matches!(one.kind.as_str(), MCP | MCP_PROXY))?;
                    Some((
                        format!("listeners[{listener}].entrypoints[{index}].configuration"),
                        found,
                    ))
                })?;
        let collector = ViolationCollector::default();
        let mut configuration = McpConfiguration::read(&JsonCursor::new(
            &entrypoint.configuration,
            path,
            &collector,
        ));
        if configuration.authorization_servers.is_empty() {
            configuration.lists_servers = false;
            let resources = self.resources.iter().filter(|resource| resource.enabled);
            let urls = resources
                .filter_map(|resource| resource.configuration["authorizationServerUrl"].as_str());
            let plans = self.plans.iter().filter(|plan| plan.status.is_served());
            let issuers =
                plans.filter_map(|plan| plan.security.as_ref()?.configuration["issuer"].as_str());
            let servers = &mut configuration.authorization_servers;
            for url in urls.chain(issuers).filter(|url| is_url_or_template(url)) {
                if !servers.iter().any(|known| known == url) {
                    servers.push(url.to_owned());
                }
            }
        }
        Some(collector.finish(configuration))
    }
}

impl McpConfiguration {
    /// Replaces the URLs and audiences that have expressions by what `evaluate` returns for them.
    ///
    /// # Errors
    /// Returns the name of a field whose result is invalid.
    pub fn resolve(
        &mut self,
        evaluate: impl Fn(&str) -> Option<String>,
    ) -> Result<(), &'static str> {
        let url = |source: &String| evaluate(source).filter(|url| is_url(url));
        if let Some(source) = &self.resource {
            self.resource = Some(url(source).ok_or("resource")?);
        }
        for audience in &mut self.audiences {
            *audience = evaluate(audience)
                .filter(|text| is_audience(text))
                .ok_or("audiences")?;
        }
        let servers: Vec<_> = self.authorization_servers.iter().filter_map(url).collect();
        if self.lists_servers && servers.len() < self.authorization_servers.len() {
            return Err("authorizationServers");
        }
        self.authorization_servers = servers;
        Ok(())
    }

    fn read(at: &JsonCursor<'_>) -> Self {
        const URL: &str = "an http or https URL without credentials, a query or a fragment";
        let checked_list = |name: &str, is_valid: fn(&str) -> bool, expected| {
            at.list(name, ARGUMENTS_MAX)
                .iter()
                .filter_map(|item| checked(item, is_valid, expected))
                .collect()
        };
        let path = at.field(&mcp_tools::mcpPath).and_then(|at| {
            checked(
                &at,
                |path| path.starts_with('/') && is_path(path),
                "a path that starts with /",
            )
        });
        let mut names = BTreeSet::new();
        Self {
            resource: at
                .field(&mcp_tools::resource)
                .and_then(|at| checked(&at, is_url_or_template, URL)),
            audiences: checked_list(
                &mcp_tools::audiences,
                is_audience,
                "an audience that is neither empty nor a secret",
            ),
            signs_ids: at.is_set(mcp_proxy::signIds),
            authorization_servers: checked_list(
                &mcp_tools::authorizationServers,
                is_url_or_template,
                URL,
            ),
            lists_servers: true,
            scopes: checked_list(
                &mcp_tools::scopes,
                is_path,
                "a scope without spaces or quotes",
            ),
            path: path
                .as_deref()
                .unwrap_or(mcp_tools::mcpPath.default_text())
                .trim_end_matches('/')
                .to_owned(),
            tools: at
                .list(&mcp_tools::tools, TOOLS_MAX)
                .iter()
                .filter_map(|tool| McpTool::read(tool, &mut names))
                .collect(),
        }
    }
}

impl McpTool {
    /// The argument that becomes the body of the request.
    pub const BODY: &str = "bodySchema";

    /// Returns whether an argument may become the header `name`.
    #[must_use]
    pub fn may_set_header(name: &str) -> bool {
        // Some servers read `_` as `-`.
        let plain = name.to_ascii_lowercase().replace(['_', '.'], "-");
        is_name(name)
            && !RESERVED_HEADERS.contains(&plain.as_str())
            && !RESERVED_PREFIXES
                .iter()
                .any(|prefix| plain.starts_with(prefix))
    }

    fn read(at: &JsonCursor<'_>, names: &mut BTreeSet<String>) -> Option<Self> {
        at.fields()?;
        let (listed, http) = (
            at.part(&mcp_tool::toolDefinition),
            at.part(&mcp_tool::gatewayMapping).part(&tool_mapping::http),
        );
        let (name, path) = (
            listed.required_text(&tool_definition::name, limits::NAME),
            http.required_text(&tool_request::path, limits::URL),
        );
        if !is_name(&name) || !names.insert(name.clone()) {
            listed
                .field(&tool_definition::name)?
                .fail("a unique name of at most 128 letters, digits, `_`, `-` and `.`");
        }
        let method = http
            .text_or_default(tool_request::method, limits::NAME)
            .to_ascii_uppercase();
        if !METHODS.contains(&method.as_str()) {
            http.field(&tool_request::method)?.fail(METHODS.join(", "));
        }
        let Some(path) = parse_path(&path) else {
            http.field(&tool_request::path)?.fail(
                "a path that starts with /, has no query, and has arguments as :name or {name}",
            );
            return None;
        };
        let mut schema = listed
            .object(&tool_definition::inputSchema)
            .as_object()
            .cloned()
            .unwrap_or_default();
        schema.entry("type").or_insert_with(|| json!("object"));
        let mut definition = listed.fields()?.clone();
        definition.retain(|_, value| !value.is_null());
        definition.extend([
            ("name".to_owned(), json!(name)),
            ("inputSchema".to_owned(), schema.into()),
        ]);
        let headers = http.list(&tool_request::headers, ARGUMENTS_MAX);
        Some(Self {
            name,
            definition: definition.into(),
            method,
            path,
            query: http.texts(&tool_request::queryParams, ARGUMENTS_MAX, limits::NAME),
            headers: headers
                .iter()
                .filter_map(|at| {
                    checked(
                        at,
                        Self::may_set_header,
                        "a header that carries neither credentials, addresses nor framing",
                    )
                })
                .collect(),
            content_type: http.text_or_default(tool_request::contentType, limits::NAME),
        })
    }
}

fn parse_path(path: &str) -> Option<Vec<PathPart>> {
    let literal = |text: &str| is_path(text).then(|| PathPart::Literal(text.to_owned()));
    let mut parts = Vec::new();
    for mut segment in path.strip_prefix('/')?.split('/') {
        parts.push(literal("/").filter(|_| !matches!(segment, "." | ".."))?);
        if let Some(name) = segment.strip_prefix(':') {
            parts.push(PathPart::Argument(name.to_owned()));
            continue;
        }
        while let Some((before, rest)) = segment.split_once('{') {
            let (name, after) = rest.split_once('}')?;
            parts.extend([literal(before)?, PathPart::Argument(name.to_owned())]);
            segment = after;
        }
        parts.push(literal(segment)?);
    }
    Some(parts)
}

/// Reads a text, and reports it unless it is valid.
fn checked(at: &JsonCursor<'_>, is_valid: fn(&str) -> bool, expected: &str) -> Option<String> {
    let text = at.as_text(limits::URL)?;
    if !is_valid(&text) {
        at.fail(expected);
    }
    Some(text)
}

fn is_name(text: &str) -> bool {
    (1..=128).contains(&text.len())
        && text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c))
}

fn is_path(text: &str) -> bool {
    text.chars()
        .all(|c| c.is_ascii_graphic() && !"\"#<>?\\^`{}".contains(c))
}

fn is_audience(text: &str) -> bool {
    !text.trim().is_empty() && !text.contains("#secrets")
}

/// Clients see these URLs, so they cannot come from secrets.
fn is_url_or_template(text: &str) -> bool {
    is_url(text) || (text.contains("{#") && !text.contains("#secrets"))
}

fn is_url(text: &str) -> bool {
    let rest = text
        .strip_prefix("https://")
        .or_else(|| text.strip_prefix("http://"));
    rest.is_some_and(|rest| !rest.is_empty() && is_path(rest) && !rest.contains('@'))
}
