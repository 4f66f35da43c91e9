//! Who sees an API and its plans in the portal (as in Gravitee APIM 4.6).

use serde_json::Value;
use tidegate_control_access::{Principal, Target};
use tidegate_control_admin_core::{AdminError, definition::text, lookup};
use tidegate_control_admin_subscriptions::subscriptions::is_offered;
use tidegate_model::access::{Action, Permission};
use tidegate_state::{ApiRecord, query};

use crate::pages::Visitor;

/// An API that a visitor may see.
pub(crate) struct Shown {
    pub record: ApiRecord,
    /// Its draft.
    pub document: Value,
    /// It is shown only because the visitor has subscribed to it.
    pub is_deprecated: bool,
}

impl Shown {
    /// Looks up an API by ID or name. One that the visitor may not see is not found.
    pub(crate) fn find(visitor: Visitor<'_>, name: &str) -> Result<Self, AdminError> {
        let record = lookup::api(visitor.state, visitor.environment, name)?.value;
        let document = lookup::document(&record)?;
        let is_published = has(&document, "lifecycleState", "published");
        let is_shown = match visitor.principal {
            _ if is_published && has(&document, "visibility", "public") => true,
            Some(principal) if is_published => {
                let target = Target::api(visitor.environment, &record.id);
                principal.may(&target, Permission::Definition, Action::Read)?
            }
            Some(principal) if has(&document, "lifecycleState", "deprecated") => {
                is_subscriber(visitor, principal, &record.id)?
            }
            _ => false,
        };
        if !is_shown {
            return Err(AdminError::not_found("API", name));
        }
        Ok(Self {
            record,
            document,
            is_deprecated: !is_published,
        })
    }

    /// Returns the plans that the visitor may use, in their order.
    pub(crate) fn plans(&self, visitor: Visitor<'_>) -> Result<Vec<&Value>, AdminError> {
        let target = Target::api(visitor.environment, &self.record.id);
        let mut plans = Vec::new();
        for plan in self.document["plans"].as_array().into_iter().flatten() {
            if !self.is_deprecated && is_offered(visitor.principal, &target, plan)? {
                plans.push(plan);
            }
        }
        plans.sort_by_key(|plan| plan["order"].as_i64().unwrap_or_default());
        Ok(plans)
    }
}

/// Returns whether the portal shows a page to the visitor.
pub(crate) fn shows_page(visitor: Visitor<'_>, page: &str) -> Result<bool, AdminError> {
    Ok(match visitor.api_of_admitted(page)? {
        Some(api) => api.is_empty() || lookup::existing(Shown::find(visitor, &api))?.is_some(),
        None => false,
    })
}

fn is_subscriber(
    visitor: Visitor<'_>,
    principal: &Principal<'_>,
    api: &str,
) -> Result<bool, AdminError> {
    let (state, environment) = (visitor.state, visitor.environment);
    for application in principal.own_applications(environment)? {
        let found = query::subscriptions_between(state, environment, api, &application)?;
        if found.iter().any(|one| one.value.status().is_open()) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns whether a field has this value, in any letter case.
pub(super) fn has(object: &Value, field: &str, value: &str) -> bool {
    text(object, field).is_some_and(|found| found.eq_ignore_ascii_case(value))
}
