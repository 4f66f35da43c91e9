//! Runs the rules of a ruleset on a document.

use std::{sync::Arc, time::Duration};

use indexmap::IndexSet;

use crate::{
    Files, Finding, Ruleset, Severity, budget,
    budget::Budget,
    call::{Call, Violation},
    document::{Document, Inventory, IssueKind},
    functions::collation_key,
    message::Variables,
    path::Occurrences,
    ruleset::{Action, Function, Rule, Target},
    schema::ValidatorCache,
    script::Sandbox,
    value::{Segment, Value},
};

const FINDINGS_MAX: usize = 100_000;

/// Limits and switches of a run. Times are processor time.
#[derive(Clone, Copy, Debug)]
pub struct LintOptions {
    /// For each rule, and once more for each MiB of the document.
    pub rule_time: Duration,
    /// For all rules together.
    pub total_time: Duration,
    /// Omits the finding `unrecognized-format`.
    pub ignores_unknown_format: bool,
    /// Skips the rules that name no format.
    pub needs_format: bool,
}

impl Default for LintOptions {
    fn default() -> Self {
        Self {
            rule_time: Duration::from_secs(2),
            total_time: Duration::from_secs(600),
            ignores_unknown_format: false,
            needs_format: false,
        }
    }
}

struct Run<'a> {
    ruleset: &'a Ruleset,
    inventory: Arc<Inventory>,
    findings: IndexSet<Finding, ahash::RandomState>,
    validators: ValidatorCache,
    sandbox: Sandbox,
}

impl Ruleset {
    /// Returns the findings of a document in YAML or JSON, in the order of their places. It blocks until then.
    pub fn lint(
        &self,
        name: &str,
        text: &str,
        files: &dyn Files,
        options: LintOptions,
    ) -> Vec<Finding> {
        let work = || {
            let mut run = Run {
                ruleset: &self.for_document(name),
                inventory: Arc::new(Inventory::new(Document::parse(name, text), files)),
                findings: IndexSet::default(),
                validators: ValidatorCache::default(),
                sandbox: Sandbox::default(),
            };
            run.report_syntax();
            if run.inventory.main().fatal_issue().is_none() {
                run.run_rules(options);
            }
            let mut findings = Vec::from_iter(run.findings);
            findings.sort_by_cached_key(|one| {
                (
                    one.source.clone(),
                    one.range.start,
                    collation_key(&one.code),
                    one.path.clone(),
                )
            });
            findings
        };
        budget::on_large_stack(work)
            .unwrap_or_else(|cause| vec![Finding::error("parser", name, cause)])
    }
}

