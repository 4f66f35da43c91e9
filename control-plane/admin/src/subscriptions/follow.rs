//! What edges know of an application stands in its subscriptions: they follow when it changes.

use tidegate_state::{
    ApplicationRecord, Applications, Collection as _, ResourceKind, StateReader, SubscriptionStatus,
};

use super::decide::{each_of_application, object, put};
use crate::{Call, Committed, Decision, Fault, Intent, Store};

/// Operations of a write up to which subscriptions are added to it. An application may have more of them than the log takes at
/// a time; the rest follows by [`follow_on`].
const OPS_MAX: usize = 1_000;

/// Decides that the objects of an application's subscriptions carry what it is now, as far as there is room.
pub(crate) fn follow_application(
    state: &dyn StateReader,
    decision: &mut Decision,
    environment: &str,
    application: &ApplicationRecord,
) -> Result<(), Fault> {
    each_of_application(state, environment, &application.id, |found| {
        let is_full = decision.ops.len() >= OPS_MAX;
        if is_full || found.value.status() != SubscriptionStatus::Accepted {
            return Ok(());
        }
        let now = blake3::hash(&object(&found.value, application)?);
        if found.value.object_hash[..] == now.as_bytes()[..] {
            return Ok(());
        }
        let (id, revision) = (&found.value.id, found.revision);
        decision.relies_on(ResourceKind::Subscription, environment, id, revision);
        put(decision, environment, found.value, application)
    })
}

/// Writes the subscriptions that the change of an application left behind. `intent` is that of the change, which is `committed`:
/// a call that is repeated goes on where the first one ended.
pub(crate) async fn follow_on(
    store: &Store,
    call: &Call,
    intent: &Intent,
    committed: &Committed,
    environment: &str,
    application_id: &str,
) -> Result<(), Fault> {
    let mut last = committed.clone();
    // Of one length, however long the names in it are.
    let whose = blake3::hash(format!("{}/{application_id}", intent.key).as_bytes());
    for round in 1_u32.. {
        let (environment, id) = (environment.to_owned(), application_id.to_owned());
        let decide = move |state: &dyn StateReader| rest(state, &environment, &id);
        // Subscriptions that are made after the change know of it.
        let left = store.read_after(call, &last, decide.clone()).await?;
        if left.ops.is_empty() {
            break;
        }
        let intent = Intent {
            key: format!("follow/{whose}/{round}"),
            digest: intent.digest,
        };
        last = store.write(call, &intent, decide).await?;
    }
    Ok(())
}

fn rest(state: &dyn StateReader, environment: &str, id: &str) -> Result<Decision, Fault> {
    let mut decision = Decision::default();
    // It may be gone by now, and its subscriptions with it.
    if let Some(application) = Applications.get(state, environment, id)? {
        let revision = application.revision;
        decision.relies_on(ResourceKind::Application, environment, id, revision);
        follow_application(state, &mut decision, environment, &application.value)?;
    }
    Ok(decision)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use tidegate_state::{
        ApiRecord, MemoryState, Op, Reply, SubscriptionRecord, Txn, apply,
        op::{PutApi, PutApplication, PutEnvironment},
    };

    use super::{super::decide::transfer, *};

    const ENVIRONMENT: &str = "DEFAULT";

    /// A state, and the index of its last transaction.
    struct World(MemoryState, u64);

    impl World {
        fn write(&mut self, decision: Decision) -> Reply {
            self.1 += 1;
            let txn = Txn {
                idempotency_key: self.1.to_string(),
                preconditions: decision.preconditions,
                ops: decision.ops,
                ..Txn::default()
            };
            let applied = apply(&self.0, self.1, &txn).unwrap();
            self.0.commit(applied.writes);
            applied.reply
        }

        fn done(&mut self, ops: Vec<Op>) {
            let ops = Decision {
                ops,
                ..Decision::default()
            };
            let reply = self.write(ops);
            assert!(matches!(reply, Reply::Done { .. }), "{reply:?}");
        }
    }

    fn application(client_id: &str) -> ApplicationRecord {
        ApplicationRecord {
            id: "shop".to_owned(),
            name: "Shop".to_owned(),
            client_id: client_id.to_owned(),
            ..ApplicationRecord::default()
        }
    }

    fn put_application(record: ApplicationRecord) -> Op {
        let environment = ENVIRONMENT.to_owned();
        PutApplication {
            environment,
            record,
        }
        .into()
    }

    /// An API with three plans and `count` subscriptions of one application to the first.
    fn world(count: usize) -> World {
        let plans = ["one", "two", "three"];
        let plan = |id: &&str| {
            serde_json::json!({
                "id": id, "name": id, "status": "published", "security": {"type": "jwt"},
            })
        };
        let plan_objects: Vec<_> = plans.iter().map(plan).collect();
        let document = serde_json::json!({ "plans": plan_objects }).to_string();
        let api = ApiRecord {
            id: "api".to_owned(),
            name: "Api".to_owned(),
            document: document.into(),
            plan_ids: plans.map(str::to_owned).to_vec(),
            ..ApiRecord::default()
        };
        let environment = PutEnvironment {
            id: ENVIRONMENT.to_owned(),
            api_key_pepper: Bytes::from(vec![1; 32]),
        };
        let put_api = PutApi {
            environment: ENVIRONMENT.to_owned(),
            record: api,
        };
        let mut world = World(MemoryState::new(), 0);
        let shop = application("old");
        world.done(vec![
            environment.into(),
            put_api.into(),
            put_application(shop.clone()),
        ]);
        let mut decision = Decision::default();
        for number in 0..count {
            let mut record = SubscriptionRecord {
                id: format!("s{number}"),
                api_id: "api".to_owned(),
                plan_id: "one".to_owned(),
                application_id: shop.id.clone(),
                ..SubscriptionRecord::default()
            };
            record.set_status(SubscriptionStatus::Accepted);
            put(&mut decision, ENVIRONMENT, record, &shop).unwrap();
        }
        world.done(decision.ops);
        world
    }

    #[test]
    fn all_subscriptions_follow_however_many_there_are() {
        let mut world = world(2 * OPS_MAX + 500);
        let changed = application("new");
        let mut decision = Decision::default();
        decision.ops.push(put_application(changed.clone()));
        follow_application(&world.0, &mut decision, ENVIRONMENT, &changed).unwrap();
        let mut written = Vec::new();
        while !decision.ops.is_empty() {
            written.push(decision.ops.len());
            let reply = world.write(decision);
            assert!(matches!(reply, Reply::Done { .. }), "{reply:?}");
            decision = rest(&world.0, ENVIRONMENT, "shop").unwrap();
        }
        assert_eq!(written, [OPS_MAX, OPS_MAX, 501]);
        each_of_application(&world.0, ENVIRONMENT, "shop", |found| {
            let expected = blake3::hash(&object(&found.value, &changed)?);
            assert_eq!(found.value.object_hash[..], expected.as_bytes()[..]);
            Ok(())
        })
        .unwrap();
    }

    #[test]
    fn two_subscriptions_cannot_move_to_one_plan_at_once() {
        let mut world = world(2);
        let transferred = |id| transfer(&world.0, ENVIRONMENT, id, "two").unwrap();
        let (first, second) = (transferred("s0"), transferred("s1"));
        assert!(matches!(world.write(first), Reply::Done { .. }));
        assert!(matches!(world.write(second), Reply::Conflict { .. }));
        assert!(transfer(&world.0, ENVIRONMENT, "s1", "two").is_err());
    }
}
