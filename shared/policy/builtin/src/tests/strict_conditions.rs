//! `onExpressionError: fail` in the conditions that policies have in their configuration.

use std::{fs, path::Path, sync::Arc};

use futures::executor::block_on;
use serde_json::{Value, json};
use tidegate_model::api::{ConditionMode, OnExpressionError, POLICY_CONDITIONS, Step};
use tidegate_policy::{AiCall, Chain, CompileContext, McpCall, Outcome, Phase};

use crate::{
    compile_steps, find,
    routing::shared_policy_group::NoGroups,
    testing::{connection, example, exchange, message_exchange, services},
};

const FAILING: &str = "{#context.attributes['missing'][0] == 'a'}";

fn strict(policy: &str, configuration: Value, condition: Option<&str>, phase: Phase) -> Chain {
    let step = Step {
        policy: policy.to_owned(),
        name: String::new(),
        description: String::new(),
        enabled: true,
        configuration,
        condition: None,
        message_condition: condition.map(str::to_owned),
        on_expression_error: OnExpressionError::Fail,
        condition_mode: ConditionMode::Gravitee,
    };
    let ctx = CompileContext {
        phase,
        environment: "DEFAULT",
        api: "shop",
        files: None,
        has_strict_conditions: false,
        is_kafka: false,
    };
    compile_steps(&[step], "steps", &ctx, &NoGroups).unwrap()
}

#[test]
fn a_message_fails_unless_its_filter_has_its_own_rule() {
    for (configuration, condition, fails) in [
        (json!({"filter": FAILING}), None, true),
        (json!({"filter": "true"}), Some(FAILING), true),
        (
            json!({"filter": FAILING, "filterMessageOnFilteringError": true}),
            None,
            false,
        ),
    ] {
        let phase = Phase::MessageRequest;
        let chain = strict("message-filtering", configuration, condition, phase);
        let mut exchange = message_exchange(b"{}", &[]);
        let outcome = block_on(chain.run(phase, &mut exchange, &services()));
        assert_eq!(matches!(outcome, Outcome::Fail(_)), fails, "{outcome:?}");
        assert!(!exchange.has_condition_failure());
    }
}

#[test]
fn a_kafka_access_list_closes_the_connection() {
    let mut configuration = example("kafka-acl");
    configuration["authorizations"][0]["condition"] = json!(FAILING);
    let chain = strict("kafka-acl", configuration, None, Phase::Interact);
    let error = chain.bind(&Arc::new(connection())).unwrap_err();
    assert!(error.field.ends_with("condition"), "{error:?}");
}

#[test]
fn an_mcp_access_list_fails_although_another_entry_allows() {
    let features = json!([{"type": "RESOURCES", "methods": ["RESOURCES_READ"]}]);
    let entries = json!([{"authorizedFeatures": features}, {"condition": FAILING, "authorizedFeatures": features}]);
    let chain = strict(
        "mcp-acl",
        json!({"authorizations": entries}),
        None,
        Phase::Request,
    );
    let message = json!({"method": "resources/read", "params": {"uri": "a"}}).to_string();
    let mut exchange = exchange();
    exchange.ai = Some(Box::new(AiCall::Mcp(McpCall {
        message: tidegate_mcp::Message::parse(message.as_bytes())
            .unwrap()
            .into(),
        ..McpCall::default()
    })));
    let outcome = block_on(chain.run(Phase::Request, &mut exchange, &services()));
    assert!(
        format!("{outcome:?}").contains("CONDITION_EVALUATION_FAILED"),
        "{outcome:?}"
    );
}

/// Each condition that a policy compiles: its folder, and its field unless it needs no `onExpressionError`.
const CONDITIONS: &[(&str, Option<&str>)] = &[
    ("cache", Some("responseCondition")),
    // It always fails the request.
    ("http_callout", None),
    ("kafka_acl", Some("condition")),
    // It always rejects the client.
    ("kafka_client_rules", None),
    ("kafka_message_filtering", Some("filter")),
    ("mcp_acl", Some("condition")),
    ("message_filtering", Some("filter")),
    // The condition that the filter yields.
    ("message_filtering", Some("filter")),
    ("retry", Some("condition")),
];

/// Adds the folder's name for each place in it that compiles a condition.
fn compiling(folder: &Path, found: &mut Vec<String>) {
    let name = |path: &Path| path.file_stem().unwrap().to_string_lossy().into_owned();
    for path in fs::read_dir(folder).unwrap().map(|one| one.unwrap().path()) {
        if name(&path).ends_with("tests") {
            continue;
        }
        if path.is_dir() {
            compiling(&path, found);
        } else if let Ok(text) = fs::read_to_string(&path) {
            let code = text.split("mod tests {").next().unwrap();
            for call in ["ConfigError::condition", "Condition::compile"] {
                found.extend(code.matches(call).map(|_| name(folder)));
            }
        }
    }
}

/// A schema cannot tell a condition from other text, so this reads the sources.
#[test]
fn the_model_knows_every_condition_of_a_policy() {
    let mut found = Vec::new();
    compiling(
        &Path::new(env!("CARGO_MANIFEST_DIR")).join("src"),
        &mut found,
    );
    found.retain(|folder| !["compile", "resources", "support"].contains(&folder.as_str()));
    found.sort();
    assert_eq!(
        found,
        CONDITIONS
            .iter()
            .map(|(folder, _)| *folder)
            .collect::<Vec<_>>(),
        "make a new condition honour `has_strict_conditions`, and list it"
    );
    for (folder, field) in CONDITIONS {
        let Some(field) = field else { continue };
        let schema = find(&folder.replace('_', "-")).unwrap().schema();
        assert!(
            schema.to_string().contains(&format!("{field:?}:")),
            "{folder}"
        );
        assert!(POLICY_CONDITIONS.contains(field), "{folder}");
    }
}
