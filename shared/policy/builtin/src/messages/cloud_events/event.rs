//! The JSON event format of CloudEvents 1.0.2, in structured mode.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde::de::IgnoredAny;
use serde_json::{Map, Value};
use tidegate_policy::Message;

const CONTENT_TYPE: &str = "content-type";

/// Replaces the content of a message by an event that holds it. `attributes` take precedence over those in its headers.
pub(super) fn wrap(
    message: &mut Message,
    mut attributes: Map<String, Value>,
) -> Result<(), String> {
    for (header, value) in message.headers.iter() {
        if let Some(name) = attribute_name(header).filter(|name| !attributes.contains_key(name)) {
            let text = std::str::from_utf8(value)
                .map_err(|_binary| format!("the header {header} is not UTF-8"))?;
            attributes.insert(name, text.into());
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
    let event = encode(attributes, message.payload(), media_type);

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

/// Writes an event, which has at least one attribute.
fn encode(mut event: Map<String, Value>, content: &[u8], media_type: Option<&str>) -> String {
    let may_be_json =
        media_type.is_none_or(|media_type| media_type.to_ascii_lowercase().contains("json"));
    match std::str::from_utf8(content) {
        Ok("") => {}
        Ok(json) if may_be_json && serde_json::from_str::<IgnoredAny>(json).is_ok() => {
            // Inserted as text before the closing brace, so that numbers keep their digits.
            let mut text = Value::Object(event).to_string();
            text.pop();
            return [&text, r#","data":"#, json.trim_ascii(), "}"].concat();
        }
        Ok(text) => {
            event.insert("data".to_owned(), text.into());
        }
        Err(_binary) => {
            event.insert("data_base64".to_owned(), STANDARD.encode(content).into());
        }
    }
    Value::Object(event).to_string()
}