impl Run<'_> {
    fn report_syntax(&mut self) {
        for document in &self.inventory.documents {
            for issue in &document.issues {
                let severity = match issue.kind {
                    IssueKind::Fatal => Some(Severity::Error),
                    IssueKind::DuplicateKey => self.ruleset.duplicate_keys,
                    IssueKind::NonStringKey => self.ruleset.non_string_keys,
                };
                let finding = Finding::error("parser", &document.name, &issue.message);
                self.findings.extend(severity.map(|severity| Finding {
                    severity,
                    path: issue.path.clone(),
                    range: issue.range,
                    ..finding
                }));
            }
        }
        self.findings
            .extend(self.inventory.invalid_references.iter().cloned());
    }

    fn run_rules(&mut self, options: LintOptions) {
        let inventory = Arc::clone(&self.inventory);
        let (name, known) = (&inventory.main().name, self.ruleset.formats);
        if !known.is_empty()
            && known.intersection(inventory.formats).is_empty()
            && !options.ignores_unknown_format
        {
            let message = format!(
                "the document has none of the ruleset's formats: {}",
                known.names().collect::<Vec<_>>().join(", ")
            );
            let finding = Finding::error("unrecognized-format", name, message);
            self.findings.insert(Finding {
                severity: Severity::Warn,
                range: inventory.main().range(&[]),
                ..finding
            });
        }
        let rule_time = options
            .rule_time
            .mul_f64(1.0 + inventory.bytes() as f64 / f64::from(1 << 20));
        let end = budget::thread_time() + options.total_time;
        for (code, rule) in &self.ruleset.rules {
            let has_format = rule.formats.map_or(!options.needs_format, |formats| {
                !formats.intersection(inventory.formats).is_empty()
            });
            if !has_format
                || (rule.severity_at.is_empty() && (!rule.is_enabled || rule.severity.is_none()))
            {
                continue;
            }
            let limit = rule_time.min(end.saturating_sub(budget::thread_time()));
            let cause = match Budget::run(limit, |budget| self.run_rule(code, rule, budget)) {
                Ok(Ok(())) => continue,
                Ok(Err(cause)) => cause,
                Err(_) if limit < rule_time => format!(
                    "the rules together took more than {:.1?}",
                    options.total_time
                ),
                Err(_) => format!("it took more than {limit:.1?}"),
            };
            self.sandbox.reset();
            self.findings.insert(Finding {
                ..Finding::error(
                    code,
                    name,
                    format!("the rule could not be checked: {cause}"),
                )
            });
        }
        if self.findings.len() >= FINDINGS_MAX {
            self.findings.insert(Finding::error(
                "too-many-findings",
                name,
                format!("only {FINDINGS_MAX} findings are reported"),
            ));
        }
    }

    fn run_rule(&mut self, code: &str, rule: &Rule, budget: &Budget) -> Result<(), String> {
        budget.check();
        let inventory = Arc::clone(&self.inventory);
        let root = if rule.is_resolved {
            &inventory.resolved
        } else {
            &inventory.main().root
        };
        // A script may report by the path of its input.
        let has_script = rule
            .then
            .iter()
            .any(|action| matches!(action.function, Function::Script(..)));
        let occurrences = if has_script || !rule.is_resolved {
            Occurrences::All
        } else {
            Occurrences::First
        };
        if has_script {
            self.sandbox.start_rule(rule.for_scripts(code));
        }
        let mut result = Ok(());
        for json_path in rule.paths(self.ruleset.formats.intersection(inventory.formats)) {
            json_path.select(root, occurrences, budget, &mut |path, value| {
                for action in rule.then.iter() {
                    for_each_target(action, path, value, budget, &mut |path, input| {
                        if result.is_err() || self.findings.len() >= FINDINGS_MAX {
                            return;
                        }
                        let mut call = Call {
                            inventory: &inventory,
                            path,
                            budget,
                            validators: &self.validators,
                            violations: Vec::new(),
                        };
                        result = match &action.function {
                            Function::Native(function) => function(input, &mut call),
                            Function::Script(script, options) => {
                                self.sandbox.call(script, input, options, &mut call)
                            }
                        };
                        for violation in call.violations {
                            self.record(code, rule, &violation);
                        }
                    });
                }
            });
        }
        result
    }

    fn record(&mut self, code: &str, rule: &Rule, violation: &Violation) {
        let found = self.inventory.locate(&violation.path, rule.is_resolved);
        let Some(severity) = self
            .ruleset
            .severity(rule, &found.document.name, &found.path)
        else {
            return;
        };
        let mut variables = Variables {
            error: "",
            description: rule.description.as_deref(),
            path: &found.path,
            missing: found.missing,
            value: found.value,
        };
        let error = variables.render(&violation.message);
        variables.error = &error;
        let message = match (&rule.message, &rule.description) {
            (Some(template), _) => &variables.render(template),
            (None, description) => description.as_ref().unwrap_or(&error),
        };
        self.findings.insert(Finding {
            code: code.to_owned(),
            message: message.trim().to_owned(),
            severity,
            range: found.document.range(&found.path),
            path: found.path,
            source: found.document.name.clone(),
            documentation_url: rule.documentation_url.clone(),
        });
    }
}

type OnTarget<'a> = dyn FnMut(&[Segment<'_>], Option<&Value>) + 'a;

/// Applies `field` to a match. If it selects nothing, the function runs once without an input.
fn for_each_target(
    action: &Action,
    path: &[Segment<'_>],
    value: &Value,
    budget: &Budget,
    on_target: &mut OnTarget<'_>,
) {
    let mut is_empty = true;
    let mut visit = |below: &[Segment<'_>], input: Option<&Value>| {
        is_empty = false;
        budget.spend(path.len());
        on_target(&[path, below].concat(), input);
    };
    match &action.target {
        Target::Keys if value.address().is_some() => {
            value
                .children()
                .for_each(|(key, _)| visit(&[key], Some(&key.to_string().as_str().into())));
        }
        Target::Path(json_path) if value.address().is_some() => {
            json_path.select(value, Occurrences::First, budget, &mut |below, input| {
                visit(below, Some(input))
            });
        }
        Target::Field(written, keys) if value.address().is_some() => {
            visit(
                &keys.iter().map(|key| Segment::Key(key)).collect::<Vec<_>>(),
                value.get(written).or_else(|| value.at(keys)),
            );
        }
        _ => return on_target(path, Some(value)),
    }
    if is_empty {
        on_target(path, None);
    }
}
