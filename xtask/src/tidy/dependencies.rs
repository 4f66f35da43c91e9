//! Allowed dependencies between crates, checked against `cargo metadata`.

use anyhow::Context as _;
use serde_json::Value;

/// The workspace crates that a crate may use, and the crates that it must never use.
struct Rule {
    name: &'static str,
    workspace: &'static [&'static str],
    never: &'static [&'static str],
}

/// Forbidden for sans-I/O crates: runtimes, sockets, clocks.
const RUNTIME: &[&str] = &["tokio", "tonic", "hyper", "tracing", "rand"];

/// Forbidden for sans-I/O crates that are also independent of the wire protocol.
const PURE: &[&str] = &[
    "tokio",
    "tonic",
    "hyper",
    "tracing",
    "rand",
    "tidegate-proto",
];

const RULES: &[Rule] = &[
    Rule {
        name: "tidegate-proto",
        workspace: &[],
        never: &[],
    },
    Rule {
        name: "tidegate-model",
        workspace: &[],
        never: PURE,
    },
    Rule {
        name: "tidegate-expression",
        workspace: &["tidegate-model", "tidegate-pattern", "tidegate-xpath"],
        never: PURE,
    },
    Rule {
        name: "tidegate-policy",
        workspace: &["tidegate-model", "tidegate-expression", "tidegate-quota"],
        never: PURE,
    },
    Rule {
        name: "tidegate-policies",
        workspace: &[
            "tidegate-model",
            "tidegate-expression",
            "tidegate-freemarker",
            "tidegate-jolt",
            "tidegate-keystore",
            "tidegate-pattern",
            "tidegate-policy",
            "tidegate-schema-errors",
            "tidegate-xsd",
            "tidegate-xslt",
        ],
        // Policies may log; all other I/O goes through their services.
        never: &["tokio", "tonic", "hyper", "rand", "tidegate-proto"],
    },
    Rule {
        name: "tidegate-schema-errors",
        workspace: &[],
        never: PURE,
    },
    Rule {
        name: "tidegate-input",
        workspace: &["tidegate-model"],
        never: PURE,
    },
    Rule {
        name: "tidegate-jolt",
        workspace: &[],
        never: PURE,
    },
    Rule {
        name: "tidegate-xsd",
        workspace: &[],
        never: PURE,
    },
    Rule {
        name: "tidegate-keystore",
        workspace: &[],
        never: PURE,
    },
    Rule {
        name: "tidegate-identity",
        workspace: &[],
        never: PURE,
    },
    Rule {
        name: "tidegate-freemarker",
        workspace: &["tidegate-expression", "tidegate-pattern"],
        never: PURE,
    },
    Rule {
        name: "tidegate-xpath",
        workspace: &[],
        never: PURE,
    },
    Rule {
        name: "tidegate-xslt",
        workspace: &["tidegate-xpath"],
        never: PURE,
    },
    Rule {
        name: "tidegate-pattern",
        workspace: &[],
        never: PURE,
    },
    Rule {
        name: "tidegate-kafka-codec",
        workspace: &[],
        never: PURE,
    },
    Rule {
        name: "tidegate-kafka-rewrite",
        workspace: &["tidegate-kafka-codec", "tidegate-policy"],
        never: PURE,
    },
    Rule {
        name: "tidegate-sasl",
        workspace: &["tidegate-sealing"],
        never: PURE,
    },
    Rule {
        name: "tidegate-quota",
        workspace: &[],
        never: PURE,
    },
    Rule {
        name: "tidegate-sealing",
        workspace: &[],
        never: PURE,
    },
    Rule {
        name: "tidegate-check",
        workspace: &[
            "tidegate-expression",
            "tidegate-jolt",
            "tidegate-keystore",
            "tidegate-model",
            "tidegate-pattern",
            "tidegate-policies",
            "tidegate-sealing",
        ],
        never: PURE,
    },
    Rule {
        name: "tidegate-view",
        workspace: &["tidegate-model"],
        never: PURE,
    },
    Rule {
        name: "tidegate-backup",
        workspace: &["tidegate-view"],
        never: PURE,
    },
    // Its state machines use protocol messages, but no runtime.
    Rule {
        name: "tidegate-sync",
        workspace: &["tidegate-model", "tidegate-proto", "tidegate-view"],
        never: RUNTIME,
    },
    Rule {
        name: "tidegate-wire",
        workspace: &["tidegate-model", "tidegate-proto"],
        never: &["tokio", "hyper"],
    },
    Rule {
        name: "tidegate-telemetry",
        workspace: &[],
        never: &["tonic"],
    },
    Rule {
        name: "tidegate-state",
        workspace: &["tidegate-model"],
        never: PURE,
    },
    Rule {
        name: "tidegate-storage",
        workspace: &["tidegate-state"],
        never: &["openraft", "tokio", "tonic"],
    },
    Rule {
        name: "tidegate-consensus",
        workspace: &[
            "tidegate-state",
            "tidegate-storage",
            "tidegate-wire",
            "tidegate-proto",
            "tidegate-telemetry",
        ],
        never: &["rocksdb"],
    },
    // A client of the gRPC API: without access to the state it cannot add rules of its own.
    Rule {
        name: "tidegate-rest",
        workspace: &[
            "tidegate-model",
            "tidegate-proto",
            "tidegate-schema-errors",
            "tidegate-telemetry",
            "tidegate-wire",
        ],
        never: &["openraft", "rocksdb"],
    },
    // The crates of a node are named `tidegate-control-*`, so that the log filter `tidegate_control` selects them all.
    Rule {
        name: "tidegate-control-auth",
        workspace: &[
            "tidegate-consensus",
            "tidegate-identity",
            "tidegate-model",
            "tidegate-proto",
            "tidegate-sealing",
            "tidegate-state",
            "tidegate-storage",
            "tidegate-telemetry",
            "tidegate-view",
            "tidegate-wire",
        ],
        never: &["openraft", "rocksdb"],
    },
    Rule {
        name: "tidegate-control-peers",
        workspace: &[
            "tidegate-consensus",
            "tidegate-control-auth",
            "tidegate-proto",
            "tidegate-state",
            "tidegate-storage",
            "tidegate-telemetry",
        ],
        never: &["openraft", "rocksdb"],
    },
    Rule {
        name: "tidegate-control-distribution",
        workspace: &[
            "tidegate-consensus",
            "tidegate-control-auth",
            "tidegate-control-peers",
            "tidegate-jolt",
            "tidegate-model",
            "tidegate-proto",
            "tidegate-state",
            "tidegate-storage",
            "tidegate-sync",
            "tidegate-telemetry",
            "tidegate-view",
            "tidegate-wire",
        ],
        never: &["openraft", "rocksdb"],
    },
    Rule {
        name: "tidegate-control-quota",
        workspace: &[
            "tidegate-consensus",
            "tidegate-control-auth",
            "tidegate-control-peers",
            "tidegate-proto",
            "tidegate-quota",
            "tidegate-state",
            "tidegate-sync",
            "tidegate-telemetry",
        ],
        never: &["openraft", "rocksdb"],
    },
    Rule {
        name: "tidegate-control-admin",
        workspace: &[
            "tidegate-backup",
            "tidegate-check",
            "tidegate-consensus",
            "tidegate-control-auth",
            "tidegate-control-distribution",
            "tidegate-control-peers",
            "tidegate-control-quota",
            "tidegate-identity",
            "tidegate-jolt",
            "tidegate-model",
            "tidegate-policies",
            "tidegate-proto",
            "tidegate-sasl",
            "tidegate-sealing",
            "tidegate-state",
            "tidegate-storage",
            "tidegate-sync",
            "tidegate-telemetry",
            "tidegate-view",
            "tidegate-wire",
        ],
        never: &["openraft", "rocksdb"],
    },
    Rule {
        name: "tidegate-control-plane",
        workspace: &[
            "tidegate-backup",
            "tidegate-consensus",
            "tidegate-control-admin",
            "tidegate-control-auth",
            "tidegate-control-distribution",
            "tidegate-control-peers",
            "tidegate-control-quota",
            "tidegate-identity",
            "tidegate-input",
            "tidegate-model",
            "tidegate-proto",
            "tidegate-rest",
            "tidegate-state",
            "tidegate-storage",
            "tidegate-telemetry",
            "tidegate-view",
        ],
        never: &["openraft", "rocksdb"],
    },
    Rule {
        name: "tidegate-edge-resources",
        workspace: &[
            "tidegate-expression",
            "tidegate-model",
            "tidegate-policies",
            "tidegate-policy",
        ],
        never: &["tonic"],
    },
    Rule {
        name: "tidegate-edge-transport",
        workspace: &[
            "tidegate-expression",
            "tidegate-keystore",
            "tidegate-model",
            "tidegate-policies",
            "tidegate-policy",
        ],
        never: &["tonic"],
    },
    Rule {
        name: "tidegate-edge-core",
        workspace: &[
            "tidegate-edge-resources",
            "tidegate-edge-transport",
            "tidegate-expression",
            "tidegate-keystore",
            "tidegate-model",
            "tidegate-pattern",
            "tidegate-policies",
            "tidegate-policy",
            "tidegate-sealing",
            "tidegate-telemetry",
        ],
        never: &["tonic"],
    },
    Rule {
        name: "tidegate-edge-http",
        workspace: &[
            "tidegate-edge-core",
            "tidegate-edge-transport",
            "tidegate-expression",
            "tidegate-model",
            "tidegate-pattern",
            "tidegate-policies",
            "tidegate-policy",
            "tidegate-telemetry",
        ],
        never: &["tonic"],
    },
    Rule {
        name: "tidegate-edge-tcp",
        workspace: &[
            "tidegate-edge-core",
            "tidegate-edge-transport",
            "tidegate-model",
            "tidegate-telemetry",
        ],
        never: &["tonic"],
    },
    Rule {
        name: "tidegate-edge-kafka",
        workspace: &[
            "tidegate-edge-core",
            "tidegate-edge-transport",
            "tidegate-expression",
            "tidegate-kafka-codec",
            "tidegate-kafka-rewrite",
            "tidegate-model",
            "tidegate-policies",
            "tidegate-policy",
            "tidegate-sasl",
            "tidegate-telemetry",
        ],
        never: &["tonic"],
    },
    Rule {
        name: "tidegate-edge-testkit",
        workspace: &[
            "tidegate-edge-core",
            "tidegate-edge-http",
            "tidegate-edge-transport",
            "tidegate-model",
        ],
        never: &["tonic"],
    },
    Rule {
        name: "tidegate-edge",
        workspace: &[
            "tidegate-identity",
            "tidegate-keystore",
            "tidegate-edge-core",
            "tidegate-edge-http",
            "tidegate-edge-kafka",
            "tidegate-edge-resources",
            "tidegate-edge-tcp",
            "tidegate-edge-transport",
            "tidegate-input",
            "tidegate-model",
            "tidegate-policies",
            "tidegate-policy",
            "tidegate-proto",
            "tidegate-quota",
            "tidegate-sync",
            "tidegate-telemetry",
            "tidegate-view",
            "tidegate-wire",
        ],
        never: &["openraft", "rocksdb"],
    },
    Rule {
        name: "tidegate-cli",
        workspace: &[
            "tidegate-backup",
            "tidegate-check",
            "tidegate-input",
            "tidegate-model",
            "tidegate-policies",
            "tidegate-proto",
            "tidegate-view",
            "tidegate-wire",
        ],
        never: &["openraft", "rocksdb"],
    },
    Rule {
        name: "tidegate-testkit",
        workspace: &[],
        never: &[],
    },
    Rule {
        name: "tidegate-benches",
        workspace: &[
            "tidegate-identity",
            "tidegate-proto",
            "tidegate-sync",
            "tidegate-testkit",
            "tidegate-view",
        ],
        never: &["openraft", "rocksdb"],
    },
    // Runs the real programs, and uses their internals only to inject faults.
    Rule {
        name: "tidegate-chaos",
        workspace: &[
            "tidegate-proto",
            "tidegate-sim",
            "tidegate-state",
            "tidegate-storage",
            "tidegate-testkit",
            "tidegate-wire",
        ],
        never: &["openraft", "rocksdb"],
    },
    // Simulates a whole cluster; only the chaos tests may use it, for its checks.
    Rule {
        name: "tidegate-sim",
        workspace: &[
            "tidegate-consensus",
            "tidegate-control-distribution",
            "tidegate-model",
            "tidegate-proto",
            "tidegate-state",
            "tidegate-storage",
            "tidegate-sync",
            "tidegate-telemetry",
            "tidegate-view",
        ],
        never: &["openraft", "rocksdb"],
    },
    Rule {
        name: "xtask",
        workspace: &[],
        never: &[],
    },
];

