//! Effects and rejections of transactions, and the replicated format.

use std::cell::Cell;

use bytes::Bytes;

use crate::{
    ApiId, ApiRecord, ApplicationId, ApplicationRecord, Applied, ApplyError, DecodeError,
    EnvironmentId, Event, KeyRecord, MemoryState, Op, PlanId, Precondition, ReadError, Reply,
    ResourceKind, Role, StateReader, SubscriptionId, SubscriptionRecord, SubscriptionStatus, Table,
    TagSet, TokenRecord, Txn, apply::apply_within, bounds::Bounds, code, invariants, level, op,
    query,
};

const ENV: &EnvironmentId = &EnvironmentId::from_static("DEFAULT");

/// A state, and the log index of its last transaction.
struct Node {
    state: MemoryState,
    index: u64,
    bounds: Bounds,
}

impl Node {
    /// Starts with the environment in place.
    fn new() -> Node {
        let bounds = Bounds {
            idempotency_records: 4,
            events: 6,
            deployments_per_api: 3,
            quota_marks_per_tenant: 3,
            quota_mark_retention_ms: 1,
        };
        let mut node = Node {
            state: MemoryState::new(),
            index: 0,
            bounds,
        };
        let pepper = Bytes::from_static(&[7; 32]);
        node.done([op::PutEnvironment {
            id: ENV.clone(),
            api_key_pepper: pepper,
        }
        .into()]);
        node
    }

    fn propose(&mut self, txn: &Txn) -> Applied {
        self.index += 1;
        let applied = apply_within(&self.state, self.index, txn, &self.bounds).unwrap();
        self.state.commit(applied.writes.clone());
        invariants::check(&self.state, &[ENV]);
        applied
    }

    fn run(&mut self, ops: impl IntoIterator<Item = Op>) -> Applied {
        self.propose(&txn(ops))
    }

    #[track_caller]
    fn done(&mut self, ops: impl IntoIterator<Item = Op>) -> Vec<Event> {
        let applied = self.run(ops);
        assert!(
            matches!(applied.reply, Reply::Done { .. }),
            "{:?}",
            applied.reply
        );
        applied.events
    }

    #[track_caller]
    fn rejected(&mut self, ops: impl IntoIterator<Item = Op>, expected: &str) -> String {
        let applied = self.run(ops);
        assert_eq!(
            (applied.writes.len(), applied.events.len()),
            (0, 0),
            "nothing happened"
        );
        match applied.reply {
            Reply::Rejected { code, path, .. } => {
                assert_eq!(code, expected);
                path
            }
            other => panic!("expected {expected}: {other:?}"),
        }
    }
}

fn txn(ops: impl IntoIterator<Item = Op>) -> Txn {
    let ops = ops.into_iter().collect();
    Txn {
        actor: "ann".into(),
        time_ms: 1_000,
        ops,
        ..Txn::default()
    }
}

fn api(id: &str, plan_ids: &[&str]) -> Op {
    let record = ApiRecord {
        id: ApiId::unchecked(id),
        name: format!("name of {id}"),
        document: format!("{{\"id\":\"{id}\"}}").into(),
        started: true,
        claims: vec![format!("/{id}/")],
        plan_ids: plan_ids.iter().map(PlanId::unchecked).collect(),
        ..ApiRecord::default()
    };
    op::PutApi {
        environment: ENV.clone(),
        record,
    }
    .into()
}

fn deploy(id: &str, number: u64, tags: &[&str]) -> Op {
    op::Deploy {
        environment: ENV.clone(),
        api_id: ApiId::unchecked(id),
        number,
        object: format!("{id} {number}").into(),
        tags: tags.iter().copied().map(String::from).collect(),
        plan_tags: vec![TagSet::default()],
        ..op::Deploy::default()
    }
    .into()
}

fn application(id: &str) -> Op {
    let record = ApplicationRecord {
        id: ApplicationId::unchecked(id),
        name: id.into(),
        ..ApplicationRecord::default()
    };
    op::PutApplication {
        environment: ENV.clone(),
        record,
    }
    .into()
}

