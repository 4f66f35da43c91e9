//! The hooks of the kinds `Ruleset` and `RulesetFunction`.

use serde_json::Value;
use tidegate_control_admin_core::{
    AdminError, PreparedWrite,
    authorization::{KindRules, require_kind},
    resource,
    resource::{Request, plain::PlainHooks},
};
use tidegate_control_score::{FUNCTIONS, FUNCTIONS_MAX, RULESETS, RULESETS_MAX, Rules};
use tidegate_model::{
    ErrorCode, Kind, Violation,
    access::Action,
    document::PlainKind,
    ruleset::{RULESET, RULESET_FUNCTION, RulesetFormat, function_file},
};
use tidegate_state::{DocumentRecord, Documents, EnvironmentId, StateReader};

pub struct Rulesets;

impl KindRules for Rulesets {}

impl PlainHooks for Rulesets {
    fn definition(&self) -> &'static PlainKind {
        &RULESET
    }

    fn resolve(
        &self,
        request: Request<'_>,
        before: Option<&Value>,
        ruleset: &mut Value,
    ) -> Result<(), AdminError> {
        let compiles = needs_compiling(request, (before, ruleset), RULESETS, RULESETS_MAX)?;
        if let Some(format) = RulesetFormat::of(ruleset) {
            ruleset["format"] = format.name().into();
        }
        if !compiles {
            return Ok(());
        }
        let checked = Rules::read(request.state, request.environment)?.check(ruleset);
        // A violation would let the request go on to further rulesets that loop.
        checked.map_err(|found| {
            if found.expected.contains("interrupted") {
                AdminError::precondition(ErrorCode::FunctionTimeout, found.to_string())
            } else {
                found.into()
            }
        })
    }
}

pub struct Functions;

impl KindRules for Functions {}

impl PlainHooks for Functions {
    fn definition(&self) -> &'static PlainKind {
        &RULESET_FUNCTION
    }

    fn id_of(&self, name: &str) -> Result<Option<String>, Violation> {
        function_file(name).map(Some)
    }

    fn resolve(
        &self,
        request: Request<'_>,
        before: Option<&Value>,
        function: &mut Value,
    ) -> Result<(), AdminError> {
        if !needs_compiling(request, (before, function), FUNCTIONS, FUNCTIONS_MAX)? {
            return Ok(());
        }
        let [name, source] =
            ["name", "payload"].map(|field| function[field].as_str().unwrap_or_default());
        tidegate_score::check_function(name.trim_suffix(".js"), source).map_err(|cause| {
            let expected = format!("a module that exports a function: {cause}");
            // A violation would let the request go on to further functions that loop.
            if cause.contains("interrupted") {
                AdminError::precondition(
                    ErrorCode::FunctionTimeout,
                    format!("{name}: expected {expected}"),
                )
            } else {
                AdminError::field("payload", &expected)
            }
        })
    }

    fn on_delete(
        &self,
        state: &dyn StateReader,
        _write: &mut PreparedWrite,
        environment: &EnvironmentId,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        let before = Rules::read(state, environment)?;
        let after = Rules::read(state, environment)?.with_function(&record.id, None);
        match after
            .invalid()
            .into_iter()
            .find(|name| !before.invalid().contains(name))
        {
            None => Ok(()),
            Some(name) => {
                let message = format!("the ruleset {name:?} uses the function {:?}", record.id);
                Err(AdminError::precondition(ErrorCode::FunctionInUse, message))
            }
        }
    }
}

/// Returns whether a document has a new payload, which the caller may store. Compiling it takes time, and the
/// operations of a write are authorised only afterwards.
fn needs_compiling(
    request: Request<'_>,
    (before, after): (Option<&Value>, &Value),
    collection: Documents<'_>,
    limit: usize,
) -> Result<bool, AdminError> {
    let sources = ["payload", "fileName", "files"];
    if before.is_some_and(|before| sources.iter().all(|field| before[field] == after[field])) {
        return Ok(false);
    }
    let action = before.map_or(Action::Create, |_| Action::Update);
    require_kind(
        request.principal,
        request.environment,
        Kind::Ruleset,
        action,
    )?;
    if before.is_none() {
        resource::check_count(request.state, request.environment, collection, limit)?;
    }
    Ok(true)
}
