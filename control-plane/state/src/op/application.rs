//! Applications: the consumers of APIs.

use crate::{
    ApplicationId, ApplicationRecord, Applications, Collection as _, EnvironmentId, code,
    collection::write::{self, Rules},
    key::Index,
    op::{ownership, subscription},
    rejection::OpError,
    txn_overlay::TxnOverlay,
};

/// Writes an application. Name and client ID are unique in the environment.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct PutApplication {
    /// Environment of the application.
    #[prost(string, tag = "1")]
    pub environment: EnvironmentId,
    /// The application.
    #[prost(message, required, tag = "2")]
    pub record: ApplicationRecord,
}

/// Removes an application with its subscriptions and their keys.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct DeleteApplication {
    /// Environment of the application.
    #[prost(string, tag = "1")]
    pub environment: EnvironmentId,
    /// ID of the application.
    #[prost(string, tag = "2")]
    pub id: ApplicationId,
}

impl Rules for Applications {
    const KEY_FIELD: &'static str = "record.client_id";
    const KEY_TAKEN: &'static str = code::CLIENT_ID_TAKEN;

    fn name_taken(self, name: &str, holder: &str) -> String {
        format!("the name \"{name}\" is that of application \"{holder}\" already")
    }

    fn key_taken(self, client_id: &str, holder: &str) -> String {
        format!("application \"{holder}\" has the client id \"{client_id}\"")
    }

    fn not_found(self, id: &str) -> String {
        format!("application \"{id}\" does not exist")
    }

    fn on_delete(
        self,
        overlay: &mut TxnOverlay<'_>,
        environment: &EnvironmentId,
        record: &ApplicationRecord,
    ) -> Result<(), OpError> {
        ownership::delete_owned(overlay, &self.resource_key(environment, &record.id))?;
        let list = Index::SubscriptionByApplication;
        Ok(subscription::remove_all(
            overlay,
            list,
            environment,
            &record.id,
        )?)
    }
}

pub(super) fn put(overlay: &mut TxnOverlay<'_>, op: &PutApplication) -> Result<(), OpError> {
    overlay.require_environment(&op.environment)?;
    write::put(overlay, Applications, &op.environment, &op.record)
}

pub(super) fn delete(overlay: &mut TxnOverlay<'_>, op: &DeleteApplication) -> Result<(), OpError> {
    write::delete(overlay, Applications, &op.environment, &op.id)
}
