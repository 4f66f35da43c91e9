//! Durability check: each acknowledged create persists and applies exactly once, however often it
//! was retried.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

use tidegate_proto::admin::v1::{
    Application, CreateApplicationRequest, ListApplicationsRequest,
    application_service_client::ApplicationServiceClient,
};
use tonic::Status;

use super::shared::WorkloadState;
use crate::access::{Client, Node};

/// Names and IDs of acknowledged creates.
#[derive(Debug, Default)]
pub(super) struct Acknowledged {
    next: AtomicU64,
    created: Mutex<BTreeMap<String, String>>,
}

/// Creates `count` applications without pausing.
pub(super) async fn burst(shared: &WorkloadState, count: u64) {
    let mut client = shared.access.client();
    for _ in 0..count {
        let next = shared.durability.next.fetch_add(1, Ordering::Relaxed);
        create_and_record(shared, &mut client, &format!("kept-{next}")).await;
    }
}

async fn create_and_record(shared: &WorkloadState, client: &mut Client, name: &str) {
    match create(client, name).await {
        Ok(created) => {
            shared.acknowledged();
            shared.durability.record(shared, name, &created.id);
        }
        Err(status) => shared.check_error("a new application", &status),
    }
}

/// Creates applications in a loop, occasionally repeating the last call.
pub(super) async fn run(shared: &WorkloadState) {
    let mut client = shared.access.client();
    while shared.is_writing() {
        let next = shared.durability.next.fetch_add(1, Ordering::Relaxed);
        let name = format!("kept-{next}");
        create_and_record(shared, &mut client, &name).await;
        if next.is_multiple_of(8)
            && let Ok(again) = create(&mut client, &name).await
        {
            shared.operation();
            shared.durability.record(shared, &name, &again.id);
        }
        shared.pause().await;
    }
}

async fn create(client: &mut Client, name: &str) -> Result<Application, Status> {
    let request = CreateApplicationRequest {
        name: name.to_owned(),
        idempotency_key: name.to_owned(),
        ..CreateApplicationRequest::default()
    };
    let create = async |node: Node| {
        let mut service = ApplicationServiceClient::new(node);
        service.create_application(request.clone()).await
    };
    client.call_with_retry(create).await
}

impl Acknowledged {
    fn record(&self, shared: &WorkloadState, name: &str, id: &str) {
        let mut created = self.created.lock().unwrap_or_else(PoisonError::into_inner);
        let first = created
            .entry(name.to_owned())
            .or_insert_with(|| id.to_owned());
        if first != id {
            shared.violated(format!("{name} was created twice, as {first} and as {id}"));
        }
    }

    /// Returns the acknowledged names that a node lacks.
    pub(super) async fn lost_at(
        &self,
        client: &mut Client,
        node: SocketAddr,
    ) -> Result<Vec<String>, Status> {
        let mut found = BTreeMap::new();
        let mut page_token = String::new();
        loop {
            let request = ListApplicationsRequest {
                page_size: 500,
                page_token,
                ..ListApplicationsRequest::default()
            };
            let list = async |node: Node| {
                let mut service = ApplicationServiceClient::new(node);
                service.list_applications(request.clone()).await
            };
            let page = client.call_node(node, list).await?;
            found.extend(page.applications.into_iter().map(|one| (one.name, one.id)));
            page_token = page.next_page_token;
            if page_token.is_empty() {
                break;
            }
        }
        let created = self.created.lock().unwrap_or_else(PoisonError::into_inner);
        let lost = created
            .iter()
            .filter(|(name, id)| found.get(*name) != Some(id));
        Ok(lost.map(|(name, _)| name.clone()).collect())
    }
}
