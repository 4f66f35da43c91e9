//! When the fields of endpoints and their groups apply, where one other field does not decide it.

use serde_json::Value;

use super::conditions::{bounded, items};
use crate::{
    api::{HTTP_POST, HTTP_PROXY, WEBHOOK},
    codes::NoticeCode,
    lenient::{Items, Lenient as _},
    lenient_structs,
    schema::{
        Activation, ApiType,
        Applies::{self, If},
        Condition, Setting, Toggle, is_blank, is_one_of,
    },
};

lenient_structs! {
    struct Group<'a> {
        name: &'a Value = "name",
        kind: &'a Value = "type",
        endpoints: Items<'a, Endpoint<'a>> = "endpoints",
        discovery: &'a Value = "services" / "discovery",
    }

    struct Endpoint<'a> {
        inherits: Toggle = "inheritConfiguration",
        overrides: &'a Value = "sharedConfigurationOverride",
        secondary: Toggle = "secondary",
        weight: &'a Value = "weight",
        /// A URL, or an object in a TCP API.
        target: &'a Value = "configuration" / "target",
    }

    struct Listener<'a> {
        entrypoints: Items<'a, Entrypoint<'a>> = "entrypoints",
    }

    struct Entrypoint<'a> {
        kind: &'a Value = "type",
        qos: &'a Value = "qos",
    }

    struct StoreTypes<'a> {
        trust: &'a Value = "trustStore" / "type",
        key: &'a Value = "keyStore" / "type",
    }
}

pub(super) const REACHABLE_GROUP: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "in the first group, if the API is a TCP API",
    remedy: "Move the endpoints to the first group.",
    holds: |at| {
        at.api_type() != Some(ApiType::Tcp)
            || at.sibling("name") == Group::of(at.document().endpoint_groups.first()).name
    },
});

pub(super) const INHERITED: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "to endpoints that have `inheritConfiguration: true`, and to discovered ones",
    remedy: "Set `inheritConfiguration: true` on the endpoints.",
    holds: |at| {
        let endpoints = || items(at.sibling("endpoints"));
        let is_used = has_discovery(at) || endpoints().any(inherits);
        endpoints().map(Endpoint::of).all(|one| {
            let has_chosen = one.inherits != Toggle::Unset || !is_blank(one.overrides);
            (is_used && has_chosen) || replaces(one.overrides, at.value)
        })
    },
});

pub(super) const NOT_INHERITING: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "without `inheritConfiguration: true`",
    remedy: "Set `inheritConfiguration: false`, or move the settings to the group.",
    holds: |at| {
        !at.ancestor("endpoints").is_some_and(inherits)
            || at.value == at.sibling("../sharedConfiguration")
    },
});

pub(super) const POSITIVE_WEIGHT: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "from 1, and an endpoint with a lower weight still gets requests",
    remedy: "Remove the endpoint, or make it `secondary`.",
    holds: |at| weight(at.value) >= 1 || has_equal_weights(at),
});

pub(super) const WEIGHTED: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "with a load balancer other than `round-robin` (the default) and `random`",
    remedy: "Set `loadBalancer.type: weighted-round-robin` on the group.",
    holds: |at| {
        let balancer = at.sibling("../loadBalancer.type");
        !(is_blank(balancer) || is_one_of(balancer, &["round-robin", "random"]))
            || has_equal_weights(at)
    },
});

pub(super) const WEIGHTS_DIFFER: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "if the endpoints differ in `weight`, or are discovered",
    remedy: "Remove it.",
    holds: |at| {
        let mut weights = bounded(group(at).endpoints).map(|one| weight(one.weight));
        let first = weights.next();
        has_discovery(at) || weights.any(|other| Some(other) != first)
    },
});

/// LLM and MCP endpoints have defaults of their own.
pub(super) const USED_BY_HTTP_PROXY: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "in the settings that an `http-proxy` endpoint uses",
    remedy: "Remove it.",
    holds: |at| {
        let is_used = match at.ancestor("endpoints") {
            Some(endpoint) => !inherits(endpoint),
            None => {
                has_discovery(at)
                    || bounded(group(at).endpoints).any(|one| one.inherits == Toggle::On)
            }
        };
        is_used && is_one_of(group(at).kind, &[HTTP_PROXY])
    },
});

pub(super) const CAN_EJECT: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "if `maxPercent` of the endpoints is at least one, or the API has another group",
    remedy: "Add endpoints, or raise `maxPercent`.",
    holds: |at| {
        let percent = at.value["maxPercent"].as_u64().unwrap_or(50);
        percent.saturating_mul(items(at.sibling("../endpoints")).count() as u64) >= 100
            || has_discovery(at)
            || bounded(at.document().endpoint_groups).count() > 1
    },
});

