use std::collections::BTreeSet;
use std::sync::{
    Arc,
    atomic::{AtomicU8, AtomicU64, Ordering::Relaxed},
};
use std::time::Duration;

use bytes::Bytes;
use futures::{FutureExt as _, executor::block_on, future::ready};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tidegate_expression::TimeAndRandom;
use tidegate_model::{
    RECORD_ENCRYPTION as NAME,
    api::{ConditionMode, OnExpressionError, Step},
};
use tidegate_policy::{
    ApiInfo, ApiSecrets, CompileContext, CompiledPolicy, ENCRYPTION_HEADER, KafkaRecord,
    KafkaRecords, KafkaStep, KafkaVerdict, KeyBytes, KeyCache, KeyCall, KeyError, KeyUse, Phase,
    SecretPath, WrappingKey,
};

use super::{
    envelope::{DataKey, Prefix},
    records::BATCH_KEYS_MAX,
    slot::{Clock, Lifetime, Miss, Slot},
};
use crate::{
    compile_steps,
    registry::find,
    routing::shared_policy_group::NoGroups,
    secrets::find_keys,
    testing::{
        chain, compile_error, connection, example, failure, message_exchange, record, services,
    },
};

const PUBLISH: Phase = Phase::MessageRequest;
const SUBSCRIBE: Phase = Phase::MessageResponse;

/// A Transit key whose nth call generates a key of the byte n, and a clock.
#[derive(Debug)]
struct Vault {
    path: SecretPath,
    cache: KeyCache,
    calls: AtomicU8,
    error: Mutex<Option<KeyError>>,
    seconds: AtomicU64,
}

impl WrappingKey for Vault {
    fn path(&self) -> &SecretPath {
        &self.path
    }

    fn cache(&self) -> &KeyCache {
        &self.cache
    }

    fn generate(&self) -> KeyCall<(KeyBytes, String)> {
        let number = self.calls.fetch_add(1, Relaxed) + 1;
        let key = (KeyBytes::new([number; 32]), format!("vault:v1:{number}"));
        ready(self.fault().map_or(Ok(key), Err)).boxed()
    }

    fn unwrap_key(&self, wrapped: &str) -> KeyCall<KeyBytes> {
        self.calls.fetch_add(1, Relaxed);
        let number = wrapped
            .strip_prefix("vault:v1:")
            .and_then(|number| number.parse::<u8>().ok());
        let key = number
            .map(|number| KeyBytes::new([number; 32]))
            .ok_or(KeyError::InvalidDataKey);
        ready(self.fault().map_or(key, Err)).boxed()
    }

    fn fault(&self) -> Option<KeyError> {
        self.error.lock().clone()
    }
}

impl TimeAndRandom for Vault {
    fn now_ms(&self) -> u64 {
        0
    }

    fn nanos(&self) -> u64 {
        self.seconds.load(Relaxed) * 1_000_000_000
    }

    fn random(&self) -> u64 {
        0
    }
}

impl Vault {
    fn new() -> Arc<Self> {
        Arc::new(Self {
            path: SecretPath::new("vault", "transit/orders").unwrap(),
            cache: KeyCache::new(),
            calls: AtomicU8::new(0),
            error: Mutex::default(),
            seconds: AtomicU64::new(0),
        })
    }

    fn grant(self: &Arc<Self>, api: &mut Arc<ApiInfo>) {
        let key: Arc<dyn WrappingKey> = Arc::<Self>::clone(self);
        Arc::make_mut(api).secrets = Some(Arc::new(ApiSecrets::default().with_keys(vec![key])));
    }

    fn step(self: &Arc<Self>, phase: Phase, configuration: &Value) -> Arc<dyn KafkaRecords> {
        let ctx = kafka_context(phase);
        let compiled = find(NAME).unwrap().compile(configuration, &ctx).unwrap();
        let CompiledPolicy::Kafka(policy) = compiled.policy else {
            panic!("not for Kafka")
        };
        let mut connection = connection();
        self.grant(&mut connection.api);
        connection.time_and_random = Arc::<Self>::clone(self);
        match policy.bind(&Arc::new(connection)).unwrap().remove(0) {
            KafkaStep::Records(step) => step,
            other => panic!("{other:?}"),
        }
    }
}

