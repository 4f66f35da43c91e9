//! The official conformance suite, against the Helm chart. `make conformance` runs it.

use std::{
    env,
    fs::{self, File},
    path::Path,
};

use anyhow::ensure;
use tidegate_testkit::{
    TestCluster,
    gateway_api::{Channel, GatewayApi},
};

use crate::helm::cluster::fixture::{Operator, REPOSITORY};

/// Further flags of the suite, separated by spaces. The report of such a run is not published.
const FLAGS_VARIABLE: &str = "CONFORMANCE_FLAGS";
/// Gets `suite.log`, `report.yaml`, the final `objects.yaml`, and the logs of containers in `pods`.
const OUTPUT: &str = "target/conformance";
const PUBLISHED_REPORT: &str = "docs/reference/gateway-api-report.yaml";
/// The class does not declare this feature, because it fails one of its two tests. The report names that test as skipped.
const PARTIAL_FEATURE: &str = "GatewayInfrastructure";
/// It looks for the Service in the namespace of the Gateway, and not in that of the edges.
const SKIPPED_TEST: &str = "GatewayInfrastructureMetadata";

#[test]
#[ignore = "runs the conformance suite in a Kubernetes cluster"]
fn the_official_suite_passes() -> anyhow::Result<()> {
    let tools = GatewayApi::installed()?;
    let flags = env::var(FLAGS_VARIABLE).unwrap_or_default();
    let output = Path::new(REPOSITORY).join(OUTPUT);
    Operator::run(&tools.images(), |operator| {
        if output.exists() {
            fs::remove_dir_all(&output)?;
        }
        operator.cluster.keep_logs(&output.join("pods"))?;
        operator.sh(&tools.crd_script(Channel::Experimental))?;
        operator.install(
            "--set gatewayApi.enabled=true,edge.service.type=ClusterIP,control.replicas=1",
        )?;
        operator.sh("kubectl wait gatewayclass/tidegate --for condition=Accepted --timeout 2m")?;
        let declared = operator.sh(
            "kubectl get gatewayclass/tidegate -o 'jsonpath={.status.supportedFeatures[*].name}'",
        )?;
        let declared = declared.split_whitespace().collect::<Vec<_>>().join(",");
        let selection = format!(
            "--supported-features={declared},{PARTIAL_FEATURE} --skip-tests={SKIPPED_TEST} {flags}"
        );

        let result = run_suite(operator.cluster, &tools, &selection, &output);
        let objects = operator.sh("kubectl get gateway-api,services,endpointslices -A -o yaml")?;
        fs::write(output.join("objects.yaml"), objects)?;
        let report = output.join("report.yaml");
        if !flags.trim().is_empty() || !report.exists() {
            return result;
        }
        fs::write(
            Path::new(REPOSITORY).join(PUBLISHED_REPORT),
            fs::read(report)?,
        )?;
        result
    })
}

fn run_suite(
    cluster: &TestCluster,
    tools: &GatewayApi,
    flags: &str,
    output: &Path,
) -> anyhow::Result<()> {
    fs::create_dir_all(output)?;
    let file = output.join("suite.log");
    let log = File::create(&file)?;
    let mut suite = cluster.command(tools.suite());
    suite
        .args(["--test.v", "--test.timeout=2h", "--gateway-class=tidegate"])
        .arg("--conformance-profiles=GATEWAY-HTTP,GATEWAY-GRPC")
        .arg("--cleanup-base-resources=false")
        .arg(format!("--usable-address={}", TestCluster::STATIC_ADDRESS))
        .arg(format!("--unusable-address={}", TestCluster::ADDRESS))
        .args(["--organization=tidegate", "--project=tidegate"])
        .args(["--url=README.md", "--contact=CONTRIBUTING.md"])
        .args(["--version", env!("CARGO_PKG_VERSION"), "--report-output"])
        .arg(output.join("report.yaml"))
        .args(flags.split_whitespace())
        .stdout(log.try_clone()?)
        .stderr(log);
    let status = suite.status()?;
    let log = fs::read(&file)?;
    let log = String::from_utf8_lossy(&log);
    let failed: Vec<_> = log
        .lines()
        .filter(|line| line.contains("--- FAIL"))
        .collect();
    ensure!(
        status.success(),
        "{}\nthe suite failed ({status}); see {}",
        failed.join("\n"),
        file.display()
    );
    ensure!(
        log.contains("--- PASS: TestConformance/"),
        "the flags {flags:?} select no test"
    );
    Ok(())
}
