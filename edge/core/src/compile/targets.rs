//! Endpoint URLs that policies look up by endpoint or group name.

use std::collections::BTreeMap;

use tidegate_expression::{Scope, Text};
use tidegate_model::Api;

use crate::endpoint::deploy_text;

/// Returns the URLs of the endpoints by name, with their expressions evaluated. A group stands for its first endpoint, unless
/// an endpoint has its name.
pub(super) fn targets(api: &Api, scope: &dyn Scope) -> BTreeMap<Text, Text> {
    let mut targets = BTreeMap::new();
    for group in &api.endpoint_groups {
        for endpoint in &group.endpoints {
            let target = endpoint.configuration.get("target");
            // A target that fails to evaluate is reported where the endpoint is built.
            let url = target.and_then(|target| deploy_text(target.as_str()?, "", scope).ok());
            let Some(url) = url.map(Text::from) else {
                continue;
            };
            let of_group = targets.entry(Text::from(group.name.as_str()));
            of_group.or_insert_with(|| url.clone());
            targets.insert(Text::from(endpoint.name.as_str()), url);
        }
    }
    targets
}
