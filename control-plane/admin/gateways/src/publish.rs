//! Derives the objects of the gateways and routes that a write stores, or whose APIs it changes.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_control_access::decode;
use tidegate_control_admin_core::{AdminError, PendingWrite, PreparedWrite, WriteRule, dry_run};
use tidegate_model::{
    ErrorCode, Violation,
    gateway::{Gateway, KEYLESS_API_PREFIX, Route, check_resource_name},
};
use tidegate_state::{
    Collection as _, DocumentRecord, EnvironmentId, Op, StateReader, derived::DerivedIndex as _,
    level, op::PutApi, query,
};

use crate::{
    index::{Reference, RoutingIndex, TagIndex},
    protected_routes::is_protected,
    protection::Protection,
    references::Resolver,
    stored::{GATEWAYS, ROUTE_LOCKS, ROUTES, publish_op, tag_of},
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
        let (state, prepared) = (write.state, &*write.prepared);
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
                    check_api_id(state, op)?;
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
            self.publish_routes(resolver, &mut write)?;
        } else if !self.routes.stored.is_empty() || references.any(|it| self.concerns(it)) {
            let after = dry_run::after(state, prepared)?;
            let resolver = Resolver {
                state: &after,
                ..resolver
            };
            self.publish_routes(resolver, &mut write)?;
            let mut outdated = resolver.outdated(|it| self.concerns(it))?;
            for id in self
                .routes
                .stored_ids()
                .chain(self.routes.deleted.iter().copied())
            {
                outdated.remove(id);
            }
            write.append(resolver.republish(&outdated)?);
        }
        Ok(write)
    }

    fn publish_routes(
        &self,
        resolver: Resolver<'_>,
        write: &mut PreparedWrite,
    ) -> Result<(), AdminError> {
        let (environment, mut locks) = (resolver.environment, BTreeSet::new());
        let mut protection = Protection::new(resolver, &self.routes.deleted);
        for record in &self.routes.stored {
            let route = Route::read(&decode(record)?).map_err(AdminError::Invalid)?;
            if is_protected(&route) {
                locks.insert(tag_of(&record.id));
            }
            let object = resolver.object(&record.id, route)?;
            write
                .ops
                .push(publish_op(environment, ROUTES.kind, &record.id, &object).into());
            protection.admit(&record.id, object)?;
        }
        for tag in locks {
            let lock = ROUTE_LOCKS.get(resolver.state, environment, tag)?;
            let revision = lock.map_or(0, |lock| lock.revision);
            write
                .preconditions
                .push(ROUTE_LOCKS.precondition(environment, tag, revision));
            let record = DocumentRecord {
                id: tag.to_owned(),
                name: tag.to_owned(),
                ..DocumentRecord::default()
            };
            write.ops.push(ROUTE_LOCKS.put_op(environment, record));
        }
        Ok(())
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

/// An API with the ID of a gateway's keyless API would get its analytics and logs. Earlier releases allow any ID, so
/// only those that a gateway can have are reserved.
fn check_api_id(state: &dyn StateReader, put: &PutApi) -> Result<(), AdminError> {
    let id = &put.record.id;
    let name = id.strip_prefix(KEYLESS_API_PREFIX);
    if name.is_some_and(|name| check_resource_name(tag_of(name), name).is_ok())
        && query::feature_level(state)? >= level::GATEWAYS
        && query::api(state, &put.environment, id)?.is_none()
    {
        let expected = format!(
            "another form of ID than {KEYLESS_API_PREFIX}TAG.NAME, which is reserved for gateways"
        );
        return Err(Violation::new("id", id, expected).into());
    }
    Ok(())
}
