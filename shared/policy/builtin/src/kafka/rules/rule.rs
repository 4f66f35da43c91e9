//! Compiles rules, and reports those that are not enforced.

use tidegate_model::{Notice, NoticeCode};
use tidegate_pattern::Pattern;
use tidegate_policy::{ConfigError, Protection, StepReport};

use super::config::{Choice, ChoiceRule, NumberRule, Operator, RuleAction};

/// The most patterns in a list.
const PATTERNS_MAX: usize = 100;

/// An enforced rule.
#[derive(Debug)]
pub(crate) struct Rule<T> {
    pub(crate) test: T,
    /// If not, breaking it is only logged.
    pub(crate) forbids: bool,
}

/// The numbers that break a rule.
#[derive(Debug)]
pub(crate) struct Comparison {
    operator: Operator,
    pub(super) threshold: i64,
}

impl Comparison {
    pub(crate) fn is_broken_by(&self, value: i64) -> bool {
        match self.operator {
            Operator::Gt => value > self.threshold,
            Operator::Gte => value >= self.threshold,
            Operator::Lt => value < self.threshold,
            Operator::Lte => value <= self.threshold,
            Operator::Eq => value == self.threshold,
        }
    }

    /// Describes the numbers that follow the rule.
    pub(crate) fn allowed(&self) -> String {
        let relation = match self.operator {
            Operator::Gt => "at most",
            Operator::Gte => "less than",
            Operator::Lt => "at least",
            Operator::Lte => "more than",
            Operator::Eq => "other than",
        };
        format!("{relation} {}", self.threshold)
    }
}

/// Compiles the rules of one step. Each method returns `None` for a rule that is absent or not enforced.
#[derive(Debug, Default)]
pub(crate) struct RuleCompiler {
    notices: Vec<Notice>,
    /// The errors that block a deployment. Edges leave those options out.
    pub(crate) blockers: Vec<ConfigError>,
    /// Whether the step can reject a request.
    pub(crate) forbids: bool,
}

impl RuleCompiler {
    pub(crate) fn number(
        &mut self,
        path: &str,
        rule: Option<&NumberRule>,
    ) -> Option<Rule<Comparison>> {
        let rule = rule?;
        let test = match (rule.operator, rule.threshold, rule.action) {
            (None, None, None) => return None,
            (Some(operator), Some(threshold), _) => Ok(Comparison {
                operator,
                threshold,
            }),
            (None, ..) => Err("operator"),
            (_, None, _) => Err("threshold"),
        };
        self.rule(path, test, rule.action)
    }

    pub(crate) fn choice<T: Choice>(
        &mut self,
        path: &str,
        rule: Option<&ChoiceRule<T>>,
    ) -> Option<Rule<&'static str>> {
        let rule = rule.filter(|rule| rule.expected.is_some() || rule.action.is_some())?;
        self.rule(
            path,
            rule.expected.map(T::text).ok_or("expected"),
            rule.action,
        )
    }

    /// The error of `test` is the name of a missing field.
    pub(crate) fn rule<T>(
        &mut self,
        path: &str,
        test: Result<T, &str>,
        action: Option<RuleAction>,
    ) -> Option<Rule<T>> {
        let (cause, remedy) = match (test, action) {
            (Err(field), _) => (
                format!("it has no `{field}`"),
                "Complete the rule, or remove it.",
            ),
            (_, Some(RuleAction::Override | RuleAction::Throttle)) => (
                "its action is not supported".to_owned(),
                "Use the action `FORBID` or `LOG`.",
            ),
            (Ok(test), None | Some(RuleAction::Forbid | RuleAction::Log)) => {
                let forbids = !matches!(action, Some(RuleAction::Log));
                self.forbids |= forbids;
                return Some(Rule { test, forbids });
            }
        };
        let message = format!("the rule is not enforced, because {cause}");
        let notice = Notice::new(
            NoticeCode::NotEnforced,
            format!("configuration.{path}"),
            message,
        );
        self.notices.push(notice.with_remedy(remedy));
        None
    }

    /// Records an error as a blocker, and continues without the option.
    pub(crate) fn tolerate<T>(&mut self, result: Result<T, ConfigError>) -> Option<T> {
        result.map_err(|error| self.blockers.push(error)).ok()
    }

    /// Warns of a pattern such as `team-*`, which is a prefix in `topics` but not as a regular expression.
    pub(crate) fn warn_of_wildcard(&mut self, path: &str, source: &str) {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-*".contains(c);
        if source.chars().all(is_plain) && source.replace(".*", "").contains('*') {
            let message =
                "this is a regular expression, in which `*` only repeats the character before it";
            let notice = Notice::new(
                NoticeCode::InvalidPattern,
                format!("configuration.{path}"),
                message,
            );
            self.notices
                .push(notice.with_remedy("Write `.*` for any text."));
        }
    }

    /// Compiles a pattern for whole names.
    pub(crate) fn pattern(path: &str, source: &str) -> Result<Pattern, ConfigError> {
        Pattern::compile_whole(source).map_err(|error| {
            ConfigError::new(
                path,
                format!("{source:?}"),
                format!("a regular expression ({error})"),
            )
        })
    }

    /// Adds the warnings to a report. A step that only logs protects nothing.
    pub(crate) fn report(self, report: &mut StepReport) {
        report.notices.extend(self.notices);
        if !self.forbids {
            report.protection = Protection::None;
        }
    }
}

/// Limits the length of a list of patterns.
pub(crate) fn check_count(path: &str, count: usize) -> Result<(), ConfigError> {
    if count > PATTERNS_MAX {
        return Err(ConfigError::new(
            path,
            format!("{count} entries"),
            format!("at most {PATTERNS_MAX}"),
        ));
    }
    Ok(())
}

/// The `topicPatterns` of a step.
#[derive(Debug, Default)]
pub(crate) struct TopicPatterns(Vec<Pattern>);

impl TopicPatterns {
    /// Leaves out blank patterns, which would match no topic and so turn the rules off.
    pub(crate) fn compile(
        sources: &[String],
        compiler: &mut RuleCompiler,
    ) -> Result<Self, ConfigError> {
        check_count("topicPatterns", sources.len())?;
        sources
            .iter()
            .map(|source| source.trim())
            .enumerate()
            .filter(|(_, source)| !source.is_empty())
            .map(|(index, source)| {
                let path = format!("topicPatterns[{index}]");
                compiler.warn_of_wildcard(&path, source);
                RuleCompiler::pattern(&path, source)
            })
            .collect::<Result<_, _>>()
            .map(Self)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A name that is too costly to match counts as a match, so that it avoids no rule.
    pub(crate) fn matches(&self, topic: &str) -> bool {
        self.0
            .iter()
            .any(|pattern| pattern.is_match(topic).unwrap_or(true))
    }
}
