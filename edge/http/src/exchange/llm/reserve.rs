//! Reserves the bound of an attempt in all budgets of its request, or in none.

use std::{mem::DropGuard, sync::Arc};

use http::{StatusCode, header::RETRY_AFTER};
use tidegate_edge_core::error_keys::LLM_REQUEST_INVALID;
use tidegate_llm::{Assumptions, Bound, Dialect, Request, Target};
use tidegate_model::api::LlmModel;
use tidegate_policy::{BudgetUnit, Exchange, Failure, Reservation, Services, TokenBudget};

use super::prices::cost_bound;
use crate::{endpoint::Provider, exchange::failures::failure};

/// An output limit that the edge chooses takes at most one of this many parts of a budget, because a stopped stream keeps it.
const OUTPUT_SHARES: u64 = 10;

/// What an attempt holds. It is empty without a budget.
#[derive(Debug, Default)]
pub(super) struct Reserved {
    pub bound: Bound,
    pub reservations: Vec<(BudgetUnit, Reservation)>,
}

/// An attempt whose endpoint and model are chosen.
#[derive(Clone, Copy, Debug)]
pub(super) struct Planned<'a> {
    pub request: &'a Request,
    pub provider: &'a Arc<Provider>,
    /// Never an alias.
    pub model: &'a str,
    pub dialect: Dialect,
    /// The provider's ID of the previous response, if the request has a signed one.
    pub previous_id: Option<&'a str>,
    pub previous_tokens: Option<u64>,
    pub previous_tokens_max: Option<u64>,
}

impl<'a> Planned<'a> {
    fn target(self) -> Target<'a> {
        Target {
            model: self.model,
            dialect: self.dialect,
            context_window: self.largest(|model| model.context_window),
            max_output: self.largest(|model| model.max_output_tokens),
            previous_id: self.previous_id,
            previous_tokens: self.previous_tokens,
            previous_tokens_max: self.previous_tokens_max,
        }
    }

    /// Returns the largest size among the models that the call can use; `None` if one does not state it.
    fn largest(self, size: fn(&LlmModel) -> Option<u64>) -> Option<u64> {
        let of = |name: &str| size(self.provider.models.get(name)?);
        let mut others = self.request.other_models.iter();
        others.try_fold(of(self.model)?, |most, name| Some(most.max(of(name)?)))
    }
}

/// Returns the body that keeps the attempt within its reservations, and those.
pub(super) async fn reserve(
    planned: Planned<'_>,
    exchange: &mut Exchange,
    services: &Services,
) -> Result<(String, Reserved), Box<Failure>> {
    let (request, target) = (planned.request, planned.target());
    let call = exchange.llm().filter(|_| request.operation.is_billed());
    let mut budgets = call.map(|call| call.budgets.clone()).unwrap_or_default();
    let Some(assumed) = assumptions(&budgets, &target) else {
        return Ok((request.body_for(&target, None), Reserved::default()));
    };
    budgets.sort_by(|one, other| one.counter().cmp(&other.counter()));
    budgets.dedup_by(|one, other| one.counter().0 == other.counter().0);
    let sizing = Sizing {
        planned,
        target,
        assumed,
    };
    let mut bound = sizing.bound(sizing.output_share(&budgets))?;
    let mut denials = vec![0; budgets.len()];
    'all: loop {
        let mut taken = DropGuard::new(Vec::new(), refund);
        for (budget, denials) in budgets.iter().zip(&mut denials) {
            let unit = budget.unit();
            let amount = sizing.amount(unit, &bound)?;
            let denial = match budget.reserve(exchange, services, amount).await {
                Ok(reservation) => {
                    taken.push((unit, reservation));
                    continue;
                }
                Err(denial) => denial,
            };
            *denials += 1;
            let smaller = denial
                .remaining
                .and_then(|remaining| sizing.smaller(&bound, unit, remaining, *denials));
            bound = smaller.ok_or(denial.failure)?;
            exchange.response.headers.discard(&RETRY_AFTER);
            continue 'all;
        }
        let reservations = DropGuard::dismiss(taken);
        return Ok((
            request.body_for(&target, Some(&bound)),
            Reserved {
                bound,
                reservations,
            },
        ));
    }
}

