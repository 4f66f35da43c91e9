//! Remembers which records may have an issue, so that they are found without a scan.

use std::{
    collections::{BTreeMap, BTreeSet},
    marker::PhantomData,
    sync::{Mutex, PoisonError},
};

use tidegate_control_admin_core::{AdminError, paging};
use tidegate_state::{
    EnvironmentId, ReadError, Resource, ResourceKind, StateReader,
    query::{self, Page},
};
use tidegate_telemetry::clock::now_ms;

/// Resources per environment.
const IDS_MAX: usize = 5_000;
/// Time alone creates issues, so a scan also takes those that will have one before the next scan.
const RESCAN_MS: u64 = 24 * 60 * 60 * 1000;
/// After a scan that reached the limit.
const RESCAN_INCOMPLETE_MS: u64 = 5 * 60 * 1000;

/// A kind of record that can have an issue.
pub(super) trait Indexed: Sized {
    const KIND: ResourceKind;

    fn id(&self) -> &str;
    fn get(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        id: &str,
    ) -> Result<Option<Resource<Self>>, ReadError>;
    fn list(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        after: Option<&str>,
    ) -> Result<Page<Resource<Self>>, ReadError>;
    fn has_issue(&self, time_ms: u64) -> bool;
}

#[derive(Debug, Default)]
pub(super) struct IssueIndex<R> {
    /// It has an entry for each existing environment that was asked about.
    known: Mutex<BTreeMap<EnvironmentId, Known>>,
    record: PhantomData<R>,
}

#[derive(Debug, Default)]
struct Known {
    revision: u64,
    scanned_ms: u64,
    ids: BTreeSet<String>,
    is_incomplete: bool,
}

impl Known {
    fn insert(&mut self, id: &str) {
        match self.ids.len() < IDS_MAX {
            true => drop(self.ids.insert(id.to_owned())),
            false => self.is_incomplete = true,
        }
    }
}

impl<R: Indexed> IssueIndex<R> {
    /// Returns the resources that may have an issue at `revision`, which is that of `state`, and whether some are missing.
    pub(super) fn candidates(
        &self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        revision: u64,
    ) -> Result<(Vec<Resource<R>>, bool), AdminError> {
        let mut all = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        // It is taken out, so that a failure leaves nothing half changed.
        let known = Self::update(
            state,
            environment,
            revision,
            all.remove(environment).unwrap_or_default(),
        )?;
        let (ids, is_incomplete) = (known.ids.clone(), known.is_incomplete);
        all.insert(environment.clone(), known);
        drop(all);
        let found = ids
            .iter()
            .filter_map(|id| R::get(state, environment, id).transpose());
        Ok((found.collect::<Result<_, _>>()?, is_incomplete))
    }

    fn update(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        revision: u64,
        mut known: Known,
    ) -> Result<Known, AdminError> {
        let now_ms = now_ms();
        let is_candidate = |stored: &Resource<R>| {
            [now_ms, now_ms + RESCAN_MS]
                .iter()
                .any(|time_ms| stored.value.has_issue(*time_ms))
        };
        let age_ms_max = if known.is_incomplete {
            RESCAN_INCOMPLETE_MS
        } else {
            RESCAN_MS
        };
        if known.scanned_ms + age_ms_max < now_ms
            || known.revision < query::events_pruned_to(state)?
        {
            let mut known = Known {
                revision,
                scanned_ms: now_ms,
                ..Known::default()
            };
            paging::for_each(
                |after| R::list(state, environment, after),
                |stored| {
                    if is_candidate(&stored) {
                        known.insert(stored.value.id());
                    }
                },
            )?;
            return Ok(known);
        }
        let mut changed = BTreeSet::new();
        paging::for_each_event(state, environment, known.revision, |event| {
            changed.extend((event.kind == R::KIND).then_some(event.id))
        })?;
        for id in changed {
            known.ids.remove(&id);
            if R::get(state, environment, &id)?
                .as_ref()
                .is_some_and(is_candidate)
            {
                known.insert(&id);
            }
        }
        known.revision = known.revision.max(revision);
        Ok(known)
    }
}
