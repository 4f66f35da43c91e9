//! Warns of the organisation's protective steps that do not reach an API.

use tidegate_model::{
    Notice, NoticeCode,
    api::{Api, Flow, Listener, Selector},
    asset::Organization,
};

use super::steps::enabled;
use crate::registry::find;

pub(super) fn unprotected(api: &Api, organization: &Organization) -> Option<Notice> {
    let mut flows = organization.flows.iter().filter(|flow| flow.enabled);
    flows.find_map(|flow| {
let mut policies = enabled(&flow.request).filter_map(|(_, step)| find(&step.policy));
let policy = policies.find(|policy| policy.declaration().protection.is_protective())?.name();
if !api.runs_organization_flows() {
let message = format!("{policy} does not run, because the organisation's flows are only for HTTP");
return Some(Notice::new(NoticeCode::NoEffect, "", message).with_remedy("Protect Kafka and TCP APIs by their own settings, or by a firewall."));
}
let selector = selector_with_listener_path(api, flow)?;
let message = format!("the organisation runs {policy} for {selector:?}, which is compared with what follows the listener's path");
Some(Notice::new(NoticeCode::SelectorPath, "", message))
})
}

fn selector_with_listener_path<'f>(api: &Api, flow: &'f Flow) -> Option<&'f str> {
    let selector = flow.selectors.iter().find_map(|selector| match selector {
        Selector::Http { path, .. } => Some(path.as_str()),
        _ => None,
    })?;
    let mut paths = api.listeners.iter().flat_map(|listener| match listener {
        Listener::Http(http) => http.paths.as_slice(),
        _ => &[],
    });
    let closed = format!("{selector}/");
    paths
        .any(|own| own.path != "/" && closed.starts_with(&own.path))
        .then_some(selector)
}