fn subscription(id: &str, plan: &str, status: SubscriptionStatus, key: char) -> Op {
    let keys = vec![KeyRecord {
        id: format!("key-{key}"),
        hash: key.to_string().repeat(64),
        ..KeyRecord::default()
    }];
    let record = SubscriptionRecord {
        id: SubscriptionId::unchecked(id),
        api_id: "echo".into(),
        plan_id: PlanId::unchecked(plan),
        application_id: "app".into(),
        status: status.into(),
        keys,
        ..SubscriptionRecord::default()
    };
    let accepted = status == SubscriptionStatus::Accepted;
    let object = accepted.then(|| Bytes::from(format!("{id} {plan} {key}")));
    op::PutSubscription {
        environment: ENV.clone(),
        record,
        object,
    }
    .into()
}

fn live(events: &[Event]) -> Vec<(String, bool, Vec<String>)> {
    let changes = events.iter().filter_map(|event| event.live.as_ref());
    changes
        .map(|live| {
            (
                live.id.clone(),
                live.object_hash.is_some(),
                live.tags.clone(),
            )
        })
        .collect()
}

#[test]
fn a_conflict_names_both_sides_and_writes_nothing() {
    let mut node = Node::new();
    node.done([api("echo", &["p"])]);
    let precondition = Precondition {
        kind: ResourceKind::Api,
        environment: ENV.clone(),
        id: "echo".into(),
        revision: 1,
    };
    let applied = node.propose(&Txn {
        preconditions: vec![precondition],
        ..txn([deploy("echo", 1, &[])])
    });
    let expected = Reply::Conflict {
        kind: ResourceKind::Api,
        environment: ENV.clone(),
        id: "echo".into(),
        expected: 1,
        actual: 2,
    };
    assert_eq!(
        applied,
        Applied {
            writes: vec![],
            reply: expected,
            events: vec![]
        }
    );
}

#[test]
fn revision_zero_requires_absence() {
    let mut node = Node::new();
    let absent = |kind, id: &str| Txn {
        preconditions: vec![Precondition {
            kind,
            environment: ENV.clone(),
            id: id.into(),
            revision: 0,
        }],
        ..txn([api("echo", &["p"]), deploy("echo", 1, &[])])
    };
    assert!(matches!(
        node.propose(&absent(ResourceKind::Api, "echo")).reply,
        Reply::Done { revision: 2, .. }
    ));
    let kinds = [
        (ResourceKind::Api, "echo"),
        (ResourceKind::Claims, ""),
        (ResourceKind::Deployment, "echo/1"),
        (ResourceKind::Live, "api/echo"),
    ];
    for (kind, id) in kinds {
        let reply = node.propose(&absent(kind, id)).reply;
        assert!(
            matches!(reply, Reply::Conflict { actual: 2, .. }),
            "{kind:?}: {reply:?}"
        );
    }
}

#[test]
fn duplicate_gets_original_reply() {
    let mut node = Node::new();
    node.done([api("echo", &["p"])]);
    let first = Txn {
        idempotency_key: "k".into(),
        ..txn([deploy("echo", 1, &[])])
    };
    node.propose(&first);
    let again = node.propose(&Txn {
        time_ms: 9_999,
        ..first.clone()
    });
    let reply = Reply::Done {
        revision: 3,
        numbers: vec![1],
        duplicate: true,
        response: Bytes::new(),
    };
    assert_eq!(
        again,
        Applied {
            writes: vec![],
            reply,
            events: vec![]
        }
    );
}

#[test]
fn request_digest_overrides_operations() {
    let mut node = Node::new();
    node.done([api("echo", &["p"])]);
    let request = |number, digest: &'static [u8]| Txn {
        idempotency_key: "k".into(),
        request_digest: Bytes::from_static(digest),
        ..txn([deploy("echo", number, &[])])
    };
    node.propose(&request(1, b"deploy echo"));
    let again = node.propose(&request(2, b"deploy echo")).reply;
    assert_eq!(
        again,
        Reply::Done {
            revision: 3,
            numbers: vec![1],
            duplicate: true,
            response: Bytes::new(),
        }
    );
    let other = node.propose(&request(2, b"deploy other")).reply;
    assert!(matches!(other, Reply::Rejected { code, .. } if code == code::IDEMPOTENCY_KEY_REUSED));
}

