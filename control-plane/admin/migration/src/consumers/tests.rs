use serde_json::json;
use tidegate_control_admin_core::{
    lookup,
    testing::{ENV, SHOP, draft},
};
use tidegate_control_admin_subscriptions::applications::render;
use tidegate_migration_item::{
    ApplicationBody, Body, Item, ItemKey, ItemKind, KeyBody, Secret, SubscriptionBody,
    SubscriptionState as State, Withdrawal,
};
use tidegate_proto::admin::v1::migrate_item_response::Outcome;
use tidegate_state::{
    Op, SubscriptionRecord, SubscriptionStatus as Status,
    op::{PutApplication, PutSubscription},
};

use super::{Applications, Subscriptions};
use crate::{importer::Importer as _, testing::Fixture};

/// Has the APIs `shop` and `other`, each with a key plan and a push plan, and the application `app`.
fn fixture() -> Fixture {
    let mut fixture = Fixture::default();
    for api in [SHOP.clone(), "other".into()] {
        let (keys, push) = (format!("{api}-keys"), format!("{api}-push"));
        let mut op = draft(
            &api,
            &json!({"plans": [
                {"id": keys, "status": "deprecated", "validation": "manual", "security": {"type": "api-key"}},
                {"id": push, "status": "published", "mode": "push"},
            ]}),
        );
        if let Op::PutApi(put) = &mut op {
            put.record.plan_ids = vec![keys.parse().unwrap(), push.parse().unwrap()];
        }
        fixture.cluster.write(op);
    }
    fixture.put(&Applications, &application("app", "client"));
    fixture
}

fn item(kind: ItemKind, id: &str, body: Body) -> Item {
    Item {
        key: ItemKey::new(kind, id),
        name: id.to_owned(),
        needs: Vec::new(),
        grants: Vec::new(),
        body,
    }
}

fn application(id: &str, client_id: &str) -> Item {
    let body = ApplicationBody {
        client_id: client_id.to_owned(),
        ..ApplicationBody::default()
    };
    item(ItemKind::Application, id, Body::Application(body))
}

/// An accepted subscription to `shop` with the short keys `a` and `b`, changed by `edit`.
fn subscription(id: &str, edit: impl FnOnce(&mut SubscriptionBody)) -> Item {
    let key = |id: &str| KeyBody {
        id: id.to_owned(),
        key: Secret(format!("key-{id}")),
        ..KeyBody::default()
    };
    let mut body = SubscriptionBody {
        api_id: "shop".into(),
        plan_id: "shop-keys".into(),
        application_id: "app".into(),
        state: State::Accepted,
        keys: vec![key("a"), key("b")],
        ..SubscriptionBody::default()
    };
    edit(&mut body);
    item(ItemKind::Subscription, id, Body::Subscription(body))
}

fn stored(fixture: &Fixture, id: &str) -> SubscriptionRecord {
    lookup::subscription(&fixture.cluster.state, ENV, id)
        .unwrap()
        .value
}

fn edit_here(fixture: &mut Fixture, edit: impl FnOnce(&mut SubscriptionRecord)) {
    let mut record = stored(fixture, "s");
    edit(&mut record);
    fixture.cluster.write(PutSubscription {
        environment: ENV.clone(),
        record,
        object: None,
    });
}

/// Migrates a subscription, and returns the codes of its problems.
fn migrate(fixture: &mut Fixture, item: &Item) -> Vec<String> {
    fixture.restrict(&Subscriptions, item);
    let problems = fixture.put(&Subscriptions, item).problems;
    problems.into_iter().map(|problem| problem.code).collect()
}

#[test]
fn keys_keep_their_ids_and_follow_their_expiries() {
    let mut fixture = fixture();
    for expires_ms in [Some(5), Some(9), None] {
        let item = subscription("s", |subscription| {
            subscription.keys[0].expires_ms = expires_ms
        });
        assert!(migrate(&mut fixture, &item).is_empty());
        let record = stored(&fixture, "s");
        assert_eq!(record.status(), Status::Accepted);
        assert_eq!(
            (record.keys[0].expires_ms, &*record.keys[0].hint),
            (expires_ms, "")
        );
        assert_eq!(
            fixture.put(&Subscriptions, &item).outcome(),
            Outcome::Unchanged
        );
    }
    assert_eq!(
        lookup::find_key(&fixture.cluster.state, ENV, "key-a")
            .unwrap()
            .1,
        "a"
    );
}