/// Returns what suits all budgets; `None` without any.
fn assumptions(budgets: &[Arc<dyn TokenBudget>], target: &Target<'_>) -> Option<Assumptions> {
    let each = || budgets.iter().map(|budget| budget.assumptions());
    let mut assumed = each().reduce(Assumptions::strictest)?;
    // A budget that would allow the model's maximum must not lower what another one has configured.
    if target.max_output.is_some() {
        let configured = each().filter(|own| own.is_output_configured);
        assumed.output_tokens = configured
            .map(|own| own.output_tokens)
            .min()
            .unwrap_or(assumed.output_tokens);
    }
    Some(assumed)
}

/// Returns the reservations of a call that another budget denies, or whose client leaves while one decides.
fn refund(reservations: Vec<(BudgetUnit, Reservation)>) {
    for (_, reservation) in reservations {
        reservation.settle(0);
    }
}

/// Computes what an attempt reserves with a given limit on its output.
struct Sizing<'a> {
    planned: Planned<'a>,
    target: Target<'a>,
    assumed: Assumptions,
}

impl Sizing<'_> {
    fn bound(&self, output_cap: Option<u64>) -> Result<Bound, Box<Failure>> {
        let bound = self
            .planned
            .request
            .bound(&self.target, self.assumed, output_cap);
        bound.map_err(|error| {
            failure(
                StatusCode::BAD_REQUEST,
                LLM_REQUEST_INVALID,
                error.to_string(),
            )
        })
    }

    fn amount(&self, unit: BudgetUnit, bound: &Bound) -> Result<u64, Box<Failure>> {
        let planned = self.planned;
        match unit {
            BudgetUnit::Tokens => Ok(bound.tokens()),
            BudgetUnit::Money => {
                cost_bound(planned.request, planned.provider, planned.model, bound)
            }
        }
    }

    /// Returns the most of the model's maximum output that is within a share of each budget.
    fn output_share(&self, budgets: &[Arc<dyn TokenBudget>]) -> Option<u64> {
        let Planned {
            request,
            provider,
            model,
            ..
        } = self.planned;
        Some(largest_fitting(
            provider.models.get(model)?.max_output_tokens?,
            |limit| {
                let output = Bound {
                    output: limit.saturating_mul(request.choices),
                    ..Bound::default()
                };
                budgets.iter().all(|budget| {
                    self.fits(&output, budget.unit(), budget.counter().1 / OUTPUT_SHARES)
                })
            },
        ))
    }

    fn fits(&self, bound: &Bound, unit: BudgetUnit, most: u64) -> bool {
        self.amount(unit, bound).is_ok_and(|amount| amount <= most)
    }

    /// Returns the bound with the largest output that fits `remaining`, or else with the least that the edge sets.
    /// Returns `None` unless that is smaller than the denied one.
    fn smaller(
        &self,
        denied: &Bound,
        unit: BudgetUnit,
        remaining: u64,
        denials: u32,
    ) -> Option<Bound> {
        let limit = denied.added_output_limit?;
        // Other calls and edges may hold a part of the remainder, so later tries ask for much less.
        let most = match denials {
            1 => limit.saturating_sub(1),
            2 => limit / 2,
            _ => 0,
        };
        let cap = largest_fitting(most, |cap| {
            self.bound(Some(cap))
                .is_ok_and(|bound| self.fits(&bound, unit, remaining))
        });
        self.bound(Some(cap))
            .ok()
            .filter(|bound| bound.output < denied.output)
    }
}

/// Returns the largest number up to `high` that fits, or 0. All numbers below one that fits must fit too.
fn largest_fitting(mut high: u64, fits: impl Fn(u64) -> bool) -> u64 {
    let (mut low, mut next) = (0, high);
    while low < high {
        if fits(next) {
            low = next;
        } else {
            high = next - 1;
        }
        next = high - (high - low) / 2;
    }
    low
}
