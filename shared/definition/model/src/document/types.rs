//! The kinds of document that a file can hold.

use serde_json::Value;

use super::{
    plain::Manifest,
    resource::ResourceDocument,
    subscription::{ObjectName, SubscriptionDocument},
};
use crate::{asset::AssetKind, violation::Notice};

/// One document of a file.
#[derive(Clone, Debug, PartialEq)]
pub enum SourceDocument {
    /// An API definition.
    Api(ApiDocument),
    /// An application.
    Application(ApplicationDocument),
    /// A shared policy group, a dictionary or the organisation.
    Asset(Box<AssetDocument>),
    /// A resource that APIs refer to.
    Resource(ResourceDocument),
    /// A subscription of an application to a plan.
    Subscription(SubscriptionDocument),
    /// A `tidegate/v1` manifest of any other kind.
    Manifest(Manifest),
    /// Something that nobody needs here.
    LeftOut {
        /// Its kind, as the manifest says it.
        kind: String,
        /// Its name; may be empty.
        name: String,
        /// Why it is left out.
        notice: Notice,
    },
    /// Something that is recognised and cannot be applied.
    Unsupported {
        /// What it is, and why it is refused: `API definition of version FEDERATED (only v4 and v2 can be read)`.
        kind: String,
        /// Its name; may be empty.
        name: String,
    },
}

/// An API definition in its canonical form.
#[derive(Clone, Debug, PartialEq)]
pub struct ApiDocument {
    /// The canonical document.
    pub canonical: Value,
    /// The API's id, if the document gives one.
    pub id: Option<String>,
    /// The API's name; empty if it is missing, which validation reports.
    pub name: String,
    /// Whether the document says that the API is started or stopped.
    pub desired_started: Option<bool>,
    /// The etag the document was exported with.
    pub etag: Option<String>,
    /// The spelling it came in.
    pub spelling: Spelling,
    /// What was converted or kept without being understood.
    pub notices: Vec<Notice>,
}

/// An application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApplicationDocument {
    /// Its id, if the document gives one.
    pub id: Option<String>,
    /// Its name.
    pub name: String,
    /// Its description; may be empty.
    pub description: String,
    /// Its OAuth client id.
    pub client_id: Option<String>,
    /// Its client certificate, PEM.
    pub client_certificate: Option<String>,
    /// What its manifest is called, if that is not the name.
    pub manifest: Option<ObjectName>,
    /// What of the document has no place.
    pub notices: Vec<Notice>,
}

/// An asset in its canonical form.
#[derive(Clone, Debug, PartialEq)]
pub struct AssetDocument {
    /// What it is.
    pub kind: AssetKind,
    /// The canonical document.
    pub canonical: Value,
    /// Its id, if the document gives one.
    pub id: Option<String>,
    /// Its name; empty if it is missing, which validation reports.
    pub name: String,
    /// Whether the document says that it is deployed (or started), or not.
    pub desired_deployed: Option<bool>,
    /// The etag the document was exported with.
    pub etag: Option<String>,
    /// What was converted or kept without being understood.
    pub notices: Vec<Notice>,
}

/// The spellings of a definition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Spelling {
    /// What a Gravitee gateway loads.
    Runtime,
    /// What Gravitee's management exports: an envelope with upper-case labels.
    Envelope,
    /// A manifest of the Gravitee Kubernetes operator.
    Gko,
    /// Tidegate's own YAML.
    Native,
}

/// What is known about an API beside its document, for exports.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExportFacts {
    /// The etag of the draft.
    pub etag: Option<String>,
    /// Whether the API is started.
    pub started: Option<bool>,
    /// Whether the draft is what is deployed; `None` when the API was never deployed.
    pub in_sync: Option<bool>,
}
