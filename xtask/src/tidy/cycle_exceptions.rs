//! The uses between modules that may close a cycle. Each has its reason beside it.

/// The folder of a crate, one of its modules, and the modules that this may use although they use it.
pub(super) const EXCEPTIONS: &[(&str, &str, &[&str])] = &[
    // The world owns the simulated processes, and each of them gets the world for its clock, network and checks.
    (
        "chaos-tests/sim",
        "world",
        &["check", "edge", "forger", "node", "relay"],
    ),
    // A scenario of rollouts drives nodes, which run its part of the leader, and the checks know its APIs.
    ("chaos-tests/sim", "rollouts", &["check", "client", "node"]),
    // An argument parses to a row of the table of kinds, and the row has the client that runs the command.
    ("cli", "args", &["commands"]),
    // A collection builds the operations that change it, and these are applied through its indexes.
    ("control-plane/state", "collection", &["op"]),
    // A query tells how far the event log is pruned, and that log is written through the overlay, which reads with queries.
    ("control-plane/state", "query", &["event_log"]),
    // An operation is applied to the overlay of the transaction that holds it.
    ("control-plane/state", "txn", &["op"]),
    // A group holds its discovery and the health of its endpoints, and both build and check endpoints.
    ("edge/core", "endpoint", &["discovery", "health"]),
    // An API, a request and a worker each hold the state of the parts that are called with them.
    (
        "edge/messages",
        "api",
        &["entrypoint", "observe", "webhook"],
    ),
    ("edge/messages", "request", &["pipeline"]),
    ("edge/messages", "worker", &["observe"]),
    // The store builds the providers, and the credentials of one may be secrets that the store reads from an earlier one.
    ("edge/secrets", "store", &["providers"]),
    // `Body` is one enum of the bodies of both sides, so that passing one on needs no allocation and no dynamic call.
    ("edge/transport", "body", &["h1", "server", "upstream"]),
    // A request carries the handle that writes interim responses to its connection.
    ("edge/transport", "message", &["interim"]),
    // A call in the tree holds its resolved built-in, which checks the expressions of its arguments.
    ("shared/formats/freemarker", "tree", &["builtins"]),
    // A layout has default values, and a value knows its layout.
    ("shared/kafka/codec", "schema", &["value"]),
    // A tracer starts spans, and a span returns to its tracer when it ends.
    ("shared/otel/tracer", "tracer", &["span"]),
    // The traits that a policy implements and calls take each other as parameters.
    ("shared/policy/interface", "kind", &["kafka"]),
    ("shared/policy/interface", "services", &["chain", "compute"]),
    (
        "shared/policy/interface",
        "exchange",
        &["interceptor", "message"],
    ),
    // A call has the cache of compiled schemas, whose errors are reported to the call.
    ("shared/score", "call", &["schema"]),
    // A rule holds its script, which gets the rule as its context.
    ("shared/score", "ruleset", &["script"]),
];
