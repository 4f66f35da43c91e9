//! Converts the counts of a handover to their stored form, and back.

use tidegate_quota::{
    EdgeId,
    owner::{AccountTotals, Handover},
};
use tidegate_state::{QuotaAccount, QuotaHandover};

/// Maximum number of accounts stored with a window. With more, only the exact sum is stored.
const ACCOUNTS_MAX: usize = 4096;

/// Converts a handover for the replicated state; `None` if it has too many accounts.
pub(crate) fn to_record(handover: &Handover, epoch: u64, key: &str) -> Option<QuotaHandover> {
    let accounts = handover.accounts.iter().map(|totals| QuotaAccount {
        edge: totals.edge.0,
        number: totals.number,
        granted: totals.granted,
        used: totals.used,
        returned: totals.returned,
        overdrawn: totals.overdrawn,
    });
    (handover.accounts.len() <= ACCOUNTS_MAX).then(|| QuotaHandover {
        epoch,
        number: handover.number,
        limit: handover.limit,
        key: key.to_owned(),
        accounts: accounts.collect(),
    })
}

/// Reads a stored handover; `None` unless it is for the owner of `epoch`.
pub(crate) fn from_record(record: &QuotaHandover, epoch: u64) -> Option<Handover> {
    let accounts = record.accounts.iter().map(|account| AccountTotals {
        edge: EdgeId(account.edge),
        number: account.number,
        granted: account.granted,
        used: account.used,
        returned: account.returned,
        overdrawn: account.overdrawn,
    });
    (record.epoch.saturating_add(1) == epoch).then(|| Handover {
        number: record.number,
        limit: record.limit,
        accounts: accounts.collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accounts_resume_only_in_next_epoch() {
        let handover = Handover {
            number: 7,
            limit: 20,
            accounts: Vec::new(),
        };
        let record = to_record(&handover, 4, "key").unwrap();
        let read = [4, 5, 6].map(|epoch| from_record(&record, epoch));
        assert_eq!(read, [None, Some(handover), None]);
    }
}
