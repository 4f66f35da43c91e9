//! Compiles and runs the `policy-data-logging-masking` policy.

use std::sync::Arc;

use http::HeaderName;
use tidegate_expression::Requirements;
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, InlinePolicy, Outcome, Phase, PolicyKind, Protection,
};

use super::{
    config::{BodyRuleConfig, DataLoggingMaskingConfig, MaskedKind},
    mask::{BodyRule, Mask},
    path::Path,
};
use crate::support::pattern::compile;

/// Default replacement for each masked character.
pub(super) const REPLACER: &str = "*";

/// Maximum replacer size in bytes: it is written once for each character.
const REPLACER_BYTES_MAX: usize = 16;

const CREDIT_CARD: &str = r"\b[0-9](?:[ -]?[0-9]){12,18}\b";
const EMAIL: &str = r"[A-Za-z0-9._%+-]+@[A-Za-z0-9-]+(?:\.[A-Za-z0-9-]+)+";
const IP: &str = r"\b[0-9]{1,3}(?:\.[0-9]{1,3}){3}\b|[0-9A-Fa-f]{0,4}(?::[0-9A-Fa-f]{0,4}){2,7}";
const URI: &str = r#"[A-Za-z][A-Za-z0-9+.-]*://[^\s"'<>]+"#;

/// The `policy-data-logging-masking` policy.
#[derive(Debug)]
pub struct DataLoggingMasking;

impl PolicyKind for DataLoggingMasking {
    const NAME: &'static str = "policy-data-logging-masking";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request, Phase::Response],
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = DataLoggingMaskingConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let mut headers = Vec::with_capacity(config.header_rules.len());
        for (index, rule) in config.header_rules.iter().enumerate() {
            let rule_path = format!("headerRules[{index}]");
            let name = HeaderName::from_bytes(rule.path.trim().as_bytes()).map_err(|_error| {
                let found = format!("{:?}", rule.path);
                ConfigError::new(format!("{rule_path}.path"), found, "a header name")
            })?;
            headers.push((name, replacer(rule.replacer.as_deref(), &rule_path)?));
        }
        let bodies = config.body_rules.iter().enumerate();
        let bodies = bodies.map(|(index, rule)| compile_body(rule, &format!("bodyRules[{index}]")));
        let mask = Mask {
            headers: headers.into(),
            bodies: bodies.collect::<Result<_, _>>()?,
        };
        Ok(Compiled::inline(
            DataLoggingMaskingStep(Arc::new(mask)),
            Requirements::NONE,
        ))
    }
}

fn replacer(configured: Option<&str>, rule_path: &str) -> Result<Box<str>, ConfigError> {
    let replacer = configured.unwrap_or(REPLACER);
    if replacer.len() > REPLACER_BYTES_MAX {
        let path = format!("{rule_path}.replacer");
        let expected = format!("at most {REPLACER_BYTES_MAX} bytes");
        return Err(ConfigError::new(path, format!("{replacer:?}"), expected));
    }
    Ok(replacer.into())
}

fn compile_body(rule: &BodyRuleConfig, rule_path: &str) -> Result<BodyRule, ConfigError> {
    let non_blank = |text: &Option<String>| text.clone().filter(|text| !text.trim().is_empty());
    let path = non_blank(&rule.path).map(|text| {
        Path::parse(text.trim()).map_err(|expected| {
            ConfigError::new(format!("{rule_path}.path"), format!("{text:?}"), expected)
        })
    });
    let custom = non_blank(&rule.regex);
    let source = match rule.kind {
        MaskedKind::Custom => custom.as_deref(),
        MaskedKind::CreditCard => Some(CREDIT_CARD),
        MaskedKind::Email => Some(EMAIL),
        MaskedKind::Ip => Some(IP),
        MaskedKind::Uri => Some(URI),
    };
    let regex = source.map(|source| {
        compile(source).map_err(|error| {
            let expected = format!("a regular expression ({error})");
            ConfigError::new(
                format!("{rule_path}.regex"),
                format!("{source:?}"),
                expected,
            )
        })
    });
    Ok(BodyRule {
        path: path.transpose()?,
        regex: regex.transpose()?,
        replacer: replacer(rule.replacer.as_deref(), rule_path)?,
    })
}

#[derive(Debug)]
struct DataLoggingMaskingStep(Arc<Mask>);

impl DataLoggingMaskingStep {
    fn register(&self, exchange: &mut Exchange) -> Outcome {
        let mask = Arc::<Mask>::clone(&self.0);
        exchange.reporting_mut().masks.push(mask);
        Outcome::Continue
    }
}

impl InlinePolicy for DataLoggingMaskingStep {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        self.register(exchange)
    }

    fn on_response(&self, exchange: &mut Exchange) -> Outcome {
        self.register(exchange)
    }
}