fn kafka_context(phase: Phase) -> CompileContext<'static> {
    CompileContext {
        phase,
        environment: "",
        api: "shop",
        files: None,
        has_strict_conditions: false,
        is_kafka: true,
    }
}

fn with(field: &str, value: impl Into<Value>) -> Value {
    let mut configuration = example(NAME);
    configuration[field] = value.into();
    configuration
}

/// Passes a batch of one record through a step, as the edge does.
fn pass(step: &Arc<dyn KafkaRecords>, input: &KafkaRecord) -> Result<KafkaRecord, KafkaVerdict> {
    for _ in 0..2 {
        let mut record = KafkaRecord {
            has_passed_encryption: false,
            batch_key: None,
            ..input.clone()
        };
        match step.apply(&mut record) {
            KafkaVerdict::Keep | KafkaVerdict::Change => return Ok(record),
            KafkaVerdict::Undecided => block_on(step.prepare(&services())),
            other => return Err(other),
        }
    }
    Err(KafkaVerdict::Undecided)
}

#[track_caller]
fn assert_rejects(step: &Arc<dyn KafkaRecords>, input: &KafkaRecord, reason: &str) {
    let verdict = pass(step, input).unwrap_err();
    assert!(
        matches!(&verdict, KafkaVerdict::Reject(text) if text.contains(reason)),
        "{verdict:?}"
    );
}

/// Asserts that clients will retry the record, and that the status gets the reason.
#[track_caller]
fn assert_defers(step: &Arc<dyn KafkaRecords>, input: &KafkaRecord, reason: &str) {
    assert_eq!(pass(step, input).unwrap_err(), KafkaVerdict::Undecided);
    let mut record = input.clone();
    record.has_passed_encryption = false;
    step.apply(&mut record);
    let detail = &record.unreadable.as_ref().unwrap().detail;
    assert!(detail.contains(reason), "{detail}");
}

fn hello() -> KafkaRecord {
    record("k", "hello", &[("trace", "1")])
}

/// [`hello`] under the first data key. The ciphertext is from OpenSSL.
fn stored() -> KafkaRecord {
    let mut value = b"\x00\x11\x06ordersvault:v1:1\x00".to_vec();
    value.extend([0; 12]);
    value.extend(hex::decode("b55dfdb01954008a97c4400caea30ffd767db8efaa8770").unwrap());
    KafkaRecord {
        value: Bytes::from(value).into(),
        ..record("k", "", &[(ENCRYPTION_HEADER, "\x02"), ("trace", "1")])
    }
}

#[test]
fn records_have_the_format_of_kroxylicious() {
    for (phase, input, expected) in [(PUBLISH, hello(), stored()), (SUBSCRIBE, stored(), hello())] {
        let output = pass(&Vault::new().step(phase, &example(NAME)), &input).unwrap();
        assert_eq!(output.value.bytes(), expected.value.bytes());
        assert_eq!(
            (output.key, output.headers),
            (expected.key, expected.headers)
        );
    }
}

#[test]
fn any_value_returns_and_no_ciphertext_repeats() {
    let vault = Vault::new();
    let [publish, subscribe] = [PUBLISH, SUBSCRIBE].map(|phase| vault.step(phase, &example(NAME)));
    for length in [None, Some(0), Some(63), Some(64), Some(70_000)] {
        let input = KafkaRecord {
            value: length.map(|length| Bytes::from(vec![3_u8; length])).into(),
            ..hello()
        };
        let [one, other] = [(); 2].map(|()| pass(&publish, &input).unwrap());
        assert_eq!(one.is_encrypted(), length.is_some());
        assert_eq!(one.value.bytes() == other.value.bytes(), length.is_none());
        assert_eq!(
            pass(&subscribe, &one).unwrap().value.bytes(),
            input.value.bytes()
        );
    }
    assert_eq!(vault.calls.load(Relaxed), 2);
}

