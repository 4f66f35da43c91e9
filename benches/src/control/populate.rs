//! Populates a control plane as an import does: large batches, a few at a time.

use futures::{Stream, StreamExt as _, stream};
use tidegate_proto::admin::v1::{
    CreateApplicationRequest, CreateSubscriptionRequest, CreateSubscriptionsRequest,
    application_service_client::ApplicationServiceClient,
    subscription_service_client::SubscriptionServiceClient,
};
use tonic::transport::Channel;

use super::{cluster::Cluster, definition::api};

/// One in `TAGGED_ONE_IN` APIs has the edge's tag.
pub(super) const TAGGED_ONE_IN: usize = 20;
pub(super) const TAG: &str = "few";
/// Subscriptions of an application, created in one call.
pub(super) const SUBSCRIPTIONS_PER_APP: usize = 500;
/// Definitions in one call.
const DEFINITIONS_PER_CALL: usize = 100;
/// Number of concurrent single-item calls.
const CONCURRENT_CALLS: usize = 256;

/// Applies and deploys APIs, one batch at a time on each connection. Yields the number of APIs of each finished batch.
pub(super) fn apis(
    cluster: &Cluster,
    connections: &[Channel],
    count: usize,
) -> impl Stream<Item = anyhow::Result<usize>> {
    let batches = (0..count).step_by(DEFINITIONS_PER_CALL);
    let calls = batches.zip(connections.iter().cycle());
    let calls = calls.map(move |(first, channel)| async move {
        let numbers = first..count.min(first + DEFINITIONS_PER_CALL);
        let definitions = numbers.map(|number| match number % TAGGED_ONE_IN {
            0 => api(number, "1", &[TAG]),
            _ => api(number, "1", &[]),
        });
        let results = cluster.deploy(channel, definitions.collect()).await?;
        anyhow::Ok(results.len())
    });
    stream::iter(calls).buffer_unordered(connections.len())
}

/// Creates the applications one by one.
pub(super) fn applications(
    cluster: &Cluster,
    connections: &[Channel],
    count: usize,
) -> impl Stream<Item = anyhow::Result<usize>> {
    let calls = (0..count).zip(connections.iter().cycle());
    let calls = calls.map(move |(number, channel)| async move {
        let request = CreateApplicationRequest {
            name: application(number),
            ..CreateApplicationRequest::default()
        };
        let mut client = ApplicationServiceClient::new(channel.clone());
        let request = cluster.authorised(request);
        client.create_application(request).await?;
        anyhow::Ok(1)
    });
    stream::iter(calls).buffer_unordered(CONCURRENT_CALLS)
}

/// Subscribes each application to the next [`SUBSCRIPTIONS_PER_APP`] APIs.
pub(super) fn subscriptions(
    cluster: &Cluster,
    connections: &[Channel],
    apis: usize,
    count: usize,
) -> impl Stream<Item = anyhow::Result<usize>> {
    let batches = (0..count).step_by(SUBSCRIPTIONS_PER_APP).enumerate();
    let calls = batches.zip(connections.iter().cycle());
    let calls = calls.map(move |((holder, first), channel)| async move {
        let numbers = first..count.min(first + SUBSCRIPTIONS_PER_APP);
        let request = CreateSubscriptionsRequest {
            subscriptions: numbers
                .map(|api| subscription_request(holder, api % apis))
                .collect(),
            ..CreateSubscriptionsRequest::default()
        };
        let mut client = SubscriptionServiceClient::new(channel.clone());
        let request = cluster.authorised(request);
        let made = client.create_subscriptions(request).await?.into_inner();
        anyhow::Ok(made.subscriptions.len())
    });
    stream::iter(calls).buffer_unordered(connections.len())
}

/// Creates `count` more subscriptions one by one, for the first `holders` applications in turn.
pub(super) fn single_subscriptions(
    cluster: &Cluster,
    connections: &[Channel],
    apis: usize,
    holders: usize,
    count: usize,
) -> impl Stream<Item = anyhow::Result<usize>> {
    let calls = (0..count).zip(connections.iter().cycle());
    let calls = calls.map(move |(number, channel)| async move {
        let (round, holder) = (number / holders, number % holders);
        // Use APIs after those that the application already subscribes to.
        let request = subscription_request(
            holder,
            ((holder + 1) * SUBSCRIPTIONS_PER_APP + round) % apis,
        );
        let mut client = SubscriptionServiceClient::new(channel.clone());
        let request = cluster.authorised(request);
        client.create_subscription(request).await?;
        anyhow::Ok(1)
    });
    stream::iter(calls).buffer_unordered(CONCURRENT_CALLS)
}

fn subscription_request(holder: usize, api: usize) -> CreateSubscriptionRequest {
    CreateSubscriptionRequest {
        api: format!("api-{api}"),
        plan: format!("plan-{api}"),
        application: application(holder),
        ..CreateSubscriptionRequest::default()
    }
}

/// Name of an application.
pub(super) fn application(number: usize) -> String {
    format!("bench-{number}")
}
