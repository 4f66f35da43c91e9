//! BackendTLSPolicy.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::{object::Object, reference::Reference, status::PolicyStatus};

pub(crate) type Policy = Object<PolicySpec, PolicyStatus>;

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct PolicySpec {
    pub target_refs: Vec<Reference>,
    pub validation: Validation,
    pub options: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Validation {
    pub ca_certificate_refs: Vec<Reference>,
    #[serde(rename = "wellKnownCACertificates")]
    pub well_known: Option<String>,
    pub hostname: String,
    pub subject_alt_names: Vec<SubjectAltName>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct SubjectAltName {
    pub r#type: String,
    pub hostname: String,
    pub uri: String,
}
