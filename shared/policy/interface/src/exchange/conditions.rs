//! Evaluates conditions, and records those that fail: they count as false or fail the exchange, and operators must see why.

use std::sync::Arc;

use http::StatusCode;
use tidegate_expression::{Condition, ConditionEffect, EvalError};

use super::{Exchange, Invoker};
use crate::outcome::Failure;

/// Listed in the edge's `error_keys`.
const EVALUATION_FAILED: &str = "CONDITION_EVALUATION_FAILED";

/// Maximum number of failed conditions listed per exchange; further ones are only counted.
const LISTED_MAX: usize = 16;

/// The conditions of an exchange that failed to evaluate.
#[derive(Clone, Debug, Default)]
pub struct FailedConditions {
    /// How many failed.
    pub count: u64,
    /// The first ones, each with its path in the definition.
    pub listed: Vec<(Arc<str>, EvalError)>,
    /// Why a strict one has failed, until [`Exchange::take_condition_failure`] takes it.
    strict_cause: Option<String>,
}

impl FailedConditions {
    fn add(&mut self, path: &Arc<str>, error: EvalError) {
        // Best-match evaluates the condition of a flow once for each reading of the request's path.
        if self
            .listed
            .iter()
            .any(|(known, _)| Arc::ptr_eq(known, path))
        {
            return;
        }
        self.count += 1;
        if self.listed.len() < LISTED_MAX {
            self.listed.push((Arc::clone(path), error));
        }
    }
}

impl Exchange {
    /// Returns whether a condition holds. One that fails to evaluate does not, and is recorded if
    /// it has a path. If it may be strict, call [`Self::take_condition_failure`] next, or use [`Self::check_condition`].
    #[must_use]
    pub fn holds(&self, condition: &Condition) -> bool {
        self.decide(condition).unwrap_or_else(|error| {
            self.record_failed_condition(condition, error);
            false
        })
    }

    /// Returns whether a condition holds.
    ///
    /// # Errors
    /// The condition is strict, and fails to evaluate.
    #[inline]
    pub fn check_condition(&self, condition: &Condition) -> Result<bool, Box<Failure>> {
        self.decide(condition).or_else(|error| {
            self.record_failed_condition(condition, error);
            self.take_condition_failure().map(|()| false)
        })
    }

    /// Returns whether [`Self::take_condition_failure`] would fail.
    #[must_use]
    pub fn has_condition_failure(&self) -> bool {
        let failed = self.failed_conditions.borrow();
        failed
            .as_ref()
            .is_some_and(|failed| failed.strict_cause.is_some())
    }

    /// Takes the failure that a strict condition has left.
    ///
    /// # Errors
    /// Such a condition has failed to evaluate since the last call.
    #[inline]
    pub fn take_condition_failure(&self) -> Result<(), Box<Failure>> {
        let mut failed = self.failed_conditions.borrow_mut();
        let cause = failed
            .as_mut()
            .and_then(|failed| failed.strict_cause.take());
        cause.map_or(Ok(()), |cause| Err(evaluation_failed(&cause)))
    }

    /// Evaluates a condition. That of an access list also holds if it does for the MCP message behind the request.
    /// That of a step that denies access also holds if it does for [another reading](Self::holds_for_other_reading).
    ///
    /// # Errors
    /// As [`Condition::evaluate`].
    #[inline]
    pub fn decide(&self, condition: &Condition) -> Result<bool, EvalError> {
        if condition.guards_access && self.holds_for_message(condition)? {
            return Ok(true);
        }
        if condition.effect == ConditionEffect::Denies && self.holds_for_other_reading(condition) {
            return Ok(true);
        }
        let result = condition.evaluate(self);
        self.request.content.record_condition(condition);
        if condition.is_strict
            && condition.effect == ConditionEffect::Denies
            && matches!(result, Ok(false))
        {
            return self
                .with_overridden_method(|other| condition.evaluate(other))
                .unwrap_or(result);
        }
        result
    }

    /// Returns whether a condition holds for an overridden method, for another spelling of the request, or inside the text of a single audience.
    #[must_use]
    pub fn holds_for_other_reading(&self, condition: &Condition) -> bool {
        condition.holds_inside_audience(self)
            || self.holds_for_other_spelling(condition)
            || self.with_overridden_method(|other| condition.holds(other)) == Some(true)
    }

    /// Adopts the denials that steps have left on a copy: an ambiguous body, and a mock in place of the endpoint.
    pub fn adopt_denials(&mut self, copy: Self) {
        if copy.request.content.is_ambiguous() {
            self.request.content.copy_ambiguity(&copy.request.content);
        }
        if !matches!(copy.invoker, Invoker::Endpoint) {
            self.invoker = copy.invoker;
        }
    }

    #[cold]
    fn holds_for_message(&self, condition: &Condition) -> Result<bool, EvalError> {
        match self
            .to_mcp_message()
            .map(|message| condition.evaluate(&message))
        {
            Some(Err(error)) if condition.is_strict && !condition.holds(self) => Err(error),
            result => Ok(matches!(result, Some(Ok(true)))),
        }
    }

    /// Records that a condition has failed to evaluate, if it has a path.
    pub fn record_failed_condition(&self, condition: &Condition, error: EvalError) {
        if let Some(path) = condition.path() {
            let mut failed = self.failed_conditions.borrow_mut();
            let failed = failed.get_or_insert_default();
            if condition.is_strict && failed.strict_cause.is_none() {
                failed.strict_cause = Some(format!("{path}: {}", error.redacted()));
            }
            failed.add(path, error);
        }
    }

    /// Puts back what [`Self::take_failed_conditions`] has returned.
    pub fn restore_failed_conditions(&mut self, failed: Option<Box<FailedConditions>>) {
        *self.failed_conditions.get_mut() = failed;
    }

    /// Takes the conditions that have failed to evaluate so far; `None` if none has.
    pub fn take_failed_conditions(&mut self) -> Option<Box<FailedConditions>> {
        self.failed_conditions.get_mut().take()
    }
}

#[cold]
fn evaluation_failed(cause: &str) -> Box<Failure> {
    let failure = Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
        .with_key(EVALUATION_FAILED)
        .with_message("A condition cannot be evaluated");
    Box::new(failure.with_cause(cause))
}
