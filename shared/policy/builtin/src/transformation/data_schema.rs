//! The schema of binary data, which `avro-json`, `protobuf-json` and `avro-protobuf` share: it stands in the configuration, or
//! in a registry under the id that a header before the data names.

use std::sync::Arc;

use tidegate_policy::{ConfigError, Exchange, Services};

use crate::support::schema_registry::{RegisteredSchema, SchemaRegistry, framed, unframed};
use crate::transformation::avro_json::SerializationFormat;

/// The id in the header of data whose schema is in no registry.
const INLINE_SCHEMA_ID: u32 = 1;

/// A schema, and what stands before data that follows it.
#[derive(Debug)]
pub(crate) struct DataSchema<S> {
    source: Source<S>,
    is_framed: bool,
    /// The id in the header of data that is made.
    id: u32,
}

#[derive(Debug)]
enum Source<S> {
    Inline(Arc<S>),
    Registry(SchemaRegistry<S>),
}

impl<S: RegisteredSchema> DataSchema<S> {
    /// Compiles the schema whose text stands at `place` of the configuration.
    ///
    /// # Errors
    /// There is no text, or it is no schema.
    pub(crate) fn inline(
        place: impl Into<String>,
        text: Option<&str>,
        format: Option<SerializationFormat>,
    ) -> Result<Self, ConfigError> {
        let text = text.unwrap_or_default();
        if text.trim().is_empty() {
            return Err(ConfigError::new(place, "nothing", S::FORM));
        }
        let schema = S::compile(text).map_err(|error| ConfigError::new(place, error, S::FORM))?;
        Ok(Self {
            source: Source::Inline(Arc::new(schema)),
            is_framed: format.unwrap_or_default() == SerializationFormat::Confluent,
            id: INLINE_SCHEMA_ID,
        })
    }

    /// Takes schemas from the registry whose name stands at `place`; data that is made follows the one with `id`.
    ///
    /// # Errors
    /// There is no name.
    pub(crate) fn registered(
        place: impl Into<String>,
        resource: Option<&str>,
        id: Option<u32>,
    ) -> Result<Self, ConfigError> {
        let resource = resource.unwrap_or_default().trim();
        if resource.is_empty() {
            let expected = "the name of a schema registry";
            return Err(ConfigError::new(place, "nothing", expected));
        }
        Ok(Self {
            source: Source::Registry(SchemaRegistry::new(resource)),
            is_framed: true,
            id: id.unwrap_or(INLINE_SCHEMA_ID),
        })
    }

    /// The schema that `data` follows.
    pub(crate) async fn of(
        &self,
        data: &[u8],
        exchange: &Exchange,
        services: &Services,
    ) -> Result<Arc<S>, String> {
        match &self.source {
            Source::Inline(schema) => Ok(Arc::clone(schema)),
            Source::Registry(registry) => {
                registry.schema(unframed(data)?.0, exchange, services).await
            }
        }
    }

    /// The schema of data that is made.
    pub(crate) async fn of_made(
        &self,
        exchange: &Exchange,
        services: &Services,
    ) -> Result<Arc<S>, String> {
        match &self.source {
            Source::Inline(schema) => Ok(Arc::clone(schema)),
            Source::Registry(registry) => registry.schema(self.id, exchange, services).await,
        }
    }

    /// `data` without the header that it may have.
    pub(crate) fn content<'d>(&self, data: &'d [u8]) -> Result<&'d [u8], String> {
        match self.is_framed {
            true => unframed(data).map(|(_, content)| content),
            false => Ok(data),
        }
    }

    /// What stands before data that is made.
    pub(crate) fn header(&self) -> Vec<u8> {
        self.header_id().map(framed).unwrap_or_default()
    }

    /// Whether a header stands before the data.
    pub(crate) fn is_framed(&self) -> bool {
        self.is_framed
    }

    /// The id in the header of data that is made, if it has one.
    pub(crate) fn header_id(&self) -> Option<u32> {
        self.is_framed.then_some(self.id)
    }
}
