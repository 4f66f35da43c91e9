//! Compiles the `http-signature` policy.

use http::HeaderName;
use tidegate_expression::Template;
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration, Phase,
    PolicyKind, Protection,
};

use super::config::HttpSignatureConfig;
use super::signing;
use super::signing::Field;
use super::verify::{CLOCK_SKEW_S, SignatureCheck};

/// Error key for an invalid signature.
pub const INVALID_SIGNATURE: &str = "HTTP_SIGNATURE_INVALID_SIGNATURE";

/// The header of the scheme `SIGNATURE`.
pub(crate) const SIGNATURE: HeaderName = HeaderName::from_static("signature");

/// The `http-signature` policy.
#[derive(Debug)]
pub struct HttpSignature;

impl PolicyKind for HttpSignature {
    const NAME: &'static str = "http-signature";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::Access,
        caller: CallerUse::Establishes,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = HttpSignatureConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let secret = compile_secret(&config.secret)?;
        let needs = secret.needs();
        let policy = SignatureCheck {
            scheme: config.scheme,
            secret,
            algorithms: config.algorithms.into(),
            required_fields: compile_fields(&config.enforce_headers, "enforceHeaders")?,
            skew_ms: i64::from(config.clock_skew.unwrap_or(CLOCK_SKEW_S)) * 1000,
            age_ms_max: config
                .max_age
                .filter(|seconds| *seconds > 0)
                .map(|seconds| u64::from(seconds) * 1000),
            url_decode: config.decode_signature == Some(true),
            is_strict: config.strict_mode != Some(false),
        };
        Ok(Compiled::asynchronous(policy, needs))
    }
}

/// Compiles the `secret` field. Errors never include its value.
pub(crate) fn compile_secret(secret: &str) -> Result<Template, ConfigError> {
    if secret.is_empty() {
        return Err(ConfigError::new("secret", "nothing", "a secret"));
    }
    Template::compile(secret)
        .map_err(|error| ConfigError::new("secret", "an invalid expression", error.expected))
}

/// Compiles a list of names of headers and of `(request-target)`, `(created)` and `(expires)`.
pub(crate) fn compile_fields(names: &[String], path: &str) -> Result<Box<[Field]>, ConfigError> {
    if names.len() > signing::FIELDS_MAX {
        let expected = format!("at most {} names", signing::FIELDS_MAX);
        return Err(ConfigError::new(path, names.len().to_string(), expected));
    }
    let names = names.iter().enumerate();
    names
        .filter(|(_, name)| !name.trim().is_empty())
        .map(|(index, name)| {
            Field::parse(name.trim()).ok_or_else(|| {
                let found = format!("{name:?}");
                ConfigError::new(format!("{path}[{index}]"), found, "a header name")
            })
        })
        .collect()
}
