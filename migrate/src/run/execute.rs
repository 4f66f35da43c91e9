//! Sends the calls of a run in their order.

use futures::{StreamExt as _, stream};
use tidegate_migration_item::{Item, ItemKind};
use tidegate_proto::admin::v1::{migrate_item_request::Action, migrate_item_response::Outcome};

use super::{
    migration::Migration,
    outage::ACCESS_KINDS,
    responses,
    target::{Call, Target},
};
use crate::{
    progress::{Phase, Progress},
    report::Report,
};

const CALLS_IN_FLIGHT: usize = 8;

impl Migration {
    /// Runs the migration. Returns what was done, and the failure that has ended the run early, if any.
    pub async fn execute<T: Target>(
        mut self,
        target: &T,
        progress: &dyn Progress,
    ) -> (Report, Option<T::Error>) {
        let report = std::mem::take(&mut self.planned);
        let mut run = Run {
            migration: &self,
            target,
            progress,
            report,
        };
        let failure = run.all().await.err();
        (run.report, failure)
    }
}

struct Run<'a, T> {
    migration: &'a Migration,
    target: &'a T,
    progress: &'a dyn Progress,
    report: Report,
}

impl<'a, T: Target> Run<'a, T> {
    async fn all(&mut self) -> Result<(), T::Error> {
        for &kind in ItemKind::ALL.iter().rev() {
            let mut calls = self.item_calls(kind, Action::Restrict);
            calls.retain(|call| self.migration.records.contains_key(call.key));
            self.send(Phase::Restrict, calls, false).await?;
        }
        for kind in ACCESS_KINDS {
            self.remove(kind).await?;
        }
        for &kind in ItemKind::ALL {
            // An object can need a path or a client ID that a later one of its kind gives up.
            let calls = self.item_calls(kind, Action::Put);
            let failed = self.send(Phase::Put, calls, true).await?;
            self.send(Phase::Put, failed, false).await?;
        }
        // Only now have the APIs stopped referring to these.
        for &kind in ItemKind::ALL.iter().rev() {
            if !ACCESS_KINDS.contains(&kind) {
                self.remove(kind).await?;
            }
        }
        Ok(())
    }

    fn item_calls(&self, kind: ItemKind, action: Action) -> Vec<Call<'a>> {
        let migration = self.migration;
        let call = |item: &'a Item| Call {
            action,
            key: &item.key,
            item: Some(item),
            overwrite: migration.overwrites.contains(&item.key),
        };
        migration
            .items
            .iter()
            .filter(|item| item.key.kind == kind)
            .map(call)
            .collect()
    }

    async fn remove(&mut self, kind: ItemKind) -> Result<(), T::Error> {
        let migration = self.migration;
        let keys = migration.removals.iter().filter(|key| key.kind == kind);
        let calls = keys.map(|key| Call {
            action: Action::Remove,
            key,
            item: None,
            overwrite: false,
        });
        self.send(Phase::Remove, calls.collect(), false).await?;
        Ok(())
    }

    /// Sends the calls of one kind. With `will_retry`, it returns those that have failed instead of reporting them.
    async fn send(
        &mut self,
        phase: Phase,
        calls: Vec<Call<'a>>,
        will_retry: bool,
    ) -> Result<Vec<Call<'a>>, T::Error> {
        if let Some(first) = calls.first() {
            self.progress.start(phase, first.key.kind, calls.len());
        }
        let target = self.target;
        let mut results = stream::iter(calls)
            .map(|call| async move { (call, target.send(call).await) })
            .buffer_unordered(CALLS_IN_FLIGHT);
        let mut failed = Vec::new();
        while let Some((call, result)) = results.next().await {
            let response = result?;
            let entry = self.report.entry(call.key);
            entry.is_stopped |= response.stopped;
            if will_retry && response.outcome() == Outcome::Failed {
                failed.push(call);
            } else {
                responses::record(entry, call, self.migration.records.get(call.key), &response);
            }
            self.progress.advance();
        }
        Ok(failed)
    }
}
