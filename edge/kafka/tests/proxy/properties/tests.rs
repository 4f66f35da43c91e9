//! The property, and its negative control.

use rand::{SeedableRng as _, rngs::StdRng};
use serde_json::json;
use tidegate_policies::POLICIES;
use tidegate_policy::{ApiTypes, Phase};

use super::{
    cases::{Action, Case, cases, prefix_key},
    generate::batches,
    run::run,
};

#[tokio::test]
async fn every_policy_changes_only_what_it_should_and_every_record_is_counted() {
    let seed = std::env::var("KAFKA_SEED").map_or(1, |seed| seed.parse().unwrap());
    let input = batches(&mut StdRng::seed_from_u64(seed));
    let mut failures = Vec::new();
    for policy in POLICIES
        .iter()
        .filter(|policy| policy.declaration().api_types == ApiTypes::Kafka)
    {
        let (name, mut phases) = (policy.name(), policy.declaration().phases.to_vec());
        // In its other phases, such a policy has other settings.
        if phases.iter().any(|phase| phase.is_per_message()) {
            phases.retain(|phase| phase.is_per_message());
        }
        for phase in phases {
            for case in cases(name, phase) {
                if let Err(difference) = run(name, phase, &case, &input).await {
                    failures.push(format!("{name} {phase:?} {}: {difference}", case.step));
                }
            }
        }
    }
    assert!(failures.is_empty(), "seed {seed}:\n{}", failures.join("\n"));
}

#[tokio::test]
async fn corruption_loss_and_wrong_counts_are_detected() {
    let input = batches(&mut StdRng::seed_from_u64(1));
    let lossy = json!({"key": "eu-{#message.key?.replace('\u{10fe80}', '\u{fffd}')}"});
    let passing = |filter: &str| Case::new(&json!({"filter": filter}), |_| Ok(Action::Pass));
    for (policy, case, expected) in [
        // The byte 0x80 is replaced, as a lossy conversion to text would do.
        (
            "kafka-transform-key",
            Case::new(&lossy, prefix_key),
            "wrong record",
        ),
        (
            "kafka-message-filtering",
            passing("{#message.content != null}"),
            "wrong record",
        ),
        (
            "kafka-message-filtering",
            passing("{#message.key.length() >= 0}"),
            "wrong counts",
        ),
    ] {
        let difference = run(policy, Phase::MessageResponse, &case, &input)
            .await
            .unwrap_err();
        assert!(
            difference.starts_with(expected),
            "{}: {difference}",
            case.step
        );
    }
}
