//! The resource kind of each record type.

use prost::Message;

use crate::{
    ApiRecord, ApplicationRecord, AssetRecord, AuthorityRecord, ClusterRecord, DeploymentRecord,
    DocumentRecord, DynamicValuesRecord, EnvironmentRecord, IdentityRecord, KeysetRecord,
    LiveRecord, ManifestRecord, NodeRecord, QuotaOwnersRecord, ResourceKind, SigningKeyRecord,
    SubscriptionRecord, TokenRecord, ViewRecord,
};

/// A record that is a resource of its own.
pub trait Record: Message + Default {
    /// Its kind.
    const KIND: ResourceKind;
}

impl Record for EnvironmentRecord {
    const KIND: ResourceKind = ResourceKind::Environment;
}
impl Record for ApiRecord {
    const KIND: ResourceKind = ResourceKind::Api;
}
impl Record for ApplicationRecord {
    const KIND: ResourceKind = ResourceKind::Application;
}
impl Record for SubscriptionRecord {
    const KIND: ResourceKind = ResourceKind::Subscription;
}
impl Record for AssetRecord {
    const KIND: ResourceKind = ResourceKind::Asset;
}
impl Record for DocumentRecord {
    const KIND: ResourceKind = ResourceKind::Document;
}
impl Record for DynamicValuesRecord {
    const KIND: ResourceKind = ResourceKind::Feed;
}
impl Record for IdentityRecord {
    const KIND: ResourceKind = ResourceKind::Identity;
}
impl Record for AuthorityRecord {
    const KIND: ResourceKind = ResourceKind::Authority;
}
impl Record for SigningKeyRecord {
    const KIND: ResourceKind = ResourceKind::SigningKey;
}
impl Record for TokenRecord {
    const KIND: ResourceKind = ResourceKind::Token;
}
impl Record for ViewRecord {
    const KIND: ResourceKind = ResourceKind::View;
}
impl Record for ManifestRecord {
    const KIND: ResourceKind = ResourceKind::Manifest;
}
impl Record for KeysetRecord {
    const KIND: ResourceKind = ResourceKind::Keyset;
}
impl Record for ClusterRecord {
    const KIND: ResourceKind = ResourceKind::Cluster;
}
impl Record for NodeRecord {
    const KIND: ResourceKind = ResourceKind::Node;
}
impl Record for QuotaOwnersRecord {
    const KIND: ResourceKind = ResourceKind::QuotaOwners;
}
impl Record for DeploymentRecord {
    const KIND: ResourceKind = ResourceKind::Deployment;
}
impl Record for LiveRecord {
    const KIND: ResourceKind = ResourceKind::Live;
}
/// An environment's claims record is empty: only its revision matters.
impl Record for () {
    const KIND: ResourceKind = ResourceKind::Claims;
}
