//! The list of edges that hold allowances of quotas.

use crate::{
    EnvironmentId, QuotaHolder, ResourceKind, query, rejection::OpError, txn_overlay::TxnOverlay,
};

/// Adds and removes holders. Several nodes may propose the same change.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct ChangeQuotaHolders {
    /// Appended, unless they are listed or the list is full.
    #[prost(message, repeated, tag = "1")]
    pub added: Vec<QuotaHolder>,
    /// The process IDs of edges to remove.
    #[prost(fixed64, repeated, tag = "2")]
    pub removed: Vec<u64>,
}

impl ChangeQuotaHolders {
    /// Maximum holders of all tenants.
    const HOLDERS_MAX: usize = 4096;

    /// Returns the new list, if it differs from `before`.
    #[must_use]
    pub fn applied_to(&self, before: &[QuotaHolder]) -> Option<Vec<QuotaHolder>> {
        let mut holders = before.to_vec();
        holders.retain(|holder| !self.removed.contains(&holder.edge));
        for holder in &self.added {
            if holders.len() < Self::HOLDERS_MAX && !holders.contains(holder) {
                holders.push(*holder);
            }
        }
        (holders != before).then_some(holders)
    }
}

pub(super) fn change(overlay: &mut TxnOverlay<'_>, op: &ChangeQuotaHolders) -> Result<(), OpError> {
    let mut record = query::quota_owners(overlay.state())?;
    if let Some(holders) = op.applied_to(&record.holders) {
        record.holders = holders;
        overlay.put_record(EnvironmentId::NONE, "", &record)?;
        overlay.changed(
            ResourceKind::QuotaOwners,
            EnvironmentId::NONE,
            "",
            "",
            false,
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holders(edges: impl IntoIterator<Item = u64>) -> Vec<QuotaHolder> {
        edges
            .into_iter()
            .map(|edge| QuotaHolder { tenant: 1, edge })
            .collect()
    }

    #[test]
    fn holders_keep_their_order_and_a_repeated_change_does_nothing() {
        let change = ChangeQuotaHolders {
            added: holders([1, 9]),
            removed: vec![5],
        };
        let after = change.applied_to(&holders([7, 5, 9])).unwrap();
        assert_eq!(after, holders([7, 9, 1]));
        assert_eq!(change.applied_to(&after), None);
        assert_eq!(
            change.applied_to(&holders(10..4106)),
            None,
            "the list is full"
        );
    }
}
