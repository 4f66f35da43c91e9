//! What a newcomer is given to join: where the cluster is, what to believe of it, and one secret.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::PeerKind;

/// Format of the bundle.
const VERSION: u32 = 1;
/// Largest accepted bundle, in bytes; a real one has about 1,500.
const BUNDLE_BYTES_MAX: usize = 64 * 1024;

/// A join bundle. Its text form is one line of JSON, so that it fits into a file and into a variable.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct JoinBundle {
    version: u32,
    /// `edge` or `node`.
    kind: String,
    /// Addresses of control-plane nodes, `https://host:port`.
    pub control: Vec<String>,
    /// Certificates of the cluster's authorities, PEM: nothing is sent to anybody else.
    pub authorities: String,
    /// Pin of the roots that vouch for signed views, 64 hexadecimal digits.
    pub trust: String,
    /// Environment an edge serves.
    #[serde(default)]
    pub environment: String,
    /// Region of an edge; empty if it may choose.
    #[serde(default)]
    pub region: String,
    /// The secret.
    pub token: String,
}

impl fmt::Debug for JoinBundle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JoinBundle")
            .field("kind", &self.kind)
            .field("control", &self.control)
            .finish_non_exhaustive()
    }
}

/// Why a text is no join bundle.
#[derive(Debug, thiserror::Error)]
pub enum InvalidBundle {
    /// Larger than any real one.
    #[error("larger than {BUNDLE_BYTES_MAX} bytes")]
    TooLarge,
    /// Not the JSON it should be. The cause is left out: it would quote the secret.
    #[error("not a join bundle, as `tidegate token create` prints it")]
    Malformed,
    /// Written by a newer release.
    #[error("the bundle has version {0}, this release reads {VERSION}")]
    Version(u32),
    /// Meant for somebody else.
    #[error("the bundle is of kind {found}, and one of kind {wanted} is needed")]
    Kind {
        /// Who it is for.
        found: String,
        /// Who reads it.
        wanted: &'static str,
    },
}

impl JoinBundle {
    /// A bundle for a newcomer of a kind, to be filled in.
    #[must_use]
    pub fn new(kind: PeerKind, token: String) -> Self {
        Self {
            version: VERSION,
            kind: kind.as_str().to_owned(),
            control: Vec::new(),
            authorities: String::new(),
            trust: String::new(),
            environment: String::new(),
            region: String::new(),
            token,
        }
    }

    /// Reads a bundle that must be for `kind`.
    ///
    /// # Errors
    /// Says what is wrong with it, without quoting it.
    pub fn parse(text: &str, kind: PeerKind) -> Result<Self, InvalidBundle> {
        if text.len() > BUNDLE_BYTES_MAX {
            return Err(InvalidBundle::TooLarge);
        }
        let bundle: Self =
            serde_json::from_str(text).map_err(|_quotes| InvalidBundle::Malformed)?;
        if bundle.version != VERSION {
            return Err(InvalidBundle::Version(bundle.version));
        }
        if bundle.kind != kind.as_str() {
            return Err(InvalidBundle::Kind {
                found: bundle.kind,
                wanted: kind.as_str(),
            });
        }
        Ok(bundle)
    }

    /// The text form.
    #[must_use]
    pub fn to_text(&self) -> String {
        // Strings and numbers always have a JSON form.
        serde_json::to_string(self).unwrap_or_default()
    }
}
