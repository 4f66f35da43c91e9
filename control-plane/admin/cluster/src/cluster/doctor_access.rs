//! Names the plans and pages that exclude an unknown UUID, and with it every consumer.

use std::collections::BTreeMap;

use tidegate_control_access::{Principal, decode};
use tidegate_control_admin_core::{AdminError, DraftSummary, definition::PlanStage, lookup};
use tidegate_model::{FindingCode, Kind, page::Page};
use tidegate_proto::admin::v1::{Finding, finding::Severity};
use tidegate_state::{
    ApiId, Collection as _, EnvironmentId, ResourceKind, StateReader,
    derived::{DerivedIndex, Source},
    query,
};

use super::doctor::{finding, names};

#[derive(Clone)]
struct Exclusion {
    subject: String,
    groups: Vec<String>,
    roles: Vec<String>,
}

/// The exclusions of one environment, by the ID of their API or page.
#[derive(Clone, Default)]
struct Exclusions(BTreeMap<String, Vec<Exclusion>>);

impl DerivedIndex for Exclusions {
    type Scope = EnvironmentId;
    type Error = AdminError;

    fn sources(environment: &EnvironmentId) -> Vec<Source> {
        vec![
            Source::resources(ResourceKind::Api, environment),
            Source::resources_from(lookup::documents(Kind::Page).resource_key(environment, "")),
        ]
    }

    fn refresh(
        &mut self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        id: &str,
    ) -> Result<(), AdminError> {
        let mut found = Vec::new();
        if let Some(api) = query::api(state, environment, &ApiId::unchecked(id))? {
            let plans = DraftSummary::of(&api.value)?.plans.into_iter();
            let excluding = plans
                .filter(|plan| plan.stage != PlanStage::Closed && !plan.excluded_groups.is_empty());
            found.extend(excluding.map(|plan| Exclusion {
                subject: format!("plan {environment}/{}/{}", api.value.name, plan.name),
                groups: plan.excluded_groups,
                roles: Vec::new(),
            }));
        }
        if let Some(page) = lookup::documents(Kind::Page).get(state, environment, id)? {
            let access = decode::<Page>(&page.value)?.access;
            if access.exclude {
                found.push(Exclusion {
                    subject: format!("page {environment}/{}", page.value.name),
                    groups: access.groups,
                    roles: access.roles,
                });
            }
        }
        match found.is_empty() {
            true => self.0.remove(id),
            false => self.0.insert(id.to_owned(), found),
        };
        Ok(())
    }
}

pub(super) fn check(state: &dyn StateReader) -> Result<[Option<Finding>; 1], AdminError> {
    let (principal, mut hidden) = (Principal::unrestricted(state), Vec::new());
    for environment in query::environments(state, None, query::PAGE_MAX)?.items {
        let index = Exclusions::of(state, &environment.value.id)?;
        let unknown = index
            .0
            .values()
            .flatten()
            .filter(|it| principal.has_unknown_exclusion(&it.groups, &it.roles));
        hidden.extend(unknown.map(|it| it.subject.clone()));
    }
    let names = names(hidden.iter().map(String::as_str));
    let message = format!("these exclude an unknown UUID, and so every consumer: {names}");
    let remedy = "replace each UUID with the name of its group or role";
    Ok([(!hidden.is_empty()).then(|| {
        finding(
            Severity::Warning,
            FindingCode::ExclusionUnknown,
            message,
            remedy,
        )
    })])
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tidegate_control_access::GROUPS;
    use tidegate_control_admin_core::testing::{Cluster, draft};

    use super::*;

    #[test]
    fn a_plan_is_named_while_its_excluded_id_is_unknown() {
        const ID: &str = "0b6f1c52-7a1e-4c0d-9f3a-5d2e8b7c4a10";
        let plans = ["published", "closed"].map(|status| json!({"id": status, "name": status, "status": status, "excludedGroups": [ID]}));
        let mut cluster = Cluster::default();
        cluster.write(draft(&ApiId::unchecked("shop"), &json!({"plans": plans})));
        let [found] = check(&cluster.state).unwrap();
        assert!(found.unwrap().message.ends_with("/shop/published"));
        cluster.put(GROUPS, ID, &json!({}));
        assert_eq!(check(&cluster.state).unwrap(), [None]);
    }
}
