//! The operations whose cost must not follow the number of APIs.

use std::time::Duration;

use anyhow::ensure;
use tidegate_proto::admin::v1::{
    ApplyRequest, DeploymentState, DiagnoseRequest, GetStatusRequest, ListRecentDeploymentsRequest,
    ListRolloutsRequest, ListSubscriptionIssuesRequest, ListSubscriptionsRequest,
    SearchApisRequest, apply_result::Outcome, cluster_service_client::ClusterServiceClient,
    rollout_service_client::RolloutServiceClient,
};

use super::{definition, publisher::Publisher};
use crate::process;

const PAGE_SIZE: u8 = 25;
/// Time for the work that follows a deployment: the node publishes the view, and the edge writes its cache.
const AFTER_DEPLOYMENT: Duration = Duration::from_millis(150);
/// The CPU clock of a process lacks the current time slice of its running threads.
const AFTER_READ: Duration = Duration::from_millis(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operation {
    SearchOne,
    SearchPage,
    Diff,
    Subscriptions,
    Overview,
    DoctorAfterChange,
    EdgeChange,
    Create,
}

/// With their labels. The one that adds APIs is last.
pub(super) const OPERATIONS: [(Operation, &str); 8] = [
    (Operation::SearchOne, "search with one match"),
    (
        Operation::SearchPage,
        "search that a fifth of the APIs match, first 25",
    ),
    (Operation::Diff, "diff of one API with a `crossId`"),
    (Operation::Subscriptions, "page of 25 subscriptions"),
    (
        Operation::Overview,
        "eight reads of the console's overview, with `doctor`",
    ),
    (
        Operation::DoctorAfterChange,
        "`doctor` after a change of a draft",
    ),
    (Operation::EdgeChange, "one change, on the edge"),
    (Operation::Create, "create and deploy an API"),
];

impl Operation {
    /// Returns the mean CPU time of a few calls, in milliseconds.
    pub(super) async fn cpu_ms(self, publisher: &Publisher) -> anyhow::Result<f64> {
        let (process, calls, pause) = match self {
            Self::EdgeChange => ("edge-1", 4, AFTER_DEPLOYMENT),
            Self::Create => ("control-1", 1, AFTER_DEPLOYMENT),
            _ => ("control-1", 10, AFTER_READ),
        };
        let (pid, mut total_us) = (publisher.cluster.system.pid(process)?, 0.0);
        for _ in 0..calls {
            if self == Self::DoctorAfterChange {
                publisher
                    .apply(publisher.new_versions(2..3), Outcome::Updated)
                    .await?;
                tokio::time::sleep(pause).await;
            }
            let before_us = process::cpu_us(pid)?;
            self.call(publisher).await?;
            tokio::time::sleep(pause).await;
            total_us += process::cpu_us(pid)? - before_us;
        }
        Ok(total_us / 1000.0 / f64::from(calls))
    }

    async fn call(self, publisher: &Publisher) -> anyhow::Result<()> {
        let text = |query| SearchApisRequest {
            query,
            in_descriptions: true,
            page_size: PAGE_SIZE.into(),
            ..Default::default()
        };
        match self {
            Self::SearchOne => search(publisher, text(definition::name(123)), 1).await,
            Self::SearchPage => {
                search(
                    publisher,
                    text("billing".to_owned()),
                    publisher.api_count / 5,
                )
                .await
            }
            Self::Diff => {
                let request = ApplyRequest {
                    dry_run: true,
                    ..publisher.new_versions(3..4)
                };
                publisher.apply(request, Outcome::Updated).await
            }
            Self::Subscriptions => {
                let request = publisher.request(ListSubscriptionsRequest {
                    page_size: PAGE_SIZE.into(),
                    ..Default::default()
                });
                let page = publisher
                    .subscriptions()
                    .list_subscriptions(request)
                    .await?;
                ensure!(page.get_ref().subscriptions.len() == usize::from(PAGE_SIZE));
                Ok(())
            }
            Self::Overview => overview(publisher).await,
            Self::DoctorAfterChange => doctor(publisher).await,
            Self::EdgeChange => publisher.deploy_and_wait(),
            Self::Create => {
                let number = publisher.api_count + publisher.next_version();
                let request = ApplyRequest {
                    deploy: true,
                    ..publisher.new_versions(number..number + 1)
                };
                publisher.apply(request, Outcome::Created).await
            }
        }
    }
}

async fn search(
    publisher: &Publisher,
    request: SearchApisRequest,
    expected: usize,
) -> anyhow::Result<()> {
    let request = publisher.request(SearchApisRequest {
        omit_documents: true,
        ..request
    });
    let found = publisher.apis().search_apis(request).await?.into_inner();
    ensure!(usize::try_from(found.total_size)? == expected);
    Ok(())
}

async fn doctor(publisher: &Publisher) -> anyhow::Result<()> {
    let mut cluster = ClusterServiceClient::new(publisher.channel.clone());
    cluster
        .diagnose(publisher.request(DiagnoseRequest {}))
        .await?;
    Ok(())
}

async fn overview(publisher: &Publisher) -> anyhow::Result<()> {
    let count = SearchApisRequest {
        page_size: 1,
        ..Default::default()
    };
    let changed = SearchApisRequest {
        deployment_state: DeploymentState::NeedRedeploy.into(),
        ..count.clone()
    };
    let in_review = SearchApisRequest {
        review_state: "IN_REVIEW".to_owned(),
        ..count.clone()
    };
    for (request, expected) in [(count, publisher.api_count), (changed, 0), (in_review, 0)] {
        search(publisher, request, expected).await?;
    }
    let request = publisher.request(ListRecentDeploymentsRequest {
        page_size: 8,
        ..Default::default()
    });
    publisher.apis().list_recent_deployments(request).await?;
    let request = publisher.request(ListSubscriptionIssuesRequest::default());
    publisher
        .subscriptions()
        .list_subscription_issues(request)
        .await?;
    let request = publisher.request(ListRolloutsRequest {
        with_assets: true,
        with_rolled_back: true,
        ..Default::default()
    });
    RolloutServiceClient::new(publisher.channel.clone())
        .list_rollouts(request)
        .await?;
    ClusterServiceClient::new(publisher.channel.clone())
        .get_status(publisher.request(GetStatusRequest {}))
        .await?;
    doctor(publisher).await
}