#[test]
fn every_changed_or_missing_byte_stops_the_record() {
    let step = Vault::new().step(SUBSCRIBE, &example(NAME));
    let value = stored().value.take().unwrap();
    for at in 0..value.len() {
        let mut changed = value.to_vec();
        changed[at] ^= 1;
        for value in [Bytes::from(changed), value.slice(..at)] {
            let record = KafkaRecord {
                value: value.into(),
                ..stored()
            };
            let verdict = pass(&step, &record).unwrap_err();
            // A changed name is that of a key which the step may list later.
            let is_in_name = (2..9).contains(&at) && verdict == KafkaVerdict::Undecided;
            assert!(
                is_in_name || matches!(verdict, KafkaVerdict::Reject(_)),
                "{at}: {verdict:?}"
            );
        }
    }
}

#[test]
fn forged_headers_and_other_keys_are_stopped_without_a_call() {
    let vault = Vault::new();
    let mut other = with("key", "/vault/transit/pay");
    assert_rejects(
        &vault.step(PUBLISH, &example(NAME)),
        &stored(),
        "already has the header",
    );
    assert_defers(&vault.step(PUBLISH, &other), &hello(), "not granted");
    assert_defers(&vault.step(SUBSCRIBE, &other), &stored(), "names a key");
    assert_rejects(
        &vault.step(SUBSCRIBE, &with("onUnencrypted", "REJECT")),
        &hello(),
        "not encrypted",
    );
    assert_eq!(vault.calls.load(Relaxed), 0);
    other["previousKeys"] = json!(["orders"]);
    pass(&vault.step(SUBSCRIBE, &other), &stored()).unwrap();
}

#[test]
fn the_first_step_that_covers_either_name_of_a_topic_encrypts() {
    let step = Vault::new().step(PUBLISH, &example(NAME));
    for (broker_topic, is_encrypted) in [("orders", true), ("news", false)] {
        let input = KafkaRecord {
            topic: "alias".into(),
            broker_topic: broker_topic.into(),
            ..hello()
        };
        let mut output = pass(&step, &input).unwrap();
        assert_eq!(output.is_encrypted(), is_encrypted);
        assert_eq!(step.apply(&mut output), KafkaVerdict::Keep);
    }
}

#[test]
fn the_cipher_of_a_batch_reuses_its_buffer_and_declines_altered_values() {
    let [publish, subscribe] =
        [PUBLISH, SUBSCRIBE].map(|phase| Vault::new().step(phase, &example(NAME)));
    let produced = pass(&publish, &hello()).unwrap();
    let fetched = pass(&subscribe, &produced).unwrap();
    let encrypt = publish.cipher(&produced).unwrap();
    let decrypt = subscribe.cipher(&fetched).unwrap();
    let (mut sealed, mut opened) = (Vec::new(), Vec::new());
    for value in ["a long value", "", "short"].map(str::as_bytes) {
        assert_eq!(encrypt.convert(value, &mut sealed), Some(0..sealed.len()));
        let range = decrypt.convert(&sealed, &mut opened).unwrap();
        assert_eq!(&opened[range], value);
        for at in 0..sealed.len() {
            let mut altered = sealed.clone();
            altered[at] ^= 1;
            assert_eq!(decrypt.convert(&altered, &mut opened), None);
        }
    }
}

#[test]
fn a_step_of_a_flow_offers_its_cipher_unless_it_has_a_message_condition() {
    for condition in [None, Some("{#message.key == 'k'}")] {
        let step = Step {
            policy: NAME.to_owned(),
            name: String::new(),
            description: String::new(),
            enabled: true,
            configuration: example(NAME),
            condition: None,
            message_condition: condition.map(str::to_owned),
            on_expression_error: OnExpressionError::Default,
            condition_mode: ConditionMode::Gravitee,
        };
        let flow = compile_steps(&[step], "publish", &kafka_context(PUBLISH), &NoGroups).unwrap();
        let mut connection = connection();
        Vault::new().grant(&mut connection.api);
        let bound = flow.bind(&Arc::new(connection)).unwrap();
        let [KafkaStep::Records(step)] = bound.as_slice() else {
            panic!("{bound:?}")
        };
        let produced = pass(step, &hello()).unwrap();
        assert!(produced.is_encrypted());
        assert_eq!(step.cipher(&produced).is_some(), condition.is_none());
    }
}

