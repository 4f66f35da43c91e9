//! The test cluster treats pods as Kubernetes does.

use std::{
    env, fs,
    io::{self, BufRead as _, BufReader, Write as _},
    process::{Command, Stdio},
    thread,
};

use anyhow::Context as _;
use tidegate_testkit::{Image, TEST_TIMEOUT, TestCluster, children, eventually};

const EXEC: &str = "kubectl exec -i web-0 -c web --";

fn with_pods(test: impl FnOnce(&TestCluster) -> anyhow::Result<()>) -> anyhow::Result<()> {
    let image = Image {
        name: "base".to_owned(),
        programs: Vec::new(),
        entrypoint: Vec::new(),
        user: 1000,
        home: "/".to_owned(),
    };
    TestCluster::run(&[image], |cluster| {
        fs::write(
            cluster.home().join("pods.yaml"),
            include_str!("test_cluster.yaml"),
        )?;
        cluster.sh(
            "kubectl apply -f pods.yaml; kubectl rollout status statefulset/web --timeout 2m",
        )?;
        test(cluster)
    })
}

fn await_output(cluster: &TestCluster, script: &str, expected: &str) -> anyhow::Result<()> {
    eventually(expected, TEST_TIMEOUT, || {
        let output = cluster.sh(script)?;
        anyhow::ensure!(output == expected, "{output}");
        Ok(true)
    })
}

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn pods_run_as_in_kubernetes() -> anyhow::Result<()> {
    with_pods(|cluster| {
        assert_eq!(cluster.sh("kubectl logs web-0")?, "web-0 first 2 $(WORD)");
        cluster.sh(
            "kubectl wait job/client --for condition=Complete --timeout 2m
            kubectl wait job/fails --for condition=Failed --timeout 2m
            kubectl delete pod sleeps --grace-period 1",
        )?;
        containers_are_confined(cluster)?;
        secrets_follow_changes_and_roles(cluster)?;
        claims_outlast_restarts_and_pods(cluster)?;
        load_balancers_get_requested_addresses(cluster)
    })
}

fn load_balancers_get_requested_addresses(cluster: &TestCluster) -> anyhow::Result<()> {
    let usable = TestCluster::STATIC_ADDRESS.to_string();
    for (requested, expected) in [
        (TestCluster::ADDRESS, ""),
        (TestCluster::STATIC_ADDRESS, usable.as_str()),
    ] {
        cluster.sh(&format!(
            "kubectl patch service web -p 'spec: {{loadBalancerIP: {requested}}}'"
        ))?;
        await_output(
            cluster,
            "kubectl get service web -o jsonpath={..ingress[*].ip}",
            expected,
        )?;
    }
    Ok(())
}

fn containers_are_confined(cluster: &TestCluster) -> anyhow::Result<()> {
    let exec = |script: &str| cluster.sh(&format!("echo '{script}' | {EXEC} sh"));
    assert_eq!(exec("id -u; id -G; uname -n")?, "1000\n1000 2000\nweb-0");
    assert_eq!(exec("grep -c ^Cap.*0000000000000000 /proc/1/status")?, "5");
    assert_eq!(exec("ip route show default")?, "");
    assert_eq!(cluster.sh("ip route show default")?, "");
    let writable = exec(r#"grep " rw," /proc/mounts | cut -d " " -f 2"#)?;
    assert_eq!(writable, "/proc\n/data\n/scratch");
    assert!(exec("touch /tmp/file").is_err());
    Ok(())
}

fn secrets_follow_changes_and_roles(cluster: &TestCluster) -> anyhow::Result<()> {
    cluster.sh(r#"kubectl patch secret word -p '{"stringData": {"word": "second"}}'"#)?;
    await_output(cluster, &format!("{EXEC} cat /etc/word/word"), "second")?;
    let read = format!(
        "{EXEC} sh -c 'cd /var/run/secrets/kubernetes.io/serviceaccount
        curl -s -o /dev/null -w %{{http_code}} --cacert ca.crt --oauth2-bearer $(cat token) \
        https://$KUBERNETES_SERVICE_HOST/api/v1/namespaces/$(cat namespace)/secrets/word'"
    );
    assert_eq!(cluster.sh(&read)?, "403");
    cluster.sh("kubectl create role reader --verb get --resource secrets
        kubectl create rolebinding reader --role reader --serviceaccount default:default")?;
    await_output(cluster, &read, "200")
}

fn claims_outlast_restarts_and_pods(cluster: &TestCluster) -> anyhow::Result<()> {
    let address = cluster.sh("kubectl get service web -o jsonpath={..ingress[0].ip}")?;
    let events = format!("curl -fsS -m 2 {address}/events | xargs");
    cluster.sh(&format!("{EXEC} touch /scratch/dead"))?;
    cluster.sh("kubectl wait pod/web-0 --for jsonpath={.status.containerStatuses[0].restartCount}=1 --timeout 2m")?;
    await_output(cluster, &events, "init hook term")?;
    cluster.sh("kubectl delete pod web-0")?;
    await_output(cluster, &events, "init hook term hook term init")?;
    cluster.sh("kubectl delete pvc/data-web-0 pod/web-0")?;
    await_output(cluster, &events, "init")
}

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn a_killed_test_leaves_no_process() -> anyhow::Result<()> {
    let mut test = Command::new(env::current_exe()?)
        .args(["child_waits", "--ignored"])
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()?;
    let mut lines = BufReader::new(test.stderr.take().context("a pipe")?).lines();
    let is_ready = lines.any(|line| line.is_ok_and(|line| line == "ready"));
    let processes = descendants(test.id());
    test.kill()?;
    test.wait()?;
    assert!(is_ready && processes.len() > 10, "{processes:?}");
    eventually("all processes to exit", TEST_TIMEOUT, || {
        Ok(processes
            .iter()
            .all(|pid| fs::read_link(format!("/proc/{pid}/exe")).is_err()))
    })
}

fn descendants(pid: u32) -> Vec<u32> {
    let children = children(pid).unwrap_or_default();
    children
        .into_iter()
        .flat_map(descendants)
        .chain([pid])
        .collect()
}

#[test]
#[ignore = "another test starts and kills it"]
fn child_waits() -> anyhow::Result<()> {
    with_pods(|_| {
        writeln!(io::stderr(), "ready")?;
        thread::sleep(2 * TEST_TIMEOUT);
        Ok(())
    })
}
