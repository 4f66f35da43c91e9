//! The join bundle: cluster addresses, trust anchors and a join token.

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
    /// The cluster's CA certificates, PEM. Nothing is sent to a server that they do not verify.
    pub authorities: String,
    /// Pin of the root keys that signed views are verified against, 64 hexadecimal digits.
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

/// Why a join bundle is invalid.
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
    /// The bundle is for the other kind of peer.
    #[error("the bundle is of kind {found}, and one of kind {expected} is needed")]
    Kind {
        /// The bundle's kind.
        found: String,
        /// The required kind.
        expected: &'static str,
    },
}

impl JoinBundle {
    /// Creates a bundle of a kind, to be filled in.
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

    /// Parses a bundle that must be for `kind`.
    ///
    /// # Errors
    /// The error describes the problem without quoting the bundle.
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
                expected: kind.as_str(),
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
