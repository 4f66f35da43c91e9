//! Verification of a request's signature.

use std::{borrow::Cow, time::UNIX_EPOCH};

use aws_lc_rs::hmac;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use http::{
    StatusCode,
    header::{AUTHORIZATION, DATE},
};
use percent_encoding::percent_decode_str;
use tidegate_expression::{Piece, Template};
use tidegate_policy::{AsyncPolicy, Exchange, Failure, Outcome, Principal, Progress, Services};

use super::{
    parse::SignatureParams,
    policy::{INVALID_SIGNATURE, SIGNATURE},
    signing::{Algorithm, Field, PseudoHeaders, SignatureScheme, signing_string},
};
use crate::support::variables::Variable;

pub(super) const CLOCK_SKEW_S: u32 = 30;

/// Algorithm name used by signers that do not disclose the algorithm (§2.1.3 of the draft).
const HIDDEN_ALGORITHM: &str = "hs2019";

#[derive(Debug)]
pub(super) struct SignatureCheck {
    pub(super) scheme: SignatureScheme,
    pub(super) secret: Template,
    /// Accepted algorithms; all if empty.
    pub(super) algorithms: Box<[Algorithm]>,
    /// Fields that must be signed.
    pub(super) required_fields: Box<[Field]>,
    pub(super) skew_ms: i64,
    /// `None` accepts a signature of any age.
    pub(super) age_ms_max: Option<u64>,
    pub(super) url_decode: bool,
    pub(super) is_strict: bool,
}

impl SignatureCheck {
    fn check(&self, exchange: &Exchange, now_ms: u64) -> Result<Principal, String> {
        let name = match self.scheme {
            SignatureScheme::Authorization => AUTHORIZATION,
            SignatureScheme::Signature => SIGNATURE,
        };
        let text = exchange.request.headers.get(&name);
        let text = text
            .and_then(|value| value.to_str().ok())
            .ok_or("no signature")?;
        let parsed = SignatureParams::parse(text, self.is_strict)?;
        let algorithm = self.algorithm(parsed.algorithm)?;
        if let Some(missing) = self
            .required_fields
            .iter()
            .find(|name| !parsed.fields.contains(name))
        {
            return Err(format!("{} is not signed", missing.name()));
        }
        self.check_time(&parsed, now_ms)?;
        if let Some(age_ms_max) = self.age_ms_max {
            check_age(&parsed, exchange, now_ms, age_ms_max)?;
        }
        let key_id = Variable::new("keyId", parsed.key_id);
        let pieces = self
            .secret
            .evaluate_pieces(&key_id.scope_with(exchange))
            .map_err(|error| format!("secret: {error}"))?;
        // The literal rest, such as a line break, must not become the secret of every unknown key.
        let secret = pieces
            .iter()
            .map(|piece| match piece {
                Piece::Literal(text) => Some(*text),
                Piece::Computed(text) => text.as_deref(),
            })
            .collect::<Option<String>>()
            .filter(|secret| !secret.is_empty())
            .ok_or("the secret evaluates to nothing")?;
        let key = algorithm.key(secret.as_bytes());
        self.verify(&parsed, &key, exchange)?;
        Ok(Principal::KeyId(parsed.key_id.into()))
    }

    fn algorithm(&self, name: &str) -> Result<Algorithm, String> {
        if name.eq_ignore_ascii_case(HIDDEN_ALGORITHM) {
            return match *self.algorithms {
                [only] => Ok(only),
                _ => Err("hs2019 requires exactly one configured algorithm".to_owned()),
            };
        }
        Algorithm::parse(name)
            .filter(|found| self.algorithms.is_empty() || self.algorithms.contains(found))
            .ok_or_else(|| format!("algorithm {name:?} is not accepted"))
    }

    fn check_time(&self, parsed: &SignatureParams<'_>, now_ms: u64) -> Result<(), String> {
        let now_ms = i64::try_from(now_ms).unwrap_or(i64::MAX);
        if let Some(created) = parsed.created {
            let created: i64 = created
                .parse()
                .map_err(|_error| "created is not a number")?;
            if created.saturating_mul(1000) > now_ms.saturating_add(self.skew_ms) {
                return Err("the signature is not valid yet".to_owned());
            }
        }
        if let Some(expires) = parsed.expires {
            let expires_ms = milliseconds(expires).ok_or("expires is not a number")?;
            if expires_ms < now_ms {
                return Err("the signature has expired".to_owned());
            }
        }
        Ok(())
    }

