//! Settings of an endpoint group that no endpoint uses.

use tidegate_model::{Notice, api::Api};

/// Reports a group's `security` that no endpoint inherits: the edge would connect without the TLS and login that it describes.
pub(crate) fn check(api: &Api, notices: &mut Vec<Notice>) {
    for (index, group) in api.endpoint_groups.iter().enumerate() {
        let security = group.shared_configuration.get("security");
        let is_inherited = group
            .endpoints
            .iter()
            .any(|endpoint| endpoint.inherit_configuration);
        if security.is_some_and(|security| !security.is_null()) && !is_inherited {
            notices.push(Notice::new(
                "not-inherited",
                format!("endpointGroups[{index}].sharedConfiguration.security"),
                "no endpoint uses this; set inheritConfiguration: true on the endpoint",
            ));
        }
    }
}
