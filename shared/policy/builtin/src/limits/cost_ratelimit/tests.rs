use serde_json::json;
use tidegate_policy::{AiCall, BudgetUnit, LlmCall, Phase};

use super::config::CostRatelimitConfig;
use crate::limits::token_ratelimit::TokenRatelimitConfig;
use crate::testing::{compile_error, example, exchange, run};

#[test]
fn a_limit_may_exceed_32_bits() {
    for rate in [
        json!({"limit": 5_000_000_000_u64}),
        json!({"limit": "5000000000"}),
        json!({"dynamicLimit": "5000000000"}),
    ] {
        let (mut config, mut exchange) = (example("cost-ratelimit"), exchange());
        config["rate"] = rate;
        exchange.ai = Some(Box::new(AiCall::Llm(LlmCall::default())));
        assert!(run("cost-ratelimit", &config, Phase::Request, &mut exchange).is_continue());
        let budget = &exchange.llm().unwrap().budgets[0];
        assert_eq!(
            (budget.unit(), budget.counter().1),
            (BudgetUnit::Money, 5_000_000_000)
        );
    }
}

#[test]
fn a_limit_that_edges_cannot_count_is_rejected() {
    let error = compile_error("cost-ratelimit", &json!({"rate": {"limit": i64::MAX}}));
    assert!(error.path.ends_with("rate.limit"), "{error}");
}

#[test]
fn a_limit_in_whole_units_is_not_deployed() {
    let policy = crate::find("cost-ratelimit").unwrap();
    for (limit, count) in [(0, 0), (50, 1), (9999, 1), (10_000, 0)] {
        let blockers = policy.blockers(&json!({"rate": {"limit": limit}}));
        assert_eq!(blockers.len(), count, "{limit}");
    }
}

#[test]
fn server_tools_are_forbidden_unless_they_are_limited_or_estimated() {
    for (mut settings, expected) in [
        (json!({"estimateServerTools": false}), Some(0)),
        (
            json!({"estimateServerTools": false, "maxServerToolCalls": 2}),
            Some(2),
        ),
        (json!({"estimateServerTools": true}), None),
    ] {
        settings["rate"] = json!({"limit": 10_000});
        let config: CostRatelimitConfig = serde_json::from_value(settings).unwrap();
        assert_eq!(
            TokenRatelimitConfig::from(config).server_tool_calls(),
            expected
        );
    }
}
