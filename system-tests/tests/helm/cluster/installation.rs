//! One command installs a working system, or a further region of it.

use super::{
    fixture::{CHART, Operator, guide, retry},
    traffic,
};
use crate::manual::page::substitute;

/// What only an operator can do after an installation.
const NEW_CLUSTER_ADVICE: [&str; 2] = ["BACKUP_MISSING", "ROOT_KEY_ONLINE"];

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn one_installation_for_each_region_gives_voters_and_serving_edges() -> anyhow::Result<()> {
    Operator::run(&[], |operator| {
        operator.sh(&guide("Helm")?)?;
        operator.log_in()?;
        // Helm has waited, so this holds at once.
        operator.members(3, 0)?;
        root_key_goes_offline(operator)?;
        operator.deploy("orders")?;
        let rejection = operator.sh(&format!(
            "! helm template tidegate {CHART} -n tidegate -f values.yaml --set control.replicas=1 \
             -s templates/control/statefulset.yaml | kubectl apply -f - 2>&1"
        ))?;
        anyhow::ensure!(rejection.contains("lose the majority"), "{rejection}");

        operator.sh(&guide("Edges in other clusters")?)?;
        // All regions share one cluster here, whose own names take the place of public ones.
        let learners = substitute(
            &guide("Nodes in other clusters")?,
            "control.advertiseDomain=eu-west.example.com,control.nodeServices.enabled=true",
            "control.replicas=1,edge.replicas=1",
        )?;
        let learners = substitute(
            &learners,
            "control.example.com",
            "tidegate-control.tidegate.svc",
        )?;
        operator.sh(&substitute(&learners, "eu-west", "us-east")?)?;
        retry("the learner", || operator.members(3, 1))?;

        operator.deploy("invoices")?;
        for namespace in ["tidegate", "eu-west", "us-east"] {
            let address = operator.load_balancer(namespace)?;
            retry(namespace, || traffic::get(address, "/orders"))?;
        }
        Ok(())
    })
}

/// No node has the root key, and `doctor` gives its advice until the Secret is deleted.
fn root_key_goes_offline(operator: &Operator<'_>) -> anyhow::Result<()> {
    let copies = operator.sh("for node in 0 1 2; do
        kubectl exec tidegate-control-$node -- find . /etc/tidegate -name root.key -o -name admin-token
        done")?;
    assert_eq!(copies, "");
    await_advice(operator, &NEW_CLUSTER_ADVICE)?;
    operator.sh(&guide("Keys")?)?;
    await_advice(operator, &["BACKUP_MISSING"])
}

/// Waits until `doctor` gives exactly this advice.
fn await_advice(operator: &Operator<'_>, expected: &[&str]) -> anyhow::Result<()> {
    retry("the advice of doctor", || {
        let codes =
            operator.sh("tidegate cluster doctor -o json | jq -r '.advice[].code' | sort")?;
        anyhow::ensure!(codes.lines().eq(expected.iter().copied()), "{codes}");
        Ok(())
    })
}

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn rendered_manifests_form_a_cluster_and_change_nothing_the_second_time() -> anyhow::Result<()> {
    Operator::run(&[], |operator| {
        let apply = format!(
            "helm template tidegate {CHART} -n tidegate -f values.yaml | kubectl apply -f -"
        );
        operator.sh(&apply)?;
        operator.await_jobs()?;
        operator.log_in()?;
        let state = || {
            let voters = operator.await_healthy()?;
            let objects = operator.sh("kubectl get secrets -o custom-columns=:metadata.name,:metadata.resourceVersion
                kubectl get pods -l app.kubernetes.io/component!=setup -o custom-columns=:metadata.name,:metadata.uid")?;
            anyhow::Ok((voters, objects))
        };
        let before = state()?;
        await_advice(operator, &NEW_CLUSTER_ADVICE)?;
        operator.under_traffic(|| {
            // GitOps tools create a deleted Job again.
            for script in [&apply, &format!("kubectl delete jobs --all; {apply}")] {
                operator.sh(script)?;
                operator.await_jobs()?;
                assert_eq!(state()?, before);
            }
            // The job replaces a lost admin token by means of the root key.
            operator.sh(&format!(
                "kubectl delete secret tidegate-admin; kubectl delete jobs --all; {apply}"
            ))?;
            operator.await_jobs()?;
            operator.log_in()
        })
    })
}
