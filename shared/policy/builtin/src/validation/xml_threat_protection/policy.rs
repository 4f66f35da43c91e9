//! Compiles and runs the `xml-threat-protection` policy.

use tidegate_expression::Requirements;
use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    CostEstimate, Declaration, Exchange, Outcome, Phase, PolicyKind, Progress, Protection,
    Services,
};

use super::{
    config::XmlThreatProtectionConfig,
    scan::{Limits, Threat},
};
use crate::{
    support::{failures::offload_failure, half::MessageSide},
    validation::threat::{
        is_document, is_untyped, limit, media_types, threat_rejection, unsupported_media_type,
    },
};

/// The `xml-threat-protection` policy.
#[derive(Debug)]
pub struct XmlThreatProtection;

impl PolicyKind for XmlThreatProtection {
    const NAME: &'static str = "xml-threat-protection";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Reads,
        protection: Protection::Validation,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = XmlThreatProtectionConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let limits = Limits {
            elements: limit(config.max_elements),
            depth: limit(config.max_depth),
            length: limit(config.max_length),
            attributes: limit(config.max_attributes_per_element),
            attribute_length: limit(config.max_attribute_value_length),
            children: limit(config.max_children_per_element),
            text_length: limit(config.max_text_value_length),
            entities: limit(config.max_entities),
            entity_depth: limit(config.max_entity_depth),
            allows_external: config.allow_external_entities.unwrap_or(false),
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
            && !types().any(|kind| kind.ends_with("xml"))
    }

    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let is_xml = media_types(&exchange.request.headers).any(|kind| kind.ends_with("xml"));
        if !is_xml && !is_untyped(&exchange.request, b"<") {
            if self.rejects_other_types
                && MessageSide::Request.body(exchange).is_some()
                && !is_document(&exchange.request, "json", b"{[")
            {
                return Progress::Done(unsupported_media_type("XML"));
            }
            return Progress::CONTINUE;
        }
        let body = MessageSide::Request
            .body(exchange)
            .cloned()
            .unwrap_or_default();
        Progress::waiting(async move {
            let checking = services.run_or_offload(
                CostEstimate::for_bytes(body.len()),
                &self.limits,
                move |limits| {
                    let text = std::str::from_utf8(&body).map_err(|_error| Threat::Malformed)?;
                    limits.check(text)
                },
            );
            match checking.await {
                Ok(Ok(())) => Outcome::Continue,
                Ok(Err(threat)) => threat_rejection(threat.key(), threat),
                Err(error) => offload_failure(error),
            }
        })
    }
}
