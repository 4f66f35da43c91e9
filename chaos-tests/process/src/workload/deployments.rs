//! One API that is redeployed continuously. Each response carries the deployment number in two
//! headers, which shows what the edge runs.

use std::{
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

use tidegate_proto::admin::v1::{
    ApplyRequest, GetApiRequest, SourceDocument, api_service_client::ApiServiceClient,
};
use tonic::{Code, Status};

use super::shared::WorkloadState;
use crate::access::{Client, Node};

const NAME: &str = "Numbered";
/// Path of the API.
pub(super) const PATH: &str = "/numbered";
/// The two headers that must agree.
pub(super) const HEADERS: [&str; 2] = ["x-first", "x-second"];
/// Interval between deployments.
const INTERVAL: Duration = Duration::from_millis(300);

/// Deployment progress. A single client deploys sequentially.
#[derive(Debug, Default)]
pub(super) struct Deployments {
    /// The highest deployment number that an edge may run.
    proposed: AtomicU64,
}

impl Deployments {
    pub(super) fn proposed(&self) -> u64 {
        self.proposed.load(Ordering::SeqCst)
    }

    /// Deploys the next one.
    pub(super) async fn next(&self, client: &mut Client, upstream: &str) -> Result<(), Status> {
        // Fences an earlier deployment with an unknown outcome, so that it cannot apply after this
        // one.
        let if_match = etag(client).await?;
        let number = self.proposed.fetch_add(1, Ordering::SeqCst) + 1;
        let document = SourceDocument {
            name: String::new(),
            content: definition(number, upstream).into(),
        };
        let request = ApplyRequest {
            documents: vec![document],
            deploy: true,
            if_match,
            idempotency_key: format!("deployment-{number}"),
            ..ApplyRequest::default()
        };
        let apply = async |node: Node| {
            let mut service = ApiServiceClient::new(node);
            service.apply(request.clone()).await
        };
        client.call_with_retry(apply).await?;
        Ok(())
    }
}

/// Returns the draft's ETag, or an empty string before the first deployment.
async fn etag(client: &mut Client) -> Result<String, Status> {
    let request = GetApiRequest {
        api: NAME.to_owned(),
        ..GetApiRequest::default()
    };
    let get = async |node: Node| {
        let mut service = ApiServiceClient::new(node);
        service.get_api(request.clone()).await
    };
    match client.call_with_retry(get).await {
        Ok(api) => Ok(api.etag),
        Err(status) if status.code() == Code::NotFound => Ok(String::new()),
        Err(status) => Err(status),
    }
}

/// Deploys while clients write.
pub(super) async fn run(shared: &WorkloadState, upstream: &str) {
    let mut client = shared.access.client();
    while shared.is_writing() {
        match shared.deployments.next(&mut client, upstream).await {
            Ok(()) => shared.acknowledged(),
            Err(status) => shared.check_error("a deployment", &status),
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

fn definition(number: u64, upstream: &str) -> String {
    let [first, second] = HEADERS;
    format!(
        "apiVersion: tidegate/v1
kind: Api
metadata:
  name: {NAME}
spec:
  type: proxy
  apiVersion: '1.0'
  listeners:
    - type: http
      paths:
        - path: {PATH}
      entrypoints:
        - type: http-proxy
  endpointGroups:
    - name: default
      type: http-proxy
      endpoints:
        - name: first
          type: http-proxy
          configuration:
            target: http://{upstream}
  flows:
    - name: number
      response:
        - policy: transform-headers
          configuration:
            addHeaders:
              - name: {first}
                value: '{number}'
              - name: {second}
                value: '{number}'
  plans:
    - id: numbered-free
      name: Free
      security:
        type: key-less
      status: published
"
    )
}
