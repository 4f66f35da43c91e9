//! Rejection of peers that do not belong to the cluster.

use bytes::Bytes;
use tidegate_proto::raft::v1::{ClusterStamp, Envelope};
use tonic::{
    Code,
    transport::{Certificate, Identity},
};

use super::{cluster::Cluster, node::certificates};
use crate::peers::TrafficClass;

#[tokio::test(flavor = "multi_thread")]
async fn rejects_message_from_other_cluster() {
    let cluster = Cluster::start(1).await;
    let peers = &cluster.node(1).consensus.shared.peers;
    let mut client = peers
        .client(TrafficClass::Request, 1, &cluster.members[0].raft_address)
        .unwrap();
    let stamp = ClusterStamp {
        cluster_id: "other".to_owned(),
        from_node: 2,
        ..ClusterStamp::default()
    };
    let foreign = Envelope {
        stamp: Some(stamp),
        payload: Bytes::from_static(b"anything"),
        ..Envelope::default()
    };
    for rejected in [
        client.vote(foreign.clone()).await,
        client.pre_vote(foreign.clone()).await,
        client.append(foreign.clone()).await,
    ] {
        assert_eq!(rejected.unwrap_err().code(), Code::PermissionDenied);
    }
    let responses = client.replicate(futures::stream::iter([foreign])).await;
    let rejected = responses.unwrap().into_inner().message().await;
    assert_eq!(rejected.unwrap_err().code(), Code::PermissionDenied);
    let unstamped = client.append(Envelope::default()).await;
    assert_eq!(unstamped.unwrap_err().code(), Code::InvalidArgument);
    cluster.finish().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rejects_peer_without_cluster_certificate() {
    let cluster = Cluster::start(1).await;
    let stranger = certificates();
    let tls = tonic::transport::ClientTlsConfig::new()
        .ca_certificate(Certificate::from_pem(&cluster.tls.ca_pem))
        .identity(Identity::from_pem(&stranger.cert_pem, &stranger.key_pem));
    let address = format!("https://{}", cluster.members[0].raft_address);
    let channel = tonic::transport::Endpoint::from_shared(address)
        .unwrap()
        .tls_config(tls)
        .unwrap()
        .connect_lazy();
    let mut client = tidegate_proto::raft::v1::raft_service_client::RaftServiceClient::new(channel);
    assert!(client.append(Envelope::default()).await.is_err());
    cluster.finish().await;
}
