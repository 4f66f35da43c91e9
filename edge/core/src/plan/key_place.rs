//! Where a client puts its API key.

use std::collections::BTreeMap;

use http::HeaderName;
use tidegate_expression::Text;
use tidegate_policies::access::api_key::ApiKeyConfig;
use tidegate_policy::{ConfigError, RequestFacts};

/// Default header of an API key.
const DEFAULT_HEADER: HeaderName = HeaderName::from_static("x-gravitee-api-key");

/// Default query parameter of an API key.
const DEFAULT_PARAMETER: &str = "api-key";

/// Setting of the node: header of API keys; an empty one is none.
const HEADER_SETTING: &str = "policy.api-key.header";

/// Setting of the node: query parameter of API keys; an empty one is none.
const PARAMETER_SETTING: &str = "policy.api-key.param";

/// The places of one plan, and whether the key goes on to the endpoint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyPlace {
    header: Option<HeaderName>,
    parameter: Option<Text>,
    is_propagated: bool,
}

impl Default for KeyPlace {
    fn default() -> Self {
        Self {
            header: Some(DEFAULT_HEADER),
            parameter: Some(Text::constant(DEFAULT_PARAMETER)),
            is_propagated: false,
        }
    }
}

impl KeyPlace {
    /// The places that the settings of a node name.
    ///
    /// # Errors
    /// Returns the name of the header if none can be called like that.
    pub fn from_settings(settings: &BTreeMap<String, String>) -> Result<Self, String> {
        let mut place = Self::default();
        if let Some(name) = settings.get(HEADER_SETTING).map(|name| name.trim()) {
            let header = (!name.is_empty()).then(|| HeaderName::from_bytes(name.as_bytes()));
            place.header = header.transpose().map_err(|_invalid| name.to_owned())?;
        }
        if let Some(name) = settings.get(PARAMETER_SETTING).map(|name| name.trim()) {
            place.parameter = (!name.is_empty()).then(|| Text::from(name));
        }
        Ok(place)
    }

    /// The places of a plan on a node with these: its own header, if it has one, stands alone.
    ///
    /// # Errors
    /// The custom header is no header name.
    pub fn of_plan(&self, config: &ApiKeyConfig) -> Result<Self, ConfigError> {
        let mut place = Self {
            is_propagated: config.propagate_api_key,
            ..self.clone()
        };
        if let Some(header) = config.custom_header()? {
            place.header = Some(header);
            place.parameter = None;
        }
        Ok(place)
    }

    /// The header a key comes in, if it may.
    #[must_use]
    pub fn header(&self) -> Option<&HeaderName> {
        self.header.as_ref()
    }

    /// The key of a request: the header's, else the query parameter's.
    ///
    /// An empty value is a credential too, one that fits nothing.
    #[must_use]
    pub fn find(&self, request: &RequestFacts) -> Option<Text> {
        let header = self.header.as_ref();
        if let Some(value) = header.and_then(|header| request.headers.find(header)) {
            return Some(Text::from(std::str::from_utf8(value).unwrap_or("")));
        }
        let parameter = self.parameter.as_deref()?;
        let mut values = request.query.values(parameter);
        values
            .next()
            .map(|value| value.cloned().unwrap_or(Text::constant("")))
    }

    /// Takes the key out of headers and query, unless it goes on to the endpoint.
    pub fn clear(&self, request: &mut RequestFacts) {
        if self.is_propagated {
            return;
        }
        if let Some(header) = &self.header {
            request.headers.discard(header);
        }
        if let Some(parameter) = &self.parameter {
            request.query.remove(parameter);
        }
    }
}
