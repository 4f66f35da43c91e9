//! Finds the models whose prices keep a budget of money from counting their calls.

use tidegate_model::api::{Api, ApiKind, LlmModel, LlmProvider};

/// A lower price was meant for one token.
const PLAUSIBLE_PRICE_MIN: f64 = 0.001;

/// Returns what a budget of money needs from the first model that lacks it.
///
/// With `may_exclude_models`, a model can be without prices, because a step may keep clients from calling it.
pub(super) fn missing_price(api: &Api, may_exclude_models: bool) -> Option<String> {
    if api.kind != ApiKind::LlmProxy {
        return None;
    }
    for (_, endpoint) in &api.llm_endpoints() {
        for (name, model) in &endpoint.models {
            if let Some(price) = lacking(endpoint.provider, model, may_exclude_models) {
                return Some(format!(
                    "{price} for the model {name:?}, or a budget of tokens"
                ));
            }
        }
    }
    None
}

fn lacking(provider: LlmProvider, model: &LlmModel, may_be_unused: bool) -> Option<&'static str> {
    let prices = &model.prices;
    let (Some(input), Some(output)) = (prices.input, prices.output) else {
        return (!may_be_unused).then_some("`inputPrice` and `outputPrice`, which can be 0,");
    };
    let is_for_one_token = |price: f64| price > 0.0 && price < PLAUSIBLE_PRICE_MIN;
    if is_for_one_token(input) || is_for_one_token(output) {
        return Some("prices of a million tokens, not of one,");
    }
    (provider == LlmProvider::Anthropic && prices.cache_write.is_none())
        .then_some("`cacheWritePrice`")
}
