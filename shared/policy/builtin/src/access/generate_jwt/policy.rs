//! The `policy-generate-jwt` policy: assembles and signs a token.

use base64::{
    Engine as _,
    engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD},
};
use http::StatusCode;
use serde_json::{Map, Value as Json, json};
use tidegate_expression::{Text, TimeAndRandom, Value};
use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Declaration, Exchange, Failure, Outcome, Phase, PolicyKind, Progress, Protection, Services,
};

use super::{
    claims::Claims,
    config::{CertificateChain, GenerateJwtConfig},
    key::SigningKey,
    signer::Signer,
};
use crate::support::environment::PerEnvironment;

/// Attribute that gets the token.
pub const GENERATED: Text = Text::constant("jwt.generated");

/// Maximum token size in bytes; it must fit in a header.
const TOKEN_BYTES_MAX: usize = 32 * 1024;

/// The `policy-generate-jwt` policy.
#[derive(Debug)]
pub struct GenerateJwt;

impl PolicyKind for GenerateJwt {
    const NAME: &'static str = "policy-generate-jwt";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = GenerateJwtConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let file = SigningKey::read_file(&config, ctx.files)?;
        let key = PerEnvironment::compile(config.clone(), move |config| {
            let key = SigningKey::load(&config, file.as_deref())?;
            let wants_chain = config.x509_certificate_chain == CertificateChain::X5c;
            Ok(key.map(|key| TokenKey {
                header: header(&config, if wants_chain { &key.chain } else { &[] }),
                signer: key.signer,
            }))
        })?;
        let mut needs = key.needs();
        let claims = Claims::compile(&config, &mut needs)?;
        let policy = JwtGenerator { key, claims };
        Ok(Compiled::asynchronous(policy, needs))
    }
}

/// Returns the encoded JOSE header shared by all tokens.
fn header(config: &GenerateJwtConfig, chain: &[Vec<u8>]) -> String {
    let mut header = Map::new();
    if let Some(kid) = config.kid.as_deref().filter(|kid| !kid.is_empty()) {
        header.insert("kid".to_owned(), json!(kid));
    }
    header.insert("alg".to_owned(), json!(config.signature.name()));
    if !chain.is_empty() {
        let chain: Json = chain.iter().map(|der| STANDARD.encode(der)).collect();
        header.insert("x5c".to_owned(), chain);
    }
    URL_SAFE_NO_PAD.encode(Json::Object(header).to_string())
}

struct TokenKey {
    header: String,
    signer: Signer,
}

#[derive(Debug)]
struct JwtGenerator {
    /// `None` if the configuration was compiled only for validation.
    key: PerEnvironment<Option<TokenKey>>,
    claims: Claims,
}

impl JwtGenerator {
    fn token(
        &self,
        exchange: &Exchange,
        time_and_random: &dyn TimeAndRandom,
    ) -> Result<String, String> {
        let key = self.key.get(exchange)?;
        let TokenKey { header, signer } = Option::as_ref(&key).ok_or("the key was not read")?;
        let claims = self.claims.evaluate(exchange, time_and_random)?.to_string();
        let mut token = format!("{header}.{}", URL_SAFE_NO_PAD.encode(claims));
        let signature = signer
            .sign(token.as_bytes())
            .map_err(|error| error.to_string())?;
        token.push('.');
        URL_SAFE_NO_PAD.encode_string(signature, &mut token);
        if token.len() > TOKEN_BYTES_MAX {
            return Err(format!("the token is longer than {TOKEN_BYTES_MAX} bytes"));
        }
        Ok(token)
    }
}

impl AsyncPolicy for JwtGenerator {
    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let result = self
            .token(exchange, &*services.time_and_random)
            .and_then(|token| {
                let is_stored = exchange.attributes.set(&GENERATED, Value::from(token));
                is_stored
                    .then_some(())
                    .ok_or_else(|| "too many attributes".to_owned())
            });
        match result {
            Ok(()) => Progress::Done(Outcome::Continue),
            Err(cause) => Progress::fail(
                Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
                    .with_message("Unable to generate JWT token")
                    .with_cause(cause),
            ),
        }
    }
}
