//! Compiles and runs the `transform-headers` policy.

use http::{HeaderMap, HeaderName, StatusCode};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, Failure, Headers, InlinePolicy, Outcome, PolicyKind, Protection, are_lookalike_names,
};

use super::config::TransformHeadersConfig;
use crate::support::half::WITH_MESSAGES;
use crate::support::header::{CompiledHeader, compile_headers, compile_names};

/// Error key used when a value cannot be evaluated or set.
pub const FAILURE_KEY: &str = "TRANSFORM_HEADERS_FAILURE";

/// The `transform-headers` policy.
#[derive(Debug)]
pub struct TransformHeaders;

impl PolicyKind for TransformHeaders {
    const NAME: &'static str = "transform-headers";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: WITH_MESSAGES,
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = TransformHeadersConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let (set, needs) = compile_headers(&config.add_headers, "addHeaders")?;
        let (add, needs_to_add) = compile_headers(&config.append_headers, "appendHeaders")?;
        let policy = Transformation {
            set,
            add,
            keep: compile_names(&config.whitelist_headers, "whitelistHeaders")?,
            remove: compile_names(&config.remove_headers, "removeHeaders")?,
        };
        Ok(Compiled::inline(policy, needs | needs_to_add))
    }
}

#[derive(Debug)]
struct Transformation {
    set: Box<[CompiledHeader]>,
    add: Box<[CompiledHeader]>,
    keep: Box<[HeaderName]>,
    remove: Box<[HeaderName]>,
}

impl Transformation {
    /// Applies the lists to the headers that `half` picks.
    ///
    /// Each value sees the headers set before it.
    fn apply(
        &self,
        exchange: &mut Exchange,
        half: fn(&mut Exchange) -> &mut Headers,
    ) -> Result<(), String> {
        for header in &self.set {
            if let Some(value) = header.value(exchange)? {
                half(exchange).put(header.name(), &value);
            }
        }
        for header in &self.add {
            if let Some(value) = header.value(exchange)? {
                header.add(value, half(exchange))?;
            }
        }
        let headers = half(exchange);
        if !self.keep.is_empty() {
            keep_only(headers, &self.keep);
        }
        for name in &self.remove {
            headers.discard(name);
        }
        Ok(())
    }

    fn apply_to_message(&self, exchange: &mut Exchange) -> Result<(), String> {
        for (headers, replaces) in [(&self.set, true), (&self.add, false)] {
            for header in headers {
                let value = header.value(exchange)?;
                if let (Some(value), Some(message)) = (value, &mut exchange.message) {
                    if replaces {
                        message.headers.remove(header.spelling());
                    }
                    message
                        .headers
                        .append(header.spelling().clone(), value.as_bytes().to_vec());
                }
            }
        }
        if let Some(message) = &mut exchange.message {
            let is_in = |names: &[HeaderName], name: &str| names.iter().any(|known| known == name);
            message.headers.retain(|name| {
                (self.keep.is_empty() || is_in(&self.keep, name)) && !is_in(&self.remove, name)
            });
        }
        Ok(())
    }
}

impl InlinePolicy for Transformation {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        let applied = self.apply(exchange, |exchange| &mut exchange.request.headers);
        // An upstream may read the client's `X_Admin` as the `X-Admin` that was removed.
        let request = &mut exchange.request;
        for name in &request.unusual_names {
            let is_alike =
                |removed: &HeaderName| are_lookalike_names(removed.as_ref(), name.as_ref());
            if self.remove.iter().any(is_alike) {
                request.headers.discard(name);
            }
        }
        outcome(applied)
    }

    fn on_response(&self, exchange: &mut Exchange) -> Outcome {
        outcome(self.apply(exchange, |exchange| &mut exchange.response.headers))
    }

    fn on_message(&self, exchange: &mut Exchange) -> Outcome {
        outcome(self.apply_to_message(exchange))
    }
}

fn keep_only(headers: &mut HeaderMap, keep: &[HeaderName]) {
    let dropped: Vec<HeaderName> = headers
        .keys()
        .filter(|name| !keep.contains(name))
        .cloned()
        .collect();
    for name in dropped {
        headers.remove(name);
    }
}

fn outcome(applied: Result<(), String>) -> Outcome {
    match applied {
        Ok(()) => Outcome::Continue,
        Err(cause) => Outcome::fail(
            Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
                .with_key(FAILURE_KEY)
                .with_message("Unable to transform headers")
                .with_cause(cause),
        ),
    }
}
