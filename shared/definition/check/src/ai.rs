//! Warnings about the IDs and models of LLM and MCP APIs.

use std::collections::BTreeSet;

use tidegate_llm::operator_wildcard;
use tidegate_model::{
    Notice, NoticeCode,
    api::{Api, ApiKind},
};

use crate::lint::Lint;

pub(crate) fn check(lint: &mut Lint<'_>) {
    let (api, notices) = (lint.api, &mut lint.notices);
    check_shared_ids(api, notices);
    check_allowed_models(api, notices);
}

fn check_shared_ids(api: &Api, notices: &mut Vec<Notice>) {
    for (index, entry) in api.llm_entrypoint().shared_ids.iter().enumerate() {
        let is_id = !entry.is_empty() && !entry.contains(|c: char| c == '*' || c.is_whitespace());
        if !is_id && entry.strip_suffix('*').and_then(operator_wildcard) != Some(entry.as_str()) {
            let message = format!(
                "{entry:?} in `sharedIds` is neither an ID nor a supported wildcard, so it shares nothing"
            );
            let path = format!("listeners[0].entrypoints[0].configuration.sharedIds[{index}]");
            notices.push(Notice::new(NoticeCode::NoEffect, path, message));
        }
    }
}

fn check_allowed_models(api: &Api, notices: &mut Vec<Notice>) {
    if api.kind != ApiKind::LlmProxy {
        return;
    }
    let endpoints = api.llm_endpoints();
    let models = endpoints.iter().flat_map(|(_, llm)| &llm.models);
    let known: BTreeSet<_> = models
        .flat_map(|(name, model)| model.aliases.iter().chain([name]))
        .collect();
    let plans = api.plans.iter().enumerate();
    let of_plans = plans.map(|(index, plan)| (format!("plans[{index}].flows"), &plan.flows));
    for (path, flows) in of_plans.chain([("flows".to_owned(), &api.flows)]) {
        for (index, flow) in flows.iter().enumerate() {
            let lists = tidegate_policies::allowed_models(std::slice::from_ref(flow));
            if let Some(name) = lists.iter().flatten().find(|name| !known.contains(name)) {
                let message = format!("a step allows the model `{name}`, which no endpoint lists");
                notices.push(
                    Notice::new(
                        NoticeCode::NoEffect,
                        format!("{path}[{index}].request"),
                        message,
                    )
                    .with_remedy("Correct the name of the model."),
                );
            }
        }
    }
}
