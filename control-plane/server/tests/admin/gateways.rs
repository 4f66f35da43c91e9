//! The status of gateways through gRPC.

use serde_json::json;
use tidegate_proto::admin::v1::GetRoutingStatusRequest;

use crate::support::{Node, apply};

#[tokio::test]
async fn status_sees_an_acknowledged_write() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let spec = json!({"tag": "eu", "ports": [{"port": 80, "listeners": [{"name": "web"}]}]});
    let gateway = json!({"apiVersion": "tidegate/v1", "kind": "Gateway", "metadata": {"name": "eu.main"}, "spec": spec});
    admin.apis.apply(apply(&[&gateway], false)).await.unwrap();
    for (tag, gateways) in [("", 1), ("EU", 1), ("us", 0)] {
        let request = GetRoutingStatusRequest {
            tag: tag.to_owned(),
            ..GetRoutingStatusRequest::default()
        };
        let status = admin.gateways.get_routing_status(request).await;
        let status = status.unwrap().into_inner();
        assert_eq!((status.gateways, status.settled), (gateways, false));
        assert_eq!(status.revision > 0, gateways > 0);
        assert_eq!(status.problems[0].reason, "NoEdges");
    }
}
