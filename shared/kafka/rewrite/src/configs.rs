//! Hides broker settings that reveal broker addresses.

use tidegate_kafka_codec::{Struct, Value};

/// Words in the names of settings that hold addresses: `advertised.listeners`, `controller.quorum.bootstrap.servers`,
/// `zookeeper.connect` before Kafka 4, and others like them.
const ADDRESS_KEYWORDS: &[&str] = &[
    "listener",
    "quorum",
    "bootstrap",
    "host",
    "endpoint",
    "zookeeper",
];

/// Leaves out the values of settings that hold addresses, as brokers do with passwords.
pub(crate) fn hide_addresses(response: &mut Struct) {
    let results = response.get_mut("Results").and_then(Value::as_list_mut);
    for result in results
        .into_iter()
        .flatten()
        .filter_map(Value::as_struct_mut)
    {
        // Broker and broker logger resources.
        if !matches!(result.int("ResourceType"), Some(4 | 8)) {
            continue;
        }
        let configs = result.get_mut("Configs").and_then(Value::as_list_mut);
        for config in configs
            .into_iter()
            .flatten()
            .filter_map(Value::as_struct_mut)
        {
            let name = config.text("Name").unwrap_or_default();
            if ADDRESS_KEYWORDS.iter().any(|word| name.contains(word)) {
                config.set("Value", Value::Null);
                config.set("IsSensitive", Value::Bool(true));
                config.set("Synonyms", Value::List(Vec::new()));
            }
        }
    }
}
