//! What operators see of the books.

use super::Books;
use super::ledger::Ledger;
use crate::{CounterId, EdgeId, TenantId};

/// Where a counter stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Line {
    /// The counter.
    pub counter: CounterId,
    /// Who shares the bound on the number of counters with it.
    pub tenant: TenantId,
    /// Most tokens in a window, as the newest report says it; 0 if none came since the owner changed.
    pub limit: u64,
    /// The running window's number, the same with all its owners.
    pub window: u64,
    /// Time until the window opens: above 0 for a moment after a change of owner.
    pub opens_ms: u64,
    /// Time until the window ends.
    pub remaining_ms: u64,
    /// Tokens that edges used or hold, and those an earlier owner may have given.
    pub spent: u64,
    /// Number of edges with an account in this window.
    pub edges: usize,
}

/// What one edge holds of the running window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Holding {
    /// The edge.
    pub edge: EdgeId,
    /// Tokens it was given.
    pub granted: u64,
    /// Tokens it used, as far as it has reported.
    pub used: u64,
    /// Tokens it gave back.
    pub returned: u64,
}

/// A counter with all who hold tokens of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Statement {
    /// Where the counter stands.
    pub line: Line,
    /// Tokens that no account stands for: given by an earlier owner, or forgotten by their edge.
    pub gone: u64,
    /// The accounts, by edge.
    pub holdings: Vec<Holding>,
}

impl Books {
    /// Lists the counters with a running window, in no order.
    pub fn lines(&self, now_ms: u64) -> impl Iterator<Item = Line> {
        self.ledgers
            .iter()
            .filter_map(move |(counter, ledger)| ledger.line(*counter, now_ms))
    }

    /// Describes one counter, or nothing if it has no running window.
    #[must_use]
    pub fn statement(&self, counter: CounterId, now_ms: u64) -> Option<Statement> {
        let ledger = self.ledgers.get(&counter)?;
        let line = ledger.line(counter, now_ms)?;
        let window = ledger.at(now_ms)?;
        let holdings = window.accounts.iter().map(|account| Holding {
            edge: account.edge,
            granted: account.granted,
            used: account.used,
            returned: account.returned,
        });
        Some(Statement {
            line,
            gone: window.gone,
            holdings: holdings.collect(),
        })
    }
}

impl Ledger {
    fn line(&self, counter: CounterId, now_ms: u64) -> Option<Line> {
        let window = self.at(now_ms)?;
        Some(Line {
            counter,
            tenant: self.tenant,
            limit: self.limit,
            window: window.row,
            opens_ms: window.opens_ms.saturating_sub(now_ms),
            remaining_ms: window.ends_ms.saturating_sub(now_ms),
            spent: window.held,
            edges: window.accounts.len(),
        })
    }
}
