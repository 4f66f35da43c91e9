//! Calls whose URL, headers and body have expressions.

use std::{borrow::Cow, sync::Arc};

use bytes::Bytes;
use http::{HeaderMap, Method, Uri};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use tidegate_expression::{Requirements, Scope, Template};
use tidegate_policy::{CallOptions, ConfigError, OutboundCall};

use crate::support::{
    escaping,
    header::{CompiledHeader, HeaderConfig, compile_headers},
};

/// A call ready to be made.
#[derive(Debug)]
pub(crate) struct CompiledCall {
    method: Method,
    url: Template,
    headers: Box<[CompiledHeader]>,
    body: Option<Template>,
    escape_values: bool,
    options: Arc<CallOptions>,
}

/// A call as configured.
#[derive(Debug)]
pub(crate) struct CallConfig<'c> {
    pub(crate) method: &'c str,
    pub(crate) url: &'c str,
    pub(crate) headers: &'c [HeaderConfig],
    pub(crate) body: Option<&'c str>,
    pub(crate) escape_values: bool,
    pub(crate) options: CallOptions,
}

impl CompiledCall {
    /// Compiles the fields `method`, `url`, `headers` and `body`. Also returns which bodies they
    /// read.
    pub(crate) fn compile(config: CallConfig<'_>) -> Result<(Self, Requirements), ConfigError> {
        let method = config.method.trim().to_ascii_uppercase();
        let method = Method::from_bytes(method.as_bytes())
            .map_err(|_error| ConfigError::new("method", config.method, "an HTTP method"))?;
        let url = ConfigError::template("url", config.url.trim())?;
        if let Some(literal) = url.as_literal() {
            absolute(literal).map_err(|reason| {
                ConfigError::new("url", format!("{literal:?} ({reason})"), "an absolute URL")
            })?;
        }
        let (headers, mut needs) = compile_headers(config.headers, "headers")?;
        needs |= url.needs();
        let body = config
            .body
            .filter(|body| !body.is_empty())
            .map(|body| ConfigError::template("body", body))
            .transpose()?;
        if let Some(body) = &body {
            needs |= body.needs();
        }
        let call = Self {
            method,
            url,
            headers,
            body,
            escape_values: config.escape_values,
            options: Arc::new(config.options),
        };
        Ok((call, needs))
    }

    /// Evaluates the call in a scope.
    pub(crate) fn evaluate(&self, scope: &dyn Scope) -> Result<OutboundCall, String> {
        let url = self
            .url
            .evaluate_url(scope)
            .map_err(|error| format!("url: {error}"))?
            .unwrap_or_default();
        let uri = absolute(&encoded_url(url.trim()))?;
        let mut headers = HeaderMap::new();
        for header in &self.headers {
            if let Some(value) = header.value(scope)? {
                header.put(value, &mut headers)?;
            }
        }
        let body = match &self.body {
            None => Bytes::new(),
            Some(body) => {
                let text = body
                    .evaluate_document(scope, escaping::for_headers(self.escape_values, &headers))
                    .map_err(|error| format!("body: {error}"))?;
                Bytes::from(text.unwrap_or_default().into_owned())
            }
        };
        let mut request = http::Request::new(body);
        *request.method_mut() = self.method.clone();
        *request.uri_mut() = uri;
        *request.headers_mut() = headers;
        Ok(OutboundCall {
            request,
            options: Arc::clone(&self.options),
        })
    }
}

/// Encodes characters that are invalid in a URL, such as spaces from a decoded path parameter.
pub(crate) fn encoded_url(url: &str) -> Cow<'_, str> {
    const INVALID: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'<').add(b'>');
    utf8_percent_encode(url, INVALID).into()
}

/// Parses a URL that names scheme and host.
pub(crate) fn absolute(url: &str) -> Result<Uri, String> {
    let uri = url
        .parse()
        .or_else(|_| tidegate_policy::escape_query(url).parse());
    let uri: Uri = uri.map_err(|error| format!("url: {error}"))?;
    match (uri.scheme_str(), uri.authority()) {
        (Some("http" | "https"), Some(_)) => Ok(uri),
        _ => Err("url: not an absolute http or https URL".to_owned()),
    }
}

/// Checks the field `trustedCertificates`.
pub(crate) fn trusted_certificates(pem: Option<&str>) -> Result<Option<Arc<str>>, ConfigError> {
    let Some(pem) = pem.filter(|pem| !pem.trim().is_empty()) else {
        return Ok(None);
    };
    let found = match tidegate_keystore::pem_certificates(pem.as_bytes()) {
        Ok(certificates) if !certificates.is_empty() => return Ok(Some(pem.into())),
        Ok(_) => "no certificate".to_owned(),
        Err(error) => error.to_string(),
    };
    Err(ConfigError::new(
        "trustedCertificates",
        found,
        "certificates in PEM",
    ))
}