#[test]
fn the_cipher_and_its_step_never_use_the_same_nonce() {
    let step = Vault::new().step(PUBLISH, &example(NAME));
    let (mut values, mut buffer) = (BTreeSet::new(), Vec::new());
    // The key and the plaintext stay the same, so only the nonce makes the values differ.
    for _ in 0..3 {
        let produced = pass(&step, &hello()).unwrap();
        assert!(values.insert(produced.value.bytes().unwrap().to_vec()));
        let cipher = step.cipher(&produced).unwrap();
        let range = cipher.convert(b"hello", &mut buffer).unwrap();
        assert!(values.insert(buffer[range].to_vec()));
    }
}

#[test]
fn a_batch_with_a_data_key_for_each_record_is_decrypted_in_parts() {
    let step = Vault::new().step(SUBSCRIBE, &example(NAME));
    let mut batch = Vec::new();
    for width in 3..33_usize {
        for number in 0..=u8::MAX {
            let prefix = Prefix::encode("orders", &format!("vault:v1:{number:0width$}"));
            let key = DataKey::new(&KeyBytes::new([number; 32]), prefix).unwrap();
            let mut value = Vec::new();
            key.encrypt(b"a", 1, &mut value).unwrap();
            let record = KafkaRecord {
                value: Bytes::from(value).into(),
                ..stored()
            };
            pass(&step, &record).unwrap();
            batch.push(record);
        }
    }
    for part in batch.as_chunks_mut::<BATCH_KEYS_MAX>().0 {
        let mut batch_key = None;
        for record in part {
            record.batch_key = batch_key;
            assert_eq!(step.apply(record), KafkaVerdict::Change);
            batch_key = record.batch_key.take();
        }
        let verdict = step.apply(&mut KafkaRecord {
            batch_key,
            ..stored()
        });
        assert!(
            matches!(verdict, KafkaVerdict::Reject(text) if text.contains("too many data keys"))
        );
    }
}

#[test]
fn data_keys_are_replaced_by_age() {
    let vault = Vault::new();
    let step = vault.step(PUBLISH, &example(NAME));
    let numbers = [0, 149, 150, 150, 450].map(|seconds| {
        vault.seconds.store(seconds, Relaxed);
        pass(&step, &hello()).unwrap().value.take().unwrap()[18]
    });
    assert_eq!(&numbers, b"11123");
}

#[test]
fn a_data_key_never_exceeds_its_count_even_if_its_successor_is_late() {
    let clock: Clock = Vault::new();
    let lifetime = Lifetime {
        ttl: Duration::MAX,
        records: 4,
    };
    let (mut slot, mut calls) = (Slot::default(), 0);
    let first = || ready(DataKey::new(&KeyBytes::new([1; 32]), Vec::new())).boxed();
    slot.get(lifetime, &clock, first).unwrap_err();
    let key = slot.get(lifetime, &clock, first).unwrap();
    for uses in 0..6 {
        let found = slot.get(lifetime, &clock, || {
            calls += 1;
            futures::future::pending().boxed()
        });
        assert_eq!(calls, u8::from(uses >= 2));
        assert_eq!(matches!(found, Err(Miss::Pending(_))), uses >= 4);
        assert_eq!(
            key.encrypt(b"", lifetime.records, &mut Vec::new()).is_err(),
            uses >= 4
        );
    }
}

#[test]
fn a_step_that_is_compiled_during_an_outage_has_the_data_keys_for_its_own_ttl() {
    for (phase, input) in [(PUBLISH, hello()), (SUBSCRIBE, stored())] {
        let vault = Vault::new();
        let run =
            |ttl: u64| pass(&vault.step(phase, &with("dataKeyTtlSeconds", ttl)), &input).err();
        assert_eq!(run(300), None);
        vault.seconds.store(10, Relaxed);
        *vault.error.lock() = Some(KeyError::Unavailable("sealed".to_owned()));
        assert_eq!([run(200), run(10)], [None, Some(KafkaVerdict::Undecided)]);
    }
}

