//! Compiles and runs the `metrics-reporter` policy.

use std::{rc::Rc, sync::Arc};

use bytes::Bytes;
use tidegate_expression::Escaping;
use tidegate_freemarker::Template;
use tidegate_policy::{
    ApiTypes, BodyUse, CallOptions, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Declaration, Exchange, InlinePolicy, OutboundCall, Outcome, Phase, PolicyKind, Protection,
    Reporter, Services,
};

use super::{config::MetricsReporterConfig, scope::Snapshot};
use crate::support::{
    escaping,
    freemarker::{body_blockers, body_error},
    outbound::{CallConfig, CompiledCall},
};

/// The `metrics-reporter` policy.
#[derive(Debug)]
pub struct MetricsReporter;

impl PolicyKind for MetricsReporter {
    const NAME: &'static str = "metrics-reporter";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Response],
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Deployment(blockers)];
    type Config = MetricsReporterConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        if config.url.trim().is_empty() {
            return Err(ConfigError::new("url", "nothing", "an absolute URL"));
        }
        let (call, needs) = CompiledCall::compile(CallConfig {
            method: config.method.name(),
            url: &config.url,
            headers: &config.headers,
            body: None,
            escape_values: false,
            options: CallOptions {
                use_system_proxy: config.use_system_proxy == Some(true),
                ..CallOptions::default()
            },
        })?;
        let body = Template::compile(&config.body).map_err(body_error)?;
        // Reports never include bodies, whatever the template references.
        let step = MetricsReporterStep {
            call,
            body: Arc::new(body),
            escape_values: config.escape_values,
        };
        Ok(Compiled::inline(step, needs))
    }
}

fn blockers(config: &MetricsReporterConfig) -> Vec<ConfigError> {
    body_blockers(&config.body, config.escape_values)
}

#[derive(Debug)]
struct MetricsReporterStep {
    call: CompiledCall,
    body: Arc<Template>,
    escape_values: bool,
}

impl InlinePolicy for MetricsReporterStep {
    /// A failure to build the report is only logged and does not affect the client's response.
    fn on_response(&self, exchange: &mut Exchange) -> Outcome {
        match self.call.evaluate(exchange) {
            Ok(call) => {
                let report = Report {
                    snapshot: Snapshot::new(exchange),
                    escaping: escaping::for_headers(self.escape_values, call.request.headers()),
                    call,
                    body: Arc::clone(&self.body),
                };
                exchange.reporting_mut().reporters.push(Arc::new(report));
            }
            Err(cause) => tracing::debug!(cause, "exchange not reported"),
        }
        Outcome::Continue
    }
}

/// A report that is sent when its exchange finishes.
#[derive(Debug)]
struct Report {
    snapshot: Snapshot,
    call: OutboundCall,
    body: Arc<Template>,
    escaping: Escaping,
}

impl Reporter for Report {
    fn report(&self, record: &serde_json::Value, services: &Services) {
        let scope = self
            .snapshot
            .complete(record, Arc::clone(&services.time_and_random));
        let body = match self.body.render_document(&scope, self.escaping) {
            Ok(body) => body,
            Err(error) => {
                tracing::debug!(%error, "exchange not reported");
                return;
            }
        };
        let mut call = self.call.clone();
        *call.request.body_mut() = Bytes::from(body);
        let http = Rc::clone(&services.http);
        let task = async move {
            if let Err(error) = http.send(call).await {
                tracing::debug!(%error, "exchange not reported");
            }
        };
        if let Err(error) = services.spawn(task) {
            tracing::debug!(%error, "exchange not reported");
        }
    }
}
