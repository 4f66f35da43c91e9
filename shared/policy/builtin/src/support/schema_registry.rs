//! Schemas of a registry, and the header of Confluent that names them before the data: a zero byte and four bytes
//! with the id, most significant first.

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::Deserialize;
use tidegate_policy::{ContentProvider, Exchange, ResourceError, Resources, Services};

/// Bytes of the header.
const HEADER_BYTES: usize = 5;
/// Schemas a step keeps: an id never changes its meaning, but clients choose ids.
const SCHEMAS_MAX: usize = 256;
/// Most schemas that one refers to, those of others included.
const REFERENCED_MAX: usize = 64;

/// What can be made of the text of a schema.
pub(crate) trait RegisteredSchema: Sized {
    /// What the text is, for who configures it.
    const FORM: &'static str;

    /// Compiles the text of a schema.
    ///
    /// # Errors
    /// Says what is wrong with it.
    fn compile(text: &str) -> Result<Self, String> {
        Self::linked(text, &[])
    }

    /// The same with the schemas that it refers to, each behind those that it refers to itself.
    ///
    /// # Errors
    /// See [`RegisteredSchema::compile`].
    fn linked(text: &str, others: &[Referenced]) -> Result<Self, String>;

    /// The same in a language that the registry names, such as `JSON`. It does not name `AVRO`.
    ///
    /// # Errors
    /// See [`RegisteredSchema::compile`].
    fn registered(
        text: &str,
        _language: Option<&str>,
        others: &[Referenced],
    ) -> Result<Self, String> {
        Self::linked(text, others)
    }
}

/// A schema that another one refers to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Referenced {
    /// What the other one calls it: a type, a URI or the path of a file.
    pub(crate) name: String,
    pub(crate) text: String,
}

impl RegisteredSchema for crate::support::avro::Schema {
    const FORM: &'static str = "an Avro schema";

    fn linked(text: &str, others: &[Referenced]) -> Result<Self, String> {
        let texts = others.iter().map(|other| other.text.as_str());
        let schema = match others {
            [] => Self::compile(text),
            _ => Self::compile_behind(texts, text),
        };
        schema.map_err(|error| error.to_string())
    }
}

/// A schema registry among the resources of an API, with the schemas that were fetched from it.
pub(crate) struct SchemaRegistry<S> {
    resource: String,
    known: Mutex<HashMap<u32, Arc<S>>>,
}

impl<S> fmt::Debug for SchemaRegistry<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SchemaRegistry")
            .field("resource", &self.resource)
            .finish_non_exhaustive()
    }
}

impl<S: RegisteredSchema> SchemaRegistry<S> {
    pub(crate) fn new(resource: &str) -> Self {
        Self {
            resource: resource.to_owned(),
            known: Mutex::default(),
        }
    }

    /// Returns the schema of an id, from the registry when it is met first.
    ///
    /// # Errors
    /// Says why there is none.
    pub(crate) async fn schema(
        &self,
        id: u32,
        exchange: &Exchange,
        services: &Services,
    ) -> Result<Arc<S>, String> {
        if let Some(known) = self.known.lock().get(&id) {
            return Ok(Arc::clone(known));
        }
        let resources = &exchange.api.resources;
        let fetched = fetch(&self.resource, id, resources, services).await;
        let schema = Arc::new(fetched.map_err(|error| format!("schema {id}: {error}"))?);
        let mut known = self.known.lock();
        if known.len() >= SCHEMAS_MAX {
            known.clear();
        }
        known.insert(id, Arc::clone(&schema));
        Ok(schema)
    }
}

/// Why there is no schema.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum NoSchema {
    /// The registry gives none.
    #[error(transparent)]
    Resource(#[from] ResourceError),
    /// What it gives cannot be used.
    #[error("{0}")]
    Unusable(String),
}

/// What a registry says of a schema.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Answer {
    schema: String,
    schema_type: Option<String>,
    references: Option<Vec<Reference>>,
}

/// The place of a schema that another one refers to.
#[derive(Deserialize)]
struct Reference {
    name: String,
    subject: String,
    version: i64,
}

