//! When the fields of an API, its plans and its flows apply, where one other field does not decide it.

use serde_json::Value;

use crate::{
    codes::NoticeCode,
    lenient::{Items, Lenient},
    lenient_structs, limits,
    outline::Part,
    schema::{
        ApiType::{Http, Kafka, Llm, Mcp, Message, Tcp},
        Applies::{self, If, In},
        Condition, is_one_of,
    },
};

lenient_structs! {
    struct Plan<'a> {
        security_type: &'a Value = "security" / "type",
    }
}

pub(super) const OVER_HTTP: Applies<'_> = In(&[Http, Message, Llm, Mcp]);
pub(super) const IN_PROXIES: Applies<'_> = In(&[Http, Tcp, Llm, Mcp]);
pub(super) const IN_HTTP_PROXIES: Applies<'_> = In(&[Http]);
pub(super) const IN_MESSAGE_APIS: Applies<'_> = In(&[Message]);
/// The failover of an MCP API repeats only messages that read, although each is a `POST`.
pub(super) const REPEATS_WRITES: Applies<'_> = In(&[Http, Message, Llm]);
pub(super) const NOT_IN_TCP: Applies<'_> = In(&[Http, Message, Kafka, Llm, Mcp]);
pub(super) const NOT_IN_KAFKA: Applies<'_> = In(&[Http, Tcp, Message, Llm, Mcp]);

pub(super) const CHECKS_CREDENTIALS: Applies<'_> = If(&Condition {
    code: NoticeCode::NotEnforced,
    text: "outside TCP APIs, which admit every client",
    remedy: "Use `key-less`, and authenticate clients at the backend.",
    holds: |at| at.api_type() != Some(Tcp) || at.value == "key-less",
});

pub(super) const HAS_EXPRESSION_IN_BODY: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "to a `body` with an expression",
    remedy: "Remove it.",
    holds: |at| {
        let body = at.sibling("body").as_str().unwrap_or_default();
        let mut after_braces = body.split('{').skip(1).map(str::trim_start);
        after_braces.any(|rest| rest.starts_with(['#', '(']) || rest.starts_with("T("))
    },
});

pub(super) const CALLS_ENDPOINTS: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "with a listener other than `route`, because a route has its own backends",
    remedy: "Remove the setting, or add an `http` listener.",
    holds: |at| {
        at.document().listeners.first().kind != "route"
            || bounded(at.document().listeners).any(|one| one.kind != "route")
    },
});

pub(super) const HAS_TOKEN_PLAN: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "with a `jwt` or `oauth2` plan",
    remedy: "Add such a plan, or remove the setting.",
    holds: |at| {
        bounded(at.document().plans)
            .map(Plan::of)
            .any(|plan| is_one_of(plan.security_type, &["jwt", "oauth2"]))
    },
});

pub(super) const LOGS_SOMETHING: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "with at least one `mode` and one `phase`",
    remedy: "Enable a side in `mode` and a direction in `phase`.",
    holds: |at| {
        ["mode", "phase"].iter().all(|name| {
            let mut flags = at.value[*name].as_object().into_iter().flatten();
            flags.any(|(_, flag)| flag == true)
        })
    },
});

pub(super) const IN_ORGANIZATION: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "in a flow of the organisation",
    remedy: "Put the tags on the API or on a plan.",
    holds: |at| at.api_type().is_none(),
});

pub(super) const CAN_BE_CHOSEN: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "if the flow can be chosen: the mode `best-match` needs an `http`, `channel` or `mcp` selector",
    remedy: "Set `flowExecution.mode: default`. Or give the flow a selector with a path, and repeat its steps in each flow that fits better.",
    holds: |at| {
        !at.document().is_best_match()
            || at.api_type() == Some(Kafka)
            || items(at.sibling("selectors"))
                .any(|selector| Part::of(selector).kind != Some("condition"))
    },
});

pub(super) const BELOW_LISTENER: Applies<'_> = If(&Condition {
    code: NoticeCode::SelectorPath,
    text: "to what follows the listener's path",
    remedy: NoticeCode::SelectorPath.remedy(),
    holds: |at| {
        let selector = at.value.as_str().unwrap_or_default();
        let listener = bounded(at.document().listeners).find(|one| one.kind == "http");
        let paths = listener.into_iter().flat_map(|one| bounded(one.paths));
        !paths
            .filter_map(|one| one.path)
            .any(|path| begins_with(selector, path))
    },
});

pub(super) const ON_MESSAGES: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "in the phases `publish` and `subscribe`",
    remedy: "Move the step there, or use a `condition` that does not read `#message`.",
    holds: |at| {
        let others = [
            "request",
            "response",
            "entrypointConnect",
            "connect",
            "interact",
        ];
        // The steps of a shared policy group have the phase of the group.
        !is_one_of(at.sibling("../phase"), &others)
            && at.parent.is_none_or(|step| !others.contains(&step.name))
    },
});

pub(super) const NAMES_ENTRYPOINTS: Applies<'_> = If(&Condition {
    code: NoticeCode::NeverMatches,
    text: "to the types of the API's entrypoints",
    remedy: "Correct the type, or add the entrypoint to a listener.",
    holds: |at| {
        let entrypoints =
            || bounded(at.document().listeners).flat_map(|one| bounded(one.entrypoints));
        let mut names = items(at.value).filter_map(Value::as_str);
        at.api_type().is_none()
            || names.all(|name| {
                entrypoints()
                    .filter_map(|one| one.kind)
                    .any(|own| own.eq_ignore_ascii_case(name))
            })
    },
});

pub(super) const COVERS_PHASES: Applies<'_> = If(&Condition {
    code: NoticeCode::NeverMatches,
    text: "if it lists each message phase in which the flow has steps",
    remedy: "Add the operation, or move the steps to another flow.",
    holds: |at| {
        items(at.value).next().is_none()
            || ["publish", "subscribe"].iter().all(|phase| {
                items(at.sibling(&format!("../{phase}"))).next().is_none()
                    || items(at.value).any(|one| is_one_of(one, &[phase]))
            })
    },
});

/// Returns the items of a list. They are bounded, because some conditions compare each item with all others.
pub(super) fn bounded<'a, T: Lenient<'a>>(list: Items<'a, T>) -> impl Iterator<Item = T> {
    list.iter().take(limits::ENDPOINTS)
}

pub(super) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    bounded::<&Value>(Items::of(list))
}

/// Returns whether a selector starts with all segments of a path other than the root.
fn begins_with(selector: &str, path: &str) -> bool {
    let path = path.trim_matches('/');
    let rest = selector
        .strip_prefix('/')
        .and_then(|rest| rest.strip_prefix(path));
    !path.is_empty() && rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}
