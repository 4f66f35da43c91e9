//! The schema registries of an API, and which of them decodes a record.

use std::rc::Rc;

use futures::future::join_all;
use tidegate_policy::{Content, KafkaConnection, KafkaDecoding, KafkaPart, KafkaRecord, Services};

use super::{cache::RegistryCache, error::DecodeError, frame::Frame};

/// A step can also name an HTTP content provider as its registry, so every provider has a cache.
fn caches(connection: &KafkaConnection) -> &[RegistryCache] {
    let resources = &connection.api.resources;
    let create = || {
        resources
            .contents()
            .map(|(name, provider)| RegistryCache::new(name, provider))
            .collect::<Vec<_>>()
    };
    resources.schema_caches(create).map_or(&[], Vec::as_slice)
}

/// Returns the registry that a step names.
pub(crate) fn registry<'c>(
    name: &str,
    connection: &'c KafkaConnection,
) -> Result<&'c RegistryCache, DecodeError> {
    let found = caches(connection).iter().find(|cache| cache.name == name);
    found.ok_or_else(|| DecodeError::Pending(format!("the API has no schema registry '{name}'")))
}

/// Fetches what the steps have missed.
pub(crate) async fn prepare(connection: &KafkaConnection, services: &Services) {
    let caches = caches(connection).iter();
    join_all(caches.map(|cache| cache.fetch(&connection.api.id, services))).await;
}

/// Returns a part as expressions read it: as an earlier step has decoded it, or else by the API's only registry.
///
/// Returns `None` for a null part, and for a value without a schema ID, which the record itself parses.
pub(crate) fn decoded(
    record: &KafkaRecord,
    part: KafkaPart,
    connection: &KafkaConnection,
) -> Result<Option<Rc<KafkaDecoding>>, DecodeError> {
    let Some(mut frame) = Frame::new(record, part) else {
        return Ok(None);
    };
    if let Some(known) = record.decoded.get(part, frame.source) {
        return Ok(Some(known));
    }
    let registered = by_registry(&mut frame, connection);
    // An object or an array needs no schema, and may have the header of the record that it was made from. Binary data
    // could pass for a number or a string.
    let text = frame.data.trim_prefix("\u{feff}".as_bytes());
    let may_be_json = match &registered {
        Ok(None) => part == KafkaPart::Key,
        // JSON of the right length also decodes with the Avro schema in such a header.
        Ok(Some(_)) => frame.source.starts_with(b"{\""),
        Err(DecodeError::Pending(_)) => false,
        Err(_) => matches!(text.trim_ascii_start().first(), Some(b'{' | b'[')),
    };
    if !may_be_json {
        return registered;
    }
    let json = Content::from(frame.source.slice_ref(frame.data));
    let is_readable = match registered {
        Ok(None) => true,
        Ok(Some(_)) => json.document().parsed().is_ok(),
        Err(_) => json.document().tolerant().is_some(),
    };
    if !is_readable {
        return registered;
    }
    let decoding = KafkaDecoding {
        source: frame.source.clone(),
        schema: None,
        json,
    };
    Ok(Some(record.decoded.insert(part, decoding)))
}

/// Decodes data by the API's only registry; `None` if it has no schema ID.
fn by_registry(
    frame: &mut Frame<'_>,
    connection: &KafkaConnection,
) -> Result<Option<Rc<KafkaDecoding>>, DecodeError> {
    let Some(id) = frame.take_id()? else {
        return Ok(None);
    };
    let several = "no earlier validation step has chosen one";
    let schema = only_registry(connection, several)?.schema(id, frame.record, connection)?;
    schema.decode(frame).map(Some)
}

/// Returns the API's only registry. If it has several, the error ends with `several`.
pub(crate) fn only_registry<'c>(
    connection: &'c KafkaConnection,
    several: &str,
) -> Result<&'c RegistryCache, DecodeError> {
    let mut registries = caches(connection)
        .iter()
        .filter(|cache| cache.provider.is_schema_registry());
    match (registries.next(), registries.next()) {
        (Some(only), None) => Ok(only),
        (None, _) => Err(DecodeError::Opaque(
            "it names a schema, but the API has no schema registry".to_owned(),
        )),
        _ => Err(DecodeError::Unusable(format!(
            "the API has several schema registries, and {several}"
        ))),
    }
}
