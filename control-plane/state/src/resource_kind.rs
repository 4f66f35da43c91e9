//! The kinds of resources that have a revision.

/// Kinds of resources. The number is the first byte of a resource key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum ResourceKind {
    /// An environment; has no environment itself.
    Environment = 1,
    /// The draft of an API.
    Api = 2,
    /// An application.
    Application = 3,
    /// A subscription with its keys.
    Subscription = 4,
    /// A bearer token; has no environment.
    Token = 5,
    /// All listener claims of an environment, whose revision changes whenever any claim does. Only
    /// transactions in old logs rely on it: the rules now detect overlapping listeners, so claims
    /// can be written concurrently.
    Claims = 6,
    /// A view; its ID carries the environment.
    View = 7,
    /// The newest manifest of a view; its ID carries the environment.
    Manifest = 8,
    /// One keyset version; has no environment.
    Keyset = 9,
    /// The cluster itself; has no environment.
    Cluster = 10,
    /// One deployment of an API.
    Deployment = 11,
    /// One object that views are made of.
    Live = 12,
    /// An asset shared by the APIs of an environment.
    Asset = 13,
    /// Fetched values of an asset or an API.
    Feed = 14,
    /// An edge or a node that has joined; has no environment.
    Identity = 15,
    /// A certificate authority of the cluster; has no environment.
    Authority = 16,
    /// A key that signs manifests; has no environment.
    SigningKey = 17,
    /// A control-plane node; has no environment.
    Node = 20,
    /// The nodes that own counters of quotas; has no environment and no ID.
    QuotaOwners = 21,
    /// A resource of a [`Documents`](crate::Documents) collection. Its ID is `<kind>/<id>`.
    Document = 22,
}

impl ResourceKind {
    /// Stable name, as watchers see it.
    pub const fn name(self) -> &'static str {
        match self {
            ResourceKind::Environment => "environment",
            ResourceKind::Api => "api",
            ResourceKind::Application => "application",
            ResourceKind::Subscription => "subscription",
            ResourceKind::Token => "token",
            ResourceKind::Claims => "claims",
            ResourceKind::View => "view",
            ResourceKind::Manifest => "manifest",
            ResourceKind::Keyset => "keyset",
            ResourceKind::Cluster => "cluster",
            ResourceKind::Deployment => "deployment",
            ResourceKind::Live => "live",
            ResourceKind::Asset => "asset",
            ResourceKind::Feed => "feed",
            ResourceKind::Identity => "identity",
            ResourceKind::Authority => "authority",
            ResourceKind::SigningKey => "signing-key",
            ResourceKind::Node => "node",
            ResourceKind::QuotaOwners => "quota-owners",
            ResourceKind::Document => "document",
        }
    }
}
