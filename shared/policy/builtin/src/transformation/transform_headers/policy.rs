//! Compiles and runs the `transform-headers` policy.

use http::{HeaderName, StatusCode, header::AUTHORIZATION};
use tidegate_expression::Condition;
use tidegate_model::api::ApiKind;
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, Failure, Headers, InlinePolicy, Outcome, Phase, Placement, PolicyKind, Protection,
    StepReport, are_lookalike_names,
};

use super::config::TransformHeadersConfig;
use crate::support::half::{MessageSide, WITH_MESSAGES};
use crate::support::header::{CompiledHeader, compile_headers, compile_names};

/// Error key used when a value cannot be evaluated or set.
pub const FAILURE_KEY: &str = "TRANSFORM_HEADERS_FAILURE";

/// The `transform-headers` policy.
#[derive(Debug)]
pub struct TransformHeaders<R>(pub R);

/// The policy's work in Kafka APIs. It is a parameter, because the Kafka policies depend on this category.
pub trait OnRecords: Send + Sync + 'static {
    /// Compiles a step.
    ///
    /// # Errors
    /// Fails on the first invalid field.
    fn compile_for_records(
        config: &TransformHeadersConfig,
        phase: Phase,
    ) -> Result<Compiled, ConfigError>;

    /// Judges a step where it runs.
    fn check_for_records(
        config: &TransformHeadersConfig,
        placement: &Placement<'_>,
        report: &mut StepReport,
    );
}

impl<R: OnRecords> PolicyKind for TransformHeaders<R> {
    const NAME: &'static str = "transform-headers";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::All,
        phases: WITH_MESSAGES,
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Placement(check_placement::<R>)];
    type Config = TransformHeadersConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        if ctx.is_kafka {
            return R::compile_for_records(&config, ctx.phase);
        }
        let (set, needs) = compile_headers(&config.add_headers, "addHeaders")?;
        let (add, needs_to_add) = compile_headers(&config.append_headers, "appendHeaders")?;
        let remove = compile_names(&config.remove_headers, "removeHeaders")?;
        let prefixes = remove
            .iter()
            .filter_map(|name| name.as_str().strip_suffix('*'));
        let policy = Transformation {
            remove_prefixes: prefixes.map(Box::from).collect(),
            set,
            add,
            keep: compile_names(&config.whitelist_headers, "whitelistHeaders")?,
            remove,
        };
        Ok(Compiled::inline(policy, needs | needs_to_add))
    }
}

fn check_placement<R: OnRecords>(
    config: &TransformHeadersConfig,
    placement: &Placement<'_>,
    report: &mut StepReport,
) {
    if placement.api == Some(ApiKind::Native) {
        R::check_for_records(config, placement, report);
    }
}

#[derive(Debug)]
struct Transformation {
    set: Box<[CompiledHeader]>,
    add: Box<[CompiledHeader]>,
    keep: Box<[HeaderName]>,
    remove: Box<[HeaderName]>,
    remove_prefixes: Box<[Box<str>]>,
}

impl Transformation {
    fn has_removed_prefix(&self, name: &[u8]) -> bool {
        self.remove_prefixes.iter().any(|prefix| {
            name.get(..prefix.len())
                .is_some_and(|start| are_lookalike_names(start, prefix.as_bytes()))
        })
    }

    /// Applies the lists to the headers of one side.
    ///
    /// Each value sees the headers set before it.
    fn apply(&self, exchange: &mut Exchange, side: MessageSide) -> Result<(), String> {
        let is_request = side == MessageSide::Request;
        for (headers, replaces) in [(&self.set, true), (&self.add, false)] {
            for header in headers {
                match header.value(exchange)? {
                    Some(value) if replaces => {
                        side.headers_mut(exchange).put(header.name(), &value)
                    }
                    Some(value) => {
                        if is_request && header.reads_caller() {
                            exchange.request.remove_received_header(header.name());
                        }
                        header.add(value, side.headers_mut(exchange))?;
                    }
                    None if is_request && (replaces || header.reads_caller()) => {
                        exchange.request.remove_received_header(header.name());
                    }
                    None => {}
                }
            }
        }
        if !self.keep.is_empty() {
            keep_only(side.headers_mut(exchange), &self.keep);
            if is_request {
                exchange.request.restrict_trailers(&self.keep);
            }
        }
        let mut matching = Vec::new();
        if !self.remove_prefixes.is_empty() {
            let names = side.headers_mut(exchange).keys();
            matching.extend(
                names
                    .filter(|name| self.has_removed_prefix(name.as_ref()))
                    .cloned(),
            );
            if is_request {
                // The name of a trailer is not known yet.
                exchange.request.restrict_trailers(&[]);
            }
        }
        for name in self.remove.iter().chain(&matching) {
            match side {
                MessageSide::Request => exchange.request.remove_header(name),
                MessageSide::Response => exchange.response.headers.discard(name),
            }
        }
        Ok(())
    }

    fn apply_to_message(&self, exchange: &mut Exchange) -> Result<(), String> {
        for (headers, replaces) in [(&self.set, true), (&self.add, false)] {
            for header in headers {
                let name = header.spelling();
                match (header.value(exchange)?, &mut exchange.message) {
                    (Some(value), Some(message)) => {
                        if replaces {
                            message.headers.remove(name);
                        } else if header.reads_caller() {
                            message.headers.remove_received(name);
                        }
                        message
                            .headers
                            .append(name.clone(), value.as_bytes().to_vec());
                    }
                    (None, Some(message)) if replaces || header.reads_caller() => {
                        message.headers.remove_received(name)
                    }
                    _ => {}
                }
            }
        }
        if let Some(message) = &mut exchange.message {
            let is_in = |names: &[HeaderName], name: &str| names.iter().any(|known| known == name);
            message.headers.retain(|name| {
                (self.keep.is_empty() || is_in(&self.keep, name))
                    && !is_in(&self.remove, name)
                    && !self.has_removed_prefix(name.as_bytes())
            });
        }
        Ok(())
    }
}

impl InlinePolicy for Transformation {
    fn on_skipped(&self, phase: Phase, condition: &Condition, exchange: &mut Exchange) {
        // An endpoint verifies a credential itself, and may rely on getting the client's.
        let reserved = self.set.iter().chain(&self.add).filter(|header| {
            header.caller_value().is_reserved(condition) && *header.name() != AUTHORIZATION
        });
        for header in reserved {
            if phase == Phase::Request {
                exchange.request.remove_received_header(header.name());
            } else if phase == Phase::MessageRequest
                && let Some(message) = &mut exchange.message
            {
                message.headers.remove_received(header.spelling());
            }
        }
    }

    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        outcome(self.apply(exchange, MessageSide::Request))
    }

    fn on_response(&self, exchange: &mut Exchange) -> Outcome {
        outcome(self.apply(exchange, MessageSide::Response))
    }

    fn on_message(&self, exchange: &mut Exchange) -> Outcome {
        outcome(self.apply_to_message(exchange))
    }
}

fn keep_only(headers: &mut Headers, keep: &[HeaderName]) {
    let dropped: Vec<HeaderName> = headers
        .keys()
        .filter(|name| !keep.contains(name))
        .cloned()
        .collect();
    for name in dropped {
        headers.discard(&name);
    }
}

fn outcome(applied: Result<(), String>) -> Outcome {
    match applied {
        Ok(()) => Outcome::Continue,
        Err(cause) => Outcome::fail(
            Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
                .with_key(FAILURE_KEY)
                .with_message("Unable to apply headers transformation")
                .with_cause(cause),
        ),
    }
}
