//! Finds the flows that `best-match` runs in place of one that denies access.

use serde_json::{Value, json};
use tidegate_model::{
    Api, Asset, SourceDocument, Violation,
    api::{Flow, FlowMode, PathOperator, Selector},
};
use tidegate_pattern::Pattern;
use tidegate_policies::controls_access;

use crate::patterns::has_regex_syntax;

/// A flow without a guard that takes requests from one that has a guard.
struct Shadowing {
    /// The path of the list of both flows.
    list: String,
    open: usize,
    guarded: usize,
    policy: String,
}

/// Lists the flows that must repeat a guard, or state that they leave it out.
pub(super) fn violations(document: &SourceDocument) -> Vec<Violation> {
    let violation = |found: Shadowing| {
        let Shadowing {
            list,
            open,
            guarded,
            policy,
        } = found;
        let reason = format!(
            "with `best-match`, this flow runs in place of {list}[{guarded}], so its requests skip `{policy}`"
        );
        let in_plan = if list == "flows" && matches!(document, SourceDocument::Api(_)) {
            ", that step in a flow of each plan"
        } else {
            ""
        };
        let expected = format!(
            "`flowExecution.mode: default`{in_plan}, or that step in this flow too, with `enabled: false` to leave it open"
        );
        Violation::with_reason(format!("{list}[{open}]"), &reason, expected)
    };
    in_document(document).into_iter().map(violation).collect()
}

/// Adds a disabled guard to those flows in the canonical `spec` from which `document` was read.
///
/// It is no copy of the real guard, whose secrets an export may have masked.
pub(super) fn confirm_open_flows(document: &SourceDocument, spec: &mut Value) {
    for found in in_document(document) {
        let list = found.list.replace(['.', '['], "/").replace(']', "");
        let name = format!("Open without {}", found.policy);
        let step = json!({"name": name, "policy": "policy-interrupt", "enabled": false});
        if let Some(Value::Object(flow)) = spec.pointer_mut(&format!("/{list}/{}", found.open)) {
            match flow.entry("request").or_insert(Value::Null) {
                Value::Array(steps) => steps.push(step),
                absent => *absent = json!([step]),
            }
        }
    }
}

fn in_document(document: &SourceDocument) -> Vec<Shadowing> {
    let mut found = Vec::new();
    if let SourceDocument::Api(read) = document
        && let Ok(api) = Api::from_canonical(&read.canonical)
        && api.flow_execution.mode == FlowMode::BestMatch
    {
        found.extend(in_list(&api.flows, "flows"));
        for (index, plan) in api.plans.iter().enumerate() {
            found.extend(in_list(&plan.flows, &format!("plans[{index}].flows")));
        }
    } else if let SourceDocument::Asset(read) = document
        && let Ok(Asset::Organization(organization)) =
            Asset::from_canonical(read.kind, &read.canonical)
        && organization.mode == FlowMode::BestMatch
    {
        found.extend(in_list(&organization.flows, "flows"));
    }
    found
}

fn in_list(flows: &[Flow], list: &str) -> Vec<Shadowing> {
    let enabled = || flows.iter().enumerate().filter(|(_, flow)| flow.enabled);
    let guards: Vec<_> = enabled()
        .filter_map(|(index, flow)| {
            let mut steps = flow.request.iter();
            let guard = steps.find(|step| step.enabled && controls_access(&step.policy))?;
            Some((index, Requests::of(flow)?, &guard.policy))
        })
        .collect();
    // A group may have a guard, and a disabled one states that the flow is open.
    let is_open = |flow: &Flow| {
        let mut steps = flow.request.iter();
        steps.all(|step| !controls_access(&step.policy) && step.shared_policy_group().is_none())
    };
    enabled()
        .filter(|(_, flow)| is_open(flow))
        .filter_map(|(open, flow)| {
            let requests = Requests::of(flow)?;
            let (guarded, _, policy) = guards.iter().find(|(guarded, of_guard, _)| {
                let order = requests.ranks().cmp(of_guard.ranks());
                order.then(guarded.cmp(&open)).is_gt() && requests.overlap(of_guard)
            })?;
            Some(Shadowing {
                list: list.to_owned(),
                open,
                guarded: *guarded,
                policy: (*policy).clone(),
            })
        })
        .collect()
}

/// How well a segment fits, from the worst to the best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Regex,
    Parameter,
    Text,
}

impl Rank {
    fn of(segment: &str) -> Self {
        if segment.starts_with(':') {
            Self::Parameter
        } else if has_regex_syntax(segment) {
            Self::Regex
        } else {
            Self::Text
        }
    }
}

/// The requests that a flow selects.
struct Requests<'a> {
    segments: Vec<&'a str>,
    has_subpaths: bool,
    methods: &'a [String],
    /// Whether it also selects by headers or by a condition.
    is_conditional: bool,
}

