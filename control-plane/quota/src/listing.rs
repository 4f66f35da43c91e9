//! What operators see of the counters that this node owns.

use std::{cmp::Reverse, collections::BinaryHeap, sync::Arc};

use tidegate_proto::admin::v1::{
    GetQuotaRequest, ListQuotasRequest, ListQuotasResponse, Quota, QuotaEdge,
};
use tidegate_quota::{CounterId, owner::Line};
use tidegate_state::{ReadError, query};
use tidegate_telemetry::tasks::blocking;

use crate::{Quotas, key_parts::KeyFilter, tenant::Tenant};

/// Counters listed if the request does not say how many.
const LISTED: usize = 100;
const LISTED_MAX: usize = 1000;

impl Quotas {
    /// Counters of an environment that this node owns, those with the least left first.
    pub(crate) async fn list_own(
        self: &Arc<Self>,
        request: ListQuotasRequest,
    ) -> Result<ListQuotasResponse, ReadError> {
        let Some(tenant) = self.tenant(&request.environment)? else {
            return Ok(ListQuotasResponse::default());
        };
        let quotas = Arc::clone(self);
        // Millions of them, one lock after the other: not for the threads that serve connections.
        let listed = blocking(move || quotas.scan(&tenant, &request)).await;
        listed.unwrap_or_else(|_panic| Ok(ListQuotasResponse::default()))
    }

    fn scan(
        &self,
        tenant: &Tenant,
        request: &ListQuotasRequest,
    ) -> Result<ListQuotasResponse, ReadError> {
        let filter = KeyFilter::new(
            &self.consensus().state(),
            &request.environment,
            &request.text,
        )?;
        let limit = listed(request);
        let mut total = 0;
        let mut fullest: BinaryHeap<Reverse<Ranked>> = BinaryHeap::with_capacity(limit + 1);
        self.shelf.for_each(|line, key| {
            if line.tenant != tenant.id || !filter.matches(key) {
                return;
            }
            total += 1;
            let rank = rank(line.spent, line.limit);
            let is_listed = fullest.len() < limit
                || fullest.peek().is_some_and(|Reverse(last)| last.rank < rank);
            if is_listed {
                let quota = self.render(line, key, &request.environment);
                fullest.push(Reverse(Ranked { rank, quota }));
                if fullest.len() > limit {
                    fullest.pop();
                }
            }
        });
        let fullest = fullest.into_sorted_vec().into_iter();
        Ok(ListQuotasResponse {
            quotas: fullest.map(|Reverse(ranked)| ranked.quota).collect(),
            total,
            ..ListQuotasResponse::default()
        })
    }

    /// One counter with all who hold tokens; `None` if this node does not own it or no window runs.
    pub(crate) fn get_own(&self, request: &GetQuotaRequest) -> Result<Option<Quota>, ReadError> {
        let Some(tenant) = self.tenant(&request.environment)? else {
            return Ok(None);
        };
        let counter = tenant.find(&request.key);
        let Some((statement, key)) = self.shelf.statement(tenant.id, counter) else {
            return Ok(None);
        };
        let edges = statement.holdings.iter().map(|holding| QuotaEdge {
            id: self
                .outlets
                .name(holding.edge)
                .map_or_else(String::new, |name| name.as_ref().to_owned()),
            granted: holding.granted,
            used: holding.used,
            returned: holding.returned,
        });
        Ok(Some(Quota {
            used: statement.holdings.iter().map(|holding| holding.used).sum(),
            gone: statement.gone,
            edges: edges.collect(),
            ..self.render(&statement.line, &key, &request.environment)
        }))
    }

    /// The counter a request names, as the books know it; `None` if there is no such environment.
    pub(crate) fn counter(
        &self,
        request: &GetQuotaRequest,
    ) -> Result<Option<CounterId>, ReadError> {
        let tenant = self.tenant(&request.environment)?;
        Ok(tenant.map(|tenant| tenant.find(&request.key)))
    }

    pub(crate) fn tenant(&self, environment: &str) -> Result<Option<Tenant>, ReadError> {
        let environment = query::environment(&self.consensus().state(), environment)?;
        Ok(environment.map(|environment| Tenant::of(&environment.value)))
    }

    fn render(&self, line: &Line, key: &str, environment: &str) -> Quota {
        Quota {
            key: key.to_owned(),
            id: line.counter.to_string(),
            environment: environment.to_owned(),
            limit: line.limit,
            spent: line.spent,
            remaining_ms: line.remaining_ms,
            node_id: self.facts.node_id,
            edge_count: u32::try_from(line.edges).unwrap_or(u32::MAX),
            ..Quota::default()
        }
    }
}

/// How many counters a request wants.
pub(crate) fn listed(request: &ListQuotasRequest) -> usize {
    match usize::try_from(request.limit).unwrap_or(usize::MAX) {
        0 => LISTED,
        limit => limit.min(LISTED_MAX),
    }
}

/// Higher for a counter with a smaller part left.
pub(crate) fn rank(spent: u64, limit: u64) -> u128 {
    (u128::from(spent) << 64) / u128::from(limit.max(1))
}

/// A counter in the order of the list.
struct Ranked {
    rank: u128,
    quota: Quota,
}

impl PartialEq for Ranked {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Ranked {}

impl PartialOrd for Ranked {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Ranked {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.rank, &self.quota.id).cmp(&(other.rank, &other.quota.id))
    }
}
