//! The steps of the job, which are repeated until all succeed.

use std::{collections::BTreeSet, time::Duration};

use anyhow::{Context as _, anyhow, ensure};
use k8s_openapi::api::{
    apps::v1::{Deployment, StatefulSet},
    core::v1::{PersistentVolumeClaim, Pod, Secret},
};
use kube::{Api, Client};
use tidegate_proto::admin::v1::{
    ClusterStatus, GetStatusRequest, Member, Role, cluster_service_client::ClusterServiceClient,
};
use tokio::time::{Instant, sleep, timeout};

use super::{
    arguments::{GRPC_PORT, SetupArguments},
    client::{self, Admin},
    cluster_key,
    credentials::{Issuer, bundle},
    excluded::Excluded,
    first_keys, gateway_user, members,
    pods::{refresh_volumes, replace_edges},
    secrets::{CA, ROOT_KEY, Secrets as _, TOKEN},
};
use crate::{bootstrap, ports};

const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(120);
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The most addresses that a join bundle can have.
const CONTROL_MAX: usize = 32;
const VOTERS_ANNOTATION: &str = "tidegate/voters";
/// The key of a recovered admin token until nodes may have it. They mount only [`TOKEN`].
const PENDING_TOKEN: &str = "token.pending";

struct Job {
    arguments: SetupArguments,
    secrets: Api<Secret>,
    stateful_sets: Api<StatefulSet>,
    deployments: Api<Deployment>,
    pod_api: Api<Pod>,
    claims: Api<PersistentVolumeClaim>,
    /// The gRPC addresses of the pods.
    pods: Vec<String>,
}

/// Runs the job with the service account of its pod.
pub(crate) async fn run(arguments: SetupArguments) -> anyhow::Result<()> {
    let stop = ports::stop_signal().context("cannot listen for signals")?;
    let config =
        kube::Config::incluster().context("setup runs only in a pod with a service account")?;
    let client = Client::try_from(config)?;
    let job = Job {
        pods: arguments.pod_addresses(client.default_namespace()),
        secrets: Api::default_namespaced(client.clone()),
        deployments: Api::default_namespaced(client.clone()),
        pod_api: Api::default_namespaced(client.clone()),
        claims: Api::default_namespaced(client.clone()),
        stateful_sets: Api::default_namespaced(client),
        arguments,
    };
    tokio::select! {
        () = stop => Err(anyhow!("stopped before the cluster was set up")),
        outcome = job.retry() => outcome,
    }
}

impl Job {
    async fn retry(&self) -> anyhow::Result<()> {
        let (started, mut logged) = (Instant::now(), String::new());
        let mut announced = String::new();
        loop {
            let outcome = timeout(ATTEMPT_TIMEOUT, Box::pin(self.attempt())).await;
            let cause = match outcome.unwrap_or_else(|_elapsed| {
                Err(anyhow!("the API server or a node does not respond"))
            }) {
                Err(error) if started.elapsed() < self.arguments.timeout => format!("{error:#}"),
                outcome => return outcome,
            };
            if cause != logged {
                tracing::info!(cause, "waiting");
                logged = cause;
            }
            sleep(RETRY_DELAY).await;
            // After the delay, in which kubelets have seen the Secret. The next attempt reports a failure to read it.
            let refresh =
                refresh_volumes(&self.pod_api, &self.secrets, &self.arguments, &announced);
            let refreshed = timeout(ATTEMPT_TIMEOUT, Box::pin(refresh)).await;
            if let Ok(Ok(version)) = refreshed {
                announced = version;
            }
        }
    }