#[test]
fn rejection_is_replayed() {
    let mut node = Node::new();
    let wrong = Txn {
        idempotency_key: "k".into(),
        ..txn([deploy("echo", 1, &[])])
    };
    let first = node.propose(&wrong).reply;
    node.done([api("echo", &["p"])]);
    assert_eq!(node.propose(&wrong).reply, first);
}

#[test]
fn prunes_oldest_idempotency_records_and_events() {
    let mut node = Node::new();
    for n in 0..10 {
        let key = format!("k{n}");
        node.propose(&Txn {
            idempotency_key: key,
            ..txn([application(&format!("a{n}"))])
        });
    }
    let repeat = |node: &mut Node, n: u64| {
        let key = format!("k{n}");
        node.propose(&Txn {
            idempotency_key: key,
            ..txn([application(&format!("a{n}"))])
        })
        .reply
    };
    assert!(matches!(
        repeat(&mut node, 9),
        Reply::Done {
            duplicate: true,
            ..
        }
    ));
    assert!(matches!(
        repeat(&mut node, 6),
        Reply::Done {
            duplicate: true,
            ..
        }
    ));
    let cursor = query::EventCursor::after_revision(0);
    let kept = query::events(&node.state, cursor, 100).unwrap();
    let revisions: Vec<_> = kept.iter().map(|(cursor, _)| cursor.revision).collect();
    assert_eq!(revisions, [6, 7, 8, 9, 10, 11]);
    assert_eq!(query::events_pruned_to(&node.state).unwrap(), 5);
    assert!(matches!(
        repeat(&mut node, 5),
        Reply::Done {
            duplicate: false,
            ..
        }
    ));
}

#[test]
fn names_plans_and_claims_are_unique_in_an_environment() {
    let mut node = Node::new();
    node.done([api("echo", &["p"])]);
    let variant = |change: fn(&mut ApiRecord)| {
        let Op::PutApi(mut put) = api("other", &["q"]) else {
            unreachable!()
        };
        change(&mut put.record);
        Op::from(put)
    };
    let name = variant(|record| record.name = "name of echo".into());
    assert_eq!(
        node.rejected([name], code::NAME_TAKEN),
        "ops[0].record.name"
    );
    let plan = variant(|record| record.plan_ids = vec!["q".into(), "p".into()]);
    assert_eq!(
        node.rejected([plan], code::PLAN_ID_TAKEN),
        "ops[0].record.plan_ids[1]"
    );
    let claim = variant(|record| record.claims = vec!["/echo/".into()]);
    assert_eq!(
        node.rejected([claim], code::CLAIM_TAKEN),
        "ops[0].record.claims[0]"
    );
    let elsewhere = op::PutApi {
        environment: "nowhere".into(),
        record: ApiRecord::default(),
    };
    assert_eq!(
        node.rejected([elsewhere.into()], code::NOT_FOUND),
        "ops[0].environment"
    );
}

fn listening<S: AsRef<str>>(id: &str, claims: &[S]) -> Op {
    let Op::PutApi(mut put) = api(id, &[]) else {
        unreachable!()
    };
    put.record.claims = claims.iter().map(|claim| claim.as_ref().into()).collect();
    put.into()
}

#[test]
fn claim_covers_paths_below_it() {
    let mut node = Node::new();
    node.done([listening("a", &["/a/b/", "h/a/", "tls://h/"])]);
    for taken in [
        "/",
        "/a/",
        "/a/b/",
        "/a/b/c/d/",
        "h/",
        "h/a/b/",
        "tls://h/tcp/",
    ] {
        let path = node.rejected([listening("b", &["/free/", taken])], code::CLAIM_TAKEN);
        assert_eq!(path, "ops[0].record.claims[1]", "{taken}");
    }
    let beside = [
        "/a/bc/",
        "/a/c/",
        "/b/",
        "other/a/",
        "h/ab/",
        "tls://other/",
    ];
    node.done([listening("b", &beside)]);
    // An API may claim paths below its own, which become free when it is removed.
    node.done([listening("a", &["/a/b/", "/a/b/c/"])]);
    node.done([listening("a", &["/a/b/c/"]), listening("c", &["/a/b/d/"])]);
    node.rejected([listening("a", &["/a/b/"])], code::CLAIM_TAKEN);
    node.rejected([listening("a", &["/a"])], code::INVALID);
    node.rejected([listening("a", &["/a".repeat(200) + "/"])], code::LIMIT);
}

