//! Finds plans that admit more clients than their author is likely to mean.

use std::collections::BTreeSet;

use tidegate_expression::Template;
use tidegate_model::{
    Api, Notice, NoticeCode, Violation,
    api::{Listener, PathMistake, Plan, PlanMode, PlanPaths, SecurityKind},
};

use crate::lint::Lint;

pub(crate) fn check(lint: &mut Lint<'_>) {
    let api = lint.api;
    for (index, protected) in unrestricted_keyless_plans(api) {
        let notice = Notice::new(
            NoticeCode::OpenAccess,
            format!("plans[{index}]"),
            is_open(protected),
        );
        let remedy = format!("List {}.", path_choices(api, &api.plans[index]));
        lint.notices.push(notice.with_remedy(remedy));
    }
}

/// Lists what only `tidegate/v2` rejects. In Gravitee, a keyless plan beside a protected one is the usual free tier.
pub(crate) fn violations_of_v2(api: &Api) -> impl Iterator<Item = Violation> {
    let keyless = unrestricted_keyless_plans(api).map(|(index, protected)| {
        let expected = path_choices(api, &api.plans[index]);
        Violation::with_reason(format!("plans[{index}]"), &is_open(protected), expected)
    });
    let protected = plans_beside_a_rule(api).map(|(index, ruled)| {
        let reason = format!(
            "the plan also serves the requests that the rule of the plan {:?} selects, without that plan's credentials",
            ruled.name
        );
        let expected = "the opposite `selectionRule` or `exceptPaths` to keep this plan from them, or `paths: [/]` to share them";
        Violation::with_reason(format!("plans[{index}]"), &reason, expected)
    });
    keyless.chain(protected)
}

/// Returns the position of each plan with credentials that does not say which requests it serves, with another whose rule seems
/// to reserve a path or a method.
pub(crate) fn plans_beside_a_rule(api: &Api) -> impl Iterator<Item = (usize, &Plan)> {
    let unrestricted = served_plans(api).filter(|(_, plan)| {
        !plan.has_security(SecurityKind::KeyLess)
            && plan.paths.is_none()
            && plan.except_paths.is_none()
            && plan
                .selection_rule
                .as_deref()
                .is_none_or(|rule| rule.trim().is_empty())
    });
    // A plan with `paths` has a blocker that names them.
    let ruled: Vec<&Plan> = served_plans(api)
        .map(|(_, plan)| plan)
        .filter(|plan| plan.restricted_paths().is_none() && selects_by_route(plan))
        .collect();
    unrestricted.filter_map(move |(index, plan)| {
        let other = protected_plans_beside(api, plan)
            .find(|other| ruled.iter().any(|plan| plan.id == other.id))?;
        Some((index, other))
    })
}

/// Returns whether the plan has a rule that reads only the path or the method.
fn selects_by_route(plan: &Plan) -> bool {
    const ROUTE: [&str; 6] = ["method", "path", "paths", "pathInfo", "pathInfos", "uri"];
    let rule = plan.selection_rule.as_deref().unwrap_or_default().trim();
    let source = if rule.starts_with('#') {
        format!("{{{rule}}}")
    } else {
        rule.to_owned()
    };
    Template::compile(&source).is_ok_and(|template| {
        template.mentions("request")
            && template.variables().all(|(variable, property)| {
                variable == "request" && property.is_some_and(|name| ROUTE.contains(&name))
            })
    })
}

/// Names the ways to state the paths of a keyless plan that can also be deployed.
fn path_choices(api: &Api, keyless: &Plan) -> String {
    const PUBLIC: &str = "the public paths, as in `paths: [/health]`";
    let protected: BTreeSet<&str> = protected_plans_beside(api, keyless)
        .filter_map(Plan::restricted_paths)
        .flat_map(PlanPaths::iter)
        .collect();
    if protected.is_empty() {
        return format!("{PUBLIC}, or `paths: [/]` for all");
    }
    let protected = Vec::from_iter(protected).join(", ");
    format!("the protected paths, as in `exceptPaths: [{protected}]`, or {PUBLIC}")
}

