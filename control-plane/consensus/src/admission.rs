//! Admission checks for log entries and stored state. A replica stops on an entry that it cannot
//! apply, so every proposal passes through here.

use tidegate_state::{Op, StateReader, TXN_BYTES_MAX, Txn, level, op, query};

use crate::error::{Error, ProposeError};

/// Checks that every replica of this release can apply `txn`, which is `bytes` long when encoded.
///
/// # Errors
/// [`ProposeError::TooLarge`] and [`ProposeError::LevelTooNew`]; nothing was proposed.
pub(crate) fn admit(txn: &Txn, bytes: usize) -> Result<(), ProposeError> {
    if bytes > TXN_BYTES_MAX {
        return Err(ProposeError::TooLarge {
            bytes,
            limit: TXN_BYTES_MAX,
        });
    }
    let needed = txn
        .ops
        .iter()
        .map(required_level)
        .fold(txn.min_level, u32::max);
    if needed > level::SUPPORTED {
        return Err(ProposeError::LevelTooNew {
            needed,
            supported: level::SUPPORTED,
        });
    }
    Ok(())
}

/// Rejects a state written by a newer release.
///
/// Such a state may hold data that this release does not know, even within known records.
/// Continuing would drop that data and diverge silently, with no unknown entry to stop the replica.
///
/// # Errors
/// [`Error::Downgrade`], or when the state cannot be read.
pub(crate) fn check_state(state: &dyn StateReader) -> Result<(), Error> {
    let needed = query::feature_level(state).map_err(Error::State)?;
    if needed > level::SUPPORTED {
        let supported = level::SUPPORTED;
        return Err(Error::Downgrade { needed, supported });
    }
    Ok(())
}

/// The feature level without which applying `op` is fatal.
fn required_level(op: &Op) -> u32 {
    match op {
        Op::SetFeatureLevel(set) => set.level,
        other => op::required(other),
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use tidegate_state::{MemoryState, ResourceKind, Write, key, op::SetFeatureLevel};

    use super::*;

    #[test]
    fn rejects_state_of_newer_release() {
        let (table, key) = key::locate(ResourceKind::Cluster, "", "").unwrap();
        let check = |level: u32| {
            // Field 5 of the envelope is the cluster record, whose field 4 is the level.
            let stored = [0x2a, 0x02, 0x20, u8::try_from(level).unwrap()];
            let write = Write {
                table,
                key: key.clone(),
                value: Some(Bytes::copy_from_slice(&stored)),
            };
            let mut state = MemoryState::new();
            state.commit(vec![write]);
            check_state(&state)
        };
        check(level::SUPPORTED).unwrap();
        let rejected = check(level::SUPPORTED + 1).unwrap_err();
        assert!(matches!(rejected, Error::Downgrade { .. }), "{rejected}");
        check_state(&MemoryState::new()).unwrap();
    }

    #[test]
    fn admits_only_supported_transactions() {
        let newer = level::SUPPORTED + 1;
        let sets = |level| Txn {
            ops: vec![SetFeatureLevel { level }.into()],
            ..Txn::default()
        };
        let demands = |min_level| Txn {
            min_level,
            ..Txn::default()
        };
        for (txn, bytes, admitted) in [
            (demands(0), 0, true),
            (demands(level::SUPPORTED), TXN_BYTES_MAX, true),
            (demands(0), TXN_BYTES_MAX + 1, false),
            (demands(newer), 0, false),
            (demands(u32::MAX), 0, false),
            (sets(level::SUPPORTED), 0, true),
            (sets(newer), 0, false),
        ] {
            assert_eq!(
                admit(&txn, bytes).is_ok(),
                admitted,
                "{txn:?} of {bytes} bytes"
            );
        }
    }
}
