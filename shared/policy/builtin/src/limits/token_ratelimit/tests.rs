use serde_json::json;
use tidegate_policy::{AiCall, LlmCall, Phase};

use super::TokenRatelimitConfig;
use crate::testing::{exchange, run};

#[test]
fn the_estimates_fit_a_budget_of_tokens() {
    for (policy, limit, expected) in [
        ("token-ratelimit", 20_u64, (16, 8192)),
        ("token-ratelimit", 1000, (100, 8192)),
        ("token-ratelimit", 100_000, (4096, 25_000)),
        ("token-ratelimit", 5_000_000_000, (4096, 200_000)),
        ("cost-ratelimit", 1000, (4096, 200_000)),
    ] {
        let mut exchange = exchange();
        exchange.ai = Some(Box::new(AiCall::Llm(LlmCall::default())));
        let config = json!({"rate": {"limit": limit, "periodTime": 1}});
        assert!(run(policy, &config, Phase::Request, &mut exchange).is_continue());
        let assumed = exchange.llm().unwrap().budgets[0].assumptions();
        assert_eq!((assumed.output_tokens, assumed.opaque_tokens), expected);
    }
}

#[test]
fn strategies_map_to_the_settings_of_shared_limits() {
    for (strategy, on_error, is_async) in [
        (None, "Block", false),
        (Some("BLOCK_ON_INTERNAL_ERROR"), "Block", false),
        (Some("FALLBACK_PASS_THROUGH"), "PassThrough", false),
        (Some("ASYNC_MODE"), "PassThrough", true),
    ] {
        let config = json!({"rate": {"limit": 1}, "strategy": strategy});
        let sharing = serde_json::from_value::<TokenRatelimitConfig>(config)
            .unwrap()
            .sharing();
        assert_eq!(
            (&*format!("{:?}", sharing.error_strategy), sharing.is_async),
            (on_error, is_async)
        );
    }
}
