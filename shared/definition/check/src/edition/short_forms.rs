//! Replaces the short forms of an API by their long forms.

use serde_json::{Value, json};
use tidegate_model::{
    api::SecurityKind,
    field_path,
    lenient::Lenient as _,
    lenient_structs, limits,
    schema::{ApiType, is_blank, is_default, is_one_of},
    short_forms::KEYLESS_TYPE,
};
use tidegate_policies::limits::short_form::{QUOTA, RATE_LIMIT};

use super::{
    expansion::Expansion,
    flows::name_groups,
    inference::{api_type, complete_api, fill, has, is_route_listener, items, items_mut, take},
    kafka,
    target::{Place, api_host},
};

lenient_structs! {
    struct FlowChoice<'a> {
        mode: &'a Value = "flowExecution" / "mode",
        match_required: &'a Value = "flowExecution" / "matchRequired",
    }
}

impl Expansion {
    pub(super) fn api(&mut self, spec: &mut Value) {
        kafka::rename_type(spec);
        let api = api_type(spec);
        let obstacle = flow_obstacle(spec, api);
        let target = spec.get("target").cloned();
        if api == ApiType::Kafka {
            self.kafka_listener(spec);
            self.kafka_target(spec);
        } else {
            self.path(spec, api);
            self.target(spec, api);
        }
        self.cors(spec);
        self.steps(spec, obstacle);
        if spec.get("plans").is_some_and(Value::is_object) {
            take(spec, "plans");
            self.reject("plans", "an object", "a list");
        }
        for (index, plan) in items_mut(spec, "plans")
            .iter_mut()
            .enumerate()
            .take(limits::PLANS)
        {
            self.plan(plan, &format!("plans[{index}]"), obstacle);
        }
        let routed = self.flows(spec, api, target.as_ref());
        complete_api(spec, api);
        name_groups(spec, &routed);
    }

    /// Removes a short form, and returns it if it can take the place of the field `long`.
    pub(super) fn replacing(
        &mut self,
        spec: &mut Value,
        short: &str,
        long: &str,
        fits: bool,
    ) -> Option<Value> {
        let value = take(spec, short);
        if has(spec, long) {
            if value.is_some() {
                self.reject(
                    short,
                    "",
                    &format!("either `{short}` or `{long}`, not both"),
                );
            }
            return None;
        }
        if value.is_some() || fits {
            self.origins.generated(long, short);
        }
        match (&value, fits) {
            (None, true) => self.reject(short, "nothing", &format!("`{short}` or `{long}`")),
            (Some(_), false) => self.reject(
                short,
                "",
                &format!("`{long}`, because this type of API needs more than a {short}"),
            ),
            _ => {}
        }
        value.filter(|_| fits)
    }

    fn path(&mut self, spec: &mut Value, api: ApiType) {
        let mut host = take(spec, "host");
        if host
            .as_ref()
            .is_some_and(|host| is_blank(host) || !has(spec, "path"))
        {
            self.reject("host", "", "a host name, beside `path` or `type: kafka`");
        }
        if take(spec, "port").is_some() {
            self.reject(
                "port",
                "",
                "a port only with `type: kafka`; edges choose those for HTTP",
            );
        }
        let fits = matches!(api, ApiType::Http | ApiType::Llm | ApiType::Mcp);
        let Some(written) = self.replacing(spec, "path", "listeners", fits) else {
            return;
        };
        let text = written.as_str().unwrap_or_default();
        let (prefix, path) = text.split_at(text.find('/').unwrap_or(text.len()));
        if host.is_some() {
            self.origins.generated("listeners[0].paths[0].host", "host");
        }
        // Without a dot, the prefix is more likely a segment whose slash was forgotten.
        if prefix.contains('.') && !path.is_empty() && host.is_none() {
            host = Some(prefix.into());
        } else if !text.starts_with('/') {
            self.reject(
                "path",
                "",
                "one path that starts with a slash, such as /orders",
            );
            return;
        }
        let mut route = json!({"path": path});
        if let Some(host) = host {
            fill(&mut route, "host", host);
        }
        fill(
            spec,
            "listeners",
            json!([{"type": "http", "paths": [route]}]),
        );
    }

