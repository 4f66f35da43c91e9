//! Configuration of `message-filtering`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Forwards only messages that match a condition.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct MessageFilteringConfig {
    /// The condition. If it evaluates to text without a message, that text is the condition for
    /// each message.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "String")]
    pub filter: String,
    /// Whether filtered messages are acknowledged. Default true.
    #[schemars(extend("default" = true))]
    pub ack_filtered_message: Option<bool>,
    /// Whether a message is filtered out if the condition cannot be evaluated. Default true.
    #[schemars(extend("default" = true))]
    pub filter_message_on_filtering_error: Option<bool>,
}
