//! Compiles and runs the `regex-threat-protection` policy.

use std::{
    borrow::Cow,
    iter,
    sync::Arc,
    time::{Duration, Instant},
};

use http::HeaderMap;
use percent_encoding::percent_decode_str;
use tidegate_expression::Requirements;
use tidegate_pattern::Pattern;
use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    CostEstimate, Declaration, Exchange, Outcome, Phase, PolicyKind, Progress, Protection, Query,
    Services, header_text,
};

use super::config::RegexThreatProtectionConfig;
use crate::{
    support::{
        failures::offload_failure,
        half::MessageSide,
        pattern::{compile, compile_whole},
    },
    validation::threat::{media_types, threat_rejection},
};

/// Backtracking time budget for one request. A match in progress runs to completion.
const BACKTRACKING_TIME_MAX: Duration = Duration::from_millis(100);

/// The `regex-threat-protection` policy.
#[derive(Debug)]
pub struct RegexThreatProtection;

impl PolicyKind for RegexThreatProtection {
    const NAME: &'static str = "regex-threat-protection";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Configurable,
        protection: Protection::Validation,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = RegexThreatProtectionConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let flags = if config.case_sensitive.unwrap_or(false) {
            "(?s)"
        } else {
            "(?si)"
        };
        let source = format!("{flags}{}", config.regex);
        let invalid = |reason| ConfigError::new("regex", format!("{:?}", config.regex), reason);
        let pattern = |is_whole: bool| {
            let compiled = if is_whole {
                compile_whole(&source)
            } else {
                compile(&source)
            };
            compiled.map_err(invalid)
        };
        let is_whole = config.partial_matching != Some(true);
        let in_head = pattern(is_whole)?;
        let in_body = match (
            config.check_body.unwrap_or(true),
            config.full_matching.unwrap_or(is_whole),
        ) {
            (false, _) => None,
            (true, is_whole_body) if is_whole_body == is_whole => Some(in_head.clone()),
            (true, is_whole_body) => Some(pattern(is_whole_body)?),
        };
        let needs = Requirements {
            request_content: in_body.is_some(),
            ..Requirements::NONE
        };
        let search = Search {
            in_head,
            in_body,
            checks_headers: config.check_headers.unwrap_or(true),
            checks_path: config.check_path.unwrap_or(true),
        };
        Ok(Compiled::asynchronous(ThreatStep(Arc::new(search)), needs))
    }
}

#[derive(Debug)]
struct ThreatStep(Arc<Search>);

impl AsyncPolicy for ThreatStep {
    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let (search, request) = (&self.0, &exchange.request);
        let body = MessageSide::Request
            .body(exchange)
            .cloned()
            .unwrap_or_default();
        let is_form = !body.is_empty()
            && media_types(&request.headers)
                .any(|kind| kind == "application/x-www-form-urlencoded");
        if search.in_head.is_linear() {
            let found = search.in_head(&request.headers, request.path.info(), &request.query);
            if found.is_some() || search.in_body.is_none() {
                return Progress::Done(outcome(found));
            }
            return Progress::waiting(async move {
                let effort = CostEstimate::for_bytes(body.len());
                let searching = services
                    .run_or_offload(effort, search, move |search| search.in_body(&body, is_form));
                searching.await.map_or_else(offload_failure, outcome)
            });
        }
        let headers = request.headers.clone().into_map();
        let path = request.path.info().to_owned();
        let query = Query::new(request.query.to_text().as_deref());
        Progress::waiting(async move {
            let searching = services.run_or_offload(CostEstimate::Large, search, move |search| {
                let found = search.in_head(&headers, &path, &query);
                found.or_else(|| search.in_body(&body, is_form))
            });
            searching.await.map_or_else(offload_failure, outcome)
        })
    }
}

/// Where the expression was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MatchLocation {
    Header,
    Path,
    Body,
}

fn outcome(found: Option<MatchLocation>) -> Outcome {
    match found {
        None => Outcome::Continue,
        Some(MatchLocation::Header) => {
            threat_rejection("REGEX_THREAT_HEADER_DETECTED", "found in a header")
        }
        Some(MatchLocation::Path) => {
            threat_rejection("REGEX_THREAT_PATH_DETECTED", "found in path or query")
        }
        Some(MatchLocation::Body) => {
            threat_rejection("REGEX_THREAT_BODY_DETECTED", "found in the body")
        }
    }
}