impl<'a> Requests<'a> {
    fn of(flow: &'a Flow) -> Option<Self> {
        let Selector::Http {
            path,
            path_operator,
            methods,
            headers,
        } = flow.http_selector()?
        else {
            return None;
        };
        let segments = path.split('/').filter(|segment| !segment.is_empty());
        Some(Self {
            segments: segments.collect(),
            has_subpaths: *path_operator != PathOperator::Equals || path.ends_with(".*"),
            methods,
            is_conditional: !headers.is_empty() || flow.selectors.len() > 1,
        })
    }

    fn ranks(&self) -> impl Iterator<Item = Rank> {
        self.segments.iter().copied().map(Rank::of)
    }

    /// Returns whether both are known to select some request. Two conditions may exclude each other.
    fn overlap(&self, other: &Self) -> bool {
        let (own, others) = (self.segments.len(), other.segments.len());
        let has_common_length =
            (own >= others || self.has_subpaths) && (others >= own || other.has_subpaths);
        let has_common_method = self.methods.is_empty()
            || other.methods.is_empty()
            || self
                .methods
                .iter()
                .any(|method| other.methods.contains(method));
        let mut pairs = self.segments.iter().zip(&other.segments);
        has_common_length
            && has_common_method
            && !(self.is_conditional && other.is_conditional)
            && pairs.all(|(left, right)| segments_overlap(left, right))
    }
}

fn segments_overlap(left: &str, right: &str) -> bool {
    let matches = |regex: &str, text: &str| {
        Pattern::compile_whole(regex).is_ok_and(|regex| regex.is_match(text).unwrap_or(false))
    };
    match (Rank::of(left), Rank::of(right)) {
        (Rank::Parameter, _) | (_, Rank::Parameter) => true,
        (Rank::Regex, Rank::Text) => matches(left, right),
        (Rank::Text, Rank::Regex) => matches(right, left),
        _ => left == right,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::edition::{
        convert_to_v2, parse_source,
        tests::{PROXY, api, manifest},
    };

    const GUARD: &str = "policy: ip-filtering, configuration: {whitelistIps: [10.0.0.0/8]}";

    fn flows(guarded: &str, other: &str, steps: &str) -> String {
        format!(
            "flows: [{{selectors: [{{{guarded}}}], request: [{{{GUARD}}}]}}, {{selectors: [{{{other}}}], request: [{steps}]}}]"
        )
    }

    fn rejected(fields: &str) -> Vec<String> {
        let spec = format!("{PROXY}, flowExecution: {{mode: best-match}}, {fields}");
        let read = parse_source("a.yaml", manifest("Api", &spec).as_bytes());
        let violations = read.err().into_iter().flatten();
        violations.map(|violation| violation.path).collect()
    }

    #[test]
    fn a_flow_that_fits_better_repeats_the_guard() {
        for (guarded, other, is_shadowed) in [
            ("path: /", "path: /orders", true),
            ("path: /", "path: '/v[12]'", true),
            ("path: '/users/:id'", "path: /users/me", true),
            ("path: '/v[12]'", "path: /v1", true),
            ("path: '/:tenant/admin'", "path: /main", true),
            ("path: /orders", "path: /", false),
            ("path: /orders", "path: /orders", false),
            ("path: /admin", "path: /orders/open", false),
            ("path: /, pathOperator: EQUALS", "path: /orders", false),
            ("path: /, methods: [PUT]", "path: /b, methods: [GET]", false),
        ] {
            let own = flows(guarded, other, "{policy: grpc-web}");
            let of_plan = format!("plans: [{{name: p, security: api-key, {own}}}]");
            for (fields, path) in [(&own, "flows[1]"), (&of_plan, "plans[0].flows[1]")] {
                let expected = Vec::from_iter(is_shadowed.then_some(path));
                assert_eq!(rejected(fields), expected, "{fields}");
            }
            for enabled in [true, false] {
                let step = format!("{{{GUARD}, enabled: {enabled}}}");
                assert!(
                    rejected(&flows(guarded, other, &step)).is_empty(),
                    "{other}"
                );
            }
        }
    }

    #[test]
    fn an_export_states_that_the_flow_is_open() {
        let flows = flows("path: /", "path: /health", "{policy: grpc-web}");
        let mut spec = api(&format!("{PROXY}, {flows}"));
        spec["flowExecution"] = json!({"mode": "best-match"});
        let stored = json!({"apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": "a"}, "spec": spec});
        let converted = convert_to_v2(stored);
        assert_eq!(converted.rejected, []);
        let added = &converted.manifest["spec"]["flows"][1]["request"][1];
        assert_eq!(added["enabled"], false);
    }
}
