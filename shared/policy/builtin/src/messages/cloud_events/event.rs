//! The JSON event format of CloudEvents 1.0.2, in structured mode.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde::Serialize;
use serde_json::{Map, Value, value::RawValue};
use tidegate_policy::Message;

const CONTENT_TYPE: &str = "content-type";

#[derive(Serialize)]
struct Event<'a> {
    #[serde(flatten)]
    attributes: Map<String, Value>,
    #[serde(flatten)]
    data: Option<Data<'a>>,
}

#[derive(Serialize)]
enum Data<'a> {
    /// Raw, so that numbers keep their digits.
    #[serde(rename = "data")]
    Json(&'a RawValue),
    #[serde(rename = "data")]
    Text(&'a str),
    #[serde(rename = "data_base64")]
    Binary(String),
}

/// Replaces the content of a message by an event that holds it. `attributes` take precedence over those in its headers.
pub(super) fn wrap(
    message: &mut Message,
    mut attributes: Map<String, Value>,
) -> Result<(), String> {
    for (header, value) in message.headers.texts() {
        if let Some(name) = attribute_name(header) {
            attributes.entry(name).or_insert_with(|| value.into());
        }
    }
    if let Some(missing) = ["type", "source"]
        .iter()
        .find(|name| !attributes.contains_key(**name))
    {
        return Err(format!(
            "the event has no {missing}: configure it, or send the header ce_{missing}"
        ));
    }
    attributes
        .entry("id")
        .or_insert_with(|| message.correlation_id().into());
    attributes.insert("specversion".to_owned(), "1.0".into());
    let media_type = message.headers.text(CONTENT_TYPE);
    attributes
        .extend(media_type.map(|media_type| ("datacontenttype".to_owned(), media_type.into())));
    let data = Some(message.payload()).filter(|content| !content.is_empty());
    let data = data.map(|content| Data::of(content, media_type));
    let event =
        serde_json::to_vec(&Event { attributes, data }).map_err(|error| error.to_string())?;

    message.content.set(event.into());
    // With these headers, consumers would read the message in binary mode.
    message
        .headers
        .retain(|name| attribute_name(name).is_none());
    message.headers.remove("content-length");
    message
        .headers
        .set(CONTENT_TYPE, "application/cloudevents+json");
    Ok(())
}

/// Returns the attribute that a header of the Kafka or HTTP binding carries.
fn attribute_name(header: &str) -> Option<String> {
    let header = header.to_ascii_lowercase();
    let name = header
        .strip_prefix("ce_")
        .or_else(|| header.strip_prefix("ce-"))?;
    let is_name =
        !name.is_empty() && name != "data" && name.bytes().all(|byte| byte.is_ascii_alphanumeric());
    is_name.then(|| name.to_owned())
}

impl<'a> Data<'a> {
    fn of(content: &'a [u8], media_type: Option<&str>) -> Self {
        let Ok(text) = std::str::from_utf8(content) else {
            return Self::Binary(STANDARD.encode(content));
        };
        let may_be_json =
            media_type.is_none_or(|media_type| media_type.to_ascii_lowercase().contains("json"));
        let json = may_be_json
            .then(|| serde_json::from_str(text).ok())
            .flatten();
        json.map_or(Self::Text(text), Self::Json)
    }
}
