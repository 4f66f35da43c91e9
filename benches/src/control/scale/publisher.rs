//! A node and an edge, and a publisher who owns all of their APIs.

use std::{cell::Cell, fs, ops::Range, path::PathBuf, process::Command};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tidegate_proto::admin::v1::{
    ApplyRequest, CreateApplicationRequest, CreateSubscriptionRequest, CreateSubscriptionsRequest,
    SourceDocument, api_service_client::ApiServiceClient,
    application_service_client::ApplicationServiceClient, apply_result::Outcome,
    subscription_service_client::SubscriptionServiceClient,
};
use tonic::{
    Request,
    metadata::{Ascii, MetadataValue},
    transport::Channel,
};

use super::definition;
use crate::{
    control::cluster::{Cluster, authorised},
    programs,
};

/// APIs that are applied in one call, and that one application subscribes to.
const BATCH: usize = 20;

pub(super) struct Publisher {
    pub(super) cluster: Cluster,
    pub(super) channel: Channel,
    pub(super) api_count: usize,
    /// The key of each API's subscription.
    pub(super) key_ids: Vec<String>,
    pub(super) token: MetadataValue<Ascii>,
    program: PathBuf,
    endpoints_file: String,
    version: Cell<usize>,
}

impl Publisher {
    /// Returns when the edge runs all APIs.
    pub(super) async fn start(api_count: usize) -> anyhow::Result<Self> {
        let cluster = Cluster::start(1, &["--edges", "1", "--no-sample"])?;
        let channel = cluster.connect(1).await?;
        // Without the role OBSERVER, the overview of a publisher does not run `doctor`.
        let access = [
            ("User", "ada", json!({})),
            (
                "Role",
                "OBSERVER",
                json!({"scope": "ORGANIZATION", "permissions": {"INSTALLATION": "R"}}),
            ),
            (
                "Members",
                "observers",
                json!({"target": "organization", "members": [{"user": "ada", "roles": ["OBSERVER"]}]}),
            ),
            (
                "Members",
                "publishers",
                json!({"target": "environment", "members": [{"user": "ada", "roles": ["API_PUBLISHER"]}]}),
            ),
        ];
        let access = access.map(|(kind, name, spec)| json!({"apiVersion": "tidegate/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}));
        cluster
            .deploy(
                &channel,
                access
                    .map(|document| document.to_string().into_bytes())
                    .into(),
            )
            .await?;
        let token = cluster.user_token("ada")?;
        let mut endpoints: Value =
            serde_json::from_slice(&fs::read(cluster.system.endpoints_file())?)?;
        endpoints["admin_token_file"] = cluster.system.write("publisher.token", &token)?.into();
        let mut publisher = Self {
            token: format!("Bearer {token}").parse()?,
            program: programs::folder()?.join("tidegate"),
            endpoints_file: cluster
                .system
                .write("publisher.json", &endpoints.to_string())?,
            cluster,
            channel,
            api_count,
            key_ids: Vec::new(),
            version: Cell::new(0),
        };
        for first in (0..api_count).step_by(BATCH) {
            publisher.add(first..api_count.min(first + BATCH)).await?;
        }
        publisher.deploy_and_wait()?;
        Ok(publisher)
    }

    async fn add(&mut self, numbers: Range<usize>) -> anyhow::Result<()> {
        let request = ApplyRequest {
            deploy: true,
            ..self.new_versions(numbers.clone())
        };
        self.apply(request, Outcome::Created).await?;
        let application = format!("client-{}", numbers.start);
        let request = CreateApplicationRequest {
            name: application.clone(),
            ..Default::default()
        };
        ApplicationServiceClient::new(self.channel.clone())
            .create_application(self.request(request))
            .await?;
        let subscriptions = numbers.map(|number| CreateSubscriptionRequest {
            api: definition::name(number),
            plan: "Standard".to_owned(),
            application: application.clone(),
            ..Default::default()
        });
        let request = self.request(CreateSubscriptionsRequest {
            subscriptions: subscriptions.collect(),
            ..Default::default()
        });
        let created = self.subscriptions().create_subscriptions(request).await?;
        for subscription in created.into_inner().subscriptions {
            self.key_ids.push(subscription.key.context("a key")?.id);
        }
        Ok(())
    }

    /// Returns a number that it has not returned before.
    pub(super) fn next_version(&self) -> usize {
        self.version.replace(self.version.get() + 1)
    }

    /// Returns a request that changes or creates the drafts of these APIs.
    pub(super) fn new_versions(&self, numbers: Range<usize>) -> ApplyRequest {
        let version = self.next_version();
        let documents = numbers.map(|number| SourceDocument {
            name: format!("{number}.json"),
            content: definition::api(number, version).to_string().into(),
        });
        ApplyRequest {
            documents: documents.collect(),
            ..Default::default()
        }
    }

    pub(super) async fn apply(
        &self,
        request: ApplyRequest,
        expected: Outcome,
    ) -> anyhow::Result<()> {
        let results = self
            .apis()
            .apply(self.request(request))
            .await?
            .into_inner()
            .results;
        ensure!(
            !results.is_empty() && results.iter().all(|result| result.outcome() == expected),
            "expected {expected:?}: {results:?}"
        );
        Ok(())
    }

    /// Deploys a change of one API, and waits until the edge runs it.
    pub(super) fn deploy_and_wait(&self) -> anyhow::Result<()> {
        let api = definition::api(1, self.next_version()).to_string();
        let file = self.cluster.system.write("api.json", &api)?;
        self.run(&["apply", "-f", &file, "--deploy", "--wait"])
    }

    /// Runs the command line.
    pub(super) fn run(&self, arguments: &[&str]) -> anyhow::Result<()> {
        let output = Command::new(&self.program)
            .args(["--endpoints", &self.endpoints_file])
            .args(arguments)
            .output()?;
        ensure!(output.status.success(), "{arguments:?}: {output:?}");
        Ok(())
    }

    pub(super) fn request<T>(&self, message: T) -> Request<T> {
        authorised(message, &self.token)
    }

    pub(super) fn apis(&self) -> ApiServiceClient<Channel> {
        ApiServiceClient::new(self.channel.clone())
    }

    pub(super) fn subscriptions(&self) -> SubscriptionServiceClient<Channel> {
        SubscriptionServiceClient::new(self.channel.clone())
    }
}