    async fn attempt(&self) -> anyhow::Result<()> {
        let (arguments, secrets) = (&self.arguments, &self.secrets);
        let owns_cluster = arguments.server.is_none();
        if owns_cluster {
            first_keys::ensure(secrets, arguments, self.are_nodes_empty()).await?;
            if !self.is_managed().await? {
                self.copy_manual_secrets(true).await?;
                let secret = arguments.admin_secret();
                tracing::warn!(
                    secret,
                    "the cluster was formed by hand and is left alone until this secret has token and ca.pem"
                );
                return Ok(());
            }
        }
        self.copy_manual_secrets(false).await?;
        let admin = Box::pin(self.log_in()).await?;
        let mut cluster = ClusterServiceClient::new(admin.clone());
        let status = cluster.get_status(GetStatusRequest {}).await?.into_inner();
        let ca_pem = status.authorities.as_str();
        ensure!(
            !ca_pem.is_empty(),
            "node {} is not upgraded yet",
            status.node_id
        );
        let formed = Box::pin(self.admit_pods(&admin, &status)).await;
        if owns_cluster {
            let mut login = secrets.read(&arguments.admin_secret()).await?;
            if login.text(CA) != Some(ca_pem.trim()) {
                login.set(CA, ca_pem);
                secrets.write(login).await?;
            }
            cluster_key::refresh(&admin, secrets, &arguments.cluster_key_secret(), ca_pem).await?;
        }
        formed.inspect(|()| tracing::info!("the cluster is set up"))
    }

    /// Gives the pods their credentials, and makes the nodes members.
    async fn admit_pods(&self, admin: &Admin, status: &ClusterStatus) -> anyhow::Result<()> {
        let (ca_pem, members) = (status.authorities.as_str(), status.members.as_slice());
        let (arguments, secrets) = (&self.arguments, &self.secrets);
        let excluded = Excluded {
            admin,
            arguments,
            pods: &self.pod_api,
            claims: &self.claims,
        };
        Box::pin(excluded.check_nodes(members)).await?;
        let mut login = secrets.read(&arguments.admin_secret()).await?;
        if let Some(token) = login.remove(PENDING_TOKEN) {
            login.set(TOKEN, token);
            secrets.write(login).await?;
        }
        let mut issuer = Issuer {
            admin,
            secrets,
            arguments,
            ca_pem,
            control: self.control(members),
            revoked_ms: 0,
        };
        issuer.ensure(&arguments.node_secret, Role::Node).await?;
        for (secret, role) in [
            (&arguments.metrics_secret, Role::Viewer),
            (&arguments.backup_secret, Role::Admin),
        ] {
            if let Some(secret) = secret {
                issuer.ensure(secret, role).await?;
            }
        }
        // Its failure must not keep nodes and edges from joining.
        let controller = Box::pin(gateway_user::ensure(&issuer)).await;
        let formed = Box::pin(self.reconcile_members(admin)).await;
        // The first bundle waits for the voters, so that ready edges mean a complete installation.
        if let Some(secret) = &arguments.edge_secret
            && (formed.is_ok() || secrets.read(secret).await?.exists)
        {
            issuer.revoked_ms = Box::pin(excluded.check_edges()).await?;
            // Edges prefer this one.
            let manual = arguments.manual_secret("edge");
            if secrets.read(&manual).await?.exists {
                issuer.ensure(&manual, Role::Edge).await?;
                let manual = secrets.read(&manual).await?;
                let version = manual.version().to_owned();
                let replace = Box::pin(replace_edges(&self.deployments, arguments, version));
                Box::pin(issuer.adopt_limits(secret, manual, replace)).await?;
            }
            issuer.ensure(secret, Role::Edge).await?;
        }
        formed.and(controller)
    }

    /// Fills the job's Secrets, to which the chart refers, from those that were made by hand.
    async fn copy_manual_secrets(&self, overwrites: bool) -> anyhow::Result<()> {
        let (arguments, secrets) = (&self.arguments, &self.secrets);
        for (own, suffix) in [
            (&arguments.edge_secret, "edge"),
            (&arguments.metrics_secret, "metrics"),
            (&arguments.backup_secret, "backup"),
        ] {
            let Some(own) = own else { continue };
            let mut own = secrets.read(own).await?;
            let manual = secrets.read(&arguments.manual_secret(suffix)).await?;
            if manual.exists && (overwrites || !own.exists) && own.copy_values(manual) {
                secrets.write(own).await?;
            }
        }
        Ok(())
    }

