//! Tests for valid and invalid configurations.

use serde_json::json;
use tidegate_policy::Phase;

use crate::testing::{compile, compile_error, example};

const NAME: &str = "message-filtering";

#[test]
fn the_example_of_the_readme_compiles_for_messages() {
    let configuration = example(include_str!("README.md"));
    for phase in [Phase::MessageRequest, Phase::MessageResponse] {
        compile(NAME, &configuration, phase).unwrap();
    }
}

#[test]
fn rejects_invalid_config_with_path() {
    for (configuration, path) in [
        (json!({}), "filter"),
        (json!({"filter": "{#a +}"}), "filter"),
        (
            json!({"filter": "{#a}", "ackFilteredMessage": "yes"}),
            "ackFilteredMessage",
        ),
    ] {
        assert_eq!(
            compile_error(NAME, &configuration).path,
            path,
            "{configuration}"
        );
    }
}
