//! Things that were acknowledged as made: each is there for ever, and once, however often the call was repeated.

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

use super::shared::Shared;
use crate::access::{Client, Node};

/// Names of what was acknowledged, with their ids.
#[derive(Debug, Default)]
pub(super) struct Kept {
    next: AtomicU64,
    made: Mutex<BTreeMap<String, String>>,
}

/// Makes so many as fast as one client can.
pub(super) async fn hurry(shared: &Shared, count: u64) {
    let mut client = shared.access.client();
    for _ in 0..count {
        let next = shared.kept.next.fetch_add(1, Ordering::Relaxed);
        make(shared, &mut client, &format!("kept-{next}")).await;
    }
}

async fn make(shared: &Shared, client: &mut Client, name: &str) {
    match create(client, name).await {
        Ok(made) => {
            shared.acknowledged();
            shared.kept.remember(shared, name, &made.id);
        }
        Err(status) => shared.gave_up("a new application", &status),
    }
}

/// Makes one after the other, and now and then the last one once more.
pub(super) async fn work(shared: &Shared) {
    let mut client = shared.access.client();
    while shared.is_writing() {
        let next = shared.kept.next.fetch_add(1, Ordering::Relaxed);
        let name = format!("kept-{next}");
        make(shared, &mut client, &name).await;
        if next.is_multiple_of(8)
            && let Ok(again) = create(&mut client, &name).await
        {
            shared.operation();
            shared.kept.remember(shared, &name, &again.id);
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
    client.insist(create).await
}

impl Kept {
    fn remember(&self, shared: &Shared, name: &str, id: &str) {
        let mut made = self.made.lock().unwrap_or_else(PoisonError::into_inner);
        let first = made.entry(name.to_owned()).or_insert_with(|| id.to_owned());
        if first != id {
            shared.violated(format!("{name} was made twice, as {first} and as {id}"));
        }
    }

    /// Names that were acknowledged and that a node does not have.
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
            let page = client.ask_at(node, list).await?;
            found.extend(page.applications.into_iter().map(|one| (one.name, one.id)));
            page_token = page.next_page_token;
            if page_token.is_empty() {
                break;
            }
        }
        let made = self.made.lock().unwrap_or_else(PoisonError::into_inner);
        let lost = made
            .iter()
            .filter(|(name, id)| found.get(*name) != Some(id));
        Ok(lost.map(|(name, _)| name.clone()).collect())
    }
}
