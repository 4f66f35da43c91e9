//! Random logs: every replica reaches the same bytes, and the invariants hold after each entry.

use bytes::Bytes;
use proptest::{collection::vec, option, prelude::*};

use crate::{
    ApiId, ApiRecord, ApplicationId, ApplicationRecord, AssetRecord, AuthorityRecord,
    DynamicValuesRecord, EnvironmentId, KeyRecord, MemoryState, Op, Overlay, PlanId, Precondition,
    QuotaMark, QuotaOwner, ReadAhead, Reply, ResourceKind, StateReader as _, SubscriptionId,
    SubscriptionRecord, SubscriptionStatus, Table, TagSet, TokenRecord, Txn, Write,
    apply::apply_within, bounds::Bounds, digest, invariants, op,
};

const BOUNDS: Bounds = Bounds {
    idempotency_records: 5,
    events: 7,
    deployments_per_api: 2,
    quota_marks_per_tenant: 3,
    quota_mark_retention_ms: 1,
};
const ENVIRONMENTS: [&str; 2] = ["dev", "prod"];
/// Some cover others.
const CLAIMS: [&str; 5] = ["/a/", "/a/b/", "/a/b/c/", "/ab/", "tls://h/"];

fn environment() -> impl Strategy<Value = String> {
    prop::sample::select(&ENVIRONMENTS[..]).prop_map(String::from)
}

fn name(prefix: &'static str) -> impl Strategy<Value = String> {
    (0..3_u8).prop_map(move |n| format!("{prefix}{n}"))
}

fn claim() -> impl Strategy<Value = String> {
    prop::sample::select(&CLAIMS[..]).prop_map(String::from)
}

fn tags() -> impl Strategy<Value = Vec<String>> {
    vec(name("tag"), 0..2)
}

fn put_api() -> impl Strategy<Value = Op> {
    let lists = (
        vec(claim(), 0..3),
        vec(name("plan"), 0..3),
        vec(name("group"), 0..2),
    );
    (environment(), name("api"), name("name"), lists).prop_map(
        |(environment, id, name, (mut claims, mut plan_ids, mut groups))| {
            for list in [&mut claims, &mut plan_ids, &mut groups] {
                list.sort();
                list.dedup();
            }
            let document = Bytes::from(format!("{id} {name} {plan_ids:?}"));
            let record = ApiRecord {
                id: ApiId::unchecked(id),
                name,
                document,
                claims,
                plan_ids: plan_ids.iter().map(PlanId::unchecked).collect(),
                groups,
                ..Default::default()
            };
            op::PutApi {
                environment: EnvironmentId::unchecked(environment),
                record,
            }
            .into()
        },
    )
}

fn deploy() -> impl Strategy<Value = Op> {
    let shared = (option::weighted(0.3, name("group")), any::<[bool; 2]>());
    (environment(), name("api"), 1..4_u64, tags(), shared).prop_map(
        |(environment, api_id, number, tags, (group, [has_dynamic_values, is_candidate]))| {
            let object = Bytes::from(format!("{api_id} {number}"));
            let plan_tags = vec![TagSet::from(tags.clone())];
            op::Deploy {
                environment: EnvironmentId::unchecked(environment),
                api_id: ApiId::unchecked(api_id),
                number,
                object,
                tags,
                plan_tags,
                groups: group.into_iter().collect(),
                has_dynamic_values,
                is_candidate: is_candidate && number > 1,
                ..Default::default()
            }
            .into()
        },
    )
}

