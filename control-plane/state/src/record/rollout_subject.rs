//! What a rollout deploys.

use super::AssetKind;

/// An API or an asset.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct RolloutSubject {
    /// `None` for an API.
    pub asset: Option<AssetKind>,
    /// Its ID.
    pub id: String,
}

impl RolloutSubject {
    /// The kinds that have rollouts, with [`AssetKind::Unspecified`] for APIs.
    pub const KINDS: [AssetKind; 4] = [
        AssetKind::Unspecified,
        AssetKind::SharedPolicyGroup,
        AssetKind::Dictionary,
        AssetKind::Organization,
    ];

    /// Returns the API with this ID.
    pub fn api(id: &str) -> Self {
        Self::new(AssetKind::Unspecified, id)
    }

    /// Returns an asset, or an API for [`AssetKind::Unspecified`].
    pub fn new(kind: AssetKind, id: &str) -> Self {
        Self {
            asset: (kind != AssetKind::Unspecified).then_some(kind),
            id: id.to_owned(),
        }
    }

    /// Returns the subject whose live object has this kind.
    pub fn of_object(kind: &str, id: &str) -> Option<Self> {
        Self::KINDS
            .map(|kind| Self::new(kind, id))
            .into_iter()
            .find(|subject| subject.kind() == kind)
    }

    /// Returns the kind of its live object.
    pub fn kind(&self) -> &'static str {
        self.asset.map_or("api", AssetKind::name)
    }

    /// Returns the object kind of its new version.
    pub fn candidate_kind(&self) -> String {
        format!("{}-candidate", self.kind())
    }

    /// Returns the kind of the object that tells edges whether to run the new version.
    pub fn waves_kind(&self) -> String {
        format!("{}-waves", self.kind())
    }

    /// Returns the ID under which its deployments are stored.
    pub fn history_id(&self) -> String {
        self.asset
            .map_or_else(|| self.id.clone(), |kind| kind.owner(&self.id))
    }
}
