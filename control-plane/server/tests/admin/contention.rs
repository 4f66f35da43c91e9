//! Concurrent writes.

use serde_json::Value;
use tidegate_proto::admin::v1::{
    CreateApplicationRequest, GetApplicationRequest, UpdateApplicationRequest,
};
use tokio::task::JoinSet;
use tonic::{Code, Status};

use crate::support::{Node, apply, definition};

/// Number of clients per test.
const CLIENTS: usize = 16;
/// Number of sequential calls per client.
const CALLS: usize = 8;

async fn all_succeed(mut clients: JoinSet<Result<(), Status>>) {
    while let Some(client) = clients.join_next().await {
        client.unwrap().unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_applies_of_different_apis() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut teams = JoinSet::new();
    for team in 0..CLIENTS {
        let mut admin = node.admin().await.unwrap();
        teams.spawn(async move {
            for call in 0..CALLS {
                let ids = (0..5).map(|api| format!("api-{team}-{call}-{api}"));
                let apis: Vec<Value> = ids
                    .map(|id| definition(&id, &id, &format!("/{id}")))
                    .collect();
                let apis: Vec<&Value> = apis.iter().collect();
                admin.apis.apply(apply(&apis, true)).await?;
            }
            Ok(())
        });
    }
    all_succeed(teams).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_one_api_gets_a_contested_path() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let (mut first, mut second) = (node.admin().await.unwrap(), node.admin().await.unwrap());
    for round in 0..20 {
        let (above, below) = (format!("above-{round}"), format!("below-{round}"));
        let wide = definition(&above, &above, &format!("/{round}"));
        let narrow = definition(&below, &below, &format!("/{round}/part"));
        let (wide, narrow) = tokio::join!(
            first.apis.apply(apply(&[&wide], false)),
            second.apis.apply(apply(&[&narrow], false)),
        );
        let rejection = match (wide, narrow) {
            (Ok(_), Err(rejection)) | (Err(rejection), Ok(_)) => rejection,
            other => panic!("{other:?}"),
        };
        // Detected either while preparing the write or by the state machine.
        let codes = [Code::InvalidArgument, Code::AlreadyExists];
        assert!(codes.contains(&rejection.code()), "{rejection}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn contended_writes_all_succeed() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let create = CreateApplicationRequest {
        name: "shared".to_owned(),
        ..CreateApplicationRequest::default()
    };
    let created = admin.applications.create_application(create).await.unwrap();
    let id = created.into_inner().id;
    let mut clients = JoinSet::new();
    for client in 0..CLIENTS {
        let (mut admin, application) = (node.admin().await.unwrap(), id.clone());
        clients.spawn(async move {
            for call in 0..CALLS {
                let request = UpdateApplicationRequest {
                    application: application.clone(),
                    name: "shared".to_owned(),
                    description: format!("{client}-{call}"),
                    ..UpdateApplicationRequest::default()
                };
                admin.applications.update_application(request).await?;
            }
            Ok(())
        });
    }
    all_succeed(clients).await;
    let request = GetApplicationRequest {
        application: id,
        ..GetApplicationRequest::default()
    };
    let last = admin.applications.get_application(request).await.unwrap();
    let last = last.into_inner().description;
    assert!(last.ends_with(&format!("-{}", CALLS - 1)), "{last}");
}