    fn target(&mut self, spec: &mut Value, api: ApiType) {
        // Routes have their own backends.
        if spec.get("target").is_none()
            && matches!(items(spec, "listeners"), [only] if is_route_listener(only))
        {
            return;
        }
        let fits = matches!(api, ApiType::Http | ApiType::Mcp);
        let Some(target) = self.replacing(spec, "target", "endpointGroups", fits) else {
            return;
        };
        let host = api_host(spec);
        if let Some(group) = self.endpoint_group(
            target,
            host,
            &Place {
                group: 0,
                written: "target",
            },
        ) {
            fill(spec, "endpointGroups", json!([group]));
        }
    }

    fn steps(&mut self, spec: &mut Value, obstacle: Option<&str>) {
        let mut flow = json!({"name": "All requests"});
        let mut first = None;
        for phase in ["request", "response"] {
            let is_empty =
                |steps: &Value| steps.is_null() || steps.as_array().is_some_and(Vec::is_empty);
            let Some(steps) = take(spec, phase).filter(|steps| !is_empty(steps)) else {
                continue;
            };
            if let Some(expected) = obstacle {
                self.reject(phase, "", expected);
            }
            self.origins.moved(&format!("flows[0].{phase}"), phase);
            fill(&mut flow, phase, steps);
            first = first.or(Some(phase));
        }
        if let Some(first) = first {
            self.prepend_flow(spec, "", flow, first);
        }
    }

    fn plan(&mut self, plan: &mut Value, path: &str, obstacle: Option<&str>) {
        if let Some(security) = plan.get_mut("security").filter(|one| one.is_string()) {
            *security = Value::from_iter([("type", security.take())]);
            self.origins.generated(
                &format!("{path}.security.type"),
                &format!("{path}.security"),
            );
        }
        if let Some(kind) = plan.pointer_mut("/security/type")
            && is_one_of(kind, &[KEYLESS_TYPE])
        {
            *kind = SecurityKind::KeyLess.as_str().into();
        }
        let is_push = plan
            .get("mode")
            .is_some_and(|mode| is_one_of(mode, &["push"]));
        let obstacle = obstacle
            .or(is_push.then_some("no limit in a push plan, whose clients send no requests"));
        let (mut steps, mut first) = (Vec::new(), None);
        for (name, form) in [("rateLimit", RATE_LIMIT), ("quota", QUOTA)] {
            let Some(value) = take(plan, name) else {
                continue;
            };
            let written = field_path(path, name);
            if let Some(expected) = obstacle {
                self.reject(&written, "", expected);
            } else if let Some(step) = self.limit(&form, &value, None, &written) {
                let canonical = format!("{path}.flows[0].request[{}]", steps.len());
                self.origins.generated(&canonical, &written);
                steps.push(step);
                first = first.or(Some(written));
            }
        }
        if let Some(first) = first {
            self.prepend_flow(
                plan,
                path,
                json!({"name": "Limits", "request": steps}),
                &first,
            );
        }
    }

    /// Puts a flow before the others, so that none of those can respond before its steps have run.
    fn prepend_flow(&mut self, owner: &mut Value, path: &str, flow: Value, written: &str) {
        let list = field_path(path, "flows");
        fill(owner, "flows", json!([]));
        // Anything but a list is reported when it is read.
        if let Some(Value::Array(flows)) = owner.get_mut("flows") {
            self.origins.generated(&format!("{list}[0]"), written);
            for index in 0..flows.len().min(limits::FLOWS) {
                self.origins.moved(
                    &format!("{list}[{}]", index + 1),
                    &format!("{list}[{index}]"),
                );
            }
            flows.insert(0, flow);
        }
    }
}

/// Returns what is expected instead, if the API cannot have a flow for all requests.
fn flow_obstacle(spec: &Value, api: ApiType) -> Option<&'static str> {
    let choice = FlowChoice::of(spec);
    if matches!(api, ApiType::Kafka | ApiType::Tcp) {
        Some("this field only in an API that serves HTTP requests")
    } else if is_one_of(choice.mode, &["best-match"]) {
        Some(
            "steps in each of the `flows` instead: with `best-match`, no flow runs for all requests",
        )
    } else if !is_default(choice.match_required, &Value::Bool(false)) {
        Some(
            "steps in each of the `flows` instead: a flow for all requests would always satisfy `matchRequired`",
        )
    } else {
        None
    }
}