fn rollout_op() -> impl Strategy<Value = Op> {
    let subject = prop_oneof![(Just(0), name("api")), (1..4_i32, name("group"))];
    (environment(), subject, 2..4_u64, 0..3_u8).prop_map(
        |(environment, (asset_kind, api_id), number, step)| match step {
            0 => op::PutWaves {
                environment: EnvironmentId::unchecked(environment),
                api_id,
                number,
                object: Bytes::from_static(b"waves"),
                asset_kind,
            }
            .into(),
            _ => {
                let withdrawn_reason = if step == 1 { "failed" } else { "" }.to_owned();
                op::EndRollout {
                    environment: EnvironmentId::unchecked(environment),
                    api_id,
                    number,
                    withdrawn_reason,
                    groups: Vec::new(),
                    asset_kind,
                }
                .into()
            }
        },
    )
}

/// Groups and dictionaries; IDs of both kinds are alike, so that a mix-up shows.
fn asset_op() -> impl Strategy<Value = Op> {
    let kind = || (1..4_i32, name("group"));
    prop_oneof![
        3 => (environment(), kind(), name("name"), name("alias")).prop_map(
            |(environment, (kind, id), name, alias)| {
                let document = Bytes::from(format!("{kind} {name}"));
                let record = AssetRecord { kind, id, name, alias, document, ..Default::default() };
                op::PutAsset { environment: EnvironmentId::unchecked(environment), record }.into()
            }
        ),
        3 => (environment(), kind(), 1..4_u64, any::<(bool, bool)>()).prop_map(
            |(environment, (kind, id), number, (has_dynamic_values, is_candidate))| {
                let object = Bytes::from(format!("{kind} {number}"));
                let has_dynamic_values = has_dynamic_values && kind == 2;
                op::DeployAsset { environment: EnvironmentId::unchecked(environment), kind, id, number, object, has_dynamic_values, is_candidate, ..Default::default() }
                    .into()
            }
        ),
        1 => (environment(), kind()).prop_map(|(environment, (kind, id))| {
            op::WithdrawAsset { environment: EnvironmentId::unchecked(environment), kind, id }.into()
        }),
        1 => (environment(), kind()).prop_map(|(environment, (kind, id))| {
            op::DeleteAsset { environment: EnvironmentId::unchecked(environment), kind, id }.into()
        }),
        3 => (environment(), any::<bool>(), name("group"), name("api"), 0..3_u64).prop_map(
            |(environment, is_dictionary, dictionary, api, fetched_ms)| {
                let (kind, id) = if is_dictionary {
                    ("dictionary", dictionary)
                } else {
                    ("properties", api)
                };
                // Nothing new now and then.
                let object = match fetched_ms {
                    0 => Bytes::new(),
                    time => Bytes::from(format!("{kind} {time}")),
                };
                let record = DynamicValuesRecord { fetched_ms, ..Default::default() };
                op::PutDynamicValues { environment: EnvironmentId::unchecked(environment), kind: kind.to_owned(), id, record, object }.into()
            }
        ),
    ]
}

fn put_subscription() -> impl Strategy<Value = Op> {
    let ids = (name("sub"), name("api"), name("plan"), name("app"));
    let keys = vec(prop::sample::select(vec!['a', 'b', 'c']), 0..2);
    (environment(), ids, 1..6_i32, keys, any::<bool>()).prop_map(
        |(environment, (id, api_id, plan_id, application_id), status, keys, has_object)| {
            let keys: Vec<_> = keys
                .into_iter()
                .map(|key| KeyRecord {
                    id: format!("{id}-{key}"),
                    hash: key.to_string().repeat(64),
                    ..KeyRecord::default()
                })
                .collect();
            let record = SubscriptionRecord {
                id: SubscriptionId::unchecked(id),
                api_id: ApiId::unchecked(api_id),
                plan_id: PlanId::unchecked(plan_id),
                application_id: ApplicationId::unchecked(application_id),
                status,
                keys,
                ..SubscriptionRecord::default()
            };
            let accepted = record.status() == SubscriptionStatus::Accepted;
            // Few different objects, so that they are shared.
            let object = (accepted && has_object).then(|| Bytes::from(record.plan_id.to_string()));
            op::PutSubscription {
                environment: EnvironmentId::unchecked(environment),
                record,
                object,
            }
            .into()
        },
    )
}

