//! Upgrades keep the cluster, and fail no request.

use anyhow::{Context as _, ensure};
use tidegate_testkit::{
    Image,
    released::{LATEST, latest_programs},
};

use super::fixture::{CHART, NEXT_TAG, Operator, REPOSITORY, guide, retry};
use crate::manual::page::substitute;

/// A commit whose chart has no setup job: its notes form a cluster by hand. The values of such an installation lack many keys,
/// because `--reuse-values` never adds one.
const MANUAL_CHART_COMMIT: &str = "b397792f";

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn an_upgrade_and_the_deletion_of_each_pod_fail_no_request() -> anyhow::Result<()> {
    Operator::run(&[], |operator| {
        operator.install("--set control.mountAdminToken=true")?;
        let voters = operator.members(3, 0)?;
        for node in 0..3 {
            let status = format!("kubectl exec tidegate-control-{node} -- tidegate cluster status");
            retry("the admin token in the pod", || operator.sh(&status))?;
        }
        operator.under_traffic(|| {
            upgrade(operator)?;
            let pods = operator.sh(
                "kubectl get pods -o name -l 'app.kubernetes.io/component in (control, edge)'",
            )?;
            for pod in pods.lines() {
                operator.sh(&format!("kubectl delete {pod}"))?;
                assert_eq!(operator.await_healthy()?, voters, "after deleting {pod}");
            }
            Ok(())
        })
    })
}

#[test]
#[ignore = "starts a Kubernetes cluster, and builds the latest release"]
fn the_released_chart_upgrades_in_place() -> anyhow::Result<()> {
    let released = Image::tidegate("released", &latest_programs()?);
    Operator::run(&[released], |operator| {
        unpack_chart(operator, LATEST, "released")?;
        operator.sh(
            "helm install tidegate ./released -f values.yaml --wait --set image.tag=released",
        )?;
        operator.log_in()?;
        let voters = operator.await_healthy()?;
        operator.under_traffic(|| {
            upgrade(operator)?;
            assert_eq!(operator.members(3, 0)?, voters);
            operator.sh("tidegate cluster raise-level").map(drop)
        })
    })
}

#[test]
#[ignore = "starts a Kubernetes cluster, and builds the latest release"]
fn a_cluster_that_was_formed_by_hand_upgrades_in_place() -> anyhow::Result<()> {
    let released = Image::tidegate("released", &latest_programs()?);
    Operator::run(&[released], |operator| {
        install_by_hand(operator)?;
        unpack_chart(operator, LATEST, "released")?;
        operator.sh("helm upgrade tidegate ./released --reuse-values --wait")?;
        let voters = operator.await_healthy()?;
        operator.under_traffic(|| {
            upgrade(operator)?;
            assert_eq!(operator.members(3, 0)?, voters);
            let notes = operator.sh(&guide("A cluster that was formed by hand")?)?;
            ensure!(!notes.contains("tidegate-root-key"), "{notes}");
            // Only the first pod had the admin token, and the bundle of the notes has no uses left.
            operator.sh(&guide("A lost volume")?)?;
            retry("a new voter", || {
                ensure!(
                    operator.members(3, 0)? != voters,
                    "the lost node is a member"
                );
                Ok(())
            })?;
            operator.await_healthy().map(drop)
        })
    })
}

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn manual_steps_after_the_job_get_their_limits_and_warnings() -> anyhow::Result<()> {
    Operator::run(&[], |operator| {
        operator.install("")?;
        operator.await_jobs()?;
        let warnings = operator.sh(
            "tidegate cluster add tidegate-control-2.tidegate-control.tidegate.svc:7401 2>&1
             tidegate token create --kind edge --region limited --uses 100 2>&1 > edge.join",
        )?;
        for remedy in ["control.voters", "--from=cronjob/tidegate-setup"] {
            ensure!(warnings.contains(remedy), "{warnings}");
        }
        let unlimited = operator.sh(
            r#"tidegate get tokens -o json | jq -j '.[] | select(.name | startswith("tidegate-setup-edge")) | .id'"#,
        )?;
        operator.under_traffic(|| {
            operator.sh(
                "kubectl create secret generic tidegate-edge --from-file=edge.join
                 kubectl create job setup-now --from=cronjob/tidegate-setup",
            )?;
            operator.await_jobs()?;
            operator.await_healthy().map(drop)
        })?;
        let edges = operator.sh("tidegate edges -o json | jq -r '.[].region'")?;
        assert_eq!(edges.matches("limited").count(), 2, "{edges}");
        let tokens = operator.sh("tidegate get tokens -o json")?;
        ensure!(!tokens.contains(&unlimited), "{tokens}");
        Ok(())
    })
}

fn upgrade(operator: &Operator<'_>) -> anyhow::Result<()> {
    operator.sh(&format!("helm upgrade tidegate {CHART} --reuse-values --set image.tag={NEXT_TAG} --wait --wait-for-jobs"))?;
    operator.await_healthy()?;
    let images = operator.sh("kubectl get pods -l app.kubernetes.io/component!=setup -o jsonpath={..containers[*].image}")?;
    ensure!(
        images.split(' ').all(|image| image.ends_with(NEXT_TAG)),
        "{images}"
    );
    Ok(())
}

fn unpack_chart(operator: &Operator<'_>, commit: &str, folder: &str) -> anyhow::Result<()> {
    operator.sh(&format!(
        "mkdir {folder}
         git -c 'safe.directory=*' -C '{REPOSITORY}' archive {commit}:{CHART} | tar -x -C {folder}"
    ))?;
    Ok(())
}

/// Installs the chart without a setup job, and follows its notes.
fn install_by_hand(operator: &Operator<'_>) -> anyhow::Result<()> {
    unpack_chart(operator, MANUAL_CHART_COMMIT, "manual")?;
    let install = "helm install tidegate ./manual -f values.yaml --set image.tag=released";
    let preview = operator.sh(&format!("{install} --dry-run=client"))?;
    let (_, notes) = preview.split_once("\nNOTES:").context("no notes")?;
    let commands: Vec<_> = notes
        .lines()
        .filter(|line| line.starts_with("  "))
        .collect();
    let script = substitute(
        &commands.join("\n"),
        "tg cluster promote NUMBER",
        "for id in $(tg cluster status -o json | jq '.members[].id | select(. != 1)'); do tg cluster promote $id; done",
    )?;
    // A failure inside a list with `&&` does not end the script.
    operator.sh(&format!(
        "{install}
         kubectl wait --for=create pod/tidegate-control-0 --timeout 5m
         {script}
         test -s tidegate-keys/root.key
         kubectl exec tidegate-control-0 -- test ! -e root.key
         for file in ca.pem admin-token; do kubectl exec tidegate-control-0 -- cat $file > $file; done"
    ))?;
    operator.log_in_with_files()
}
