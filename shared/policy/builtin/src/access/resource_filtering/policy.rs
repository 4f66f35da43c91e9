//! Compiles and runs the `resource-filtering` policy.

use http::{Method, StatusCode};
use tidegate_expression::{Requirements, Text, Value};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, Failure, InlinePolicy, Outcome, Phase, PolicyKind, Protection,
};

use super::{
    config::{ResourceConfig, ResourceFilteringConfig},
    path::{PathVariant, path_variants},
};
use crate::access::ant::AntPattern;

/// The `resource-filtering` policy.
#[derive(Debug)]
pub struct ResourceFiltering;

impl PolicyKind for ResourceFiltering {
    const NAME: &'static str = "resource-filtering";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::Access,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = ResourceFilteringConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let policy = Filter {
            allowed: compile_rules(&config.whitelist, "whitelist")?,
            denied: compile_rules(&config.blacklist, "blacklist")?,
        };
        Ok(Compiled::inline(policy, Requirements::NONE))
    }
}

#[derive(Debug)]
struct Filter {
    allowed: Box<[Rule]>,
    denied: Box<[Rule]>,
}

#[derive(Debug)]
struct Rule {
    /// Matches the full path; set only for absolute patterns.
    full: Option<AntPattern>,
    /// Matches what follows the context path.
    relative: AntPattern,
    methods: Box<[MethodMatcher]>,
}

#[derive(Debug)]
enum MethodMatcher {
    One(Method),
    Other,
}

fn compile_rules(rules: &[ResourceConfig], path: &str) -> Result<Box<[Rule]>, ConfigError> {
    let mut compiled = Vec::with_capacity(rules.len());
    for (index, rule) in rules.iter().enumerate() {
        let pattern = rule.pattern.trim();
        let ant = || {
            AntPattern::path(pattern).map_err(|reason| {
                ConfigError::new(format!("{path}[{index}].pattern"), pattern, reason)
            })
        };
        let mut methods = Vec::with_capacity(rule.methods.len());
        for (position, name) in rule.methods.iter().enumerate() {
            methods.push(method(name).ok_or_else(|| {
                ConfigError::new(
                    format!("{path}[{index}].methods[{position}]"),
                    name,
                    "the name of a method",
                )
            })?);
        }
        compiled.push(Rule {
            full: pattern.starts_with('/').then(ant).transpose()?,
            relative: ant()?,
            methods: methods.into(),
        });
    }
    Ok(compiled.into())
}

fn method(name: &str) -> Option<MethodMatcher> {
    let name = name.trim().to_ascii_uppercase();
    if name == "OTHER" {
        return Some(MethodMatcher::Other);
    }
    Method::from_bytes(name.as_bytes())
        .ok()
        .map(MethodMatcher::One)
}

impl Rule {
    fn matches_path(&self, variant: &PathVariant<'_>) -> bool {
        let full = self.full.as_ref();
        full.is_some_and(|ant| ant.matches(&variant.full))
            || self.relative.matches(&variant.relative)
    }

    fn matches_method(&self, method: &Method) -> bool {
        self.methods.is_empty()
            || self.methods.iter().any(|matcher| match matcher {
                MethodMatcher::One(known) => known == method,
                MethodMatcher::Other => !is_standard_method(method),
            })
    }
}

/// The methods of RFC 9110 §9.3 and RFC 5789.
fn is_standard_method(method: &Method) -> bool {
    matches!(
        *method,
        Method::GET
            | Method::HEAD
            | Method::POST
            | Method::PUT
            | Method::DELETE
            | Method::CONNECT
            | Method::OPTIONS
            | Method::TRACE
            | Method::PATCH
    )
}

impl InlinePolicy for Filter {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        let request = &exchange.request;
        let path_variants = path_variants(&request.path);
        let method = &request.method;
        let is_allowed = |variant: &PathVariant<'_>| {
            self.allowed
                .iter()
                .any(|rule| rule.matches_path(variant) && rule.matches_method(method))
        };
        if !self.allowed.is_empty() && !path_variants.iter().all(is_allowed) {
            let path_matches = |variant: &PathVariant<'_>| {
                self.allowed.iter().any(|rule| rule.matches_path(variant))
            };
            return reject(exchange, path_variants.iter().all(path_matches));
        }
        let mut denying = self.denied.iter().filter(|rule| {
            rule.matches_method(method)
                && path_variants
                    .iter()
                    .any(|variant| rule.matches_path(variant))
        });
        match denying.next() {
            None => Outcome::Continue,
            Some(first) => {
                let only_method =
                    !first.methods.is_empty() && denying.all(|rule| !rule.methods.is_empty());
                reject(exchange, only_method)
            }
        }
    }
}

fn reject(exchange: &Exchange, only_method: bool) -> Outcome {
    let mut failure = if only_method {
        Failure::new(StatusCode::METHOD_NOT_ALLOWED)
            .with_key("RESOURCE_FILTERING_METHOD_NOT_ALLOWED")
            .with_message("Method not allowed while accessing this resource")
    } else {
        Failure::new(StatusCode::FORBIDDEN)
            .with_key("RESOURCE_FILTERING_FORBIDDEN")
            .with_message("You're not allowed to access this resource")
    };
    let request = &exchange.request;
    failure.parameters = vec![
        (Text::constant("path"), Value::from(request.path.raw())),
        (
            Text::constant("method"),
            Value::from(request.method.as_str()),
        ),
    ];
    Outcome::fail(failure)
}
