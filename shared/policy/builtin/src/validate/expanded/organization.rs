//! Warns of the organisation's protective steps that do not reach an API.

use tidegate_model::{
    Notice, NoticeCode,
    api::{Api, Flow, Listener, Selector},
};

use super::steps::enabled;
use crate::registry::find;

pub(super) fn unprotected(api: &Api, flow: &Flow) -> Option<Notice> {
    let mut policies = enabled(&flow.request).filter_map(|(_, step)| find(&step.policy));
    let policy = policies
        .find(|policy| flow.enabled && policy.declaration().protection.is_protective())?
        .name();
    if !api.runs_organization_flows() {
        let message =
            format!("{policy} does not run, because the organisation's flows are only for HTTP");
        let remedy = "Protect Kafka and TCP APIs by their own settings, or by a firewall.";
        return Some(Notice::new(NoticeCode::NoEffect, "", message).with_remedy(remedy));
    }
    let selector = selector_with_listener_path(&listener_paths(api), flow)?;
    let message = format!(
        "the organisation runs {policy} for {selector:?}, which is compared with what follows the listener's path"
    );
    Some(Notice::new(NoticeCode::SelectorPath, "", message))
}

/// Returns the paths of the HTTP listeners.
pub fn listener_paths(api: &Api) -> Vec<String> {
    let paths = api.listeners.iter().flat_map(|listener| match listener {
        Listener::Http(http) => http.paths.as_slice(),
        _ => &[],
    });
    paths.map(|own| own.path.clone()).collect()
}

/// Returns the path that a flow selects, if it begins with one of these [`listener_paths`].
pub fn selector_with_listener_path<'f>(paths: &[String], flow: &'f Flow) -> Option<&'f str> {
    let selector = flow.selectors.iter().find_map(|selector| match selector {
        Selector::Http { path, .. } => Some(path.as_str()),
        _ => None,
    })?;
    let closed = format!("{selector}/");
    paths
        .iter()
        .any(|own| own != "/" && closed.starts_with(own))
        .then_some(selector)
}