fn other_op() -> impl Strategy<Value = Op> {
    let application = (
        environment(),
        name("app"),
        name("name"),
        option::of(name("client")),
    );
    prop_oneof![
        application.prop_map(|(environment, id, name, client_id)| {
            let client_id = client_id.unwrap_or_default();
            let record = ApplicationRecord {
                id: ApplicationId::unchecked(id),
                name,
                client_id,
                ..Default::default()
            };
            op::PutApplication {
                environment: EnvironmentId::unchecked(environment),
                record,
            }
            .into()
        }),
        (environment(), name("app")).prop_map(|(environment, id)| op::DeleteApplication {
            environment: EnvironmentId::unchecked(environment),
            id: ApplicationId::unchecked(id)
        }
        .into()),
        (environment(), name("api")).prop_map(|(environment, id)| op::DeleteApi {
            environment: EnvironmentId::unchecked(environment),
            id: ApiId::unchecked(id)
        }
        .into()),
        (environment(), name("api"), any::<bool>()).prop_map(|(environment, api_id, started)| {
            let object = Bytes::from(format!("{api_id} {started}"));
            op::SetApiState {
                environment: EnvironmentId::unchecked(environment),
                api_id: ApiId::unchecked(api_id),
                started,
                object,
            }
            .into()
        }),
        (environment(), name("api"), 1..3_u8).prop_map(|(environment, id, content)| {
            op::PutFallback {
                environment: EnvironmentId::unchecked(environment),
                kind: "api".to_owned(),
                id,
                object: vec![content].into(),
                ..Default::default()
            }
            .into()
        }),
        (environment(), name("api"), name("edge")).prop_map(|(environment, api_id, edge_id)| {
            let object_hash = Bytes::from_static(&[1; 32]);
            op::RecordRejection {
                environment: EnvironmentId::unchecked(environment),
                api_id,
                edge_id,
                object_hash,
                ..Default::default()
            }
            .into()
        }),
    ]
}

/// Tokens, joins and keys; few of each, so that they collide.
fn identity_op() -> impl Strategy<Value = Op> {
    let key_hash = |key: u8| Bytes::copy_from_slice(&[key; 32]);
    prop_oneof![
        (0..3_u8, 3..5_i32, option::of(0..3_u32)).prop_map(|(id, role, uses_left)| {
            let record = TokenRecord {
                id: format!("token{id}"),
                name: "t".to_owned(),
                role,
                secret_hash: Bytes::copy_from_slice(&[id; 32]),
                uses_left,
                ..Default::default()
            };
            op::PutToken { record }.into()
        }),
        (name("token"), option::of(name("edge")), 0..3_u8).prop_map(
            move |(token_id, name, key)| {
                let (name, key_hash) = (name.unwrap_or_default(), key_hash(key));
                op::Join {
                    token_id,
                    name,
                    key_hash,
                }
                .into()
            }
        ),
        name("edge/edge").prop_map(|id| op::RevokeIdentity { id }.into()),
        (1..5_u64).prop_map(|number| {
            let part = Bytes::from(number.to_string());
            let record = AuthorityRecord {
                number,
                certificate: part.clone(),
                cross_certificate: part.clone(),
                key: part,
                trusted_until_ms: None,
            };
            op::PutAuthority {
                record,
                predecessor_until_ms: number,
            }
            .into()
        }),
    ]
}