#[test]
fn withdrawals_reach_an_edited_subscription_and_spare_its_own_keys() {
    let mut fixture = fixture();
    migrate(&mut fixture, &subscription("s", |_| ()));
    edit_here(&mut fixture, |record| {
        let mut own = record.keys[0].clone();
        (own.id, own.hash) = ("own".into(), "0".repeat(64));
        record.keys.push(own);
    });
    let narrower = subscription("s", |subscription| {
        subscription.keys.pop();
        subscription.keys[0].revoked_ms = Some(7);
        (subscription.state, subscription.ending_ms) = (State::Paused, Some(9));
    });
    migrate(&mut fixture, &narrower);
    let record = stored(&fixture, "s");
    assert_eq!(
        (record.status(), record.ending_ms),
        (Status::Paused, Some(9))
    );
    let keys = record.keys.iter().map(|key| (&*key.id, key.revoked_ms));
    assert_eq!(keys.collect::<Vec<_>>(), [("a", Some(7)), ("own", None)]);
}

#[test]
fn revoking_and_closing_are_final() {
    let (mut fixture, valid) = (fixture(), subscription("s", |_| ()));
    migrate(
        &mut fixture,
        &subscription("s", |subscription| {
            subscription.keys[0].revoked_ms = Some(7)
        }),
    );
    assert_eq!(migrate(&mut fixture, &valid), ["key-stays-revoked"]);
    let shared = subscription("t", |subscription| {
        (subscription.api_id, subscription.plan_id) = ("other".into(), "other-keys".into())
    });
    assert_eq!(migrate(&mut fixture, &shared), ["key-stays-revoked"]);
    assert_eq!(stored(&fixture, "t").keys[0].revoked_ms, Some(7));

    migrate(
        &mut fixture,
        &subscription("s", |subscription| subscription.state = State::Closed),
    );
    assert_eq!(migrate(&mut fixture, &valid), ["subscription-stays-closed"]);
    assert_eq!(stored(&fixture, "s").status(), Status::Closed);
}

#[test]
fn a_missing_plan_pauses_a_subscription_until_a_later_run() {
    let mut fixture = fixture();
    for (plan, status) in [
        ("shop-keys", Status::Accepted),
        ("new", Status::Paused),
        ("shop-keys", Status::Accepted),
    ] {
        migrate(
            &mut fixture,
            &subscription("s", |subscription| subscription.plan_id = plan.into()),
        );
        assert_eq!(stored(&fixture, "s").status(), status);
    }
}

#[test]
fn a_webhook_arrives_stopped_and_stays_as_it_is_set_here() {
    let hook = |url: &str| {
        subscription("s", |subscription| {
            (subscription.plan_id, subscription.keys) = ("shop-push".into(), Vec::new());
            subscription.webhook = Some(Secret(
                json!({"entrypointConfiguration": {"callbackUrl": url}}),
            ));
        })
    };
    let mut fixture = fixture();
    migrate(&mut fixture, &hook("https://old.example"));
    let first = stored(&fixture, "s").webhook.unwrap();
    assert!(first.is_stopped);
    edit_here(&mut fixture, |subscription| {
        subscription.webhook.as_mut().unwrap().is_stopped = false
    });
    assert!(migrate(&mut fixture, &hook("https://new.example")).is_empty());
    let second = stored(&fixture, "s").webhook.unwrap();
    assert!(!second.is_stopped && second.secrets == first.secrets);
    assert!(second.masked_configuration.contains("new.example"));
}

#[test]
fn credentials_of_another_application_are_left_out() {
    let mut fixture = fixture();
    migrate(&mut fixture, &subscription("s", |_| ()));
    let response = fixture.put(&Applications, &application("second", "client"));
    assert_eq!(response.problems[0].code, "client-id-taken");
    let foreign = subscription("t", |subscription| {
        subscription.application_id = "second".into()
    });
    assert_eq!(migrate(&mut fixture, &foreign), ["key-taken"; 2]);
    assert!(stored(&fixture, "t").keys.is_empty());
}

