//! Compares what clients can use at an API's routes: entrypoints, tools, models and cross-origin calls.

use std::collections::BTreeSet;

use tidegate_model::{
    Api,
    api::{Listener, MessageEntrypoint},
};

use crate::finding::{Finding, FindingKind, Subject};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Feature {
    Entrypoint,
    Publishing,
    Subscribing,
    McpPath,
    Tool,
    Model,
    CorsOrigin,
    CorsMethod,
    CorsHeader,
    CorsCredentials,
}

impl Feature {
    fn label(self) -> &'static str {
        match self {
            Self::Entrypoint => "the entrypoint",
            Self::Publishing => "publishing over",
            Self::Subscribing => "subscribing over",
            Self::McpPath => "the MCP path",
            Self::Tool => "the tool",
            Self::Model => "the model",
            Self::CorsOrigin => "the CORS origin",
            Self::CorsMethod => "the CORS method",
            Self::CorsHeader => "the CORS header",
            Self::CorsCredentials => "CORS with credentials for",
        }
    }
}

type Features = BTreeSet<(Feature, String)>;

pub(crate) fn compare(before: &Api, after: &Api) -> Vec<Finding> {
    let (old, new) = (features(before), features(after));
    let mut found = Vec::new();
    for (from, to, kind, what) in [
        (&old, &new, FindingKind::RouteVanishes, "is removed"),
        (&new, &old, FindingKind::AccessOpens, "is added"),
    ] {
        for (feature, name) in from.difference(to) {
            if !to.contains(&(*feature, "*".to_owned())) {
                let clause = format!("{} {name} {what}", feature.label());
                found.push(
                    Finding::new(kind, Subject::Route(name.clone()), &clause)
                        .breaking(kind.ends_access()),
                );
            }
        }
    }
    found.extend(regrouped(before, after));
    if before.signs_ids() && !after.signs_ids() {
        let clause = "the IDs of stored responses and tasks are no longer bound to their callers";
        found.push(
            Finding::new(FindingKind::ProtectionRemoved, Subject::Api, clause).breaking(true),
        );
    }
    found
}

/// Finds an entrypoint whose subscribers get other consumer groups, which do not know how far they have read.
fn regrouped(before: &Api, after: &Api) -> Option<Finding> {
    let entrypoints = |api: &Api| -> BTreeSet<(String, bool)> {
        let all = api.listeners.iter().flat_map(Listener::entrypoints);
        all.map(|entrypoint| (entrypoint.kind.clone(), entrypoint.separates_callers))
            .collect()
    };
    let old = entrypoints(before);
    let (kind, separates) = entrypoints(after)
        .into_iter()
        .find(|(kind, separates)| old.contains(&(kind.clone(), !separates)))?;
    let clause = format!(
        "users and keyless streams of {kind} lose their positions, unless `separateCallers` stays {}",
        !separates
    );
    Some(Finding::new(FindingKind::ClusterChanges, Subject::Api, &clause).breaking(true))
}

/// Compares the audiences that the tokens of MCP clients must have.
pub(crate) fn compare_audiences(before: &Api, after: &Api) -> Option<Finding> {
    let audiences = |api: &Api| {
        let mcp = api.mcp()?.ok()?;
        Some(if mcp.audiences.is_empty() {
            BTreeSet::from_iter(mcp.resource)
        } else {
            BTreeSet::from_iter(mcp.audiences)
        })
    };
    let clause = "the MCP server accepts tokens for other audiences";
    (audiences(before)? != audiences(after)?)
        .then(|| Finding::new(FindingKind::ProtectionChanged, Subject::Api, clause).breaking(true))
}

fn features(api: &Api) -> Features {
    let mut features = Features::new();
    for entrypoint in api.listeners.iter().flat_map(Listener::entrypoints) {
        let named = |feature| (feature, entrypoint.kind.clone());
        if let Ok(MessageEntrypoint::WebSocket {
            publishes,
            subscribes,
            ..
        }) = entrypoint.message_configuration("")
        {
            features.extend(publishes.then(|| named(Feature::Publishing)));
            features.extend(subscribes.then(|| named(Feature::Subscribing)));
        } else {
            features.insert(named(Feature::Entrypoint));
        }
    }
    for listener in &api.listeners {
        if let Listener::Http(http) = listener
            && let Some(cors) = &http.cors
        {
            let origins = |feature: Feature| {
                cors.allow_origin
                    .iter()
                    .map(move |name| (feature, name.clone()))
            };
            features.extend(origins(Feature::CorsOrigin));
            if cors.allow_credentials {
                features.extend(origins(Feature::CorsCredentials));
            }
            features.extend(
                cors.allow_methods
                    .iter()
                    .map(|name| (Feature::CorsMethod, name.to_ascii_uppercase())),
            );
            features.extend(
                cors.allow_headers
                    .iter()
                    .map(|name| (Feature::CorsHeader, name.to_ascii_lowercase())),
            );
        }
    }
    if let Some(Ok(mcp)) = api.mcp() {
        features.extend(mcp.tools.into_iter().map(|tool| (Feature::Tool, tool.name)));
        if !mcp.path.is_empty() {
            features.insert((Feature::McpPath, mcp.path));
        }
    }
    for (name, model) in api
        .llm_endpoints()
        .into_iter()
        .flat_map(|(_, llm)| llm.models)
    {
        features.extend(
            model
                .aliases
                .into_iter()
                .chain([name])
                .map(|name| (Feature::Model, name)),
        );
    }
    features
}
