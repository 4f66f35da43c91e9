//! Calls the cluster's `MigrationService`. Every call can be repeated, also on another node.

use std::{cell::RefCell, time::Duration};

use tidegate_migrate::run::{Call, Inventory, Target};
use tidegate_migration_item::{ItemKey, ItemKind};
use tidegate_net::Backoff;
use tidegate_proto::admin::v1::{
    ListMigratedRequest, ListNamesRequest, ListNamesResponse, MigrateItemRequest,
    MigrateItemResponse, MigrationSource, Notice, migrate_item_request::Action,
    migrate_item_response::Outcome, migration_service_client::MigrationServiceClient,
};
use tonic::{Code, Response, Status};

use crate::{
    args::Global,
    connection::{self, Cluster, Login},
    failure::{Failure, is_retryable},
};

const PAGE_SIZE: u32 = 500;
/// The delays add up to about 15 seconds, which outlasts an election.
const RETRIES_MAX: u32 = 6;
const BACKOFF: Backoff =
    Backoff::new(Duration::from_millis(250), Duration::from_secs(8)).with_jitter(0.75, 1.25);

/// The connection to the environment.
pub(super) struct Session<'a> {
    global: &'a Global,
    login: Login,
    cluster: RefCell<Cluster>,
}

impl<'a> Session<'a> {
    /// Also checks the environment and the caller's rights, because reading Gravitee can take long.
    pub(super) async fn open(global: &'a Global) -> Result<Self, Failure> {
        let login = connection::resolve(global)?;
        let cluster = RefCell::new(connection::connect_as(&login, Some(global.timeout)).await?);
        let session = Self {
            global,
            login,
            cluster,
        };
        session.names(ItemKind::Category, String::new()).await?;
        Ok(session)
    }

    async fn names(&self, kind: ItemKind, page_token: String) -> Result<ListNamesResponse, Status> {
        let request = &ListNamesRequest {
            environment: self.global.environment.clone(),
            kind: kind.to_string(),
            page_size: PAGE_SIZE,
            page_token,
        };
        self.call(|mut client| async move { client.list_names(request.clone()).await })
            .await
    }

    async fn call<T, F>(
        &self,
        send: impl Fn(MigrationServiceClient<Cluster>) -> F,
    ) -> Result<T, Status>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let mut backoff = BACKOFF;
        loop {
            let client = MigrationServiceClient::new(self.cluster.borrow().clone());
            let status = match send(client).await {
                Ok(response) => return Ok(response.into_inner()),
                Err(status) => status,
            };
            let is_transient = is_retryable(&status) || status.code() == Code::Aborted;
            if !is_transient || backoff.failures() == RETRIES_MAX {
                return Err(status);
            }
            tokio::time::sleep(backoff.next_delay()).await;
            // If no node can be reached, the next attempt reports that.
            if let Ok(cluster) = Box::pin(connection::connect_as(
                &self.login,
                Some(self.global.timeout),
            ))
            .await
            {
                *self.cluster.borrow_mut() = cluster;
            }
        }
    }
}

/// The environment, as the target of one source.
pub(super) struct ClusterTarget<'a> {
    pub(super) session: Session<'a>,
    pub(super) source: MigrationSource,
}

impl ClusterTarget<'_> {
    pub(super) async fn inventory(&self) -> Result<Inventory, Failure> {
        let mut inventory = Inventory::default();
        for &kind in ItemKind::ALL {
            let mut next = Some(String::new());
            while let Some(page_token) = next {
                let request = &ListMigratedRequest {
                    environment: self.session.global.environment.clone(),
                    source: Some(self.source.clone()),
                    kind: kind.to_string(),
                    page_size: PAGE_SIZE,
                    page_token,
                };
                let page = self
                    .session
                    .call(|mut client| async move { client.list_migrated(request.clone()).await })
                    .await?;
                for object in page.objects {
                    inventory
                        .records
                        .insert(ItemKey::new(kind, &object.id), object);
                }
                next = (!page.next_page_token.is_empty()).then_some(page.next_page_token);
            }
            // Subscriptions have no names.
            let mut next = (kind != ItemKind::Subscription).then(String::new);
            while let Some(page_token) = next {
                let page = self.session.names(kind, page_token).await?;
                inventory
                    .names
                    .extend(page.names.into_iter().map(|name| (kind, name)));
                next = (!page.next_page_token.is_empty()).then_some(page.next_page_token);
            }
        }
        Ok(inventory)
    }
}

impl Target for ClusterTarget<'_> {
    type Error = Failure;

    async fn send(&self, call: Call<'_>) -> Result<MigrateItemResponse, Failure> {
        let item = match call.item.map(serde_json::to_vec).transpose() {
            Ok(item) => item.unwrap_or_default(),
            Err(error) => return Ok(rejected(format!("cannot encode it: {error}"))),
        };
        let request = &MigrateItemRequest {
            environment: self.session.global.environment.clone(),
            source: Some(self.source.clone()),
            action: call.action.into(),
            kind: call.key.kind.to_string(),
            id: call.key.id.clone(),
            item: item.into(),
            overwrite: call.overwrite && call.action == Action::Put,
            keep_running: call.keep_running,
        };
        match self
            .session
            .call(|mut client| async move { client.migrate_item(request.clone()).await })
            .await
        {
            Ok(response) => Ok(response),
            // These concern only this object.
            Err(status)
                if matches!(
                    status.code(),
                    Code::InvalidArgument | Code::OutOfRange | Code::Aborted | Code::Internal
                ) =>
            {
                Ok(rejected(Failure::from(status).to_string()))
            }
            Err(status) => {
                Err(Failure::from(status).map_message(|message| format!("{}: {message}", call.key)))
            }
        }
    }
}

fn rejected(message: String) -> MigrateItemResponse {
    MigrateItemResponse {
        outcome: Outcome::Failed.into(),
        problems: vec![Notice {
            code: "rejected".to_owned(),
            message,
            ..Notice::default()
        }],
        ..MigrateItemResponse::default()
    }
}
