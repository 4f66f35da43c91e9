//! Predicts the values of the expressions that an edge evaluates once, at deployment.

use std::cell::Cell;

use tidegate_expression::{EvalCost, Lookup, SECRETS, Scope, Segment, Template, TimeAndRandom};
use tidegate_model::{Api, validate::is_template};

/// What an edge makes of a text with expressions.
pub(crate) enum Prediction {
    Text(String),
    Failure,
    /// It depends on the edge or the cluster.
    Unknown,
}

pub(crate) fn predict(api: &Api, source: &str) -> Prediction {
    let template = Template::compile(source).ok();
    // A syntax error is reported by the reader of the field, and a check must stay cheap.
    let Some(template) =
        template.filter(|one| !is_template(source) && one.needs().cost != EvalCost::Superlinear)
    else {
        return Prediction::Unknown;
    };
    let scope = DeployScope {
        api,
        is_unknown: Cell::new(false),
    };
    match template.evaluate_text(&scope) {
        _ if scope.is_unknown.get() => Prediction::Unknown,
        Ok(text) => Prediction::Text(text.unwrap_or_default().trim().to_owned()),
        Err(_cause) => Prediction::Failure,
    }
}

struct DeployScope<'a> {
    api: &'a Api,
    /// Whether the expression has read something that the definition does not hold.
    is_unknown: Cell<bool>,
}

impl DeployScope<'_> {
    /// Looks up the property whose key is at `position` of the path.
    fn property(&self, path: &[Segment], position: usize) -> Option<Lookup> {
        let key = path.get(position)?.as_key()?;
        let found = self.api.properties.iter().find(|one| one.key == key);
        let service = self.api.services.dynamic_property.as_ref();
        let is_known = service.is_none_or(|service| !service.enabled)
            && found.is_none_or(|one| {
                !one.encrypted && !one.value.contains("{#") && !is_template(&one.value)
            });
        is_known.then(|| Lookup::found(found.map(|one| one.value.as_str()), position + 1))
    }
}

impl Scope for DeployScope<'_> {
    fn lookup(&self, variable: &str, path: &[Segment]) -> Lookup {
        let known = match (variable, path.first().and_then(Segment::as_key)) {
            ("api", Some("properties")) => self.property(path, 1),
            ("properties", _) => self.property(path, 0),
            ("api" | "dictionaries" | "node" | SECRETS, _) => None,
            _ => Some(Lookup::Undefined),
        };
        known.unwrap_or_else(|| {
            self.is_unknown.set(true);
            Lookup::Undefined
        })
    }

    fn time_and_random(&self) -> &dyn TimeAndRandom {
        self.is_unknown.set(true);
        &Zero
    }
}

#[derive(Debug)]
struct Zero;

impl TimeAndRandom for Zero {
    fn now_ms(&self) -> u64 {
        0
    }

    fn nanos(&self) -> u64 {
        0
    }

    fn random(&self) -> u64 {
        0
    }
}
