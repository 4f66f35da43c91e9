//! The stored account of a user.

use serde::{Deserialize, Serialize};
use tidegate_model::access::AccountLink;
use tidegate_state::{
    Collection as _, DocumentRecord, EnvironmentId, ReadError, Resource, StateReader, UserId,
    stored_id,
};

use crate::{USERS, decode, encode};

/// A person or a program.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct User {
    /// In lower case.
    #[serde(deserialize_with = "stored_id")]
    pub name: UserId,
    pub display_name: String,
    pub email: String,
    pub disabled: bool,
    /// Identifies the user at the OpenID provider; empty for a local user.
    pub external_id: String,
    /// Who may log in to it while it has no external ID.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub link: Option<AccountLink>,
    /// 0 before the first login.
    pub last_login_ms: u64,
}

impl User {
    /// Reads the user with this lower-case name.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn get(
        state: &dyn StateReader,
        name: &UserId,
    ) -> Result<Option<Resource<Self>>, ReadError> {
        USERS
            .get(state, EnvironmentId::NONE, name)?
            .map(Self::of)
            .transpose()
    }

    /// Parses a stored user.
    ///
    /// # Errors
    /// Fails if the record is corrupt.
    pub fn of(stored: Resource<DocumentRecord>) -> Result<Resource<Self>, ReadError> {
        let Resource {
            revision,
            created_ms,
            updated_ms,
            actor,
            value,
        } = stored;
        Ok(Resource {
            revision,
            created_ms,
            updated_ms,
            actor,
            value: decode(&value)?,
        })
    }

    /// Reads the user who has this link.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn linked_to(
        state: &dyn StateReader,
        link: &AccountLink,
    ) -> Result<Option<Resource<Self>>, ReadError> {
        USERS
            .by_key(state, EnvironmentId::NONE, &link_key(link))?
            .map(Self::of)
            .transpose()
    }

    /// Returns the record to store. Its secondary keys are the external ID and the link.
    pub fn record(&self) -> DocumentRecord {
        DocumentRecord {
            id: self.name.to_string(),
            name: self.name.to_string(),
            keys: [self.external_id.clone()]
                .into_iter()
                .chain(self.link.as_ref().map(link_key))
                .collect(),
            document: encode(self).into(),
            owners: Vec::new(),
        }
    }
}

fn link_key(AccountLink { claim, value }: &AccountLink) -> String {
    let value = match claim.as_str() {
        "email" => value.to_lowercase(),
        _ => value.clone(),
    };
    format!(
        "link/{}",
        blake3::hash([claim.as_str(), &value].join("\0").as_bytes())
    )
}
