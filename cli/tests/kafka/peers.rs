//! The tests that other projects have for their clients, on a cluster itself and through the gateway.

use std::{
    collections::BTreeSet,
    path::Path,
    process::{Command, Stdio},
};

use anyhow::ensure;
use tidegate_testkit::kafka::{Kafka, Listener, NativeApi};

use super::{clients::Way, gateway::Gateway};

/// Runs tests against a cluster; gives those that passed, and all that was said.
type Run = fn(&Way) -> anyhow::Result<(BTreeSet<String>, String)>;

/// The tests of another project.
struct Peer {
    /// The id of the only broker.
    broker: u32,
    /// Lines of `server.properties` that the tests rely on.
    settings: &'static str,
    run: Run,
    /// One without which the others mean little.
    first: &'static str,
    /// Those that ask for what no client gets from the gateway, or not without a right to manage the cluster.
    refused: &'static [&'static str],
}

impl Peer {
    /// Whatever passes on the cluster itself has to pass through the gateway.
    fn compare(&self) -> anyhow::Result<()> {
        // The settings for a quick start cannot serve hundreds of consumers at a time.
        let kafka = Kafka::start_for_load(&[self.broker], self.settings)?;
        let gateway = Gateway::start()?;
        let servers = kafka.bootstrap(Listener::Plaintext);
        gateway.deploy(&NativeApi::open("orders", servers.clone()))?;
        let (direct, said) = (self.run)(&Way::plain(servers))?;
        ensure!(direct.contains(self.first), "{said}");
        let (through, said) = (self.run)(&gateway.plain(9092))?;
        let lost = direct.difference(&through);
        let lost: Vec<_> = lost
            .filter(|test| !self.refused.contains(&test.as_str()))
            .collect();
        ensure!(lost.is_empty(), "{lost:?}\n{said}");
        Ok(())
    }
}

/// What a script of the project prints: where it has put something.
fn installed(script: &str, arguments: &[&str]) -> anyhow::Result<String> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../deploy");
    let output = Command::new("sh")
        .arg(folder.join(script))
        .args(arguments)
        .stderr(Stdio::inherit())
        .output()?;
    let place = String::from_utf8(output.stdout)?.trim().to_owned();
    ensure!(
        output.status.success() && !place.is_empty(),
        "{script} {arguments:?} installs nothing"
    );
    Ok(place)
}

fn franz_go(way: &Way) -> anyhow::Result<(BTreeSet<String>, String)> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/kafka/franz-go");
    let output = Command::new(installed("setup-from-conda.sh", &["go"])?)
        .args(["test", "-v", "-count=1", "-timeout=30m"])
        .arg("github.com/twmb/franz-go/pkg/kgo")
        .current_dir(folder)
        .envs([
            ("CGO_ENABLED", "0"),
            ("KGO_SEEDS", way.servers.as_str()),
            ("KGO_TEST_RF", "1"),
            ("KGO_TEST_RECORDS", "10000"),
            ("KGO_TEST_MAX_TOPIC_PARTS", "7"),
            ("KGO_LOG_LEVEL", "none"),
        ])
        .output()?;
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    // Such as `--- PASS: TestPing (0.01s)`; tests within tests are indented.
    let passed = said.lines().filter_map(|line| {
        let test = line.trim_start().strip_prefix("--- PASS: ")?;
        Some(test.split(' ').next()?.to_owned())
    });
    Ok((passed.collect(), said))
}

fn kafka_python(way: &Way) -> anyhow::Result<(BTreeSet<String>, String)> {
    let folder = installed("setup-kafka-python.sh", &[])?;
    let suites = ["admin", "consumer", "producer"]
        .map(|subject| format!("test/integration/test_{subject}_integration.py"));
    let output = Command::new(format!("{folder}/python/bin/python"))
        .args(["-m", "pytest", "--timeout=60", "-rp"])
        .args(suites)
        .current_dir(&folder)
        .envs([
            ("KAFKA_URI", format!("kafka://{}", way.servers)),
            ("KAFKA_VERSION", "4.3".to_owned()),
            // Where brokers would be that they start themselves. There has to be such a folder.
            ("KAFKA_ROOT", folder.clone()),
        ])
        .output()?;
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    // Such as `PASSED test/integration/test_consumer_integration.py::test_group`.
    let passed = said.lines().filter_map(|line| {
        let test = line.strip_prefix("PASSED ")?;
        Some(test.split_once("::")?.1.to_owned())
    });
    Ok((passed.collect(), said))
}

#[test]
#[ignore = "takes minutes"]
fn what_franz_go_asks_of_a_cluster_it_gets_through_the_gateway() -> anyhow::Result<()> {
    let peer = Peer {
        broker: 1,
        settings: "",
        run: franz_go,
        first: "TestGroupETL",
        refused: &[],
    };
    peer.compare()
}

#[test]
#[ignore = "takes minutes"]
fn what_kafka_python_asks_of_a_cluster_it_gets_through_the_gateway() -> anyhow::Result<()> {
    let peer = Peer {
        // It gives partitions to this one.
        broker: 0,
        settings: "num.partitions=4\ngroup.min.session.timeout.ms=1000\n",
        run: kafka_python,
        first: "test_group",
        refused: &[
            "test_alter_partition_reassignments",
            "test_alter_replica_log_dirs",
            "test_create_describe_delete_acls",
            "test_describe_configs_broker_resource_returns_configs",
            "test_describe_log_dirs",
            "test_describe_metadata_quorum",
            "test_elect_leaders",
            "test_list_partition_reassignments",
        ],
    };
    peer.compare()
}
