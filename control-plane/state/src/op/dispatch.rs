//! The operations as the log encodes them, and the function that applies each.

use super::{
    api::{self, DeleteApi, PutApi},
    application::{self, DeleteApplication, PutApplication},
    asset::{self, DeleteAsset, DeployAsset, PutAsset, WithdrawAsset},
    authority::{self, PutAuthority, PutSigningKey},
    cluster::{self, PutCluster, PutKeyset, SetFeatureLevel},
    deployment::{self, Deploy, SetApiState},
    document::{self, DeleteDocument, PutDocument},
    environment::{self, PutEnvironment},
    fallback::{self, PutFallback},
    feed::{self, PutFeed},
    identity::{self, ForgetIdentities, Join, RevokeIdentity, SeeIdentities},
    node::{self, CheckState, PutNode},
    quota::{self, MarkQuotas, PutQuotaOwners, SetQuotaMarks},
    refusal::{self, RecordRefusal},
    subscription::{self, PutSubscription},
    token::{self, DeleteToken, PutToken},
    view::{self, PublishView, RegisterView, UnregisterView},
};
use crate::{draft::Draft, rejection::OpError};

/// One operation of a transaction.
#[derive(Clone, PartialEq, prost::Oneof)]
pub enum Op {
    /// Writes the draft of an API.
    #[prost(message, tag = "1")]
    PutApi(PutApi),
    /// Removes an API and all that hangs on it.
    #[prost(message, tag = "2")]
    DeleteApi(DeleteApi),
    /// Publishes an API under a new number.
    #[prost(message, tag = "3")]
    Deploy(Deploy),
    /// Starts or stops an API.
    #[prost(message, tag = "4")]
    SetApiState(SetApiState),
    /// Writes an application.
    #[prost(message, tag = "5")]
    PutApplication(PutApplication),
    /// Removes an application and its subscriptions.
    #[prost(message, tag = "6")]
    DeleteApplication(DeleteApplication),
    /// Writes a subscription with its keys.
    #[prost(message, tag = "7")]
    PutSubscription(PutSubscription),
    /// Writes a token.
    #[prost(message, tag = "8")]
    PutToken(PutToken),
    /// Removes a token.
    #[prost(message, tag = "9")]
    DeleteToken(DeleteToken),
    /// Makes an environment.
    #[prost(message, tag = "10")]
    PutEnvironment(PutEnvironment),
    /// Adds a keyset version.
    #[prost(message, tag = "11")]
    PutKeyset(PutKeyset),
    /// Names the cluster, or raises its epoch.
    #[prost(message, tag = "12")]
    PutCluster(PutCluster),
    /// Makes a view.
    #[prost(message, tag = "13")]
    RegisterView(RegisterView),
    /// Publishes a manifest of a view.
    #[prost(message, tag = "14")]
    PublishView(PublishView),
    /// Records that an edge could not use a deployment.
    #[prost(message, tag = "15")]
    RecordRefusal(RecordRefusal),
    /// Removes a view and its manifest.
    #[prost(message, tag = "16")]
    UnregisterView(UnregisterView),
    /// Raises the feature level of the cluster.
    #[prost(message, tag = "17")]
    SetFeatureLevel(SetFeatureLevel),
    /// Writes the draft of an asset.
    #[prost(message, tag = "18")]
    PutAsset(PutAsset),
    /// Removes an asset.
    #[prost(message, tag = "19")]
    DeleteAsset(DeleteAsset),
    /// Publishes an asset under a new number.
    #[prost(message, tag = "20")]
    DeployAsset(DeployAsset),
    /// Takes an asset out of all views.
    #[prost(message, tag = "21")]
    WithdrawAsset(WithdrawAsset),
    /// Records what was fetched.
    #[prost(message, tag = "22")]
    PutFeed(PutFeed),
    /// Lets an edge or a node in, by a token.
    #[prost(message, tag = "23")]
    Join(Join),
    /// Takes the right to connect from an edge or a node.
    #[prost(message, tag = "24")]
    RevokeIdentity(RevokeIdentity),
    /// Adds a certificate authority, which issues from then on.
    #[prost(message, tag = "25")]
    PutAuthority(PutAuthority),
    /// Keeps a key that signs manifests.
    #[prost(message, tag = "26")]
    PutSigningKey(PutSigningKey),
    /// Publishes an older version of an object for edges that reject the live one.
    #[prost(message, tag = "27")]
    PutFallback(PutFallback),
    /// Records a node, or that it is gone.
    #[prost(message, tag = "30")]
    PutNode(PutNode),
    /// Makes the replicas compare their states.
    #[prost(message, tag = "31")]
    CheckState(CheckState),
    /// Notes who has renewed its certificate.
    #[prost(message, tag = "32")]
    SeeIdentities(SeeIdentities),
    /// Forgets who has not been seen for long.
    #[prost(message, tag = "33")]
    ForgetIdentities(ForgetIdentities),
    /// Names the nodes that own counters.
    #[prost(message, tag = "40")]
    PutQuotaOwners(PutQuotaOwners),
    /// Records how many tokens owners of counters may give away.
    #[prost(message, tag = "41")]
    MarkQuotas(MarkQuotas),
    /// Replaces marks of counters with exact counts.
    #[prost(message, tag = "45")]
    SetQuotaMarks(SetQuotaMarks),
    /// Creates or replaces a document of any kind.
    #[prost(message, tag = "50")]
    PutDocument(PutDocument),
    /// Deletes a document of any kind.
    #[prost(message, tag = "51")]
    DeleteDocument(DeleteDocument),
}