#[test]
fn finds_conflict_past_many_own_claims() {
    let mut own: Vec<_> = (0..1_500).map(|n| format!("/a/{n:04}/")).collect();
    let mut node = Node::new();
    node.done([listening("a", &own)]);
    node.done([listening("b", &["/a/z/"])]);
    own.push("/a/".to_owned());
    node.rejected([listening("a", &own)], code::CLAIM_TAKEN);
    node.done([listening("b", &["/b/"])]);
    node.done([listening("a", &own)]);
}

#[test]
fn limits_claim_slashes_per_transaction() {
    let mut node = Node::new();
    // A hundred slashes each.
    let claim = |id: &str, number: u32| format!("/{id}/{number}{}/", "/x".repeat(97));
    let [a, b] = ["a", "b"].map(|id| {
        let claims: Vec<_> = (0..300).map(|number| claim(id, number)).collect();
        listening(id, &claims)
    });
    let path = node.rejected([a.clone(), b.clone()], code::LIMIT);
    assert_eq!(path, "ops[1].record.claims[200]");
    node.done([a.clone()]);
    node.done([b.clone()]);
    // Existing claims are not looked up again.
    node.done([a, b]);
}

#[test]
fn the_claims_revision_moves_only_with_claims() {
    let mut node = Node::new();
    node.done([api("echo", &["p"])]);
    let moved = query::claims_revision(&node.state, ENV).unwrap();
    node.done([api("echo", &["p", "q"])]);
    assert_eq!(query::claims_revision(&node.state, ENV).unwrap(), moved);
    node.done([op::DeleteApi {
        environment: ENV.clone(),
        id: "echo".into(),
    }
    .into()]);
    assert_eq!(
        query::claims_revision(&node.state, ENV).unwrap(),
        node.index
    );
}

#[test]
fn a_plan_with_an_open_subscription_stays() {
    let mut node = Node::new();
    node.done([api("echo", &["p", "q"]), application("app")]);
    node.done([subscription("s", "p", SubscriptionStatus::Paused, 'a')]);
    node.rejected([api("echo", &["q"])], code::PLAN_IN_USE);
    node.done([subscription("s", "p", SubscriptionStatus::Closed, 'a')]);
    node.done([api("echo", &["q"])]);
}

#[test]
fn deployment_numbers_grow_by_one_and_old_ones_are_forgotten() {
    let mut node = Node::new();
    node.done([api("echo", &["p"])]);
    node.rejected([deploy("echo", 2, &[])], code::OUT_OF_SEQUENCE);
    for number in 1..=5 {
        node.done([deploy("echo", number, &[])]);
    }
    let page = query::deployments(&node.state, ENV, "echo", None, 2).unwrap();
    let numbers: Vec<_> = page.items.iter().map(|found| found.number).collect();
    assert_eq!((numbers, page.next.as_deref()), (vec![5, 4], Some("4")));
    let rest = query::deployments(&node.state, ENV, "echo", Some(4), 2).unwrap();
    assert_eq!((rest.items.len(), rest.next), (1, None));
    let Op::Deploy(rollback) = deploy("echo", 6, &[]) else {
        unreachable!()
    };
    let rollback = |number| {
        op::Deploy {
            rollback_of: number,
            ..rollback.clone()
        }
        .into()
    };
    node.rejected([rollback(2)], code::NOT_FOUND);
    node.done([rollback(3)]);
}

#[test]
fn subscriptions_are_live_with_their_api_and_follow_its_tags() {
    let mut node = Node::new();
    node.done([api("echo", &["p"]), application("app")]);
    let events = node.done([subscription("s", "p", SubscriptionStatus::Accepted, 'a')]);
    assert_eq!(live(&events), [], "the API is not live yet");
    let events = node.done([deploy("echo", 1, &["eu"])]);
    let tags = |tag: &str| vec![tag.to_owned()];
    assert_eq!(
        live(&events),
        [
            ("echo".into(), true, tags("eu")),
            ("s".into(), true, tags("eu"))
        ]
    );
    let events = node.done([deploy("echo", 2, &["eu"])]);
    assert_eq!(
        live(&events),
        [("echo".into(), true, tags("eu"))],
        "the same metadata"
    );
    let events = node.done([deploy("echo", 3, &["us"])]);
    assert_eq!(
        live(&events),
        [
            ("echo".into(), true, tags("us")),
            ("s".into(), true, tags("us"))
        ]
    );
    let events = node.done([subscription("s", "p", SubscriptionStatus::Paused, 'a')]);
    assert_eq!(live(&events), [("s".into(), false, tags("us"))]);
}

