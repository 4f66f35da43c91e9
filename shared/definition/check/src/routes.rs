//! Warns of steps that cannot work for the requests of routes.

use serde_json::Value;
use tidegate_model::{Api, Notice, NoticeCode, validate::find_strings};

use crate::limits::VIOLATIONS_MAX;

pub(crate) fn check(api: &Api, document: &Value, notices: &mut Vec<Notice>) {
    if api.route_listener().is_none() {
        return;
    }
    let message = "reads `#endpoints`, but the API has no endpoints for the requests of a route";
    let remedy = "Use a URL, or the backends and mirrors of the route.";
    let found = find_strings(document, |text| text.contains("#endpoints["));
    for (path, _) in found.into_iter().take(VIOLATIONS_MAX) {
        notices.push(Notice::new(NoticeCode::EmptyGroup, path, message).with_remedy(remedy));
    }
}
