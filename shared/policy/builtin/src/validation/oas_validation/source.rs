//! Loads the OpenAPI description from its configured source.

use std::sync::Arc;

use bytes::Bytes;
use http::{Request, StatusCode, Uri};
use parking_lot::Mutex;
use tidegate_policy::{
    CallOptions, ConfigError, Exchange, Failure, OutboundCall, ResourceError, Services,
};

use super::config::OasValidationConfig;
use super::loaded::{LastLoaded, Loaded};
use super::policy::{NO_RESOURCE, NOT_LOADED, NOT_PROVIDED};
use super::spec::Spec;
use crate::support::outbound::absolute;

/// Where the description comes from.
#[derive(Debug)]
pub(super) enum Source {
    Inline(Arc<Spec>),
    /// Fetched from elsewhere, kept with the bytes it was compiled from.
    Fetched {
        origin: Origin,
        last: Arc<Mutex<Option<LastLoaded>>>,
    },
}

#[derive(Debug)]
pub(super) enum Origin {
    Url(Uri),
    Resource(String),
}

impl Source {
    pub(super) fn compile(config: &OasValidationConfig) -> Result<Self, ConfigError> {
        let fields = [
            ("sourceJson", &config.source_json),
            ("sourceYaml", &config.source_yaml),
            ("sourceUrl", &config.source_url),
            ("resourceName", &config.resource_name),
        ];
        let given = fields
            .into_iter()
            .filter_map(|(name, text)| Some((name, text.as_deref()?)))
            .find(|(_, text)| !text.trim().is_empty());
        let fetched = |origin| {
            Ok(Self::Fetched {
                origin,
                last: Arc::default(),
            })
        };
        match given {
            Some(("sourceUrl", url)) => match absolute(url.trim()) {
                Ok(url) => fetched(Origin::Url(url)),
                Err(reason) => Err(ConfigError::new("sourceUrl", reason, "an absolute URL")),
            },
            Some(("resourceName", name)) => fetched(Origin::Resource(name.trim().to_owned())),
            Some((name, text)) => match Spec::compile(text.as_bytes()) {
                Ok(spec) => Ok(Self::Inline(Arc::new(spec))),
                Err(reason) => Err(ConfigError::new(name, reason, "an OpenAPI description")),
            },
            None => {
                let expected = "one of sourceJson, sourceYaml, sourceUrl and resourceName";
                Err(ConfigError::new("", "no description", expected))
            }
        }
    }
}

impl Origin {
    /// Fetches the description and compiles it, unless it is the one that was compiled last. That of a URL is
    /// fetched once.
    pub(super) async fn spec(
        &self,
        last: &Arc<Mutex<Option<LastLoaded>>>,
        exchange: &Exchange,
        services: &Services,
    ) -> Result<Arc<Spec>, Box<Failure>> {
        let bytes = match self {
            Self::Resource(name) => {
                let provider = exchange.api.resources.content(name);
                let provider = provider.map_err(|error| failure(NO_RESOURCE, error.to_string()))?;
                let bytes = provider.fetch("", services).await;
                bytes.map_err(not_provided)?
            }
            Self::Url(url) => {
                if let Some(Ok(spec)) = last.lock().as_ref().map(|last| &last.loaded.spec) {
                    return Ok(Arc::clone(spec));
                }
                let mut request = Request::new(Bytes::new());
                request.uri_mut().clone_from(url);
                let call = OutboundCall {
                    request,
                    options: Arc::new(CallOptions {
                        redirects_max: 3,
                        ..CallOptions::default()
                    }),
                };
                let response = services.http.send(call).await;
                let response = response.map_err(|error| not_provided(error.into()))?;
                if !response.status().is_success() {
                    return Err(
                        failure(NOT_PROVIDED, format!("status {}", response.status())).into(),
                    );
                }
                response.into_body()
            }
        };
        let usable = |loaded: &Loaded| {
            loaded
                .spec
                .clone()
                .map_err(|reason| Box::new(failure(NOT_LOADED, reason)))
        };
        if let Some(last) = last.lock().as_ref().filter(|last| last.matches(&bytes)) {
            return usable(&last.loaded);
        }
        // The other thread stores the result, so that it is kept if this request is cancelled meanwhile.
        let last = Arc::clone(last);
        let compiling = services.compute(move || {
            let loaded = Loaded::of(bytes.clone());
            let spec = usable(&loaded);
            *last.lock() = Some(LastLoaded {
                source: bytes,
                loaded,
            });
            spec
        });
        compiling.await?
    }
}

fn failure(key: &'static str, cause: String) -> Failure {
    let failure = Failure::new(StatusCode::INTERNAL_SERVER_ERROR).with_key(key);
    failure
        .with_message("Internal Server Error")
        .with_cause(cause)
}

fn not_provided(error: ResourceError) -> Failure {
    match error {
        ResourceError::Overloaded(shed) => shed.into(),
        other => failure(NOT_PROVIDED, other.to_string()),
    }
}