    async fn are_nodes_empty(&self) -> anyhow::Result<bool> {
        for pod in &self.pods {
            if !bootstrap::is_empty_node(pod)
                .await
                .with_context(|| format!("cannot tell whether {pod} has data"))?
            {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns whether this job has formed the cluster, or was given access to it.
    async fn is_managed(&self) -> anyhow::Result<bool> {
        let arguments = &self.arguments;
        for name in [
            arguments.admin_secret(),
            arguments.root_key_secret(),
            arguments.cluster_key_secret(),
        ] {
            if self.secrets.read(&name).await?.exists {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Connects with the admin token, and replaces a missing or rejected one if the root key is there.
    async fn log_in(&self) -> anyhow::Result<Admin> {
        let (arguments, name) = (&self.arguments, self.arguments.admin_secret());
        let mut login = self.secrets.read(&name).await?;
        // Helm owns the admin Secret of another region, so there only the bundle follows rotations of the CA.
        let node = bundle(
            &self.secrets.read(&arguments.node_secret).await?,
            Role::Node,
        );
        let authorities = node.map(|node| node.authorities).unwrap_or_default();
        let ca_pem = format!("{}\n{authorities}", login.text(CA).unwrap_or_default());
        ensure!(
            !ca_pem.trim().is_empty(),
            "the Secret {name} needs the key {CA}"
        );
        let addresses: Vec<String> = arguments.server.iter().chain(&self.pods).cloned().collect();
        let channel = client::connect(&addresses, &ca_pem).await?;
        if let Some(token) = login.text(TOKEN)
            && let Some(admin) = client::authenticate(&channel, token).await?
        {
            if login.remove(PENDING_TOKEN).is_some() {
                self.secrets.write(login).await?;
            }
            return Ok(admin);
        }
        if let Some(token) = login.text(PENDING_TOKEN)
            && let Some(admin) = client::authenticate(&channel, token).await?
        {
            return Ok(admin);
        }
        let root = self.secrets.read(&arguments.root_key_secret()).await?;
        let root = root.get(ROOT_KEY).with_context(|| {
            format!("the Secret {name} needs a valid admin token in the key {TOKEN}; see tidegate token recover")
        })?;
        let token = client::recover_token(&channel, root).await?;
        login.set(PENDING_TOKEN, token.as_str());
        self.secrets.write(login).await?;
        client::authenticate(&channel, &token)
            .await?
            .context("the new admin token is not valid yet")
    }

    /// Returns the URLs of the members, and of the pods that are to become members.
    fn control(&self, members: &[Member]) -> Vec<String> {
        let members = members.iter().map(|member| member.grpc_address.clone());
        let pods = (0..self.arguments.replicas)
            .map(|ordinal| format!("{}:{GRPC_PORT}", self.arguments.host(ordinal)));
        let addresses: BTreeSet<String> = members.chain(pods).collect();
        addresses
            .iter()
            .take(CONTROL_MAX)
            .map(|address| format!("https://{address}"))
            .collect()
    }

    async fn reconcile_members(&self, admin: &Admin) -> anyhow::Result<()> {
        let (name, wanted) = (self.arguments.stateful_set(), self.arguments.replicas);
        let set = self
            .stateful_sets
            .get(&name)
            .await
            .with_context(|| format!("cannot read the StatefulSet {name}"))?;
        let replicas = set.spec.and_then(|spec| spec.replicas);
        let voters = set
            .metadata
            .annotations
            .unwrap_or_default()
            .remove(VOTERS_ANNOTATION);
        // An upgrade whose StatefulSet was rejected still creates its job, and an older job may still run.
        if replicas != Some(i32::from(wanted)) || voters != Some(self.arguments.voters.to_string())
        {
            tracing::warn!(
                replicas,
                wanted,
                "members not changed: the pods differ from control.replicas or control.voters"
            );
            return Ok(());
        }
        members::reconcile(admin, &self.arguments).await
    }
}
