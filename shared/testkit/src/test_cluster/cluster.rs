//! Starts the cluster around a test, and reports its state if the test fails.

use std::{
    env,
    ffi::OsStr,
    fs,
    net::{Ipv4Addr, UdpSocket},
    os::unix::fs::symlink,
    panic::{AssertUnwindSafe, catch_unwind},
    path::{Path, PathBuf},
    process::{Child, Command},
    sync::Arc,
    thread,
};

use anyhow::{Context as _, anyhow};
use serde_json::json;
use tokio::runtime::Runtime;

use super::{
    command::output,
    dns,
    image::Image,
    isolation::{self, STATE},
    kubelet_api,
    network::{self, NODE_ADDRESS, POD_NETWORK},
    node::{NODE_NAME, Node, log_event},
    objects::Objects,
    reconcile,
    second_server::SecondApiServer,
};
use crate::{Kubernetes, TEST_TIMEOUT, eventually, installed};

const CLIENTS: [&str; 2] = ["helm", "kubectl"];
/// With the feature gate, the API server would translate the WebSocket of `kubectl exec` to SPDY.
const API_FLAGS: &str = "--kubelet-preferred-address-types=InternalIP \
    --feature-gates=TranslateStreamCloseWebsocketRequests=false";
const CONTROLLERS: &str = "deployment,replicaset,statefulset,job,cronjob,ttl-after-finished,disruption,endpointslice,\
    garbagecollector,namespace,serviceaccount,root-ca-cert-publisher,pvc-protection,clusterrole-aggregation";
const CONTROLLERS_PORT: u16 = 10257;
const PROXY_PORT: u16 = 10256;
/// How much of the end of each log a report has.
const REPORTED_LINES: usize = 60;

/// A Kubernetes cluster that runs pods as processes, for one test.
///
/// The test is on the cluster's node. It can resolve and reach Services as a pod of the namespace `default` does, and
/// pods reach its servers at [`TestCluster::ADDRESS`]. Nothing outside the cluster is reachable.
#[derive(Debug)]
pub struct TestCluster {
    api: Kubernetes,
    _processes: Vec<Child>,
}

impl TestCluster {
    /// The address of the node.
    pub const ADDRESS: Ipv4Addr = NODE_ADDRESS;
    /// A `loadBalancerIP` that is free: the addresses of other load balancers end as their cluster IPs do, above 16.
    pub const STATIC_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 0, 1, 10);

    /// Calls `test` with a new cluster. All its processes and files end with the test, even with a killed one.
    ///
    /// This must be the last statement of a test function, which runs again in another process. The statements before it
    /// therefore run twice, and only they can install tools.
    ///
    /// # Errors
    /// Fails if the cluster does not start. If `test` fails or panics, the error has the pods and their logs.
    pub fn run(
        images: &[Image],
        test: impl FnOnce(&Self) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        if !isolation::is_inside() {
            install_tools()?;
            return isolation::run_test();
        }
        let cluster = Self::start(images)?;
        catch_unwind(AssertUnwindSafe(|| test(&cluster)))
            .unwrap_or_else(|_| Err(anyhow!("the test panicked")))
            .map_err(|error| {
                let report = cluster.report().unwrap_or_else(|error| error.to_string());
                anyhow!("{report}\n{error:#}")
            })
    }

    /// Runs this program again with `arguments`, in namespaces where it can call [`TestCluster::run`] although it is no
    /// test. Returns its standard output. It cannot install tools there.
    ///
    /// # Errors
    /// Fails if the program does.
    pub fn isolate(arguments: &[&str]) -> anyhow::Result<String> {
        install_tools()?;
        isolation::run_program(arguments)
    }

    /// Starts the API server of another cluster.
    ///
    /// # Errors
    /// Fails if it does not start, or has been started before.
    pub fn second_api_server(&self) -> anyhow::Result<SecondApiServer> {
        SecondApiServer::start()
    }

    /// Returns the directory with the logs of containers. The report of a failed test has the end of each file in it.
    #[must_use]
    pub fn logs(&self) -> PathBuf {
        Path::new(STATE).join("logs")
    }

    /// Writes the logs of all later containers to a directory that outlasts the cluster.
    ///
    /// # Errors
    /// Fails if the directory cannot be created.
    pub fn keep_logs(&self, directory: &Path) -> anyhow::Result<()> {
        fs::create_dir_all(directory)?;
        output(
            Command::new("mount")
                .arg("--bind")
                .arg(directory)
                .arg(self.logs()),
        )
        .map(drop)
    }

    /// Returns the API server.
    #[must_use]
    pub fn api(&self) -> &Kubernetes {
        &self.api
    }

    /// Returns the home and working directory of scripts.
    #[must_use]
    pub fn home(&self) -> PathBuf {
        Path::new(STATE).join("home")
    }

    /// Puts a program on the `PATH` of scripts.
    ///
    /// # Errors
    /// Fails if one of that name has been added.
    pub fn add_program(&self, program: &Path) -> anyhow::Result<()> {
        let name = program.file_name().context("a program has a name")?;
        Ok(symlink(program, Path::new(STATE).join("bin").join(name))?)
    }

    /// Runs a Bash script, in which `helm` and `kubectl` act as an administrator. Returns its trimmed output.
    ///
    /// # Errors
    /// Fails at the first failing command, or after ten minutes.
    pub fn sh(&self, script: &str) -> anyhow::Result<String> {
        let mut bash = self.command("timeout");
        bash.args(["10m", "bash", "-euo", "pipefail", "-c", script]);
        let text = output(&mut bash).with_context(|| script.to_owned())?;
        Ok(text.trim().to_owned())
    }

    /// Returns a command with the directory and the variables of scripts.
    #[must_use]
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let path = env::var("PATH").unwrap_or_default();
        let mut command = Command::new(program);
        command
            .current_dir(self.home())
            .env_clear()
            .env("HOME", self.home())
            .env("KUBECONFIG", kubeconfig())
            .env("PATH", format!("{STATE}/bin:{path}"));
        command
    }

    fn start(images: &[Image]) -> anyhow::Result<Self> {
        isolation::mount_state(&dns::resolver("default"))?;
        network::create()?;
        let directory = Path::new(STATE).join("api");
        let api = Kubernetes::at(NODE_ADDRESS, &directory);
        let mut processes = Vec::from(api.start(API_FLAGS)?);
        api.write_kubeconfig()?;
        start_node(&api, images)?;
        let log = || fs::read_to_string(directory.join("log")).unwrap_or_default();
        processes.extend(start_controllers(&api).with_context(log)?);
        let cluster = Self {
            api,
            _processes: processes,
        };
        for client in CLIENTS {
            cluster.add_program(&installed(client)?)?;
        }
        Ok(cluster)
    }

    fn report(&self) -> anyhow::Result<String> {
        let files = fs::read_dir(self.logs())?.map(|file| Ok(file?.path()));
        let mut files = files.collect::<anyhow::Result<Vec<_>>>()?;
        files.sort();
        let logs = output(
            Command::new("tail")
                .arg("--verbose")
                .arg(format!("--lines={REPORTED_LINES}"))
                .args(files),
        )?;
        let objects = self.sh(
            "kubectl get --all-namespaces events --field-selector type=Warning
            kubectl get --all-namespaces pods,jobs,persistentvolumeclaims,secrets",
        );
        Ok(format!(
            "{logs}\n{}\n",
            objects.unwrap_or_else(|error| format!("{error:#}"))
        ))
    }
}

