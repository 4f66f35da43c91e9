//! Plans: security, modes, tags, IDs.

use crate::{
    api::{
        Api, ApiKind, KafkaSasl, Listener, ListenerKind, Plan, PlanMode, PlanPaths, SecurityKind,
    },
    read::{JsonCursor, ViolationCollector},
    tags::fold,
};

use super::identity::check_unique;

pub(super) fn check(_root: &JsonCursor<'_>, api: &Api, collector: &ViolationCollector) {
    check_unique(
        collector,
        "plans",
        "id",
        api.plans.iter().map(|plan| plan.id.as_str()),
    );
    for (index, plan) in api.plans.iter().enumerate() {
        let path = format!("plans[{index}]");
        check_security(api, plan, &path, collector);
        check_tags(api, plan, &path, collector);
        let has_requests = plan.mode == PlanMode::Standard
            && api.kind != ApiKind::Native
            && !has_listener(api, ListenerKind::Tcp);
        for (field, paths) in [("paths", &plan.paths), ("exceptPaths", &plan.except_paths)] {
            if paths.is_some() && !has_requests {
                let expected = "paths only in a plan whose clients send HTTP requests";
                collector.report_text(format!("{path}.{field}"), "", expected);
            }
        }
        if plan.except_paths.as_ref().is_some_and(PlanPaths::is_all) {
            let expected = "paths below the root, because the plan would serve nothing";
            collector.report_text(format!("{path}.exceptPaths"), "/", expected);
        }
    }
    if api.kind == ApiKind::Native {
        check_native_security(api, collector);
    }
}

fn has_listener(api: &Api, kind: ListenerKind) -> bool {
    api.listeners
        .iter()
        .map(Listener::kind)
        .any(|found| found == kind)
}

fn check_security(api: &Api, plan: &Plan, path: &str, collector: &ViolationCollector) {
    let mode_path = format!("{path}.mode");
    match (plan.mode, &plan.security) {
        // An invalid `security` was already reported when it was read.
        (PlanMode::Standard, None)
            if !collector.has_violation_under(&format!("{path}.security")) =>
        {
            collector.report_text(
                format!("{path}.security"),
                "",
                "a security for a standard plan",
            );
        }
        (PlanMode::Push, Some(security)) => {
            let expected = "no security for a push plan";
            collector.report_text(
                format!("{path}.security.type"),
                security.kind.as_str(),
                expected,
            );
        }
        (PlanMode::Standard, _) | (PlanMode::Push, None) => {}
    }
    if plan.mode == PlanMode::Push && !has_listener(api, ListenerKind::Subscription) {
        collector.report_text(
            &mode_path,
            "push",
            "standard, or an API with a subscription listener",
        );
    }
    let Some(kind) = plan.security.as_ref().map(|security| security.kind) else {
        return;
    };
    let type_path = format!("{path}.security.type");
    let is_open = matches!(kind, SecurityKind::KeyLess | SecurityKind::Mtls);
    if has_listener(api, ListenerKind::Tcp) && !is_open {
        collector.report_text(
            &type_path,
            kind.as_str(),
            "key-less or mtls beside a TCP listener",
        );
    }
}

/// A plan with tags reaches only edges the API reaches too, so it must share a tag with the API.
fn check_tags(api: &Api, plan: &Plan, path: &str, collector: &ViolationCollector) {
    let shares = plan
        .tags
        .iter()
        .any(|tag| api.tags.iter().any(|other| fold(tag) == fold(other)));
    if !plan.tags.is_empty() && !shares {
        let found = plan.tags.iter().cloned().collect::<Vec<_>>().join(", ");
        collector.report_text(
            format!("{path}.tags"),
            &found,
            "at least one tag of the API",
        );
    }
}

/// A native API cannot mix keyless and authenticated plans. If the brokers authenticate clients,
/// all plans must be keyless.
fn check_native_security(api: &Api, collector: &ViolationCollector) {
    let served = || {
        let plans = api.plans.iter().enumerate();
        let served = plans.filter(|(_, plan)| plan.status.is_served());
        served.filter_map(|(index, plan)| Some((index, plan.security.as_ref()?.kind)))
    };
    let is_keyless = |kind: SecurityKind| kind == SecurityKind::KeyLess;
    let report = |index: usize, kind: SecurityKind, expected: &str| {
        let path = format!("plans[{index}].security.type");
        collector.report_text(path, kind.as_str(), expected);
    };
    if delegates_authentication(api) {
        for (index, kind) in served().filter(|(_, kind)| !is_keyless(*kind)) {
            let expected = "key-less: with DELEGATE_TO_BROKER clients log in to the brokers";
            report(index, kind, expected);
        }
        return;
    }
    if served().all(|(_, kind)| is_keyless(kind)) {
        return;
    }
    for (index, kind) in served().filter(|(_, kind)| is_keyless(*kind)) {
        let expected = "no published key-less plan beside authenticated ones in a native API";
        report(index, kind, expected);
    }
}

/// Returns `true` if the API delegates authentication to the brokers of any of its clusters.
fn delegates_authentication(api: &Api) -> bool {
    api.kafka_endpoints()
        .filter_map(|endpoint| endpoint.configuration().ok())
        .any(|configuration| configuration.sasl == KafkaSasl::DelegateToBroker)
}