#[test]
fn an_outage_defers_records_after_the_ttl_and_a_denial_ends_access_before_it() {
    for (phase, input) in [(PUBLISH, hello()), (SUBSCRIBE, stored())] {
        let vault = Vault::new();
        let step = vault.step(phase, &example(NAME));
        let at = |seconds, error: Option<&KeyError>| {
            vault.seconds.store(seconds, Relaxed);
            *vault.error.lock() = error.cloned();
            pass(&step, &input).err()
        };
        let outage = KeyError::Unavailable("sealed".to_owned());
        assert_eq!(at(0, None), None);
        for _ in 0..3 {
            assert_eq!(at(299, Some(&outage)), None);
        }
        for _ in 0..3 {
            assert_eq!(at(300, Some(&outage)), Some(KafkaVerdict::Undecided));
        }
        assert_eq!(vault.calls.load(Relaxed), 3);
        assert_eq!(at(301, None), None);
        assert_eq!(
            at(451, Some(&KeyError::Unusable("denied".to_owned()))),
            None
        );
        assert_defers(&step, &input, "denied");
    }
}

#[test]
fn a_further_record_of_a_batch_costs_one_allocation() {
    let step = Vault::new().step(PUBLISH, &example(NAME));
    let mut record = pass(&step, &hello()).unwrap();
    record.headers.clear();
    record.has_passed_encryption = false;
    let counted =
        allocation_counter::measure(|| assert_eq!(step.apply(&mut record), KafkaVerdict::Change));
    assert_eq!(counted.count_total, 1);
}

#[test]
fn a_message_is_decrypted_and_its_dead_letter_is_not() {
    let error = Mutex::new(None::<KeyError>);
    let run = |phase: Phase, payload: &[u8], headers: &[(&str, &str)]| {
        let vault = Vault::new();
        *vault.error.lock() = error.lock().take();
        let mut exchange = message_exchange(payload, headers);
        vault.grant(&mut exchange.api);
        if phase == SUBSCRIBE {
            exchange.message.as_mut().unwrap().remove_confluent_header();
        }
        let outcome =
            block_on(chain(NAME, &example(NAME), phase).run(phase, &mut exchange, &services()));
        (outcome, exchange.message.take().unwrap())
    };
    let marked = [(ENCRYPTION_HEADER, "\x02")];
    let (_, encrypted) = run(PUBLISH, b"\0\0\0\0\x07hello", &[]);
    let (_, mut message) = run(SUBSCRIBE, encrypted.payload(), &marked);
    assert_eq!(message.payload(), b"hello");
    message.headers.append("copy", "hello");
    message.restore_encrypted();
    assert_eq!(
        (message.payload(), &message.headers),
        (encrypted.payload(), &encrypted.headers)
    );

    assert_eq!(failure(run(PUBLISH, b"hello", &marked).0).status, 400);
    let mut of_other_key = encrypted.payload().to_vec();
    of_other_key[3] = b'b';
    assert!(failure(run(SUBSCRIBE, &of_other_key, &marked).0).is_temporary);
    *error.lock() = Some(KeyError::Unusable("denied".to_owned()));
    assert!(failure(run(SUBSCRIBE, encrypted.payload(), &marked).0).is_temporary);
}

#[test]
fn keys_are_validated_and_found_in_definitions() {
    for key in [
        "",
        "vault/transit/a",
        "/vault/a",
        "/vault/transit/",
        "/vault/../a",
        "/vault/transit/{#a}",
    ] {
        assert_eq!(compile_error(NAME, &with("key", key)).path, "key");
    }
    assert_eq!(
        compile_error(NAME, &with("previousKeys", vec!["a/b"])).path,
        "previousKeys[0]"
    );
    let step = json!({"policy": NAME, "configuration": with("previousKeys", vec!["old"])});
    let found = find_keys(
        &json!({"plans": [{"flows": [{"subscribe": [step]}]}]}),
        &|_, _| true,
    );
    assert_eq!(
        found
            .iter()
            .map(|field| field.key.path())
            .collect::<Vec<_>>(),
        ["transit/orders", "transit/old"]
    );
    assert_eq!(
        found[0].path,
        "plans[0].flows[0].subscribe[0].configuration"
    );
    let of_group = find_keys(&json!({"phase": "publish", "steps": [step]}), &|_, _| true);
    assert_eq!(
        found
            .iter()
            .chain(&of_group)
            .map(|key| key.needed_use)
            .collect::<Vec<_>>(),
        [Some(KeyUse::Decrypt), None, Some(KeyUse::Encrypt), None]
    );
}
