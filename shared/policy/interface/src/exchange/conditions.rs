//! Evaluates conditions, and records those that fail: they count as false, which operators must be able to see.

use std::sync::Arc;

use tidegate_expression::{Condition, ConditionEffect, EvalError};

use super::{Exchange, Invoker};

/// Maximum number of failed conditions listed per exchange; further ones are only counted.
const LISTED_MAX: usize = 16;

/// The conditions of an exchange that failed to evaluate.
#[derive(Clone, Debug, Default)]
pub struct FailedConditions {
    /// How many failed.
    pub count: u64,
    /// The first ones, each with its path in the definition.
    pub listed: Vec<(Arc<str>, EvalError)>,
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
    /// it has a path.
    #[must_use]
    pub fn holds(&self, condition: &Condition) -> bool {
        self.decide(condition).unwrap_or_else(|error| {
            self.record_failed_condition(condition, error);
            false
        })
    }

    /// Evaluates a condition. That of an access list also holds if it does for the MCP message behind the request.
    /// That of a step that denies access also holds if it does for [another reading](Self::holds_for_other_reading).
    ///
    /// # Errors
    /// As [`Condition::evaluate`].
    #[inline]
    pub fn decide(&self, condition: &Condition) -> Result<bool, EvalError> {
        if condition.guards_access && self.holds_for_message(condition) {
            return Ok(true);
        }
        if condition.effect == ConditionEffect::Denies && self.holds_for_other_reading(condition) {
            return Ok(true);
        }
        let result = condition.evaluate(self);
        self.request.content.record_condition(condition);
        result
    }

    /// Returns whether a condition holds for an overridden method, or inside the text of a single audience.
    #[must_use]
    pub fn holds_for_other_reading(&self, condition: &Condition) -> bool {
        condition.holds_inside_audience(self)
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
    fn holds_for_message(&self, condition: &Condition) -> bool {
        self.to_mcp_message()
            .is_some_and(|message| condition.holds(&message))
    }

    /// Records that a condition has failed to evaluate, if it has a path.
    pub fn record_failed_condition(&self, condition: &Condition, error: EvalError) {
        if let Some(path) = condition.path() {
            self.failed_conditions
                .borrow_mut()
                .get_or_insert_default()
                .add(path, error);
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
