//! A script, prepared for its runs.

use std::sync::atomic::{AtomicU64, Ordering};

use tidegate_expression::TimeAndRandom;
use tidegate_policy::{CostEstimate, ScriptId};

use super::tokens::{Tokens, code};

static NEXT_ID: AtomicU64 = AtomicU64::new(0);

/// After a slow run, a script counts as slow for a minute.
const SLOW_NANOS: u64 = 60 * 1_000_000_000;

/// Words whose meaning differs in a reused engine, where the script is a strict function and the built-ins are frozen.
const NEW_ENGINE_WORDS: &[&str] = &[
    // It begins an escape in a name.
    "\\",
    "Function",
    "Promise",
    "Reflect",
    "Request",
    "arguments",
    "async",
    "constructor",
    "eval",
    "fromAsync",
    "getOwnPropertyDescriptor",
    "getOwnPropertyDescriptors",
    "globalThis",
    "httpClient",
    "import",
    "isExtensible",
    "isFrozen",
    "isSealed",
    "prototype",
    "queueMicrotask",
    "this",
];

/// The text of a script, with what its runs share.
#[derive(Debug)]
pub(super) struct Script {
    /// Scripts with the same source have different IDs, so that APIs share no engine.
    pub(super) id: ScriptId,
    pub(super) source: String,
    /// Whether its value replaces a body.
    pub(super) has_value: bool,
    /// Whether its runs may share an engine. Their isolation does not depend on this.
    pub(super) is_reusable: bool,
    /// The members of `request` that it names; `None` if it also uses the object as a whole.
    pub(super) request_members: Option<Vec<String>>,
    /// The same for `response`.
    pub(super) response_members: Option<Vec<String>>,
    /// Until when it counts as slow, by the clock of `TimeAndRandom::nanos`.
    pub(super) slow_until: AtomicU64,
}

impl Script {
    pub(super) fn new(source: &str) -> Self {
        Self {
            id: ScriptId(NEXT_ID.fetch_add(1, Ordering::Relaxed)),
            source: source.to_owned(),
            has_value: false,
            is_reusable: is_reusable(source),
            request_members: members(source, "request"),
            response_members: members(source, "response"),
            slow_until: AtomicU64::new(0),
        }
    }

    /// Returns the expected cost of the next run.
    pub(super) fn effort(&self, clock: &dyn TimeAndRandom) -> CostEstimate {
        match self.slow_until.load(Ordering::Relaxed) {
            until if until > 0 && until > clock.nanos() => CostEstimate::Large,
            _ => CostEstimate::Small,
        }
    }

    pub(super) fn mark_slow(&self, clock: &dyn TimeAndRandom) {
        self.slow_until
            .store(clock.nanos().saturating_add(SLOW_NANOS), Ordering::Relaxed);
    }
}

/// Returns whether every run either has the same result in a reused engine, or raises an error there.
fn is_reusable(mut script: &str) -> bool {
    let mut tokens = Tokens::default();
    while !script.is_empty() {
        script = tokens.split(script).1;
        // Only outside strict mode is a function visible outside the block that declares it.
        let is_inner_function =
            tokens.before_last == "function" && tokens.last != "(" && !tokens.open.is_empty();
        if is_inner_function || NEW_ENGINE_WORDS.contains(&tokens.last) {
            return false;
        }
    }
    true
}

/// Returns the members that follow `global.`, with getters and setters as their properties; `None` if the global has another use.
fn members(script: &str, global: &str) -> Option<Vec<String>> {
    let code = code(script);
    let uses = (0..code.len()).filter(|at| code[*at] == global);
    uses.map(|at| {
        let [".", member, ..] = code[at + 1..] else {
            return None;
        };
        let accessed = member.strip_prefix("get").or(member.strip_prefix("set"));
        Some(match accessed.and_then(|name| name.split_at_checked(1)) {
            Some((first, rest)) => first.to_lowercase() + rest,
            None => member.to_owned(),
        })
    })
    .collect()
}