#[test]
fn stopping_emits_the_object_again() {
    let mut node = Node::new();
    node.done([api("echo", &["p"])]);
    let stop = |object: &'static str| {
        let (environment, api_id) = (ENV.clone(), "echo".into());
        op::SetApiState {
            environment,
            api_id,
            started: false,
            object: object.into(),
        }
        .into()
    };
    node.rejected([stop("stopped")], code::INVALID);
    node.done([stop("")]);
    node.done([deploy("echo", 1, &[])]);
    node.rejected([stop("")], code::INVALID);
    let events = node.done([stop("stopped")]);
    assert_eq!(live(&events), [("echo".into(), true, vec![])]);
    assert!(
        !query::api(&node.state, ENV, &"echo".into())
            .unwrap()
            .unwrap()
            .value
            .started
    );
}

#[test]
fn deleting_api_cascades() {
    let mut node = Node::new();
    node.done([
        api("echo", &["p"]),
        application("app"),
        deploy("echo", 1, &[]),
    ]);
    node.done([subscription("s", "p", SubscriptionStatus::Accepted, 'a')]);
    let events = node.done([op::DeleteApi {
        environment: ENV.clone(),
        id: "echo".into(),
    }
    .into()]);
    assert_eq!(
        live(&events),
        [("s".into(), false, vec![]), ("echo".into(), false, vec![])]
    );
    assert!(
        query::subscription(&node.state, ENV, &"s".into())
            .unwrap()
            .is_none()
    );
    assert!(
        query::live_objects(&node.state, ENV, None, 10)
            .unwrap()
            .items
            .is_empty()
    );
    node.done([api("echo", &["p"]), deploy("echo", 1, &[])]);
}

#[test]
fn keys_are_unique_and_found_by_hash_and_id() {
    let mut node = Node::new();
    node.done([api("echo", &["p"]), application("app")]);
    node.done([subscription("s", "p", SubscriptionStatus::Accepted, 'a')]);
    node.rejected(
        [subscription("t", "p", SubscriptionStatus::Pending, 'a')],
        code::KEY_TAKEN,
    );
    let found = query::subscription_by_key_hash(&node.state, ENV, &"a".repeat(64)).unwrap();
    assert_eq!(found.unwrap().value.id, "s");
    node.done([op::DeleteApplication {
        environment: ENV.clone(),
        id: "app".into(),
    }
    .into()]);
    assert!(
        query::subscription_by_key_id(&node.state, ENV, "key-a")
            .unwrap()
            .is_none()
    );
}

#[test]
fn key_is_shared_only_within_application() {
    let mut node = Node::new();
    node.done([api("echo", &["p", "q"]), api("other", &["r"])]);
    node.done([application("app"), application("stranger")]);
    let with_key = |id: &str, api: &str, plan: &str, application: &str| -> Op {
        let record = SubscriptionRecord {
            id: SubscriptionId::unchecked(id),
            api_id: ApiId::unchecked(api),
            plan_id: PlanId::unchecked(plan),
            application_id: ApplicationId::unchecked(application),
            status: SubscriptionStatus::Accepted.into(),
            keys: vec![KeyRecord {
                id: format!("key-of-{id}"),
                hash: "a".repeat(64),
                ..KeyRecord::default()
            }],
            ..SubscriptionRecord::default()
        };
        op::PutSubscription {
            environment: ENV.clone(),
            record,
            object: None,
        }
        .into()
    };
    node.done([with_key("s1", "echo", "p", "app")]);
    node.done([with_key("s2", "other", "r", "app")]);
    node.rejected([with_key("s3", "other", "r", "stranger")], code::KEY_TAKEN);
    node.rejected([with_key("s3", "echo", "q", "app")], code::KEY_TAKEN);
    let holders = || {
        let page = query::subscriptions_of_key(&node.state, ENV, &"a".repeat(64), None, 10);
        let found = page.unwrap().items.into_iter();
        found.map(|found| found.value.id).collect::<Vec<_>>()
    };
    assert_eq!(holders(), ["s1", "s2"]);
}

