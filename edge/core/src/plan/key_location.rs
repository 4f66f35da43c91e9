//! Location of the API key in a request.

use std::collections::BTreeMap;

use http::{HeaderName, header::AUTHORIZATION};
use tidegate_expression::Text;
use tidegate_policies::{access::api_key::ApiKeyConfig, bearer_in_header};
use tidegate_policy::{ConfigError, Exchange, ExchangeRequest};

/// Default header of an API key.
const DEFAULT_HEADER: HeaderName = HeaderName::from_static("x-gravitee-api-key");

/// The header in which Anthropic's SDKs send a key.
const SDK_HEADER: HeaderName = HeaderName::from_static("x-api-key");

/// The header in which clients of Azure OpenAI send a key.
const AZURE_HEADER: HeaderName = HeaderName::from_static("api-key");

/// Default query parameter of an API key.
const DEFAULT_PARAMETER: &str = "api-key";

/// Node setting: header of API keys; empty disables it.
const HEADER_SETTING: &str = "policy.api-key.header";

/// Node setting: query parameter of API keys; empty disables it.
const PARAMETER_SETTING: &str = "policy.api-key.param";

/// Where a plan reads its API key, and whether the key is forwarded to the endpoint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApiKeyLocation {
    header: Option<HeaderName>,
    parameter: Option<Text>,
    is_propagated: bool,
}

impl Default for ApiKeyLocation {
    fn default() -> Self {
        Self {
            header: Some(DEFAULT_HEADER),
            parameter: Some(Text::constant(DEFAULT_PARAMETER)),
            is_propagated: false,
        }
    }
}

impl ApiKeyLocation {
    /// Reads the default location from a node's settings.
    ///
    /// # Errors
    /// Returns the header name if it is invalid.
    pub fn from_settings(settings: &BTreeMap<String, String>) -> Result<Self, String> {
        let mut location = Self::default();
        if let Some(name) = settings.get(HEADER_SETTING).map(|name| name.trim()) {
            let header = (!name.is_empty()).then(|| HeaderName::from_bytes(name.as_bytes()));
            location.header = header.transpose().map_err(|_invalid| name.to_owned())?;
        }
        if let Some(name) = settings.get(PARAMETER_SETTING).map(|name| name.trim()) {
            location.parameter = (!name.is_empty()).then(|| Text::from(name));
        }
        Ok(location)
    }

    /// Applies a plan's configuration to these defaults. A custom header replaces both the header
    /// and the query parameter.
    ///
    /// # Errors
    /// The custom header is not a valid header name.
    pub fn for_plan(&self, config: &ApiKeyConfig) -> Result<Self, ConfigError> {
        let mut location = Self {
            is_propagated: config.propagate_api_key,
            ..self.clone()
        };
        if let Some(header) = config.custom_header()? {
            location.header = Some(header);
            location.parameter = None;
        }
        Ok(location)
    }

    /// Returns the query parameter that carries the key, if enabled.
    #[must_use]
    pub fn parameter(&self) -> Option<&str> {
        self.parameter.as_deref()
    }

    /// Returns the header that carries the key, if enabled.
    #[must_use]
    pub fn header(&self) -> Option<&HeaderName> {
        self.header.as_ref()
    }

    /// Returns the key of a request, from the header or else the query parameter.
    ///
    /// An empty value counts as a credential that matches nothing.
    #[must_use]
    pub fn find(&self, request: &ExchangeRequest) -> Option<Text> {
        let header = self.header.as_ref();
        if let Some(value) = header.and_then(|header| request.headers.find(header)) {
            // Clients such as npm can send a key only as a bearer token.
            let bearer = (header == Some(&AUTHORIZATION)).then(|| bearer_in_header(request));
            let whole = || Text::from(std::str::from_utf8(value).unwrap_or(""));
            return Some(bearer.flatten().unwrap_or_else(whole));
        }
        let parameter = self.parameter.as_deref()?;
        let mut values = request.query.values(parameter);
        values
            .next()
            .map(|value| value.cloned().unwrap_or(Text::constant("")))
    }

    /// Returns a key that is sent as the SDKs of language models and of MCP send it, with its header.
    pub(super) fn find_in_sdk_headers(exchange: &Exchange) -> Option<(Text, HeaderName)> {
        let request = &exchange.request;
        let find = |name: HeaderName| Some((Text::from(request.headers.find_text(&name)?), name));
        find(SDK_HEADER)
            .or_else(|| Some((bearer_in_header(request)?, AUTHORIZATION)))
            .or_else(|| exchange.llm().and_then(|_| find(AZURE_HEADER)))
    }

    /// Removes the key from the headers and the query, unless it is propagated.
    pub fn clear(&self, request: &mut ExchangeRequest) {
        if self.is_propagated {
            return;
        }
        if let Some(header) = &self.header {
            request.headers.discard(header);
        }
        if let Some(parameter) = &self.parameter
            && !request.query.parameters().is_empty()
        {
            request.query.remove(parameter);
        }
    }
}
