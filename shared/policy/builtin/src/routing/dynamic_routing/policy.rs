//! Compiles and runs the `dynamic-routing` policy.

use http::StatusCode;
use percent_encoding::percent_decode_str;
use tidegate_expression::{Requirements, Template};
use tidegate_model::{Notice, NoticeCode, NoticeSeverity, api::Selector};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, Failure, InlinePolicy, Outcome, Phase, Placement, PolicyKind, Protection, StepReport,
};

use super::config::DynamicRoutingConfig;
use crate::support::{
    caller_value::{reads_caller, remove_parameters_of},
    failures::internal_error,
    outbound::encoded_url,
    pattern::{Groups, PathPattern, dollar_group, missing_group},
};

/// The `dynamic-routing` policy.
#[derive(Debug)]
pub struct DynamicRouting;

impl PolicyKind for DynamicRouting {
    const NAME: &'static str = "dynamic-routing";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::Routing,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[
        Check::Placement(check_placement),
        Check::Deployment(missing_groups),
    ];
    type Config = DynamicRoutingConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let mut needs = Requirements::NONE;
        let mut rules = Vec::with_capacity(config.rules.len());
        for (index, rule) in config.rules.iter().enumerate() {
            let path = format!("rules[{index}].pattern");
            let pattern = PathPattern::compile(&rule.pattern, &path)?;
            let url = ConfigError::template(format!("rules[{index}].url"), &rule.url)?;
            needs |= pattern.needs() | url.needs();
            rules.push(Rule {
                pattern,
                reads_caller: reads_caller(&url),
                url,
            });
        }
        Ok(Compiled::inline(Rules(rules.into()), needs))
    }
}

fn missing_groups(config: &DynamicRoutingConfig) -> Vec<ConfigError> {
    let rules = config.rules.iter().enumerate();
    rules
        .filter_map(|(index, rule)| {
            missing_group(&rule.pattern, &rule.url, format!("rules[{index}].url"))
        })
        .collect()
}

fn check_placement(
    config: &DynamicRoutingConfig,
    placement: &Placement<'_>,
    report: &mut StepReport,
) {
    for (index, rule) in config.rules.iter().enumerate() {
        let path = format!("configuration.rules[{index}].url");
        report.notices.extend(dollar_group(&rule.url, path));
    }
    let gets_all_paths = placement.condition.is_empty()
        && placement
            .flow
            .is_some_and(|flow| flow.selectors.iter().all(Selector::takes_all_requests));
    // Only a rule that needs a certain first segment is sure to miss some paths.
    let needs_segment = |pattern: &str| {
        let mut rest = pattern
            .trim_start_matches('^')
            .strip_prefix('/')
            .unwrap_or_default()
            .chars();
        rest.next().is_some_and(char::is_alphanumeric)
    };
    if gets_all_paths
        && !config.rules.is_empty()
        && config.rules.iter().all(|rule| needs_segment(&rule.pattern))
    {
        let message = "a path that matches no rule gets 400, not the API's backend";
        let remedy =
            "Use flows with a `target`, or give this flow a selector for the paths of the rules.";
        let notice = Notice::new(NoticeCode::NeverMatches, "configuration.rules", message)
            .with_severity(NoticeSeverity::Warning);
        report.notices.push(notice.with_remedy(remedy));
    }
}

#[derive(Debug)]
struct Rules(Box<[Rule]>);

#[derive(Debug)]
struct Rule {
    pattern: PathPattern,
    url: Template,
    reads_caller: bool,
}

impl InlinePolicy for Rules {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        if self.0.is_empty() {
            return Outcome::Continue;
        }
        match self.endpoint(exchange) {
            Ok(Some((rule, endpoint))) => {
                if rule.reads_caller {
                    remove_parameters_of(&endpoint, &mut exchange.request.query);
                }
                let attributes = &mut exchange.attributes;
                if attributes.set_platform("request.endpoint", endpoint) {
                    Outcome::Continue
                } else {
                    internal_error("too many attributes")
                }
            }
            Ok(None) => Outcome::fail(
                Failure::new(StatusCode::BAD_REQUEST)
                    .with_message("No routing rule is matching path"),
            ),
            Err(cause) => internal_error(cause),
        }
    }
}

impl Rules {
    /// Evaluates the URL of the first rule that matches.
    ///
    /// A rule may be written for the decoded path or for the path as it was sent. Groups are taken from
    /// the path as it was sent where that matches, so that `%3F` in it never becomes a query.
    fn endpoint(&self, exchange: &Exchange) -> Result<Option<(&Rule, String)>, String> {
        let sent = exchange.request.path.info();
        let decoded = percent_decode_str(sent).decode_utf8_lossy();
        for rule in &self.0 {
            let pattern_error = |error: String| format!("pattern: {error}");
            let pattern = rule.pattern.resolve(exchange).map_err(pattern_error)?;
            let find = |path| {
                pattern
                    .find(path)
                    .map_err(|error| pattern_error(error.to_string()))
            };
            let found = match find(sent)? {
                Some(found) => Some(found),
                None => find(&decoded)?,
            };
            let Some(found) = found else {
                continue;
            };
            let groups = Groups::new(exchange, &pattern, &found);
            let url = rule
                .url
                .evaluate_url(&groups)
                .map_err(|error| format!("url: {error}"))?
                .ok_or("url: null")?;
            // The name of an endpoint may have spaces, and is not part of the URL.
            let url = match url.split_once(':') {
                Some((name, path)) if exchange.api.endpoints.get(name).is_some() => {
                    format!("{name}:{}", encoded_url(path))
                }
                _ => encoded_url(&url).into_owned(),
            };
            return Ok(Some((rule, url)));
        }
        Ok(None)
    }
}