macro_rules! into_op {
    ($($name:ident),* $(,)?) => {
        $(impl From<$name> for Op {
            fn from(op: $name) -> Op {
                Op::$name(op)
            }
        })*
    };
}

into_op!(
    PutApi,
    DeleteApi,
    Deploy,
    SetApiState,
    PutApplication,
    DeleteApplication,
    PutSubscription,
    PutToken,
    DeleteToken,
    PutEnvironment,
    PutKeyset,
    PutCluster,
    RegisterView,
    PublishView,
    RecordRefusal,
    UnregisterView,
    SetFeatureLevel,
    PutAsset,
    DeleteAsset,
    DeployAsset,
    WithdrawAsset,
    PutFeed,
    Join,
    RevokeIdentity,
    PutAuthority,
    PutSigningKey,
    PutFallback,
    PutNode,
    CheckState,
    SeeIdentities,
    ForgetIdentities,
    PutQuotaOwners,
    MarkQuotas,
    SetQuotaMarks,
    PutDocument,
    DeleteDocument,
);

/// Protobuf cannot repeat a oneof: each operation travels in a message of its own.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct OpEnvelope {
    #[prost(
        oneof = "Op",
        tags = "1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 30, 31, 32, 33, 40, 41, 45, 50, 51"
    )]
    pub(crate) kind: Option<Op>,
}

/// Applies one operation to the draft of the next state.
pub(crate) fn run(draft: &mut Draft<'_>, op: &Op) -> Result<(), OpError> {
    match op {
        Op::PutApi(op) => api::put(draft, op),
        Op::DeleteApi(op) => api::delete(draft, op),
        Op::Deploy(op) => deployment::deploy(draft, op),
        Op::SetApiState(op) => deployment::set_state(draft, op),
        Op::PutApplication(op) => application::put(draft, op),
        Op::DeleteApplication(op) => application::delete(draft, op),
        Op::PutSubscription(op) => subscription::put(draft, op),
        Op::PutToken(op) => token::put(draft, op),
        Op::DeleteToken(op) => token::delete(draft, op),
        Op::PutEnvironment(op) => environment::put(draft, op),
        Op::PutKeyset(op) => cluster::put_keyset(draft, op),
        Op::PutCluster(op) => cluster::put(draft, op),
        Op::RegisterView(op) => view::register(draft, op),
        Op::UnregisterView(op) => view::unregister(draft, op),
        Op::PublishView(op) => view::publish(draft, op),
        Op::RecordRefusal(op) => refusal::record(draft, op),
        Op::SetFeatureLevel(op) => cluster::set_feature_level(draft, op),
        Op::PutAsset(op) => asset::put(draft, op),
        Op::DeleteAsset(op) => asset::delete(draft, op),
        Op::DeployAsset(op) => asset::deploy(draft, op),
        Op::WithdrawAsset(op) => asset::withdraw(draft, op),
        Op::PutFeed(op) => feed::put(draft, op),
        Op::Join(op) => identity::join(draft, op),
        Op::RevokeIdentity(op) => identity::revoke(draft, op),
        Op::PutAuthority(op) => authority::put(draft, op),
        Op::PutSigningKey(op) => authority::put_signing_key(draft, op),
        Op::PutFallback(op) => fallback::put(draft, op),
        Op::PutNode(op) => node::put(draft, op),
        Op::CheckState(CheckState {}) => Ok(()),
        Op::SeeIdentities(op) => identity::see(draft, op),
        Op::ForgetIdentities(op) => identity::forget(draft, op),
        Op::PutQuotaOwners(op) => quota::put_owners(draft, op),
        Op::MarkQuotas(op) => quota::mark(draft, op),
        Op::SetQuotaMarks(op) => quota::set_marks(draft, op),
        Op::PutDocument(op) => document::put(draft, op),
        Op::DeleteDocument(op) => document::delete(draft, op),
    }
}