/// Lists the plans that serve a path which another plan seems to protect, and the entries that miss their path.
pub(crate) fn undeployable(api: &Api) -> Vec<Violation> {
    let mut blockers = Vec::new();
    for (index, plan) in served_plans(api) {
        if let Some((protected, path)) = bypassed_path(api, plan) {
            let reason = format!(
                "the plan also serves {path}, without the credentials of the plan {:?}",
                protected.name
            );
            let own: Vec<_> = plan
                .restricted_paths()
                .map_or_else(|| vec!["/"], |paths| paths.iter().collect());
            let expected = format!(
                "`exceptPaths: [{path}]`, or `paths: [{}, {path}]` to share it",
                own.join(", ")
            );
            blockers.push(Violation::with_reason(
                format!("plans[{index}]"),
                &reason,
                expected,
            ));
        }
        for (field, paths) in [("paths", &plan.paths), ("exceptPaths", &plan.except_paths)] {
            if let Some(mistake) = paths
                .iter()
                .flat_map(PlanPaths::iter)
                .find_map(PathMistake::of)
            {
                blockers.push(Violation::with_reason(
                    format!("plans[{index}].{field}"),
                    mistake.cause,
                    mistake.expected,
                ));
            }
        }
        let mut excepted = plan.except_paths.iter().flat_map(PlanPaths::iter);
        if let Some((path, rest)) =
            excepted.find_map(|path| Some((path, after_listener(api, path)?)))
        {
            let expected = format!("{rest}: these paths follow the API's");
            blockers.push(Violation::new(
                format!("plans[{index}].exceptPaths"),
                path,
                expected,
            ));
        }
    }
    blockers
}

/// Returns the position of each keyless plan that does not say which paths it serves, with a protected plan that it bypasses.
pub(crate) fn unrestricted_keyless_plans(api: &Api) -> impl Iterator<Item = (usize, &Plan)> {
    let unrestricted = served_plans(api).filter(|(_, plan)| {
        plan.has_security(SecurityKind::KeyLess)
            && plan.paths.is_none()
            && plan.except_paths.is_none()
            && plan.selection_rule.is_none()
    });
    // TCP connections have no paths.
    let has_paths = !api
        .listeners
        .iter()
        .any(|listener| matches!(listener, Listener::Tcp(_)));
    unrestricted
        .filter(move |_| has_paths)
        .filter_map(|(index, plan)| Some((index, protected_plans_beside(api, plan).next()?)))
}

fn is_open(protected: &Plan) -> String {
    format!(
        "every path is open without the credentials of the plan {:?}; a plan's flows do not restrict it",
        protected.name
    )
}

pub(crate) fn served_plans(api: &Api) -> impl Iterator<Item = (usize, &Plan)> {
    let plans = api.plans.iter().enumerate();
    plans.filter(|(_, plan)| plan.status.is_served() && plan.mode == PlanMode::Standard)
}

/// Returns the other plans with credentials that may have an edge in common with `plan`.
fn protected_plans_beside<'a>(api: &'a Api, plan: &Plan) -> impl Iterator<Item = &'a Plan> {
    served_plans(api).map(|(_, other)| other).filter(|other| {
        other.id != plan.id
            && !other.has_security(SecurityKind::KeyLess)
            && (plan.tags.is_empty() || !plan.tags.is_disjoint(&other.tags))
    })
}

/// Returns a protected plan with one of its paths, which `plan` serves without listing it.
fn bypassed_path<'a>(api: &'a Api, plan: &Plan) -> Option<(&'a Plan, &'a str)> {
    // Such a rule may keep the plan from that path.
    if plan
        .selection_rule
        .as_deref()
        .is_some_and(|rule| rule.contains("request.path"))
    {
        return None;
    }
    let is_listed = |path: &str| {
        plan.paths
            .iter()
            .flat_map(PlanPaths::iter)
            .any(|own| own == path)
    };
    protected_plans_beside(api, plan).find_map(|protected| {
        let mut paths = protected.restricted_paths()?.iter();
        Some((
            protected,
            paths.find(|path| plan.has_path(path) && !is_listed(path))?,
        ))
    })
}

/// Returns the rest of a path that begins with that of a listener.
fn after_listener<'p>(api: &Api, path: &'p str) -> Option<&'p str> {
    let listeners = api.listeners.iter().filter_map(|listener| match listener {
        Listener::Http(http) => Some(&http.paths),
        _ => None,
    });
    listeners
        .flatten()
        .map(|listened| listened.path.trim_end_matches('/'))
        .filter(|prefix| !prefix.is_empty())
        .find_map(|prefix| {
            path.strip_prefix(prefix)
                .filter(|rest| rest.starts_with('/'))
        })
}
