//! Definitions of native Kafka APIs.

use serde_json::{Value, json};

/// A native Kafka API, with the settings that vary between tests.
#[derive(Debug, Clone)]
pub struct NativeApi<'a> {
    /// Its name, which is its host, too.
    pub name: &'a str,
    /// Advertised port, also used by plaintext clients; defaults to the edge's.
    pub port: Option<u16>,
    /// Bootstrap servers.
    pub servers: String,
    /// How the edge connects to them: `security` of the endpoint.
    pub security: Value,
    /// Kind of the only plan, such as `key-less`.
    pub plan: &'a str,
    /// Policies for all that clients do, with their configurations.
    pub interact: Vec<(&'a str, Value)>,
    /// Policies for produced records.
    pub publish: Vec<(&'a str, Value)>,
    /// Policies for consumed records.
    pub subscribe: Vec<(&'a str, Value)>,
}

impl<'a> NativeApi<'a> {
    /// A keyless API on the edge's port, without policies, in front of brokers without
    /// authentication.
    #[must_use]
    pub fn open(name: &'a str, servers: String) -> Self {
        Self {
            name,
            port: None,
            servers,
            security: json!({"protocol": "PLAINTEXT"}),
            plan: "key-less",
            interact: Vec::new(),
            publish: Vec::new(),
            subscribe: Vec::new(),
        }
    }

    /// The definition, as `tidegate apply` takes it.
    #[must_use]
    pub fn definition(&self) -> String {
        let steps = |steps: &[(&str, Value)]| -> Vec<Value> {
            let step = |(policy, configuration): &(&str, Value)| json!({"name": policy, "policy": policy, "configuration": configuration});
            steps.iter().map(step).collect()
        };
        let mut listener = json!({
            "type": "kafka",
            "host": self.name,
            "entrypoints": [{"type": "native-kafka"}],
        });
        if let Some(port) = self.port {
            listener["port"] = json!(port);
        }
        let definition = json!({
            "apiVersion": "tidegate/v1",
            "kind": "Api",
            "metadata": {"name": self.name},
            "spec": {
                "type": "native",
                "apiVersion": "1.0",
                "listeners": [listener],
                "endpointGroups": [{
                    "name": "default",
                    "type": "native-kafka",
                    "sharedConfiguration": {"security": self.security},
                    "endpoints": [{
                        "name": "brokers",
                        "type": "native-kafka",
                        "inheritConfiguration": true,
                        "configuration": {"bootstrapServers": self.servers},
                    }],
                }],
                "flows": [{
                    "name": "all",
                    "interact": steps(&self.interact),
                    "publish": steps(&self.publish),
                    "subscribe": steps(&self.subscribe),
                }],
                "plans": [{
                    "name": "Clients",
                    "security": {"type": self.plan},
                    "status": "published",
                }],
            },
        });
        definition.to_string()
    }
}
