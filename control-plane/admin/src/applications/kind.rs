//! The hooks of applications.

use bytes::Bytes;
use serde_json::Value;
use tidegate_model::document::ApplicationDocument;
use tidegate_state::{ApplicationRecord, Applications, Resource, StateReader};

use super::validate::validate;
use crate::{
    AdminError, PreparedWrite, mint,
    resource::{Declarative, Header, Kind, Prepared, Request, by_id_or_name},
    subscriptions::propagate_application,
};

impl Kind for Applications {
    type Collection = Self;

    fn collection(self) -> Self {
        self
    }

    fn name(self) -> &'static str {
        "application"
    }

    fn manifest_kind(self) -> &'static str {
        "Application"
    }

    fn document(self, _record: &ApplicationRecord) -> Option<&Bytes> {
        None
    }

    fn on_put(
        self,
        state: &dyn StateReader,
        write: &mut PreparedWrite,
        environment: &str,
        before: Option<&ApplicationRecord>,
        record: &ApplicationRecord,
    ) -> Result<(), AdminError> {
        // Edges get an application's credentials through its subscriptions.
        let credentials_changed = |current: &ApplicationRecord| {
            current.client_id != record.client_id
                || current.client_certificate != record.client_certificate
        };
        if before.is_some_and(credentials_changed) {
            propagate_application(state, write, environment, record)?;
        }
        Ok(())
    }
}

impl Declarative for Applications {
    type Document = ApplicationDocument;
    type Definition = ();

    const ALLOWS_DUPLICATES: bool = true;

    fn header(document: &ApplicationDocument) -> Header<'_> {
        Header {
            id: document.id.as_deref(),
            name: &document.name,
            etag: None,
        }
    }

    /// A name that is taken is left to the replicated rules, which respond with `NAME_TAKEN`.
    fn target(
        self,
        request: Request<'_>,
        header: Header<'_>,
    ) -> Result<Option<Resource<ApplicationRecord>>, AdminError> {
        by_id_or_name(request, self, header)
    }

    fn prepare(
        self,
        _request: Request<'_>,
        document: &ApplicationDocument,
        stored: Option<&ApplicationRecord>,
        _before: Option<&Value>,
        seed: &str,
    ) -> Result<Prepared<Self>, AdminError> {
        let id = stored.map(|stored| &stored.id).or(document.id.as_ref());
        let record = ApplicationRecord {
            id: id
                .cloned()
                .unwrap_or_else(|| mint::resource_id("application", seed)),
            name: document.name.clone(),
            description: document.description.clone(),
            client_id: document.client_id.clone().unwrap_or_default(),
            client_certificate: document.client_certificate.clone().unwrap_or_default(),
        };
        validate(&record)?;
        Ok(Prepared {
            record,
            canonical: None,
            definition: (),
            notices: document.notices.clone(),
        })
    }
}