/// Owners and marks; few counters, epochs and times, so that they collide.
fn quota_op() -> impl Strategy<Value = Op> {
    let mark = (0..3_u8, 0..2_u64, 0..2_u64, 0..9_u64, 0..5_u64).prop_map(
        |(counter, window, tenant, up_to, ends_ms)| QuotaMark {
            counter: Bytes::from(vec![counter; 16]),
            window,
            tenant,
            up_to,
            opens_ms: 0,
            ends_ms,
            group: 0,
            handover: None,
            generation: 0,
            has_room: false,
        },
    );
    prop_oneof![
        1 => (1..4_u64).prop_map(|epoch| {
            let owner = QuotaOwner { node_id: epoch, instance_id: 1 };
            op::PutQuotaOwners { epoch, owners: vec![owner] }.into()
        }),
        1 => (1..4_u64, vec(1..4_u64, 0..2)).prop_map(|(edge, removed)| {
            op::ChangeQuotaHolders { added: vec![crate::QuotaHolder { tenant: 1, edge }], removed }.into()
        }),
        3 => (1..4_u64, vec(mark, 0..4))
            .prop_map(|(epoch, marks)| op::MarkQuotas { epoch, marks }.into()),
    ]
}

fn any_op() -> impl Strategy<Value = Op> {
    prop_oneof![
        2 => quota_op(),
        2 => identity_op(),
        3 => put_api(),
        3 => deploy(),
        2 => rollout_op(),
        3 => put_subscription(),
        4 => asset_op(),
        4 => other_op()
    ]
}

fn any_txn() -> impl Strategy<Value = Txn> {
    let precondition =
        (environment(), name("api"), 0..10_u64).prop_map(|(environment, id, revision)| {
            Precondition {
                kind: ResourceKind::Api,
                environment: EnvironmentId::unchecked(environment),
                id,
                revision,
            }
        });
    let key = option::of(0..12_u8);
    (key, vec(precondition, 0..2), vec(any_op(), 1..4), 0..5_u64).prop_map(
        |(key, preconditions, ops, time_ms)| Txn {
            idempotency_key: key.map(|key| key.to_string()).unwrap_or_default(),
            // Most transactions are unconditional, or nothing would ever get far.
            preconditions: if time_ms == 0 {
                preconditions
            } else {
                Vec::new()
            },
            time_ms,
            ops,
            ..Txn::default()
        },
    )
}

/// Two environments, and some APIs and applications, so that random operations find something.
fn seed_txn() -> Txn {
    let cluster = op::PutCluster {
        cluster_id: "c".to_owned(),
        trust_domain: "c".to_owned(),
        epoch: 1,
    };
    let mut ops: Vec<Op> = vec![cluster.into(), op::SetFeatureLevel::SUPPORTED.into()];
    for environment in ENVIRONMENTS.map(String::from) {
        let api_key_pepper = Bytes::from_static(&[7; 32]);
        ops.push(
            op::PutEnvironment {
                id: EnvironmentId::unchecked(&environment),
                api_key_pepper,
            }
            .into(),
        );
        for n in 0..2 {
            let (id, name) = (format!("app{n}"), format!("name{n}"));
            let record = ApplicationRecord {
                id: ApplicationId::unchecked(id),
                name,
                ..Default::default()
            };
            ops.push(
                op::PutApplication {
                    environment: EnvironmentId::unchecked(&environment),
                    record,
                }
                .into(),
            );
            let (id, name) = (format!("api{n}"), format!("name{n}"));
            let plan_ids = [format!("plan{n}")];
            let record = ApiRecord {
                id: ApiId::unchecked(id),
                name,
                plan_ids: plan_ids.iter().map(PlanId::unchecked).collect(),
                ..Default::default()
            };
            ops.push(
                op::PutApi {
                    environment: EnvironmentId::unchecked(&environment),
                    record,
                }
                .into(),
            );
        }
    }
    Txn {
        ops,
        ..Txn::default()
    }
}

