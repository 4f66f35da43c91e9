//! Derives the objects of the gateways and routes that a write stores, or whose APIs it changes.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_control_access::decode;
use tidegate_control_admin_core::{AdminError, PendingWrite, PreparedWrite, WriteRule, dry_run};
use tidegate_model::{ErrorCode, gateway::Gateway};
use tidegate_state::{
    DocumentRecord, EnvironmentId, Op, StateReader, derived::DerivedIndex as _, query,
};

use crate::{
    binder::Binder,
    index::{Reference, RoutingIndex, TagIndex},
    keyless_ids, notices,
    references::Resolver,
    stored::{GATEWAYS, ROUTES, publish_op, tag_of},
};

const GATEWAYS_PER_TAG: usize = 1_000;
const ROUTES_PER_TAG: usize = 20_000;

/// The write rule that checks gateways and routes against each other, and sends them to the edges.
pub struct PublishRoutes;

impl WriteRule for PublishRoutes {
    fn runs_in_dry_run(&self) -> bool {
        true
    }

    fn apply(&self, write: &mut PendingWrite<'_>) -> Result<(), AdminError> {
        notices::report_renames(write)?;
        let (state, prepared) = (write.state, &*write.prepared);
        keyless_ids::check(state, prepared)?;
        for (environment, changes) in Changes::of(state, &prepared.ops)? {
            write
                .records
                .append(changes.publish(state, environment, prepared)?);
        }
        Ok(())
    }
}

/// What a write does in one environment.
#[derive(Default)]
struct Changes<'a> {
    gateways: DocumentChanges<'a>,
    routes: DocumentChanges<'a>,
    /// The IDs and names of the APIs that it stores, deploys or deletes.
    apis: BTreeSet<String>,
}

#[derive(Default)]
struct DocumentChanges<'a> {
    stored: Vec<&'a DocumentRecord>,
    deleted: BTreeSet<&'a str>,
}

impl<'a> Changes<'a> {
    fn of(
        state: &dyn StateReader,
        ops: &'a [Op],
    ) -> Result<BTreeMap<&'a EnvironmentId, Self>, AdminError> {
        let mut all = BTreeMap::<&EnvironmentId, Self>::new();
        let is_routing = |kind: &str| kind == GATEWAYS.kind || kind == ROUTES.kind;
        for op in ops {
            match op {
                Op::PutDocument(op) if is_routing(&op.kind) => {
                    let changes = all.entry(&op.environment).or_default();
                    changes.of_kind(&op.kind).stored.push(&op.record);
                }
                Op::DeleteDocument(op) if is_routing(&op.kind) => {
                    let changes = all.entry(&op.environment).or_default();
                    changes.of_kind(&op.kind).deleted.insert(op.id.as_str());
                }
                Op::PutApi(op) => {
                    let apis = &mut all.entry(&op.environment).or_default().apis;
                    apis.insert(op.record.name.clone());
                }
                Op::Deploy(op) => {
                    let apis = &mut all.entry(&op.environment).or_default().apis;
                    apis.insert(op.api_id.to_string());
                    if op.number <= 1 {
                        apis.extend(
                            query::api(state, &op.environment, &op.api_id)?.map(|it| it.value.name),
                        );
                    }
                }
                Op::DeleteApi(op) => {
                    let apis = &mut all.entry(&op.environment).or_default().apis;
                    apis.insert(op.id.to_string());
                }
                _ => {}
            }
        }
        Ok(all)
    }

    fn of_kind(&mut self, kind: &str) -> &mut DocumentChanges<'a> {
        match kind == GATEWAYS.kind {
            true => &mut self.gateways,
            false => &mut self.routes,
        }
    }

    fn concerns(&self, reference: &Reference) -> bool {
        let id = reference.id.as_deref();
        self.apis.contains(id.unwrap_or(reference.name.as_str()))
    }

    fn publish(
        &self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        prepared: &PreparedWrite,
    ) -> Result<PreparedWrite, AdminError> {
        let index = RoutingIndex::of(state, environment)?;
        self.gateways
            .check_count(&index, |it| &it.gateways, GATEWAYS_PER_TAG, "gateways")?;
        self.routes
            .check_count(&index, |it| &it.routes, ROUTES_PER_TAG, "routes")?;
        let mut write = PreparedWrite::default();
        for record in &self.gateways.stored {
            let gateway = Gateway::read(&decode(record)?).map_err(AdminError::Invalid)?;
            write
                .ops
                .push(publish_op(environment, GATEWAYS.kind, &record.id, &gateway).into());
        }
        let resolver = Resolver {
            state,
            environment,
            index: &index,
        };
        let mut references = index.references.by_key().keys();
        if self.apis.is_empty() {
            write.append(self.publish_routes(resolver, BTreeSet::new())?);
        } else if !self.routes.stored.is_empty() || references.any(|it| self.concerns(it)) {
            let after = dry_run::after(state, prepared)?;
            let resolver = Resolver {
                state: &after,
                ..resolver
            };
            let outdated = resolver.outdated(|it| self.concerns(it))?;
            write.append(self.publish_routes(resolver, outdated)?);
        }
        Ok(write)
    }

    fn publish_routes(
        &self,
        resolver: Resolver<'_>,
        outdated: BTreeSet<&str>,
    ) -> Result<PreparedWrite, AdminError> {
        let mut binder = Binder::new(resolver, &self.routes.deleted);
        for record in &self.routes.stored {
            binder.admit(record)?;
        }
        binder.republish(outdated)?;
        binder.finish()
    }
}

impl DocumentChanges<'_> {
    fn stored_ids(&self) -> impl Iterator<Item = &str> {
        self.stored.iter().map(|record| record.id.as_str())
    }

    /// Fails if the write adds to a tag, and leaves it with more than `limit` of these `entries`.
    fn check_count<T>(
        &self,
        index: &RoutingIndex,
        entries: impl Fn(&TagIndex) -> &BTreeMap<String, T>,
        limit: usize,
        plural: &str,
    ) -> Result<(), AdminError> {
        let mut counts = BTreeMap::<&str, usize>::new();
        for id in self.stored_ids() {
            let known = index.tags.get(tag_of(id)).map(&entries);
            if known.is_none_or(|known| !known.contains_key(id)) {
                *counts
                    .entry(tag_of(id))
                    .or_insert(known.map_or(0, BTreeMap::len)) += 1;
            }
        }
        for (tag, count) in counts {
            if count > limit + self.deleted.iter().filter(|id| tag_of(id) == tag).count() {
                let message = format!("the tag {tag:?} can have at most {limit} {plural}");
                return Err(AdminError::precondition(ErrorCode::Limit, message));
            }
        }
        Ok(())
    }
}
