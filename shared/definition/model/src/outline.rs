//! What checks read of a canonical document while they walk it, whatever its kind and whether or not it is valid.

#![allow(missing_docs, reason = "`api::fields` describes the fields")]

use serde_json::Value;

use crate::{lenient::Items, lenient_structs};

lenient_structs! {
    /// An API, a shared policy group or the organisation.
    #[derive(Clone, Copy, Debug)]
    pub struct Outline<'a> {
        pub kind: &'a str = "type",
        pub api_type: &'a str = "apiType",
        pub listeners: Items<'a, Listener<'a>> = "listeners",
        pub plans: Items<'a, &'a Value> = "plans",
        pub endpoint_groups: Items<'a, &'a Value> = "endpointGroups",
        pub version: &'a Value = "apiVersion",
        pub pages: &'a [Value] = "pages",
        pub properties: &'a [Value] = "properties",
        pub flow_mode: &'a str = "flowExecution" / "mode",
        pub response_templates: &'a Value = "responseTemplates",
    }

    #[derive(Clone, Copy, Debug)]
    pub struct Listener<'a> {
        pub kind: &'a str = "type",
        pub servers: &'a Value = "servers",
        pub paths: Items<'a, ListenerPath<'a>> = "paths",
        pub entrypoints: Items<'a, Part<'a>> = "entrypoints",
    }

    #[derive(Clone, Copy, Debug)]
    pub struct ListenerPath<'a> {
        pub path: Option<&'a str> = "path",
    }

    #[derive(Clone, Copy, Debug)]
    pub struct EndpointGroup<'a> {
        pub kind: &'a str = "type",
        pub endpoints: Items<'a, Endpoint<'a>> = "endpoints",
    }

    #[derive(Clone, Copy, Debug)]
    pub struct Endpoint<'a> {
        pub kind: &'a str = "type",
        pub tenants: Items<'a, &'a Value> = "tenants",
    }

    /// The object that edges get for a deployment of any kind.
    #[derive(Clone, Copy, Debug)]
    pub struct DeployedObject<'a> {
        pub definition: &'a Value = "definition",
        pub started: Option<bool> = "started",
        pub groups: &'a Value = "groups",
    }

    /// Any object of a document, such as a plan, flow, selector, step or resource.
    #[derive(Clone, Copy, Debug)]
    pub struct Part<'a> {
        pub enabled: Option<bool> = "enabled",
        pub status: &'a str = "status",
        pub kind: Option<&'a str> = "type",
        pub policy: Option<&'a str> = "policy",
        pub configuration: &'a Value = "configuration",
        pub selectors: Items<'a, Part<'a>> = "selectors",
        pub path: Option<&'a str> = "path",
        pub condition: Option<&'a str> = "condition",
        pub message_condition: Option<&'a str> = "messageCondition",
    }
}

impl Outline<'_> {
    pub(crate) fn is_best_match(&self) -> bool {
        self.flow_mode == "best-match"
    }
}

impl Part<'_> {
    /// Only `enabled: false` disables a part.
    #[must_use]
    pub fn is_enabled(&self) -> bool {
        self.enabled != Some(false)
    }
}
