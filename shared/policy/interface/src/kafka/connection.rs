//! The connection of a Kafka client, as expressions see it.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use tidegate_expression::{Ambient, Lookup, Scope, Segment, Text, Value, ValueMap};

use crate::exchange::{Attributes, without_prefix};
use crate::facts::{ApiFacts, NodeFacts, PlanFacts, SubscriptionFacts, fact, in_map};

/// What is known of a connection when its steps are bound.
#[derive(Debug)]
pub struct KafkaConnection {
    /// Its id in logs.
    pub id: Text,
    /// The API it belongs to.
    pub api: Arc<ApiFacts>,
    /// The node that serves it.
    pub node: Arc<NodeFacts>,
    /// The plan by which it was let in.
    pub plan: Option<Arc<PlanFacts>>,
    /// The subscription behind it; for a key-less plan the one that stands for its address.
    pub subscription: Option<Arc<SubscriptionFacts>>,
    /// What authentication found out, such as `jwt.claims`.
    pub attributes: Attributes,
    /// Who the client is: the name that authentication found.
    pub principal: Option<Text>,
    /// The program at the other end.
    pub client: KafkaClient,
    /// Address of the client.
    pub remote_address: IpAddr,
    /// Address it connected to.
    pub local_address: SocketAddr,
    /// TLS facts for `#context.ssl`.
    pub ssl: Option<Value>,
    ambient: Arc<dyn Ambient>,
}

/// What a client says of itself. Nothing of it is proven.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KafkaClient {
    /// Its client id.
    pub id: Option<Text>,
    /// Name of the library, such as `librdkafka` (KIP-511).
    pub software_name: Option<Text>,
    /// Version of the library.
    pub software_version: Option<Text>,
}

impl KafkaConnection {
    /// A connection of which only the API is known.
    #[must_use]
    pub fn new(api: Arc<ApiFacts>, node: Arc<NodeFacts>, ambient: Arc<dyn Ambient>) -> Self {
        Self {
            id: Text::default(),
            api,
            node,
            plan: None,
            subscription: None,
            attributes: Attributes::default(),
            principal: None,
            client: KafkaClient::default(),
            remote_address: IpAddr::from([127, 0, 0, 1]),
            local_address: SocketAddr::from(([127, 0, 0, 1], 0)),
            ssl: None,
            ambient,
        }
    }

    /// The facts of the connection itself, which expressions find at several places.
    fn fact(&self, name: &str) -> Option<Value> {
        Some(match name {
            "id" => self.id.clone().into(),
            "principal" => self.principal.clone().into(),
            "remoteAddress" => self.remote_address.to_string().into(),
            "localAddress" => self.local_address.ip().to_string().into(),
            "ssl" => self.ssl.clone().unwrap_or_default(),
            _ => return None,
        })
    }

    fn context(&self, path: &[Segment]) -> Lookup {
        match path.first().and_then(Segment::as_key) {
            Some("attributes") => self.attributes(path),
            Some(name) => match self.fact(name) {
                Some(fact) => Lookup::found(fact, 1),
                None => Lookup::NoProperty(0),
            },
            None => Lookup::NoProperty(0),
        }
    }

    fn attributes(&self, path: &[Segment]) -> Lookup {
        match path.get(1).and_then(Segment::as_key) {
            Some(name) => Lookup::found(self.attribute(name), 2),
            None => {
                let set = self.attributes.iter();
                let set = set.map(|(name, value)| (name, value.clone()));
                Lookup::found(set.collect::<ValueMap>(), 1)
            }
        }
    }

    /// Returns an attribute as expressions see it: what authentication found under this name, else a fact such as `plan`.
    #[must_use]
    pub fn attribute(&self, name: &str) -> Value {
        match self.attributes.get(name) {
            Some(value) => value.clone(),
            None => {
                let (plan, subscription) = (self.plan.as_deref(), self.subscription.as_deref());
                fact(&self.api, plan, subscription, without_prefix(name))
            }
        }
    }
}

impl KafkaClient {
    fn lookup(&self, path: &[Segment]) -> Lookup {
        let value = match path.first().and_then(Segment::as_key) {
            Some("id") => &self.id,
            Some("softwareName") => &self.software_name,
            Some("softwareVersion") => &self.software_version,
            _ => return Lookup::NoProperty(0),
        };
        Lookup::found(value.clone(), 1)
    }
}

impl Scope for KafkaConnection {
    fn lookup(&self, variable: &str, path: &[Segment]) -> Lookup {
        match variable {
            "context" | "connection" => self.context(path),
            "principal" | "ssl" => Lookup::found(self.fact(variable), 0),
            "client" => self.client.lookup(path),
            "api" => self.api.lookup(path),
            "properties" => in_map(&self.api.properties, path, 0),
            "dictionaries" => in_map(&self.api.dictionaries, path, 0),
            "subscription" => match &self.subscription {
                Some(subscription) => subscription.lookup(path),
                None => Lookup::Undefined,
            },
            "node" => self.node.lookup(path),
            _ => Lookup::Undefined,
        }
    }

    fn ambient(&self) -> &dyn Ambient {
        &*self.ambient
    }
}
