//! Budgets of 20 context windows under a seeded workload of agents, measured by the provider.

use serde_json::json;

use super::fixture::{Fixture, api, run_tests, serve, url};
use crate::secrets::fixture::step;

struct Budget {
    policy: &'static str,
    limit: u64,
    /// What a token of input and one of output take from the limit.
    weights: [f64; 2],
}

const WINDOW: u64 = 200_000;
const TOKENS: Budget = Budget {
    policy: "token-ratelimit",
    limit: 20 * WINDOW,
    weights: [1.0, 1.0],
};
/// A window with 8,000 tokens of output costs 0.32.
const MONEY: Budget = Budget {
    policy: "cost-ratelimit",
    limit: 20 * 320_000,
    weights: [1.25, 10.0],
};

fn spend(budget: &Budget, ignores_abort: bool, seeds: u32) -> anyhow::Result<()> {
    let server = serve("agent-server.mjs", &[])?;
    let fixture = Fixture::start()?;
    let accounts = [
        ("/first", "OPEN_AI", "gpt"),
        ("/second", "OPEN_AI", "gpt"),
        ("/third", "ANTHROPIC", "claude"),
    ];
    let endpoints = accounts.map(|(account, provider, model)| {
        json!({"provider": provider, "target": url(&server, account), "models": [{
            "name": model, "contextWindow": WINDOW, "maxOutputTokens": 64_000,
            "inputPrice": MONEY.weights[0], "outputPrice": MONEY.weights[1], "cacheWritePrice": MONEY.weights[0],
        }]})
    });
    let limit = json!({"maxServerToolCalls": 0, "rate": {
        "limit": budget.limit, "periodTime": 1, "periodTimeUnit": "DAYS",
        "key": "{#request.headers['x-seed'][0]}",
    }});
    let mut api = api(
        "llm",
        "llm-proxy",
        &endpoints,
        &[step(budget.policy, &limit)],
    );
    api["spec"]["listeners"][0]["entrypoints"][0]["configuration"] =
        json!({"signIds": true, "ignoreClientAbort": ignores_abort});
    let settings = json!({
        "name": format!("{}, ignoreClientAbort {ignores_abort}", budget.policy),
        "urls": fixture.urls("/llm")?, "key": fixture.publish(&api)?, "server": url(&server, ""),
        "budget": budget.limit, "weights": budget.weights, "seeds": seeds, "ignoresAbort": ignores_abort,
    });
    run_tests("agents.test.mjs", &settings)
}

fn measure(budget: &Budget) -> anyhow::Result<()> {
    let seeds = std::env::var("AGENT_SEEDS").map_or(Ok(5), |text| text.parse())?;
    spend(budget, false, seeds).and(spend(budget, true, seeds))
}

#[test]
#[ignore = "spends ten budgets; run by make peers"]
fn agents_use_most_of_their_tokens_and_no_more() -> anyhow::Result<()> {
    measure(&TOKENS)
}

#[test]
#[ignore = "spends ten budgets; run by make peers"]
fn agents_use_most_of_their_money_and_no_more() -> anyhow::Result<()> {
    measure(&MONEY)
}
