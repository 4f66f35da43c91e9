//! Compiles and runs the `resource-filtering` policy.

use http::{Method, StatusCode};
use tidegate_expression::{EvalCost, Requirements, Text, Value};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, Failure, InlinePolicy, Outcome, Phase, PolicyKind, Protection,
};

use super::{
    check::check_patterns,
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
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Placement(check_patterns)];
    type Config = ResourceFilteringConfig;

    fn compile(
        mut config: Self::Config,
        _ctx: &CompileContext<'_>,
    ) -> Result<Compiled, ConfigError> {
        if config.blacklist_subpaths == Some(true) {
            for rule in &mut config.blacklist {
                rule.pattern = with_subpaths(&rule.pattern);
            }
        }
        let mut denied = compile_rules(&config.blacklist, "blacklist", AntPattern::path)?;
        // Express and ASP.NET serve `/Admin` as `/admin`.
        denied.extend(compile_rules(
            &config.blacklist,
            "blacklist",
            AntPattern::path_in_any_case,
        )?);
        let policy = Filter {
            allowed: compile_rules(&config.whitelist, "whitelist", AntPattern::path)?.into(),
            denied: denied.into(),
            denies_extensions: config.blacklist_subpaths == Some(true),
        };
        let mut needs = Requirements::NONE;
        if policy
            .allowed
            .iter()
            .chain(&policy.denied)
            .any(|rule| rule.pattern.may_be_slow())
        {
            needs.cost = EvalCost::Superlinear;
        }
        Ok(Compiled::inline(policy, needs))
    }
}

#[derive(Debug)]
struct Filter {
    allowed: Box<[Rule]>,
    denied: Box<[Rule]>,
    /// Whether a denied path is also denied with a file extension.
    denies_extensions: bool,
}

#[derive(Debug)]
struct Rule {
    pattern: AntPattern,
    /// Whether the pattern is also compared with the full path, besides what follows the context path.
    is_absolute: bool,
    /// Whether the pattern matches only paths that end in a slash.
    needs_final_slash: bool,
    methods: Box<[MethodMatcher]>,
}

#[derive(Debug)]
enum MethodMatcher {
    One(Method),
    Other,
}

/// Widens a pattern to the paths that a selector with the same spelling covers.
fn with_subpaths(pattern: &str) -> String {
    let pattern = pattern.trim().trim_end_matches('/');
    let parent = pattern
        .strip_suffix("/**")
        .or_else(|| pattern.strip_suffix("/*"));
    format!("{}/**", parent.unwrap_or(pattern))
}

fn compile_rules(
    rules: &[ResourceConfig],
    path: &str,
    compile: fn(&str) -> Result<AntPattern, String>,
) -> Result<Vec<Rule>, ConfigError> {
    let mut compiled = Vec::with_capacity(rules.len());
    for (index, rule) in rules.iter().enumerate() {
        let pattern = rule.pattern.trim();
        let ant = compile(pattern).map_err(|reason| {
            ConfigError::new(format!("{path}[{index}].pattern"), pattern, reason)
        })?;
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
            pattern: ant,
            is_absolute: pattern.starts_with('/'),
            needs_final_slash: pattern.ends_with('/') && !pattern.ends_with("/**/"),
            methods: methods.into(),
        });
    }
    Ok(compiled)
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
    fn matches_path(&self, variant: &PathVariant<'_>, denies: bool) -> bool {
        // Otherwise `/{tenant}/{id}` would admit `/admin`, with the context path as its tenant.
        let names_context = || {
            self.pattern
                .literals_before_variable()
                .is_none_or(|literals| literals >= variant.context_length())
        };
        // Most backends serve `/admin/` and `/admin` alike.
        let matches = |path: &str| {
            let without_slash = path
                .strip_suffix('/')
                .filter(|rest| denies && !rest.is_empty());
            let lacks_slash = denies && self.needs_final_slash && !path.ends_with('/');
            self.pattern.matches(path, denies)
                || (lacks_slash && self.pattern.matches(&format!("{path}/"), denies))
                || without_slash.is_some_and(|path| self.pattern.matches(path, denies))
        };
        matches(&variant.relative)
            || (self.is_absolute && (denies || names_context()) && matches(&variant.full))
    }

    /// Most backends serve `HEAD` with the handler for `GET`.
    fn denies_method(&self, method: &Method) -> bool {
        self.matches_method(method)
            || (*method == Method::HEAD && self.matches_method(&Method::GET))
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
        let outcome = self.check(exchange, &exchange.request.method);
        match exchange.overridden_method() {
            Some(method) if outcome.is_continue() => self.check(exchange, &method),
            _ => outcome,
        }
    }
}

impl Filter {
    fn check(&self, exchange: &Exchange, method: &Method) -> Outcome {
        let mut path_variants = path_variants(&exchange.request.path);
        let is_allowed = |variant: &PathVariant<'_>| {
            self.allowed
                .iter()
                .any(|rule| rule.matches_path(variant, false) && rule.matches_method(method))
        };
        if !self.allowed.is_empty() && !path_variants.iter().all(is_allowed) {
            let path_matches = |variant: &PathVariant<'_>| {
                self.allowed
                    .iter()
                    .any(|rule| rule.matches_path(variant, false))
            };
            return reject(exchange, method, path_variants.iter().all(path_matches));
        }
        if self.denies_extensions {
            let stems: Vec<_> = path_variants
                .iter()
                .filter_map(PathVariant::without_extension)
                .collect();
            path_variants.extend(stems);
        }
        let mut denying = self.denied.iter().filter(|rule| {
            rule.denies_method(method)
                && path_variants
                    .iter()
                    .any(|variant| rule.matches_path(variant, true))
        });
        match denying.next() {
            None => Outcome::Continue,
            Some(first) => {
                let only_method =
                    !first.methods.is_empty() && denying.all(|rule| !rule.methods.is_empty());
                reject(exchange, method, only_method)
            }
        }
    }
}

fn reject(exchange: &Exchange, method: &Method, only_method: bool) -> Outcome {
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
        (Text::constant("method"), Value::from(method.as_str())),
    ];
    Outcome::fail(failure)
}