fn install_tools() -> anyhow::Result<()> {
    for tool in CLIENTS.into_iter().chain(["kubernetes"]) {
        installed(tool)?;
    }
    Ok(())
}

fn kubeconfig() -> String {
    format!("{STATE}/api/kubeconfig")
}

/// Starts and registers the node. Its threads end with the process.
fn start_node(api: &Kubernetes, images: &[Image]) -> anyhow::Result<()> {
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let runtime = Runtime::new()?;
    let objects = runtime.block_on(Objects::watch(&kubeconfig()))?;
    let node = Arc::new(Node::new(objects, images));
    let port = runtime.block_on(kubelet_api::start(Arc::clone(&node)))?;
    let object = json!({"metadata": {"name": NODE_NAME}, "status": {
        "addresses": [{"type": "InternalIP", "address": NODE_ADDRESS}],
        "conditions": [{"type": "Ready", "status": "True"}],
        "daemonEndpoints": {"kubeletEndpoint": {"Port": port}}}});
    api.call("POST", "/api/v1/nodes", Some(&object))?;

    let (socket, dns_node) = (UdpSocket::bind((NODE_ADDRESS, 53))?, Arc::clone(&node));
    thread::spawn(move || {
        loop {
            if let Err(error) = dns::respond(&socket, &dns_node.objects) {
                log_event("DNS", &format!("{error:#}"));
            }
        }
    });
    thread::spawn(move || {
        let _runtime = runtime;
        reconcile::run(&node)
    });
    Ok(())
}

/// Starts the controller manager and kube-proxy, and waits until both work.
fn start_controllers(api: &Kubernetes) -> anyhow::Result<[Child; 2]> {
    let (programs, kubeconfig) = (installed("kubernetes")?, kubeconfig());
    let controllers = format!(
        "--kubeconfig={kubeconfig} --controllers={CONTROLLERS} --leader-elect=false \
         --secure-port={CONTROLLERS_PORT} --kube-api-qps=200 --root-ca-file={}",
        api.ca_file().display()
    );
    // By default kube-proxy would resize the connection table, which the whole machine shares.
    let proxy = format!(
        "--kubeconfig={kubeconfig} --proxy-mode=nftables --hostname-override={NODE_NAME} \
         --cluster-cidr={POD_NETWORK}/16 --healthz-bind-address={NODE_ADDRESS}:{PROXY_PORT} --oom-score-adj=0 \
         --conntrack-max-per-core=0 --conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0"
    );
    let launch =
        |name, flags, port| api.launch(&programs.join(name), flags, (NODE_ADDRESS, port).into());
    let processes = [
        launch("kube-controller-manager", &controllers, CONTROLLERS_PORT)?,
        launch("kube-proxy", &proxy, PROXY_PORT)?,
    ];
    eventually("the controllers to work", TEST_TIMEOUT, || {
        api.call(
            "GET",
            "/api/v1/namespaces/default/serviceaccounts/default",
            None,
        )?;
        let rules = output(Command::new("nft").args(["list", "ruleset"]))?;
        Ok(rules.contains("default/kubernetes"))
    })?;
    Ok(processes)
}
