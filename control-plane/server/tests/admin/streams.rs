//! Edge sync streams, as seen by a minimal client.

use std::time::Duration;

use prost::Message as _;
use tidegate_proto::{
    admin::v1::{CreateTokenRequest, GetStatusRequest},
    sync::v1::{
        Changes, Credit, Hello, Position, Refuse, RelayedEdge, edge_message, node_message::Kind,
        relayed_edge, sync_service_client::SyncServiceClient,
    },
};
use tidegate_testkit::TEST_TIMEOUT;
use tokio::{io::AsyncReadExt as _, net::TcpStream, time::timeout};
use tonic::Code;

use crate::{
    edge::{Edge, Stream, edge_token_request, hello},
    support::{Node, apply, definition},
};

#[tokio::test]
async fn full_transfers_are_queued() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let document = definition("echo", "Echo", "/echo");
    admin.apis.apply(apply(&[&document], true)).await.unwrap();
    let created = admin
        .tokens
        .create_token(edge_token_request(100))
        .await
        .unwrap();
    let token = created.into_inner().secret;
    let join = async |name: &str| Edge::join(&node, &token, name).await.unwrap();
    // The first of its kind waits until its view is published.
    let mut first = join("first").await.stream(&node).await.unwrap();
    while !matches!(first.next().await.unwrap(), Kind::Update(_)) {}
    drop(first);

    let mut taken = Vec::new();
    for number in 0..64 {
        let edge = join(&format!("edge-{number}")).await;
        let mut stream = edge.stream(&node).await.unwrap();
        assert!(matches!(stream.next().await.unwrap(), Kind::Accept(_)));
        taken.push(stream);
    }
    // There is no other node that it could be sent to.
    let mut late = join("late").await.stream(&node).await.unwrap();
    let waits = timeout(Duration::from_millis(200), late.next()).await;
    assert!(waits.is_err(), "more than the node can give at a time");
    drop(taken.pop());
    assert!(matches!(late.next().await.unwrap(), Kind::Accept(_)));
}

#[tokio::test]
async fn an_edge_has_one_stream_to_a_node() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let created = admin
        .tokens
        .create_token(edge_token_request(1))
        .await
        .unwrap();
    let token = created.into_inner().secret;
    let edge = Edge::join(&node, &token, "twice").await.unwrap();
    let mut first = edge.stream(&node).await.unwrap();
    assert!(matches!(first.next().await.unwrap(), Kind::Accept(_)));
    let mut second = edge.stream(&node).await.unwrap();
    assert!(matches!(second.next().await.unwrap(), Kind::Accept(_)));
    let ended = first.closed().await;
    assert_eq!(ended.code(), Code::Aborted, "{ended}");
    assert!(second.is_open().await);
}

/// A node first catches up with the edge's revision. The edge does not always wait for that.
#[tokio::test]
async fn abandoned_stream_does_not_replace_newer() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let created = admin
        .tokens
        .create_token(edge_token_request(1))
        .await
        .unwrap();
    let token = created.into_inner().secret;
    let edge = Edge::join(&node, &token, "impatient").await.unwrap();
    let channel = edge.channel(&node).await.unwrap();
    let mut revision = async || {
        let status = admin.cluster.get_status(GetStatusRequest {});
        status.await.unwrap().into_inner().revision
    };
    let started = revision().await;
    let held = Position {
        epoch: 1,
        revision: started + 20,
        root: vec![1; 32].into(),
    };
    let ahead = Hello {
        held: Some(held),
        ..hello("impatient")
    };
    let given_up = Stream::open(&channel, ahead).await.unwrap();
    // Its view is new here: once that is written, the node waits for the rest.
    while revision().await == started {}
    drop(given_up);

    let mut newer = Stream::open(&channel, hello("impatient")).await.unwrap();
    assert!(matches!(newer.next().await.unwrap(), Kind::Accept(_)));
    while revision().await < started + 20 {
        admin
            .tokens
            .create_token(edge_token_request(1))
            .await
            .unwrap();
    }
    assert!(newer.is_open().await);
}

