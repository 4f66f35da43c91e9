//! The guide's steps after a loss of data, during which no request fails.

use anyhow::ensure;
use tidegate_testkit::http;

use super::{
    fixture::{CHART, Operator, guide, retry},
    traffic,
};
use crate::manual::page::substitute;

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn the_loss_of_any_one_volume_heals() -> anyhow::Result<()> {
    Operator::run(&[], |operator| {
        operator.install("--set edge.persistence.enabled=true")?;
        // Healing must not need the root key.
        operator.sh(&guide("Keys")?)?;
        let lose = |pod| operator.sh(&substitute(&guide("A lost volume")?, "control-0", pod)?);
        operator.under_traffic(|| {
            for pod in ["control-0", "control-1", "control-2"] {
                let before = operator.await_healthy()?;
                lose(pod)?;
                retry(&format!("a new voter in {pod}"), || {
                    let after = operator.members(3, 0)?;
                    ensure!(after.difference(&before).count() == 1, "{after:?}");
                    Ok(())
                })?;
            }
            lose("edge-0")?;
            operator.await_healthy().map(drop)
        })
    })
}

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn a_backup_is_restored_by_the_steps_of_the_guide() -> anyhow::Result<()> {
    Operator::run(&[], |operator| {
        operator.install("")?;
        operator.under_traffic(|| {
            // The Secrets are of no use for the restore unless the job follows these rotations.
            operator.sh(
                "tidegate cluster rotate secrets --compromised --yes --write rotated.key
                tidegate cluster rotate ca --yes
                kubectl create job setup-now --from cronjob/tidegate-setup",
            )?;
            operator.await_jobs()?;
            operator.sh(&guide("Keys")?)?;
            operator.sh("tidegate cluster backup --to full.backup")?;
            operator.deploy("later")?;
            operator.sh(&guide("Disaster")?)?;
            // The bundle in the Secret must admit edges to the restored cluster.
            operator.sh("kubectl delete $(kubectl get pods -o name -l app.kubernetes.io/component=edge | tail -n 1)")?;
            operator.await_healthy().map(drop)
        })?;
        for edge in operator.edges()? {
            assert_eq!(http::get(edge, "/later")?.status, 404);
            traffic::get(edge, "/orders")?;
        }
        Ok(())
    })
}

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn an_encrypted_backup_and_a_surviving_volume_restore_the_cluster() -> anyhow::Result<()> {
    Operator::run(&[], |operator| {
        operator.install("--set control.mountAdminToken=true")?;
        operator.sh(&guide("Keys")?)?;
        let restore_with = |edits: &[(&str, &str)]| {
            let mut steps = guide("Disaster")?;
            for (shown, variant) in edits {
                steps = substitute(&steps, shown, variant)?;
            }
            operator.sh(&steps)?;
            operator.await_healthy().map(drop)
        };
        operator.under_traffic(|| {
            // A pair that age-keygen made for tests.
            operator.sh(
                "echo AGE-SECRET-KEY-1RCUTSWJLY4QGK209FQSUJ92340YDLZ8GLWHNQVW09F8EXC3EKSZSUWWS9E > backup.key
                 tidegate cluster backup --to full.backup.age --encrypt-to age1dhgm35e3dxcx4tarhp8h63r26m009slkqxqnueknms38evued97q3f22c7",
            )?;
            restore_with(&[
                ("in full.backup", "in full.backup.age backup.key"),
                ("restore full.backup", "restore full.backup.age --identity backup.key"),
                ("rm full.backup", "rm full.backup.age backup.key"),
            ])?;
            operator.deploy("later")?;
            let read_on_survivor = "kubectl exec tidegate-control-1 -- tidegate get api later";
            retry("the API on the survivor", || operator.sh(read_on_survivor))?;
            restore_with(&[
                ("control-0", "control-1"),
                (
                    "--selector app.kubernetes.io/instance=tidegate,app.kubernetes.io/component=control",
                    "data-tidegate-control-0 data-tidegate-control-2",
                ),
                ("in full.backup cluster.key", "in"),
                ("restore full.backup", "recover --force-new-cluster"),
                ("rm full.backup", "rm"),
            ])?;
            operator.sh(read_on_survivor).map(drop)
        })
    })
}

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn scaling_keeps_the_majority_and_a_single_node_creates_no_second_cluster() -> anyhow::Result<()> {
    Operator::run(&[], |operator| {
        operator.install("--set edge.persistence.enabled=true,control.scalingPolicy=true")?;
        operator.under_traffic(|| {
            let helm =
                format!("helm upgrade tidegate {CHART} --reuse-values --set control.replicas=1");
            for command in [
                &helm,
                "kubectl scale statefulset tidegate-control --replicas 1",
            ] {
                let rejection = operator.sh(&format!("! {command} 2>&1"))?;
                ensure!(rejection.contains("majority"), "{rejection}");
            }
            operator.members(3, 0)?;
            operator.sh(&guide("Scaling")?)?;
            retry("one member", || operator.members(1, 0).map(drop))
        })?;

        traffic::without_failed_requests(operator.load_balancer("tidegate")?, "/orders", || {
            // The log also has the lines of earlier pods of that name.
            let attempts = || {
                anyhow::Ok(
                    operator
                        .sh("kubectl logs tidegate-control-0")?
                        .matches("not joined yet")
                        .count(),
                )
            };
            let before = attempts()?;
            operator.sh(&guide("A lost volume")?)?;
            operator.sh("kubectl create job setup-now --from cronjob/tidegate-setup")?;
            operator.sh("kubectl delete pod tidegate-edge-0")?;
            retry(
                "an edge to serve from its volume while the node waits",
                || {
                    ensure!(attempts()? > before, "the node does not try to join");
                    let job = operator.sh("kubectl logs job/setup-now")?;
                    ensure!(job.contains("waiting"), "{job}");
                    operator.sh("kubectl wait pod/tidegate-edge-0 --for condition=Ready")
                },
            )?;
            let ready = operator.sh("kubectl get pod tidegate-control-0 -o jsonpath={..ready}")?;
            assert_eq!(ready, "false");
            Ok(())
        })
    })
}

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn a_removed_or_revoked_pod_gets_no_new_bundle() -> anyhow::Result<()> {
    Operator::run(&[], |operator| {
        operator
            .install("--set edge.persistence.enabled=true,control.settings.audit-retention=0s")?;
        operator.await_jobs()?;
        let bundle = |kind: &str| {
            operator.sh(&format!(
                "kubectl get secret tidegate-setup-{kind} -o jsonpath={{.data}}"
            ))
        };
        let excluded = [
            ("node", "control-2", bundle("node")?),
            ("edge", "edge-0", bundle("edge")?),
        ];
        // A new CA outdates both bundles.
        operator.sh(r#"tidegate edges revoke tidegate-edge-0 --yes
            tidegate cluster rotate ca --yes
            node=$(tidegate cluster members | awk '/tidegate-control-2/ {print $1}')
            tidegate cluster remove "$node" --yes
            kubectl create job setup-now --from cronjob/tidegate-setup"#)?;
        for (kind, pod, before) in excluded {
            retry("the job to name the pod", || {
                let log = operator.sh("kubectl logs job/setup-now")?;
                ensure!(log.contains(&format!("pod/tidegate-{pod}")), "{log}");
                Ok(())
            })?;
            ensure!(bundle(kind)? == before, "{pod} has a new bundle");
            operator.sh(&substitute(&guide("A lost volume")?, "control-0", pod)?)?;
        }
        operator.await_jobs()?;
        // A revocation alone outdates the bundle of edges too.
        operator.sh("tidegate edges revoke tidegate-edge-1 --yes")?;
        operator.sh(&substitute(
            &guide("A lost volume")?,
            "control-0",
            "edge-1",
        )?)?;
        operator.sh("kubectl create job setup-again --from cronjob/tidegate-setup")?;
        operator.await_jobs()?;
        operator.await_healthy().map(drop)
    })
}
