//! The settings with which a Kafka client uses a subscription.

use serde::Serialize;
use tidegate_proto::admin::v1::{
    CreateSubscriptionResponse, GetAddressesRequest, address_service_client::AddressServiceClient,
};
use tidegate_sasl::accounts::user_and_password;

use crate::{
    args::Global,
    connection,
    failure::{Failure, if_permitted},
    output,
};

/// The contents of a file of properties for each library.
#[derive(Serialize)]
pub(super) struct ClientSettings {
    java: String,
    librdkafka: String,
}

impl ClientSettings {
    /// Returns `None` unless the subscription is to a Kafka API.
    pub(super) async fn read(
        global: &Global,
        created: &CreateSubscriptionResponse,
    ) -> Result<Option<Self>, Failure> {
        let Some(subscription) = &created.subscription else {
            return Ok(None);
        };
        let request = GetAddressesRequest {
            environment: global.environment.clone(),
            api: subscription.api_id.clone(),
            plan_id: subscription.plan_id.clone(),
        };
        let mut client = AddressServiceClient::new(connection::connect(global).await?);
        let addresses = if_permitted(client.get_addresses(request).await)?;
        let settings = addresses.and_then(|response| response.into_inner().kafka_client);
        Ok(settings.map(|settings| Self {
            java: with_key(&settings.java, &created.api_key, java_string),
            librdkafka: with_key(&settings.librdkafka, &created.api_key, str::to_owned),
        }))
    }

    pub(super) fn print(&self) -> Result<(), Failure> {
        output::line(&format!(
            "\n# Java client\n{}\n# librdkafka and kcat -F\n{}",
            self.java,
            self.librdkafka.trim_end()
        ))
    }
}

/// Replaces the placeholders, unless there is no key yet.
fn with_key(properties: &str, key: &str, escape: fn(&str) -> String) -> String {
    if key.is_empty() {
        return properties.to_owned();
    }
    let (user, password) = user_and_password(key);
    properties
        .replace("MD5_OF_YOUR_KEY", &escape(&user))
        .replace("YOUR_API_KEY", &escape(password))
}

/// Escapes a text twice: for a string of JAAS, and for the file of properties around it.
fn java_string(text: &str) -> String {
    text.replace('\\', r"\\\\").replace('"', r#"\\""#)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_becomes_a_user_and_a_password() {
        let filled = |key| with_key("MD5_OF_YOUR_KEY YOUR_API_KEY", key, java_string);
        assert_eq!(filled("abc"), "900150983cd24fb0d6963f7d28e17f72 abc");
        assert_eq!(filled(r#"ada:a"b"#), r#"ada a\\"b"#);
        assert_eq!(filled(""), "MD5_OF_YOUR_KEY YOUR_API_KEY");
    }
}