/// The pattern, and the parts of the request that are searched.
#[derive(Debug)]
struct Search {
    in_head: Pattern,
    in_body: Option<Pattern>,
    checks_headers: bool,
    checks_path: bool,
}

impl Search {
    fn in_head(&self, headers: &HeaderMap, path: &str, query: &Query) -> Option<MatchLocation> {
        let started = Instant::now();
        let is_hit = |text: &str| {
            let is_over_budget =
                !self.in_head.is_linear() && started.elapsed() > BACKTRACKING_TIME_MAX;
            is_over_budget || is_threat(&self.in_head, text)
        };
        if self.checks_headers && is_in_headers(headers, is_hit) {
            return Some(MatchLocation::Header);
        }
        let is_in_path = || is_hit(&decoded(path)) || is_in_query(query, is_hit);
        (self.checks_path && is_in_path()).then_some(MatchLocation::Path)
    }

    /// Searches the body as it was sent, and as an endpoint decodes a form or JSON.
    fn in_body(&self, body: &[u8], is_form: bool) -> Option<MatchLocation> {
        let pattern = self.in_body.as_ref()?;
        let text = String::from_utf8_lossy(body);
        let is_found = is_threat(pattern, &text)
            || (is_form && text.contains(['%', '+']) && is_threat(pattern, &decoded(&text)))
            || (has_json_escapes(&text) && is_threat(pattern, &without_json_escapes(&text)));
        is_found.then_some(MatchLocation::Body)
    }
}

/// Many endpoints read JSON whatever its `Content-Type` says.
fn has_json_escapes(text: &str) -> bool {
    let start = text.trim_start_matches('\u{feff}').trim_start();
    start.starts_with(['{', '[', '"']) && text.contains('\\')
}

/// Replaces each escape of JSON by its character. An invalid escape is kept.
fn without_json_escapes(text: &str) -> String {
    let mut units: Vec<u16> = Vec::with_capacity(text.len());
    let mut rest = text;
    while let Some((before, escape)) = rest.split_once('\\') {
        let (unit, length) = json_escape(escape).unwrap_or((u16::from(b'\\'), 0));
        units.extend(before.encode_utf16());
        units.push(unit);
        rest = &escape[length..];
    }
    units.extend(rest.encode_utf16());
    String::from_utf16_lossy(&units)
}

/// Reads the escape that follows a backslash. Returns its UTF-16 unit, and its length in bytes.
fn json_escape(text: &str) -> Option<(u16, usize)> {
    let byte = match text.bytes().next()? {
        b'u' => return Some((u16::from_str_radix(text.get(1..5)?, 16).ok()?, 5)),
        b'b' => 0x08,
        b'f' => 0x0c,
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        byte @ (b'"' | b'\\' | b'/') => byte,
        _ => return None,
    };
    Some((u16::from(byte), 1))
}

fn is_in_headers(headers: &HeaderMap, is_hit: impl Fn(&str) -> bool) -> bool {
    headers
        .iter()
        .any(|(name, value)| is_hit(name.as_str()) || is_hit(&header_text(value.as_bytes())))
}

fn is_in_query(query: &Query, is_hit: impl Fn(&str) -> bool) -> bool {
    let is_hit = |(name, value): (&str, Option<&str>)| {
        let mut texts = iter::once(name).chain(value);
        texts.any(|text| is_hit(&decoded(text)))
    };
    let parameters = query.parameters().iter();
    let mut parameters = parameters.map(|known| (known.name.as_str(), known.value.as_deref()));
    if parameters.any(is_hit) {
        return true;
    }
    // A semicolon ends a parameter here, but for many endpoints it is part of the value.
    let sent = query.to_text().filter(|text| text.contains(';'));
    sent.is_some_and(|text| {
        text.split('&').any(|pair| match pair.split_once('=') {
            Some((name, value)) => is_hit((name, Some(value))),
            None => is_hit((pair, None)),
        })
    })
}

/// Text that exceeds the work limit counts as a threat.
fn is_threat(pattern: &Pattern, text: &str) -> bool {
    pattern.is_match(text).unwrap_or(true)
}

/// Decodes as form data, in which `+` is a space.
fn decoded(text: &str) -> Cow<'_, str> {
    if !text.contains(['%', '+']) {
        return Cow::Borrowed(text);
    }
    let text = text.replace('+', " ");
    Cow::Owned(percent_decode_str(&text).decode_utf8_lossy().into_owned())
}
