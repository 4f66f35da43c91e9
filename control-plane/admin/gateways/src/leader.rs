//! Updates the bindings that a write has left: those of too many routes, and of a route that was stored at the same time as its API.

use std::{collections::BTreeMap, time::Duration};

use tidegate_control_admin_core::{
    AdminError, Call, LeaderTask, PreparedWrite, Store, WriteCall, paging,
};
use tidegate_state::{StateReader, derived::DerivedIndex as _, query};
use tokio::time::sleep;

use crate::{binder::Binder, consents::Consents, index::RoutingIndex, references::Resolver};

const ACTOR: &str = "routes";
const INTERVAL: Duration = Duration::from_secs(1);
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);

/// Keeps the references of all routes up to date.
#[derive(Default)]
pub struct RouteReferences {
    checked_revision: u64,
}

impl LeaderTask for RouteReferences {
    const FAILURE: &'static str = "cannot update the APIs of routes; trying again";

    async fn wait(&mut self) {
        sleep(INTERVAL).await;
    }

    async fn round(&mut self, store: &Store) -> Result<(), AdminError> {
        let revision = store.local_revision();
        if revision == self.checked_revision {
            return Ok(());
        }
        let is_current =
            |state: &dyn StateReader| update_references(state).map(|write| write.ops.is_empty());
        while !store.read_unbounded(is_current).await? {
            let call = WriteCall::once(Call::internal(ACTOR, WRITE_TIMEOUT));
            store.write(&call, update_references).await?;
        }
        self.checked_revision = revision;
        Ok(())
    }
}

/// Prepares the next write that publishes routes with outdated references. It is empty if there are none.
pub fn update_references(state: &dyn StateReader) -> Result<PreparedWrite, AdminError> {
    let mut environments = Vec::new();
    paging::for_each(
        |after| query::environments(state, after, query::PAGE_MAX),
        |stored| environments.push(stored.value.id),
    )?;
    for environment in &environments {
        let index = RoutingIndex::of(state, environment)?;
        if index.tags.is_empty() {
            continue;
        }
        let consents = Consents::of(state, environment)?;
        let resolver = Resolver {
            state,
            consents: &consents,
            environment,
            index: &index,
            gateways: &BTreeMap::new(),
        };
        let mut outdated = resolver.with_outdated_apis(|_| true)?;
        outdated.extend(resolver.with_outdated_listeners());
        if !outdated.is_empty() {
            let mut binder = Binder::new(resolver);
            binder.republish(outdated)?;
            return Ok(binder.finish());
        }
    }
    Ok(PreparedWrite::default())
}
