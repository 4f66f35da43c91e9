//! Tells the clients apart, by their names in `managedBy`.

use tidegate_model::{ErrorCode, ErrorKind, Kind};
use tidegate_proto::admin::v1::GetManagerRequest;
use tidegate_wire::problem::Problem;

use crate::caller::Caller;

pub(super) const OPERATOR: &str = "kubernetes-operator";
const TERRAFORM: &str = "terraform";
const OTHER: &str = "automation-api";

/// The operator does not name itself: it has Go's default user agent.
pub(super) fn by_user_agent(caller: &Caller) -> &'static str {
    let agent = caller
        .user_agent
        .as_ref()
        .and_then(|agent| agent.to_str().ok())
        .unwrap_or_default();
    if agent.to_ascii_lowercase().contains(TERRAFORM) {
        TERRAFORM
    } else if agent.starts_with("Go-http-client/") {
        OPERATOR
    } else {
        OTHER
    }
}

/// Each PUT of the operator has a query, unlike some of its deletions.
pub(super) fn of_put(caller: &Caller) -> &'static str {
    match by_user_agent(caller) {
        OPERATOR if !caller.target.contains('?') => OTHER,
        client => client,
    }
}

/// Keeps those versions of the operator that delete through the management API from deleting an object of Terraform or of
/// `apply --managed-by`.
pub(crate) async fn check_deletion(caller: &Caller, kind: Kind, id: &str) -> Result<(), Problem> {
    if by_user_agent(caller) != OPERATOR {
        return Ok(());
    }
    let request = GetManagerRequest {
        environment: caller.environment.clone(),
        kind: kind.name().to_owned(),
        object: id.to_owned(),
    };
    let found = caller.automation().get_manager(request).await?.into_inner();
    let mut managers = [found.managed_by, found.applied_by].into_iter();
    let Some(manager) = managers.find(|manager| !["", OPERATOR, OTHER].contains(&manager.as_str()))
    else {
        return Ok(());
    };
    let message = format!(
        "{kind} {id:?} is managed by {manager}; delete it there, or with `tidegate delete`. A program other than the Kubernetes operator must send its own User-Agent"
    );
    Err(Problem::new(
        ErrorKind::FailedPrecondition,
        ErrorCode::ManagedElsewhere,
        message,
    ))
}