#[tokio::test]
async fn full_node_admits_after_a_disconnect() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start_with(directory.path(), &["--edges-max", "1"]).unwrap();
    let mut admin = node.admin().await.unwrap();
    let created = admin
        .tokens
        .create_token(edge_token_request(2))
        .await
        .unwrap();
    let token = created.into_inner().secret;
    let (one, other) = (
        Edge::join(&node, &token, "one").await.unwrap(),
        Edge::join(&node, &token, "other").await.unwrap(),
    );
    let mut first = one.stream(&node).await.unwrap();
    assert!(matches!(first.next().await.unwrap(), Kind::Accept(_)));
    let mut first = Some(first);
    let taken = async {
        loop {
            let mut second = other.stream(&node).await.unwrap();
            match second.next().await.unwrap() {
                Kind::Accept(_) => return,
                Kind::Reject(reject) => assert_eq!(reject.code, "FULL"),
                message => panic!("{message:?}"),
            }
            drop(first.take());
        }
    };
    timeout(TEST_TIMEOUT, taken).await.unwrap();
    assert!(
        first.is_none(),
        "one has its place while the other is refused"
    );
}

/// All messages to a relay share one outbox, which a transfer fills.
#[tokio::test]
async fn a_relay_of_many_edges_gets_its_view_and_all_replies() {
    const EDGES: u64 = 200;
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let documents: Vec<_> = (0..8)
        .map(|number| {
            let id = format!("large-{number}");
            let mut document = definition(&id, &id, &format!("/{id}"));
            document["description"] = "x".repeat(300_000).into();
            document
        })
        .collect();
    let documents: Vec<_> = documents.iter().collect();
    admin.apis.apply(apply(&documents, true)).await.unwrap();
    let wanted = CreateTokenRequest {
        relays: true,
        ..edge_token_request(1)
    };
    let created = admin.tokens.create_token(wanted).await.unwrap();
    let token = created.into_inner().secret;
    let relay = Edge::join(&node, &token, "relay").await.unwrap();
    let mut stream = relay.stream(&node).await.unwrap();
    while !matches!(stream.next().await.unwrap(), Kind::Update(_)) {}
    // It reads nothing while its edges announce themselves, and then requests more of its view.
    for stream_id in 0..EDGES {
        let edge = RelayedEdge {
            stream: stream_id,
            kind: Some(relayed_edge::Kind::Hello(Box::default())),
        };
        let message = edge_message::Kind::Relayed(Box::new(edge));
        stream.send(message).await.unwrap();
    }
    let credit = |bytes| edge_message::Kind::Credit(Credit { bytes });
    stream.send(credit(500_000)).await.unwrap();
    let (mut replies, mut is_whole) = (0, false);
    while replies < EDGES || !is_whole {
        match stream.next().await.unwrap() {
            Kind::Relayed(_) => replies += 1,
            Kind::Changes(chunk) => {
                is_whole = Changes::decode(chunk).unwrap().last;
                stream.send(credit(300_000)).await.unwrap();
            }
            _ => {}
        }
    }
}

#[tokio::test]
async fn invalid_message_closes_only_its_stream() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let created = admin
        .tokens
        .create_token(edge_token_request(3))
        .await
        .unwrap();
    let token = created.into_inner().secret;
    let open = async |name: &str| {
        let edge = Edge::join(&node, &token, name).await.unwrap();
        let mut stream = edge.stream(&node).await.unwrap();
        assert!(matches!(stream.next().await.unwrap(), Kind::Accept(_)));
        stream
    };
    let mut stays = open("honest").await;
    let endless = Refuse {
        detail: "x".repeat(tidegate_sync::limits::MESSAGE_BYTES_MAX),
        ..Refuse::default()
    };
    // An edge can only relay if its token allows it.
    let relayed = Box::new(RelayedEdge::default());
    for (name, message) in [
        ("endless", edge_message::Kind::Refuse(endless)),
        ("relay", edge_message::Kind::Relayed(relayed)),
    ] {
        let mut stream = open(name).await;
        stream.send(message).await.unwrap();
        stream.closed().await;
    }
    assert!(stays.is_open().await);
}

#[tokio::test]
async fn idle_peers_are_disconnected() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let created = admin
        .tokens
        .create_token(edge_token_request(1))
        .await
        .unwrap();
    let token = created.into_inner().secret;
    let edge = Edge::join(&node, &token, "silent").await.unwrap();
    let channel = edge.channel(&node).await.unwrap();

    let without_handshake = async {
        let mut connection = TcpStream::connect(node.grpc()).await.unwrap();
        let read = timeout(TEST_TIMEOUT, connection.read(&mut [0; 1])).await;
        assert!(matches!(read, Ok(Ok(0) | Err(_))), "{read:?}");
    };
    let without_hello = async {
        let mut client = SyncServiceClient::new(channel);
        let nothing = futures::stream::pending();
        let mut stream = client.stream(nothing).await.unwrap().into_inner();
        let ended = timeout(TEST_TIMEOUT, stream.message()).await.unwrap();
        assert_eq!(ended.unwrap_err().code(), Code::InvalidArgument);
    };
    tokio::join!(without_handshake, without_hello);
}
