//! The claims of a generated token.

use serde_json::{Map, Value as Json, json};
use tidegate_expression::{Requirements, Template, TimeAndRandom};
use tidegate_policy::{ConfigError, Exchange};

use super::config::GenerateJwtConfig;
use crate::support::json::to_json;

const ISSUER: &str = "urn://gravitee-api-gw";

const LIFETIME: u32 = 30;

#[derive(Debug)]
pub(super) struct Claims {
    id: Option<Template>,
    audiences: Box<[Template]>,
    issuer: Option<Template>,
    subject: Option<Template>,
    lifetime_s: u64,
    custom: Box<[(String, Option<Template>)]>,
}

impl Claims {
    pub(super) fn compile(
        config: &GenerateJwtConfig,
        needs: &mut Requirements,
    ) -> Result<Self, ConfigError> {
        let mut template = |path: &str, source: &str| {
            let template = ConfigError::template(path, source)?;
            *needs |= template.needs();
            Ok(template)
        };
        let mut optional = |path: &str, source: Option<&str>| {
            let source = source.filter(|source| !source.is_empty());
            source.map(|source| template(path, source)).transpose()
        };
        let id = optional("id", config.id.as_deref())?;
        let issuer = optional("issuer", Some(config.issuer.as_deref().unwrap_or(ISSUER)))?;
        let subject = optional("subject", config.subject.as_deref())?;
        let mut custom = Vec::with_capacity(config.custom_claims.len());
        for (index, claim) in config.custom_claims.iter().enumerate() {
            let name = claim.name.trim();
            if name.is_empty() {
                let path = format!("customClaims[{index}].name");
                return Err(ConfigError::new(path, "nothing", "the name of a claim"));
            }
            let path = format!("customClaims[{index}].value");
            custom.push((name.to_owned(), optional(&path, claim.value.as_deref())?));
        }
        let audiences = config.audiences.iter().enumerate();
        let audiences = audiences
            .map(|(index, audience)| template(&format!("audiences[{index}]"), audience))
            .collect::<Result<_, _>>()?;
        let lifetime = u64::from(config.expires_in.unwrap_or(LIFETIME));
        Ok(Self {
            id,
            audiences,
            issuer,
            subject,
            lifetime_s: lifetime * config.expires_in_unit.seconds(),
            custom: custom.into(),
        })
    }

    pub(super) fn evaluate(
        &self,
        exchange: &Exchange,
        time_and_random: &dyn TimeAndRandom,
    ) -> Result<Json, String> {
        let text = |template: &Template| {
            let text = template.evaluate_text(exchange);
            let text = text.map_err(|error| format!("claim: {error}"))?;
            Ok::<_, String>(
                text.filter(|text| !text.is_empty())
                    .map(|text| text.into_owned()),
            )
        };
        let optional = |template: &Option<Template>| match template {
            None => Ok(None),
            Some(template) => text(template),
        };
        let issued_s = time_and_random.now_ms() / 1000;
        let mut claims = Map::new();
        let mut put = |name: &str, value: Option<Json>| {
            if let Some(value) = value {
                claims.insert(name.to_owned(), value);
            }
        };
        put("iss", optional(&self.issuer)?.map(Json::from));
        put("sub", optional(&self.subject)?.map(Json::from));
        let mut audiences: Vec<Json> = Vec::with_capacity(self.audiences.len());
        for audience in &self.audiences {
            audiences.extend(text(audience)?.map(Json::from));
        }
        put(
            "aud",
            match audiences.len() {
                0 => None,
                1 => audiences.pop(),
                _ => Some(audiences.into()),
            },
        );
        let expiry = (self.lifetime_s > 0).then(|| json!(issued_s.saturating_add(self.lifetime_s)));
        put("exp", expiry);
        put("iat", Some(json!(issued_s)));
        let id = optional(&self.id)?.unwrap_or_else(|| uuid(time_and_random));
        put("jti", Some(json!(id)));
        for (name, template) in &self.custom {
            let value = match template {
                None => Json::from(""),
                Some(template) => to_json(
                    &template
                        .evaluate(exchange)
                        .map_err(|error| format!("claim {name}: {error}"))?,
                ),
            };
            // As in the reference engine, null claims are omitted.
            put(name, (!value.is_null()).then_some(value));
        }
        Ok(Json::Object(claims))
    }
}

/// A random UUID (RFC 9562 §5.4).
pub(super) fn uuid(time_and_random: &dyn TimeAndRandom) -> String {
    let random = u128::from(time_and_random.random()) << 64 | u128::from(time_and_random.random());
    let bits = random & !(0xf << 76) & !(0x3 << 62) | 0x4 << 76 | 0x2 << 62;
    let hex = format!("{bits:032x}");
    let parts = [
        &hex[..8],
        &hex[8..12],
        &hex[12..16],
        &hex[16..20],
        &hex[20..],
    ];
    parts.join("-")
}