fn numbered(log: &[Txn]) -> Vec<(u64, Txn)> {
    (1..)
        .zip(std::iter::once(seed_txn()).chain(log.iter().cloned()))
        .collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, ..ProptestConfig::default() })]

    #[test]
    fn batched_apply_equals_sequential(
        log in vec(any_txn(), 1..30),
        batch_size in 1..9_usize,
    ) {
        let log = numbered(&log);
        let mut single = MemoryState::new();
        let mut replies = Vec::new();
        for (index, txn) in &log {
            let applied = apply_within(&single, *index, txn, &BOUNDS).unwrap();
            single.commit(applied.writes);
            replies.push((applied.reply, applied.events));
        }
        let mut batched = MemoryState::new();
        let mut batched_replies = Vec::new();
        for batch in log.chunks(batch_size) {
            let ahead = ReadAhead::new(&batched);
            let mut overlay = Overlay::new(&ahead);
            for (index, txn) in batch {
                // A replica applies what it decoded from the log.
                let txn = Txn::decode(&txn.encode()).unwrap();
                let applied = apply_within(&overlay, *index, &txn, &BOUNDS).unwrap();
                overlay.absorb(applied.writes);
                batched_replies.push((applied.reply, applied.events));
            }
            let writes = overlay.into_writes();
            batched.commit(writes);
        }
        prop_assert_eq!(replies, batched_replies);
        prop_assert_eq!(digest(&single).unwrap(), digest(&batched).unwrap());
        prop_assert_eq!(single, batched);
    }

    #[test]
    fn invariants_hold_and_rejections_change_nothing(
        log in vec(any_txn(), 1..40),
    ) {
        let mut state = MemoryState::new();
        for (index, txn) in numbered(&log) {
            let applied = apply_within(&state, index, &txn, &BOUNDS).unwrap();
            if !matches!(applied.reply, Reply::Done { duplicate: false, .. }) {
                prop_assert!(applied.events.is_empty());
                let kept = [Table::Idempotency, Table::Meta];
                prop_assert!(applied.writes.iter().all(|write| kept.contains(&write.table)));
            }
            state.commit(applied.writes);
            invariants::check(&state, &ENVIRONMENTS);
            let again = apply_within(&state, index + 1_000, &txn, &BOUNDS).unwrap();
            if !txn.idempotency_key.is_empty() {
                prop_assert!(again.writes.is_empty(), "a duplicate writes nothing");
            }
        }
    }

    #[test]
    fn transactions_and_replies_survive_encoding(txn in any_txn(), numbers in vec(any::<u64>(), 0..4)) {
        prop_assert_eq!(&Txn::decode(&txn.encode()).unwrap(), &txn);
        let reply = Reply::Done { revision: 7, numbers, duplicate: true, response: txn.response.clone() };
        prop_assert_eq!(Reply::decode(&reply.encode()).unwrap(), reply);
    }

    #[test]
    fn hostile_bytes_never_panic(bytes in vec(any::<u8>(), 0..200)) {
        let _ = Txn::decode(&bytes);
        let _ = Reply::decode(&bytes);
    }

    #[test]
    fn an_overlay_reads_like_a_committed_state(
        base in vec((0..30_u8, option::of(any::<u8>())), 0..40),
        pending in vec((0..30_u8, option::of(any::<u8>())), 0..40),
        after in option::of(0..30_u8),
        limit in 0..12_usize,
    ) {
        let write = |(key, value): (u8, Option<u8>)| Write {
            table: Table::Resource,
            key: Bytes::copy_from_slice(&[key / 10, key]),
            value: value.map(|value| Bytes::copy_from_slice(&[value])),
        };
        let mut state = MemoryState::new();
        state.commit(base.into_iter().map(write).collect());
        let mut overlay = Overlay::new(state.clone());
        overlay.absorb(pending.iter().copied().map(write));
        state.commit(pending.into_iter().map(write).collect());
        let after = after.map(|key| [key / 10, key]);
        for prefix in [&[][..], &[1][..]] {
            let after = after.as_ref().map(|after| &after[..]);
            prop_assert_eq!(
                overlay.scan(Table::Resource, prefix, after, limit).unwrap(),
                state.scan(Table::Resource, prefix, after, limit).unwrap()
            );
        }
    }
}