/// Counts reads.
pub(crate) struct CompiledLimit<R> {
    base: R,
    pub(crate) entries: Cell<usize>,
    pub(crate) scans: Cell<usize>,
}

impl<R> CompiledLimit<R> {
    pub(crate) fn new(base: R) -> Self {
        Self {
            base,
            entries: Cell::new(0),
            scans: Cell::new(0),
        }
    }
}

impl<R: StateReader> StateReader for CompiledLimit<R> {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Bytes>, ReadError> {
        self.entries.set(self.entries.get() + 1);
        self.base.get(table, key)
    }

    fn scan(
        &self,
        table: Table,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, ReadError> {
        let found = self.base.scan(table, prefix, after, limit)?;
        self.entries.set(self.entries.get() + found.len());
        self.scans.set(self.scans.get() + 1);
        Ok(found)
    }
}

#[test]
fn subscriptions_between_scans_shorter_list() {
    let mut node = Node::new();
    node.done([api("popular", &["p"]), api("rare", &["r"])]);
    node.done([application("busy"), application("idle")]);
    let held = |id: String, api: &str, application: &str| -> Op {
        let record = SubscriptionRecord {
            id: SubscriptionId::unchecked(id),
            api_id: ApiId::unchecked(api),
            plan_id: PlanId::unchecked(&api[..1]),
            application_id: ApplicationId::unchecked(application),
            status: SubscriptionStatus::Accepted.into(),
            ..SubscriptionRecord::default()
        };
        op::PutSubscription {
            environment: ENV.clone(),
            record,
            object: None,
        }
        .into()
    };
    node.done((0..500).map(|number| held(format!("s{number:03}"), "popular", "busy")));
    node.done([
        held("s250-rare".into(), "rare", "busy"),
        held("s250-idle".into(), "popular", "idle"),
    ]);
    let check = |api: &str, application: &str, expected: &[&str]| {
        let reader = CompiledLimit::new(&node.state);
        let found = query::subscriptions_between(
            &reader,
            ENV,
            &ApiId::unchecked(api),
            &ApplicationId::unchecked(application),
        )
        .unwrap();
        let ids: Vec<_> = found.iter().map(|held| held.value.id.as_str()).collect();
        assert_eq!(ids, expected, "{application} of {api}");
        let read = reader.entries.get();
        assert!(read < 100, "{read} entries read");
    };
    check("rare", "busy", &["s250-rare"]);
    check("popular", "idle", &["s250-idle"]);
    check("rare", "idle", &[]);
    let all =
        query::subscriptions_between(&node.state, ENV, &"popular".into(), &"busy".into()).unwrap();
    assert!(all.len() == 500 && all.is_sorted_by_key(|held| held.value.id.clone()));
}

#[test]
fn tokens_are_found_by_secret_and_disappear() {
    let mut node = Node::new();
    let token = |id: &str, secret: u8| {
        let record = TokenRecord {
            id: id.into(),
            name: id.into(),
            role: Role::Admin.into(),
            secret_hash: Bytes::copy_from_slice(&[secret; 32]),
            ..TokenRecord::default()
        };
        op::PutToken { record }.into()
    };
    node.done([token("t", 1)]);
    node.rejected([token("u", 1)], code::TOKEN_TAKEN);
    let found = query::token_by_secret_hash(&node.state, &[1; 32]).unwrap();
    assert_eq!(found.unwrap().value.role(), Role::Admin);
    node.done([op::DeleteToken { id: "t".into() }.into()]);
    assert!(
        query::token_by_secret_hash(&node.state, &[1; 32])
            .unwrap()
            .is_none()
    );
}

#[test]
fn a_manifest_only_moves_forward_unless_the_epoch_does() {
    let mut node = Node::new();
    let cluster = |epoch| {
        let (cluster_id, trust_domain) = ("c".into(), "t".into());
        op::PutCluster {
            cluster_id,
            trust_domain,
            epoch,
        }
        .into()
    };
    let publish = |revision| {
        let (view_id, root) = ("DEFAULT/".into(), Bytes::from_static(&[1; 32]));
        let manifest = Bytes::from_static(b"m");
        let op = op::PublishView {
            view_id,
            revision,
            root,
            manifest,
            ..Default::default()
        };
        op.into()
    };
    node.done([cluster(1)]);
    node.rejected([publish(1)], code::NOT_FOUND);
    let (environment, view_id) = (ENV.clone(), "DEFAULT/".into());
    node.done([op::RegisterView {
        environment,
        view_id,
        ..Default::default()
    }
    .into()]);
    let events = node.done([publish(2)]);
    assert_eq!(events[0].published.as_ref().unwrap().revision, 2);
    node.rejected([publish(2)], code::OUT_OF_SEQUENCE);
    node.rejected([publish(1_000)], code::INVALID);
    node.done([cluster(2), publish(1)]);
    node.rejected([cluster(1)], code::OUT_OF_SEQUENCE);
}

#[test]
fn keyset_versions_are_dense() {
    let mut node = Node::new();
    let put = |version| {
        op::PutKeyset {
            version,
            bytes: Bytes::from_static(b"k"),
        }
        .into()
    };
    node.rejected([put(0)], code::OUT_OF_SEQUENCE);
    node.rejected([put(2)], code::OUT_OF_SEQUENCE);
    node.done([put(1), put(2)]);
    node.rejected([put(2)], code::OUT_OF_SEQUENCE);
    assert_eq!(query::keysets(&node.state, 1, 10).unwrap().len(), 1);
}

#[test]
fn keeps_newest_rejection_per_edge() {
    let mut node = Node::new();
    node.done([api("echo", &["p"]), deploy("echo", 1, &[])]);
    let reject = |edge: u32, message: &str| {
        op::RecordRejection {
            environment: ENV.clone(),
            api_id: "echo".into(),
            edge_id: format!("edge-{edge}"),
            object_hash: Bytes::from_static(&[1; 32]),
            message: message.into(),
            ..op::RecordRejection::default()
        }
        .into()
    };
    node.done((0..40).map(|edge| reject(edge, "first")));
    node.done([reject(20, &"é".repeat(2_000))]);
    let rejections = query::deployment(&node.state, ENV, "echo", 1)
        .unwrap()
        .unwrap()
        .rejections;
    assert_eq!(rejections.len(), 32);
    assert_eq!(rejections.last().unwrap().edge_id, "edge-20");
    assert_eq!(rejections.last().unwrap().message, "é".repeat(512));
}

#[test]
fn scram_keys_need_feature_level() {
    let mut node = Node::new();
    node.done([api("echo", &["p"]), application("app")]);
    let mut keyed = subscription("s", "p", SubscriptionStatus::Accepted, 'a');
    let Op::PutSubscription(put) = &mut keyed else {
        panic!("a subscription");
    };
    put.record.keys[0].scram = "sealed".to_owned();
    node.rejected([keyed.clone()], code::FEATURE_LEVEL);
    let cluster = op::PutCluster {
        cluster_id: "c".into(),
        trust_domain: "c".into(),
        epoch: 1,
    };
    let level = 4;
    node.done([cluster.into(), op::SetFeatureLevel { level }.into()]);
    node.done([keyed]);
}

#[test]
fn a_newer_level_stops_the_replica() {
    let node = Node::new();
    let newer = Txn {
        min_level: level::SUPPORTED + 1,
        ..txn([])
    };
    let result = apply_within(&node.state, 9, &newer, &node.bounds);
    assert!(matches!(
        result,
        Err(ApplyError::LevelTooNew {
            needed,
            supported: level::SUPPORTED
        }) if needed == newer.min_level
    ));
}

#[test]
fn unknown_fields_are_tolerated_and_unknown_operations_are_not() {
    let txn = txn([api("echo", &["p"]), deploy("echo", 1, &["eu"])]);
    let mut bytes = txn.encode();
    // Field 900, a varint.
    bytes.extend_from_slice(&[0xa0, 0x38, 0x01]);
    assert_eq!(Txn::decode(&bytes).unwrap(), txn);
    // Field 6 is an operation; inside it, field 900 is none that this release knows.
    bytes.extend_from_slice(&[0x32, 0x03, 0xa0, 0x38, 0x01]);
    assert!(matches!(
        Txn::decode(&bytes),
        Err(DecodeError::UnknownOp { position: 2 })
    ));
}

/// An API on deployment 1, with deployment 2 as its candidate.
fn rolling_out() -> Node {
    let mut node = Node::new();
    let cluster = op::PutCluster {
        cluster_id: "c".into(),
        trust_domain: "c".into(),
        epoch: 1,
    };
    node.done([cluster.into(), api("echo", &["p"])]);
    node.rejected([candidate(1)], code::FEATURE_LEVEL);
    let level = 5;
    node.done([op::SetFeatureLevel { level }.into()]);
    node.rejected([candidate(1)], code::INVALID);
    let waves = op::PutWaves {
        asset_kind: 0,
        environment: ENV.clone(),
        api_id: "echo".into(),
        number: 2,
        object: "waves".into(),
    };
    node.done([deploy("echo", 1, &["eu"]), candidate(2), waves.into()]);
    node
}

fn candidate(number: u64) -> Op {
    let Op::Deploy(deploy) = deploy("echo", number, &["us"]) else {
        unreachable!();
    };
    Op::Deploy(op::Deploy {
        is_candidate: true,
        ..deploy
    })
}

fn end_rollout(number: u64, withdrawn_reason: &str) -> Op {
    Op::EndRollout(op::EndRollout {
        asset_kind: 0,
        environment: ENV.clone(),
        api_id: "echo".into(),
        number,
        withdrawn_reason: withdrawn_reason.into(),
        groups: Vec::new(),
    })
}

/// Returns the live objects as kind and content.
fn live_contents(node: &Node) -> Vec<String> {
    let all = query::live_objects(&node.state, ENV, None, 10)
        .unwrap()
        .items;
    let content = |live: &query::LiveObject| {
        let hash = query::hash_of(&live.record.object_hash).unwrap();
        let object = query::object(&node.state, &hash).unwrap().unwrap();
        format!("{}: {}", live.kind, String::from_utf8_lossy(&object))
    };
    all.iter().map(content).collect()
}

#[test]
fn a_candidate_is_beside_the_live_version_until_its_rollout_completes() {
    let mut node = rolling_out();
    let both = ["api: echo 1", "api-candidate: echo 2", "api-waves: waves"];
    assert_eq!(live_contents(&node), both);
    let listed = query::candidates(&node.state, ENV).unwrap();
    assert_eq!(listed, [crate::RolloutSubject::api("echo")]);
    node.rejected([candidate(3)], code::INVALID);
    node.rejected([end_rollout(1, "")], code::NOT_FOUND);
    node.done([end_rollout(2, "")]);
    assert_eq!(live_contents(&node), ["api: echo 2"]);
    node.rejected([end_rollout(2, "too late")], code::NOT_FOUND);
}

#[test]
fn a_withdrawal_is_recorded_and_leaves_the_live_object_alone() {
    let mut node = rolling_out();
    let events = node.done([end_rollout(2, "errors")]);
    let mut changes = events.iter().filter_map(|event| event.live.as_ref());
    assert!(changes.all(|change| change.kind != "api"));
    assert_eq!(live_contents(&node), ["api: echo 1"]);
    let history = query::deployments(&node.state, ENV, "echo", None, 10).unwrap();
    let [rollback, withdrawn, first] = &history.items[..] else {
        panic!("{history:?}");
    };
    assert_eq!((rollback.number, rollback.rollback_of), (3, 1));
    assert_eq!(rollback.object_hash, first.object_hash);
    assert_eq!(
        [&rollback.message, &withdrawn.withdrawn_reason],
        ["errors"; 2]
    );
    // The first deployment is pruned, and the objects that it shares stay.
    node.done([candidate(4), end_rollout(4, "again")]);
    assert_eq!(live_contents(&node), ["api: echo 1"]);
}

#[test]
fn another_deployment_or_a_deletion_withdraws_the_candidate() {
    let mut node = rolling_out();
    node.done([deploy("echo", 3, &[])]);
    assert_eq!(live_contents(&node), ["api: echo 3"]);
    let replaced = query::deployment(&node.state, ENV, "echo", 2).unwrap();
    assert_eq!(
        replaced.unwrap().withdrawn_reason,
        "replaced by deployment 3"
    );

    let mut node = rolling_out();
    let (environment, id) = (ENV.clone(), "echo".into());
    node.done([op::DeleteApi { environment, id }.into()]);
    assert!(live_contents(&node).is_empty());
}