pub(super) fn check(metadata: &Value) -> anyhow::Result<Vec<String>> {
    let packages = metadata["packages"]
        .as_array()
        .context("metadata lists packages")?;
    let mut violations = Vec::new();
    for package in packages {
        let name = package["name"].as_str().context("a package has a name")?;
        let Some(rule) = RULES.iter().find(|rule| rule.name == name) else {
            violations.push(format!("{name}: no dependency rule, add one to xtask"));
            continue;
        };
        let dependencies = package["dependencies"]
            .as_array()
            .context("dependencies are listed")?;
        for dependency in dependencies {
            let used = dependency["name"]
                .as_str()
                .context("a dependency has a name")?;
            // Tests may use what they like; programs may not.
            let is_normal = dependency["kind"].is_null();
            if is_normal && let Some(violation) = check_dependency(rule, used) {
                violations.push(violation);
            }
        }
    }
    Ok(violations)
}

fn check_dependency(rule: &Rule, used: &str) -> Option<String> {
    let ours = used.starts_with("tidegate-");
    if rule.never.contains(&used) {
        return Some(format!("{} must never use {used}", rule.name));
    }
    if ours && !rule.workspace.contains(&used) {
        return Some(format!(
            "{} may not use {used}: not an allowed dependency",
            rule.name
        ));
    }
    None
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn violations(name: &str, used: &str, kind: Option<&str>) -> usize {
        let metadata =
            json!({"packages": [{"name": name, "dependencies": [{"name": used, "kind": kind}]}]});
        check(&metadata).unwrap().len()
    }

    #[test]
    fn rejects_reverse_dependency() {
        assert_eq!(violations("tidegate-policy", "tidegate-model", None), 0);
        assert_eq!(violations("tidegate-model", "tidegate-policy", None), 1);
    }

    #[test]
    fn pure_crates_stay_free_of_a_runtime_outside_their_tests() {
        assert_eq!(violations("tidegate-state", "tokio", None), 1);
        assert_eq!(violations("tidegate-state", "tokio", Some("dev")), 0);
    }

    #[test]
    fn only_consensus_sees_openraft() {
        assert_eq!(violations("tidegate-consensus", "openraft", None), 0);
        assert_eq!(violations("tidegate-control-plane", "openraft", None), 1);
    }

    #[test]
    fn a_crate_without_a_rule_is_noticed() {
        assert_eq!(violations("tidegate-new", "serde", None), 1);
    }
}