/// Gets the schema of an id from the registry that is called `resource`.
///
/// # Errors
/// Says why there is none.
pub(crate) async fn fetch<S: RegisteredSchema>(
    resource: &str,
    id: u32,
    resources: &Resources,
    services: &Services,
) -> Result<S, NoSchema> {
    let provider = &**resources.content(resource)?;
    let answer = ask(provider, &format!("schemas/ids/{id}"), services).await?;
    let others = referenced(provider, answer.references, services).await?;
    let language = answer.schema_type.as_deref();
    S::registered(&answer.schema, language, &others).map_err(NoSchema::Unusable)
}

/// Gets the subjects under which the schema of an id is registered.
///
/// # Errors
/// The registry does not say.
pub(crate) async fn subjects(
    resource: &str,
    id: u32,
    resources: &Resources,
    services: &Services,
) -> Result<Vec<String>, NoSchema> {
    let provider = resources.content(resource)?;
    let reference = format!("schemas/ids/{id}/subjects");
    let unknown = || NoSchema::Unusable("the registry does not say where it belongs".to_owned());
    let answer = provider.fetch(&reference, services).await;
    let answer = answer.map_err(|error| match error {
        ResourceError::Unexpected(_) => unknown(),
        other => other.into(),
    })?;
    serde_json::from_slice(&answer).map_err(|_other| unknown())
}

async fn ask(
    provider: &dyn ContentProvider,
    reference: &str,
    services: &Services,
) -> Result<Answer, NoSchema> {
    let answer = provider.fetch(reference, services).await?;
    serde_json::from_slice(&answer)
        .map_err(|_other| NoSchema::Unusable("the registry answers no schema".to_owned()))
}

/// Gets what a schema refers to, and what that refers to. Each comes behind those that it refers to itself.
async fn referenced(
    provider: &dyn ContentProvider,
    references: Option<Vec<Reference>>,
    services: &Services,
) -> Result<Vec<Referenced>, NoSchema> {
    enum Step {
        Fetch(Reference),
        Add(Referenced),
    }
    let (mut found, mut seen) = (Vec::new(), HashSet::new());
    let references = references.into_iter().flatten();
    let mut steps: Vec<Step> = references.map(Step::Fetch).collect();
    while let Some(step) = steps.pop() {
        let reference = match step {
            Step::Fetch(reference) => reference,
            Step::Add(referenced) => {
                found.push(referenced);
                continue;
            }
        };
        let Reference {
            name,
            subject,
            version,
        } = reference;
        if !seen.insert(name.clone()) {
            continue;
        }
        if seen.len() > REFERENCED_MAX {
            let reason = format!("it refers to more than {REFERENCED_MAX} schemas");
            return Err(NoSchema::Unusable(reason));
        }
        let place = crate::encode_url_component(&subject);
        let place = format!("subjects/{place}/versions/{version}");
        let answer = ask(provider, &place, services).await;
        let answer = answer.map_err(|error| match error {
            NoSchema::Resource(ResourceError::Unexpected(_)) => NoSchema::Unusable(format!(
                "it refers to version {version} of {subject}, which is gone"
            )),
            other => other,
        })?;
        steps.push(Step::Add(Referenced {
            name,
            text: answer.schema,
        }));
        let references = answer.references.into_iter().flatten();
        steps.extend(references.map(Step::Fetch));
    }
    Ok(found)
}

/// The id in the header before the data, and the data.
///
/// # Errors
/// There is no such header.
pub(crate) fn unframed(body: &[u8]) -> Result<(u32, &[u8]), String> {
    match body.split_first_chunk::<HEADER_BYTES>() {
        Some(([0, id @ ..], data)) => Ok((u32::from_be_bytes(*id), data)),
        _ => Err("no header with the id of a schema".to_owned()),
    }
}

/// A header for the id of a schema.
pub(crate) fn framed(id: u32) -> Vec<u8> {
    let mut header = vec![0];
    header.extend_from_slice(&id.to_be_bytes());
    header
}
