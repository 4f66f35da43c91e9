//! Compiles and runs the `json-threat-protection` policy.

use tidegate_expression::Requirements;
use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    CostEstimate, Declaration, Exchange, Outcome, Phase, PolicyKind, Progress, Protection,
    Services,
};

use super::{config::JsonThreatProtectionConfig, scan::Limits};
use crate::{
    support::{failures::offload_failure, half::MessageSide},
    validation::threat::{
        is_document, is_untyped, limit, media_types, threat_rejection, unsupported_media_type,
    },
};

/// The `json-threat-protection` policy.
#[derive(Debug)]
pub struct JsonThreatProtection;

impl PolicyKind for JsonThreatProtection {
    const NAME: &'static str = "json-threat-protection";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Reads,
        protection: Protection::Validation,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = JsonThreatProtectionConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let limits = Limits {
            entries: limit(config.max_entries),
            array_size: limit(config.max_array_size),
            depth: limit(config.max_depth),
            name_length: limit(config.max_name_length),
            value_length: limit(config.max_value_length),
            unique_names: config.prevent_duplicate_key.unwrap_or(true),
        };
        let needs = Requirements {
            request_content: true,
            ..Requirements::NONE
        };
        let step = ThreatStep {
            limits,
            rejects_other_types: config.reject_other_types == Some(true),
        };
        Ok(Compiled::asynchronous(step, needs))
    }
}

#[derive(Debug)]
struct ThreatStep {
    limits: Limits,
    rejects_other_types: bool,
}

impl AsyncPolicy for ThreatStep {
    fn ignores(&self, exchange: &Exchange) -> bool {
        let types = || media_types(&exchange.request.headers);
        !self.rejects_other_types
            && types().any(|kind| !kind.is_empty())
            && !types().any(|kind| kind.ends_with("json"))
    }

    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let is_json = media_types(&exchange.request.headers)
            .any(|kind| kind == "application/json" || kind.ends_with("+json"))
            || is_untyped(&exchange.request, b"{[");
        let body = MessageSide::Request.body(exchange);
        if self.rejects_other_types
            && !is_json
            && body.is_some()
            && !is_document(&exchange.request, "xml", b"<")
        {
            return Progress::Done(unsupported_media_type("JSON"));
        }
        let body = body.filter(|_| is_json);
        let Some(body) = body.cloned() else {
            return Progress::CONTINUE;
        };
        Progress::waiting(async move {
            let effort = CostEstimate::for_bytes(body.len());
            let checking =
                services.run_or_offload(effort, &self.limits, move |limits| limits.check(&body));
            match checking.await {
                Ok(Ok(())) => Outcome::Continue,
                Ok(Err(threat)) => threat_rejection(threat.key(), threat),
                Err(error) => offload_failure(error),
            }
        })
    }
}