    /// Verifies against each form that the client may have signed: the path with its query (as in
    /// the draft) or without (as in the reference engine), and `expires` verbatim or with three
    /// decimals.
    fn verify(
        &self,
        parsed: &SignatureParams<'_>,
        key: &hmac::Key,
        exchange: &Exchange,
    ) -> Result<(), String> {
        let request = &exchange.request;
        let signature: Cow<'_, str> = if self.url_decode {
            percent_decode_str(parsed.signature).decode_utf8_lossy()
        } else {
            Cow::Borrowed(parsed.signature)
        };
        let signature = STANDARD
            .decode(signature.as_bytes())
            .map_err(|_error| "the signature is not valid Base64")?;
        let decimals = parsed.expires.and_then(milliseconds).map(with_decimals);
        let has = |field| parsed.fields.contains(&field);
        let mut targets = vec![request.path.uri()];
        if has(Field::RequestTarget) && request.path.raw() != request.path.uri() {
            targets.push(request.path.raw());
        }
        let mut expirations = vec![parsed.expires];
        if has(Field::Expires) && decimals.as_deref() != parsed.expires {
            expirations.push(decimals.as_deref());
        }
        for target in targets {
            for expires in &expirations {
                let signed = PseudoHeaders {
                    target,
                    created: parsed.created,
                    expires: *expires,
                };
                let text = signing_string(&parsed.fields, request, signed)
                    .map_err(|missing| format!("the request has no {missing}"))?;
                // Compares in constant time.
                if hmac::verify(key, &text, &signature).is_ok() {
                    return Ok(());
                }
            }
        }
        Err("the signature does not match".to_owned())
    }
}

/// Only signed times count, because a client that replays a request can change the others.
fn check_age(
    parsed: &SignatureParams<'_>,
    exchange: &Exchange,
    now_ms: u64,
    age_ms_max: u64,
) -> Result<(), &'static str> {
    let is_signed = |field: Field| parsed.fields.contains(&field);
    let signed_s = if is_signed(Field::Header(DATE)) {
        let text = exchange.request.headers.find_text(&DATE);
        text.and_then(|text| httpdate::parse_http_date(text).ok())
            .and_then(|date| date.duration_since(UNIX_EPOCH).ok())
            .ok_or("the signed Date is not an HTTP date")?
            .as_secs()
    } else if is_signed(Field::Expires) {
        return Ok(());
    } else if is_signed(Field::Created) {
        let created = parsed.created.and_then(|text| text.parse::<u64>().ok());
        created.ok_or("created is not a number")?
    } else {
        return Err("the signature covers none of Date, (created) and (expires)");
    };
    if signed_s.saturating_mul(1000).abs_diff(now_ms) > age_ms_max {
        return Err("the signed time is further from now than maxAge");
    }
    Ok(())
}

/// Parses seconds into milliseconds, ignoring digits after the third decimal.
pub(super) fn milliseconds(text: &str) -> Option<i64> {
    let (seconds, fraction) = text.split_once('.').unwrap_or((text, ""));
    if !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let digits: String = fraction.chars().chain("000".chars()).take(3).collect();
    let seconds: i64 = seconds.parse().ok()?;
    seconds
        .checked_mul(1000)?
        .checked_add(digits.parse().ok()?)
        .filter(|_| seconds >= 0)
}

/// Writes milliseconds as seconds with three decimals.
pub(crate) fn with_decimals(milliseconds: i64) -> String {
    format!("{}.{:03}", milliseconds / 1000, milliseconds % 1000)
}

impl AsyncPolicy for SignatureCheck {
    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        match self.check(exchange, services.time_and_random.now_ms()) {
            Ok(signer) => {
                exchange.identify(signer);
                Progress::Done(Outcome::Continue)
            }
            Err(cause) => Progress::fail(
                Failure::new(StatusCode::UNAUTHORIZED)
                    .with_key(INVALID_SIGNATURE)
                    .with_message("Invalid HTTP Signature")
                    .with_cause(cause),
            ),
        }
    }
}
