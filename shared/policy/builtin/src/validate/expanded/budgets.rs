//! Warns of budgets whose bound needs a setting that is missing or implausible, and of those too small for a call.

use std::collections::BTreeSet;

use tidegate_model::{
    Notice, NoticeCode,
    api::{Api, ApiKind, LlmModel, LlmProvider},
};
use tidegate_policy::{BudgetInfo, BudgetUnit};

/// A lower price was probably meant for one token.
const PLAUSIBLE_PRICE_MIN: f64 = 0.001;

/// What the models of an API do not state, as phrases such as `inputPrice of "small"`.
pub(super) struct ModelGaps {
    sizes: Vec<String>,
    prices: Vec<String>,
    cache_write_price: Option<String>,
    price_per_token: Option<String>,
    /// The most tokens in one run of a model.
    largest_run: u64,
    /// The highest cost of a full context or a full output, in millionths.
    dearest_run: f64,
}

#[expect(clippy::cast_precision_loss, reason = "a warning needs no exact cost")]
impl ModelGaps {
    /// Returns `None` if the API serves no models.
    pub(super) fn of(api: &Api) -> Option<Self> {
        let endpoints = (api.kind == ApiKind::LlmProxy)
            .then(|| api.llm_endpoints())
            .filter(|all| !all.is_empty())?;
        let gap = |field: &str, is_missing: fn(LlmProvider, &LlmModel) -> bool| {
            let mut names = BTreeSet::new();
            for (_, endpoint) in &endpoints {
                let lacking = endpoint
                    .models
                    .iter()
                    .filter(|(_, model)| is_missing(endpoint.provider, model));
                names.extend(lacking.map(|(name, _)| name));
            }
            names.first().map(|first| match names.len() - 1 {
                0 => format!("{field} of {first:?}"),
                more => format!("{field} of {first:?} and {more} more"),
            })
        };
        let models = || {
            endpoints
                .iter()
                .flat_map(|(_, endpoint)| endpoint.models.values())
        };
        let sizes = [
            gap(
                "a contextWindow that holds the maxOutputTokens",
                |_, model| {
                    model.context_window.is_some() && model.context_window < model.max_output_tokens
                },
            ),
            gap("contextWindow", |_, model| model.context_window.is_none()),
            gap("maxOutputTokens", |_, model| {
                model.max_output_tokens.is_none()
            }),
        ];
        let prices = [
            gap("inputPrice", |_, model| model.prices.input.is_none()),
            gap("outputPrice", |_, model| model.prices.output.is_none()),
        ];
        Some(Self {
            sizes: sizes.into_iter().flatten().collect(),
            prices: prices.into_iter().flatten().collect(),
            price_per_token: gap("the prices", |_, model| {
                let mut prices = model.prices.input.into_iter().chain(model.prices.output);
                prices.any(|price| price > 0.0 && price < PLAUSIBLE_PRICE_MIN)
            }),
            largest_run: models()
                .filter_map(|model| model.context_window)
                .max()
                .unwrap_or_default(),
            dearest_run: models()
                .flat_map(|model| {
                    [
                        model.context_window.zip(model.prices.input),
                        model.max_output_tokens.zip(model.prices.output),
                    ]
                })
                .flatten()
                .map(|(tokens, price)| tokens as f64 * price)
                .fold(0.0, f64::max),
            cache_write_price: gap("cacheWritePrice", |provider, model| {
                provider == LlmProvider::Anthropic && model.prices.cache_write.is_none()
            }),
        })
    }

    /// Returns the warnings for the step at `path`.
    pub(super) fn notices(&self, budget: BudgetInfo, path: &str) -> Vec<Notice> {
        let (mut notices, mut bounds) = (Vec::new(), self.sizes.clone());
        if !budget.is_strict {
            bounds.push("the defaults of strategy, mode and onUnreachable".to_owned());
        }
        if budget.server_tool_calls.is_none() {
            bounds.push("maxServerToolCalls of this step".to_owned());
        }
        if !bounds.is_empty() {
            let message = format!("the budget can be overspent without {}", bounds.join(", "));
            notices.push(Notice::new(NoticeCode::BudgetUnbounded, path, message));
        }
        let rejected = (!self.prices.is_empty())
            .then(|| format!("calls can be rejected without {}", self.prices.join(", ")));
        let undercounted = self
            .cache_write_price
            .iter()
            .map(|gap| format!("cache writes count too little without {gap}"));
        let misread = self
            .price_per_token
            .iter()
            .map(|gap| format!("{gap} seem to be for one token instead of a million"));
        let effects: Vec<_> = rejected
            .into_iter()
            .chain(undercounted)
            .chain(misread)
            .collect();
        if budget.unit == BudgetUnit::Money && !effects.is_empty() {
            notices.push(Notice::new(
                NoticeCode::ModelUnpriced,
                path,
                effects.join("; "),
            ));
        }
        notices.extend(self.too_small(budget, path));
        notices
    }

    fn too_small(&self, budget: BudgetInfo, path: &str) -> Option<Notice> {
        let (limit, runs) = (
            budget.limit?,
            1 + u64::from(budget.server_tool_calls.unwrap_or_default()),
        );
        let most = match budget.unit {
            BudgetUnit::Tokens => Some(self.largest_run.saturating_mul(runs))
                .filter(|most| *most > limit)
                .map(|most| format!("{most} tokens")),
            BudgetUnit::Money => Some(self.dearest_run * runs as f64)
                .filter(|most| *most > limit as f64)
                .map(|most| format!("{most:.0} millionths")),
        }?;
        let message = format!("the budget is less than one call may reserve: {most} or more");
        Some(
            Notice::new(NoticeCode::BudgetTooSmall, path, message)
                .with_remedy("Raise the limit, or lower `maxServerToolCalls`."),
        )
    }
}