pub(super) const IN_GROUP: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "in a group",
    remedy: "Move it to the `services` of the group.",
    holds: |at| at.ancestor("endpoints").is_none(),
});

pub(super) const OWN_CHECK: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "in a group, or with `overrideConfiguration: true` in an endpoint that is not `secondary`",
    remedy: "Set `overrideConfiguration: true` on a primary endpoint, or change the group's health check.",
    holds: |at| {
        at.ancestor("endpoints").is_none_or(|endpoint| {
            (is_true(at.sibling("overrideConfiguration"))
                && Endpoint::of(endpoint).secondary != Toggle::On)
                || at.value == at.sibling("../../../services.healthCheck.configuration")
        })
    },
});

pub(super) const USES_TLS: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "to targets with TLS",
    remedy: "Use an `https` or `secured` target, or remove the stores.",
    holds: |at| {
        // Exports often relax the verification of plain targets, which is harmless.
        let StoreTypes { trust, key } = StoreTypes::of(at.value);
        ![trust, key]
            .into_iter()
            .any(|kind| is_one_of(kind, &["PEM", "PKCS12", "JKS"]))
            || any_target(at, |target| match target {
                Value::Object(_) => is_true(&target["secured"]),
                url => !has_scheme(url, &["http", "ws", "grpc"]),
            })
    },
});

pub(super) const USES_HTTP2: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "with `version: HTTP_2` or a gRPC target",
    remedy: "Set `version: HTTP_2`, or remove the setting.",
    holds: |at| {
        is_one_of(at.sibling("version"), &["HTTP_2"])
            || any_target(at, |url| !has_scheme(url, &["http", "https", "ws", "wss"]))
    },
});

/// While a pattern matches no topic, Kafka forgets an absent subscriber within minutes. `latest` then skips the first records.
pub(super) const MISSES_NEW_TOPICS: Applies<'_> = If(&Condition {
    code: NoticeCode::NoEffect,
    text: "to a `topicPattern` that clients read with `qos: at-least-once`",
    remedy: "Remove it.",
    holds: |at| {
        let root = std::iter::successors(at.parent, |setting| setting.parent).last();
        let listeners = root.and_then(|root| root.value.get("listeners"));
        is_blank(at.sibling("topics"))
            && !is_blank(at.sibling("topicPattern"))
            && items(listeners.unwrap_or(&Value::Null))
                .flat_map(|listener| bounded(Listener::of(listener).entrypoints))
                .any(|entrypoint| {
                    is_one_of(entrypoint.qos, &["at-least-once"])
                        && !is_one_of(entrypoint.kind, &[HTTP_POST, WEBHOOK])
                })
    },
});

fn is_true(flag: &Value) -> bool {
    is_one_of(flag, &["true"])
}

fn inherits(endpoint: &Value) -> bool {
    Endpoint::of(endpoint).inherits == Toggle::On
}

fn group<'a>(at: &Setting<'a>) -> Group<'a> {
    Group::of(at.ancestor("endpointGroups").unwrap_or(&Value::Null))
}

fn has_discovery(at: &Setting<'_>) -> bool {
    let service = group(at).discovery;
    service.is_object() && Activation::of(service).enabled != Toggle::Off
}

/// Returns whether `own` has a value of its own for everything in `shared`.
fn replaces(own: &Value, shared: &Value) -> bool {
    match shared {
        Value::Object(fields) => fields
            .iter()
            .all(|(name, value)| replaces(&own[name], value)),
        _ => !is_blank(own) || is_blank(shared),
    }
}

fn weight(value: &Value) -> i64 {
    let quoted = || value.as_str()?.trim().parse().ok();
    value.as_i64().or_else(quoted).unwrap_or(1)
}

/// Primary and secondary endpoints are balanced separately.
fn has_equal_weights(at: &Setting<'_>) -> bool {
    let is_secondary = is_true(at.sibling("secondary"));
    items(at.sibling("../endpoints"))
        .map(Endpoint::of)
        .filter(|other| (other.secondary == Toggle::On) == is_secondary)
        .all(|other| weight(other.weight) == weight(at.value))
}

/// Returns whether a connection setting may be used for a target that passes `test`.
fn any_target(at: &Setting<'_>, test: fn(&Value) -> bool) -> bool {
    let passes = |endpoint: Endpoint<'_>| test(endpoint.target);
    match at.ancestor("endpoints") {
        Some(endpoint) => passes(Endpoint::of(endpoint)),
        None => has_discovery(at) || bounded(group(at).endpoints).any(passes),
    }
}

fn has_scheme(url: &Value, schemes: &[&str]) -> bool {
    let parts = url.as_str().and_then(|url| url.split_once("://"));
    parts.is_some_and(|(scheme, _)| schemes.contains(&scheme))
}
