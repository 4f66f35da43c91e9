//! The filters of API searches, and the list of recent deployments.

use serde_json::json;
use tidegate_proto::admin::v1::{
    ApiState, DeploymentState, ListRecentDeploymentsRequest, SearchApisRequest,
};

use crate::support::{Node, apply, definition};

#[tokio::test]
async fn filters_and_recent_deployments_follow_the_changes() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut apis = node.admin().await.unwrap().apis;
    for (name, field, value, deploys) in [
        ("changed", "flows", json!([]), true),
        ("described", "description", json!("first"), true),
        ("changed", "flows", json!([{"name": "first"}]), true),
        ("tagged", "tags", json!(["EU"]), true),
        ("changed", "flows", json!([{"name": "second"}]), false),
        ("described", "description", json!("second"), false),
        ("stopped", "state", json!("stopped"), false),
    ] {
        let mut document = definition(name, name, &format!("/{name}"));
        document[field] = value;
        apis.apply(apply(&[&document], deploys)).await.unwrap();
    }

    let all = SearchApisRequest {
        omit_documents: true,
        ..SearchApisRequest::default()
    };
    for (request, expected) in [
        (
            SearchApisRequest {
                tag: "eu".into(),
                r#type: "PROXY".into(),
                ..all.clone()
            },
            &["tagged"][..],
        ),
        (
            SearchApisRequest {
                r#type: "message".into(),
                ..all.clone()
            },
            &[],
        ),
        (
            SearchApisRequest {
                state: ApiState::Stopped.into(),
                ..all.clone()
            },
            &["stopped"],
        ),
        (
            SearchApisRequest {
                deployment_state: DeploymentState::NeedRedeploy.into(),
                ..all.clone()
            },
            &["changed", "stopped"],
        ),
    ] {
        let found = apis.search_apis(request).await.unwrap().into_inner();
        assert!(found.apis.iter().all(|api| api.document.is_empty()));
        let names = Vec::from_iter(found.apis.iter().map(|api| &api.name));
        assert_eq!(names, expected);
    }

    let request = ListRecentDeploymentsRequest {
        page_size: 3,
        ..ListRecentDeploymentsRequest::default()
    };
    let recent = apis.list_recent_deployments(request).await.unwrap();
    let recent = recent.into_inner().deployments.into_iter();
    let lines = recent.map(|one| format!("{} {}", one.api_name, one.deployment.unwrap().number));
    assert_eq!(
        Vec::from_iter(lines),
        ["tagged 1", "changed 2", "described 1"]
    );
}
