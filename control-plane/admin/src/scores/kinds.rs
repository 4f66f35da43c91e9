//! The hooks of the kinds `Ruleset` and `RulesetFunction`.

use serde_json::Value;
use tidegate_control_score::{FUNCTIONS, FUNCTIONS_MAX, RULESETS, RULESETS_MAX, Rules};
use tidegate_model::{
    Violation,
    document::PlainKind,
    ruleset::{RULESET, RULESET_FUNCTION, RulesetFormat, function_file},
};
use tidegate_state::{DocumentRecord, Documents, StateReader};

use crate::{
    AdminError, PreparedWrite,
    authorization::require_readable,
    resource::{self, Request, plain::PlainHooks},
};

pub(crate) struct Rulesets;

impl PlainHooks for Rulesets {
    fn definition(&self) -> &'static PlainKind {
        &RULESET
    }

    fn level(&self) -> u32 {
        RULESETS.level
    }

    fn resolve(
        &self,
        request: Request<'_>,
        before: Option<&Value>,
        ruleset: &mut Value,
    ) -> Result<(), AdminError> {
        admit(request, before, RULESETS, RULESETS_MAX)?;
        if let Some(format) = RulesetFormat::of(ruleset) {
            ruleset["format"] = format.name().into();
        }
        Ok(Rules::read(request.state, request.environment)?.check(ruleset)?)
    }
}

pub(crate) struct Functions;

impl PlainHooks for Functions {
    fn definition(&self) -> &'static PlainKind {
        &RULESET_FUNCTION
    }

    fn level(&self) -> u32 {
        FUNCTIONS.level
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
        admit(request, before, FUNCTIONS, FUNCTIONS_MAX)?;
        let [name, source] =
            ["name", "payload"].map(|field| function[field].as_str().unwrap_or_default());
        tidegate_score::check_function(name.strip_suffix(".js").unwrap_or(name), source).map_err(
            |cause| {
                AdminError::field(
                    "payload",
                    &format!("a module that exports a function: {cause}"),
                )
            },
        )
    }

    fn on_delete(
        &self,
        state: &dyn StateReader,
        _write: &mut PreparedWrite,
        environment: &str,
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
                Err(AdminError::precondition("FUNCTION_IN_USE", message))
            }
        }
    }
}

/// Runs before a payload is compiled, which takes time: the operations of a write are authorised only afterwards.
fn admit(
    request: Request<'_>,
    before: Option<&Value>,
    collection: Documents<'_>,
    limit: usize,
) -> Result<(), AdminError> {
    require_readable(
        request.principal,
        request.environment,
        collection.kind,
        ("", ""),
    )?;
    match before {
        Some(_) => Ok(()),
        None => resource::check_count(request.state, request.environment, collection, limit),
    }
}
