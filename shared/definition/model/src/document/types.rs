//! The kinds of document that a file can hold.

use serde_json::Value;

use super::{
    plain::Manifest,
    resource::ResourceDocument,
    subscription::{ObjectName, SubscriptionDocument},
};
use crate::{Kind, asset::AssetKind, edition::Edition, violation::Notice};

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
    /// One of Tidegate's manifests of any other kind.
    Manifest(Manifest),
    /// A document that Tidegate does not need.
    LeftOut {
        /// The manifest's `kind`.
        kind: String,
        /// Its name; may be empty.
        name: String,
        /// Why it is left out.
        notice: Notice,
    },
    /// Something that is recognised and cannot be applied.
    Unsupported {
        /// The kind, with the reason for rejection: `API definition of version FEDERATED (only v4
        /// and v2 can be read)`.
        kind: String,
        /// Its name; may be empty.
        name: String,
    },
}

impl SourceDocument {
    /// Returns the edition that it was written in. Applications are the same in both, and count as `tidegate/v1`.
    #[must_use]
    pub fn edition(&self) -> Edition {
        match self {
            Self::Api(api) => api.edition,
            Self::Application(application) => application.edition,
            Self::Asset(asset) => asset.edition,
            Self::Manifest(manifest) => manifest.edition,
            _ => Edition::V1,
        }
    }

    /// Returns its kind, as manifests name it, and its name.
    #[must_use]
    pub fn kind_and_name(&self) -> (&str, &str) {
        match self {
            Self::Api(api) => (Kind::Api.manifest_kind(), &api.name),
            Self::Application(application) => {
                (Kind::Application.manifest_kind(), &application.name)
            }
            Self::Asset(asset) => (asset.kind.manifest_kind(), &asset.name),
            Self::Resource(resource) => ("ApiResource", &resource.object_name.name),
            Self::Subscription(subscription) => {
                (Kind::Subscription.manifest_kind(), &subscription.name)
            }
            Self::Manifest(manifest) => (&manifest.kind, &manifest.name),
            Self::LeftOut { kind, name, .. } | Self::Unsupported { kind, name } => (kind, name),
        }
    }
}

/// An API definition in its canonical form.
#[derive(Clone, Debug, PartialEq)]
pub struct ApiDocument {
    /// The canonical document.
    pub canonical: Value,
    /// The API's ID, if the document specifies one.
    pub id: Option<String>,
    /// The API's name; empty if it is missing, which validation reports.
    pub name: String,
    /// Whether the API should be started or stopped, if the document specifies it.
    pub desired_started: Option<bool>,
    /// The etag the document was exported with.
    pub etag: Option<String>,
    /// The format it was read from.
    pub format: DocumentFormat,
    /// The edition it was written in.
    pub edition: Edition,
    /// Notices about converted or unknown fields.
    pub notices: Vec<Notice>,
    /// The paths of the safe defaults that were written into the canonical document.
    pub defaulted: Vec<Vec<String>>,
}

/// An application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApplicationDocument {
    /// Its ID, if the document specifies one.
    pub id: Option<String>,
    /// Its name.
    pub name: String,
    /// Its description; may be empty.
    pub description: String,
    /// Its OAuth client ID.
    pub client_id: Option<String>,
    /// Its client certificate, PEM.
    pub client_certificate: Option<String>,
    /// The edition it was written in.
    pub edition: Edition,
    /// The name of its manifest, if that differs from its name.
    pub manifest: Option<ObjectName>,
    /// Notices about dropped fields.
    pub notices: Vec<Notice>,
}

/// An asset in its canonical form.
#[derive(Clone, Debug, PartialEq)]
pub struct AssetDocument {
    /// The asset's kind.
    pub kind: AssetKind,
    /// The canonical document.
    pub canonical: Value,
    /// Its ID, if the document specifies one.
    pub id: Option<String>,
    /// Its name; empty if it is missing, which validation reports.
    pub name: String,
    /// Whether it should be deployed (or started), if the document specifies it.
    pub desired_deployed: Option<bool>,
    /// The edition it was written in.
    pub edition: Edition,
    /// The etag the document was exported with.
    pub etag: Option<String>,
    /// Notices about converted or unknown fields.
    pub notices: Vec<Notice>,
    /// The paths of the safe defaults that were written into the canonical document.
    pub defaulted: Vec<Vec<String>>,
}

/// The file format of a definition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum DocumentFormat {
    /// The JSON loaded by a Gravitee gateway.
    Runtime,
    /// The export of Gravitee's management API: an envelope with upper-case labels.
    Envelope,
    /// A manifest of the Gravitee Kubernetes operator.
    Gko,
    /// Tidegate's own YAML.
    Native,
}

/// API state that is included in exports alongside the document.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExportInfo {
    /// The etag of the draft.
    pub etag: Option<String>,
    /// Whether the API is started.
    pub started: Option<bool>,
    /// Whether the draft is what is deployed; `None` when the API was never deployed.
    pub in_sync: Option<bool>,
}
