//! The compiled step: runs one cache operation.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use http::StatusCode;
use tidegate_expression::{Template, Text, Value};
use tidegate_policy::{Cache, Exchange, Failure, Outcome, Progress, ResourceError, Services};

use super::{
    config::Operation,
    policy::{NO_CACHE, NO_CACHE_RESOURCE},
};
use crate::support::half::{EitherHalf, MessageSide};

const OPERATION_ATTRIBUTE: &str = "gravitee.attributes.policy.cache.operation";
const TIME_TO_LIVE_ATTRIBUTE: &str = "gravitee.attributes.policy.cache.ttl";
const VALUE_ATTRIBUTE: &str = "gravitee.policy.data-cache.value";
pub(super) const MISS_ATTRIBUTE: &str = "gravitee.policy.data-cache.cache-miss";

/// Maximum key size in bytes.
const KEY_BYTES_MAX: usize = 4096;

#[derive(Debug)]
pub(super) struct DataCacheStep {
    pub(super) resource: Template,
    pub(super) key: Template,
    pub(super) value: Option<Template>,
    pub(super) operation: Operation,
    pub(super) seconds: u64,
    pub(super) miss: Text,
}

/// The operation to perform, with its expressions evaluated.
enum CacheAction {
    Get {
        attribute: Text,
    },
    Set {
        value: Bytes,
        time_to_live: Duration,
    },
    Evict {
        attribute: Text,
    },
    Nothing,
}

impl EitherHalf for DataCacheStep {
    fn run<'a>(
        &'a self,
        _half: MessageSide,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let (key, work) = match self.action(exchange) {
            Ok(work) => work,
            Err(cause) => {
                return Progress::fail(
                    Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
                        .with_message(Text::constant("Internal Server Error"))
                        .with_cause(cause),
                );
            }
        };
        let cache = match self.cache(exchange) {
            Ok(cache) => cache,
            Err(cause) => {
                let message = Text::constant("The cache resource is not found");
                return Progress::fail(failure(NO_CACHE_RESOURCE, message, cause));
            }
        };
        Progress::waiting(async move {
            let result = match work {
                CacheAction::Nothing => Ok(()),
                CacheAction::Set {
                    value,
                    time_to_live,
                } => cache.put(&key, value, Some(time_to_live), services).await,
                CacheAction::Get { attribute } => match cache.get(&key, services).await {
                    Ok(found) => {
                        self.store_result(exchange, &attribute, found);
                        Ok(())
                    }
                    Err(error) => Err(error),
                },
                CacheAction::Evict { attribute } => match cache.get(&key, services).await {
                    Ok(found) => {
                        self.store_result(exchange, &attribute, found);
                        cache.evict(&key, services).await
                    }
                    Err(error) => Err(error),
                },
            };
            match result {
                Ok(()) => Outcome::Continue,
                Err(ResourceError::Overloaded(shed)) => Outcome::Fail(shed.into()),
                Err(error) => {
                    let message = Text::constant("The cache is not available");
                    Outcome::fail(failure(NO_CACHE, message, error))
                }
            }
        })
    }
}

impl DataCacheStep {
    fn cache(&self, exchange: &Exchange) -> Result<Arc<dyn Cache>, String> {
        let name = evaluated(&self.resource, exchange, "resource")?;
        let cache = exchange.api.resources.cache(name.trim());
        cache.map(Arc::clone).map_err(|error| error.to_string())
    }

    fn action(&self, exchange: &Exchange) -> Result<(String, CacheAction), String> {
        let key = evaluated(&self.key, exchange, "cacheKey")?;
        if key.len() > KEY_BYTES_MAX {
            return Err(format!("cacheKey: longer than {KEY_BYTES_MAX} bytes"));
        }
        let work = match self.operation(exchange)? {
            Operation::Get => CacheAction::Get {
                attribute: self.attribute(exchange)?,
            },
            Operation::Evict => CacheAction::Evict {
                attribute: self.attribute(exchange)?,
            },
            Operation::Set => match self.value(exchange)? {
                None => CacheAction::Nothing,
                Some(value) => CacheAction::Set {
                    value: Bytes::copy_from_slice(value.as_bytes()),
                    time_to_live: self.time_to_live(exchange),
                },
            },
        };
        Ok((key, work))
    }

    fn operation(&self, exchange: &Exchange) -> Result<Operation, String> {
        let Some(name) = exchange.attribute(OPERATION_ATTRIBUTE).to_text() else {
            return Ok(self.operation);
        };
        match name.trim() {
            name if name.eq_ignore_ascii_case("GET") => Ok(Operation::Get),
            name if name.eq_ignore_ascii_case("SET") => Ok(Operation::Set),
            name if name.eq_ignore_ascii_case("EVICT") => Ok(Operation::Evict),
            _ => Err(format!("{OPERATION_ATTRIBUTE} is not GET, SET or EVICT")),
        }
    }

    fn time_to_live(&self, exchange: &Exchange) -> Duration {
        let seconds = exchange.attribute(TIME_TO_LIVE_ATTRIBUTE).to_i64();
        let seconds = seconds.and_then(|seconds| u64::try_from(seconds).ok());
        Duration::from_secs(seconds.unwrap_or(self.seconds))
    }

    /// Returns the value to store, if any.
    fn value(&self, exchange: &Exchange) -> Result<Option<Text>, String> {
        match &self.value {
            None => Ok(exchange.attribute(VALUE_ATTRIBUTE).to_text()),
            Some(template) => template
                .evaluate(exchange)
                .map(|value| value.to_text())
                .map_err(|error| format!("value: {error}")),
        }
    }

    /// The attribute that gets the value.
    fn attribute(&self, exchange: &Exchange) -> Result<Text, String> {
        match &self.value {
            None => Ok(Text::constant(VALUE_ATTRIBUTE)),
            Some(template) => evaluated(template, exchange, "value").map(Text::from),
        }
    }

    fn store_result(&self, exchange: &mut Exchange, attribute: &Text, found: Option<Bytes>) {
        let is_missing = found.is_none();
        let value = found.map(|value| String::from_utf8_lossy(&value).into_owned());
        exchange.attributes.set(attribute, value.into());
        exchange.attributes.set(&self.miss, Value::Bool(is_missing));
    }
}

/// Evaluates to text that is not empty.
fn evaluated(template: &Template, exchange: &Exchange, name: &str) -> Result<String, String> {
    let text = template
        .evaluate_text(exchange)
        .map_err(|error| format!("{name}: {error}"))?;
    match text {
        Some(text) if !text.is_empty() => Ok(text.into_owned()),
        _ => Err(format!("{name}: evaluates to nothing")),
    }
}

fn failure(key: &'static str, message: Text, cause: impl std::fmt::Display) -> Failure {
    Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
        .with_key(key)
        .with_message(message)
        .with_cause(cause)
}