#[test]
fn only_a_migrated_client_id_is_withdrawn() {
    for (here, expected) in [("client", ""), ("local", "local")] {
        let mut fixture = fixture();
        let read = |fixture: &Fixture| {
            lookup::application(&fixture.cluster.state, ENV, "app")
                .unwrap()
                .value
        };
        let mut record = read(&fixture);
        record.client_id = here.into();
        fixture.cluster.write(PutApplication {
            environment: ENV.clone(),
            record,
        });
        fixture.restrict(&Applications, &application("app", "changed"));
        assert_eq!(read(&fixture).client_id, expected);
    }
}

#[test]
fn creation_times_and_the_archived_status_move() {
    let mut fixture = fixture();
    let body = ApplicationBody {
        created_ms: Some(5),
        is_archived: true,
        ..ApplicationBody::default()
    };
    fixture.put(
        &Applications,
        &item(ItemKind::Application, "old", Body::Application(body)),
    );
    let shown = render(&lookup::application(&fixture.cluster.state, ENV, "old").unwrap());
    assert_eq!((shown.created_ms, shown.is_archived), (5, true));
    migrate(
        &mut fixture,
        &subscription("s", |subscription| subscription.created_ms = Some(7)),
    );
    assert_eq!(stored(&fixture, "s").original_created_ms, Some(7));
}

#[test]
fn an_edited_subscription_follows_pauses_and_revocations_without_a_conflict() {
    let mut fixture = fixture();
    migrate(&mut fixture, &subscription("s", |_| ()));
    edit_here(&mut fixture, |record| record.keys[1].expires_ms = Some(9));
    for (state, status) in [
        (State::Paused, Status::Paused),
        (State::Accepted, Status::Accepted),
    ] {
        assert!(
            migrate(
                &mut fixture,
                &subscription("s", |subscription| subscription.state = state)
            )
            .is_empty()
        );
        assert_eq!(stored(&fixture, "s").status(), status);
    }
    edit_here(&mut fixture, |record| record.set_status(Status::Paused));
    let revoked = subscription("s", |subscription| {
        subscription.keys[0].revoked_ms = Some(7)
    });
    assert_eq!(
        fixture.restrict(&Subscriptions, &revoked).notices[0].code,
        "subscription-state"
    );
    assert!(migrate(&mut fixture, &revoked).is_empty());
    assert_eq!(stored(&fixture, "s").status(), Status::Paused);
}

#[test]
fn a_subscription_with_unread_keys_is_paused_and_keeps_them() {
    let (mut fixture, whole) = (fixture(), subscription("s", |_| ()));
    migrate(&mut fixture, &whole);
    let paused = Withdrawal::Subscription {
        state: State::Paused,
        ending_ms: None,
    };
    fixture.restrict(&Subscriptions, &Item::withdrawal(whole.key.clone(), paused));
    let record = stored(&fixture, "s");
    assert_eq!((record.status(), record.keys.len()), (Status::Paused, 2));
    migrate(&mut fixture, &whole);
    assert_eq!(stored(&fixture, "s").status(), Status::Accepted);
}

#[test]
fn a_missing_plan_is_blamed_on_its_api() {
    let response = fixture().put(
        &Subscriptions,
        &subscription("s", |subscription| subscription.plan_id = "new".into()),
    );
    assert!(response.problems[0].message.contains("its API"));
}

#[test]
fn every_run_reports_an_archived_application_that_has_subscribed_here() {
    let (mut fixture, own) = (fixture(), subscription("own", |_| {}));
    fixture
        .with(&own.key, |cx| Subscriptions.put(cx, &own, 0))
        .unwrap();
    let body = ApplicationBody {
        is_archived: true,
        ..ApplicationBody::default()
    };
    let archived = item(ItemKind::Application, "app", Body::Application(body));
    for _ in 0..2 {
        fixture.restrict(&Applications, &archived);
        let response = fixture.put(&Applications, &archived);
        assert_eq!(response.problems[0].code, "archived-in-use");
    }
}
