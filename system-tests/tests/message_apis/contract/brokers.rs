//! The brokers that the contract is tested on.

use nix::sys::signal::Signal;
use serde_json::json;
use tidegate_testkit::{Broker, kafka::Kafka};

use super::{promises::Fault, run::run};
use crate::message_apis::{
    amqp::{manage, rabbitmq_api, solace_api},
    fixture::Api,
    kafka::{Cluster, kafka_api},
    mqtt::mqtt_api,
};

const QUICK: [Fault; 5] = [
    Fault::Nothing,
    Fault::StepOutage,
    Fault::BadMessage,
    Fault::ClientLeaves,
    Fault::Redeployment,
];
const TOPIC: &str = "contract";

pub(super) trait Subject {
    /// Returns an API that reads and writes the one topic.
    fn api(&self, name: &str) -> anyhow::Result<Api>;
    /// Publishes past the edge.
    fn publish_large(&self, bytes: usize) -> anyhow::Result<()>;
    fn restart(&mut self) -> anyhow::Result<()>;
    fn is_kafka(&self) -> bool {
        false
    }
}

/// With a broker of its own if that is restarted.
struct OnKafka(Cluster, Option<Kafka>);

impl Subject for OnKafka {
    fn api(&self, name: &str) -> anyhow::Result<Api> {
        Ok(kafka_api(name, &self.0))
    }
    fn publish_large(&self, bytes: usize) -> anyhow::Result<()> {
        self.0.run(&format!("produce 0 1 1 none {bytes}")).map(drop)
    }
    fn restart(&mut self) -> anyhow::Result<()> {
        let kafka = anyhow::Context::context(self.1.as_mut(), "the broker is shared")?;
        kafka.stop(1, Signal::SIGKILL)?;
        kafka.resume(1)
    }
    fn is_kafka(&self) -> bool {
        true
    }
}

struct OnMosquitto(Broker);

impl Subject for OnMosquitto {
    fn api(&self, name: &str) -> anyhow::Result<Api> {
        Ok(mqtt_api(name, &self.0, false)
            .shared("/consumer/topic", TOPIC)
            .shared("/producer/topic", TOPIC))
    }
    fn publish_large(&self, bytes: usize) -> anyhow::Result<()> {
        self.0
            .mqtt_client(
                "mosquitto_pub",
                &["-q", "1", "-t", TOPIC, "-m", &"x".repeat(bytes)],
            )
            .map(drop)
    }
    fn restart(&mut self) -> anyhow::Result<()> {
        self.0.restart()
    }
}

struct OnRabbitMq {
    broker: Broker,
    is_amqp_1: bool,
}

impl OnRabbitMq {
    fn start(queue_type: &str, is_amqp_1: bool) -> anyhow::Result<Self> {
        let broker = Broker::rabbitmq()?;
        manage(
            &broker,
            "PUT",
            "vhosts/%2F",
            &json!({"default_queue_type": queue_type}),
        )?;
        manage(
            &broker,
            "PUT",
            &format!("exchanges/%2F/{TOPIC}"),
            &json!({"type": "topic", "durable": true}),
        )?;
        Ok(Self { broker, is_amqp_1 })
    }
}

impl Subject for OnRabbitMq {
    fn api(&self, name: &str) -> anyhow::Result<Api> {
        if !self.is_amqp_1 {
            return Ok(rabbitmq_api(name, &self.broker, false)
                .shared("/consumer/exchange/name", TOPIC)
                .shared("/producer/exchange/name", TOPIC));
        }
        manage(
            &self.broker,
            "PUT",
            &format!("queues/%2F/{name}"),
            &json!({"durable": true}),
        )?;
        manage(
            &self.broker,
            "POST",
            &format!("bindings/%2F/e/{TOPIC}/q/{name}"),
            &json!({"routing_key": "a.b"}),
        )?;
        Ok(
            solace_api(name, &self.broker, false, &format!("/queues/{name}")).shared(
                "/producer/topics",
                json!([format!("/exchanges/{TOPIC}/a.b")]),
            ),
        )
    }

    fn publish_large(&self, bytes: usize) -> anyhow::Result<()> {
        let message = json!({"routing_key": "a.b", "payload": "x".repeat(bytes), "payload_encoding": "string", "properties": {}});
        manage(
            &self.broker,
            "POST",
            &format!("exchanges/%2F/{TOPIC}/publish"),
            &message,
        )
        .map(drop)
    }

    fn restart(&mut self) -> anyhow::Result<()> {
        self.broker.restart()
    }
}

fn run_all(mut subject: impl Subject) -> anyhow::Result<()> {
    run(
        &mut subject,
        &[&QUICK[..], &[Fault::BrokerRestart, Fault::EdgeKilled]].concat(),
    )
}

#[test]
fn kafka() -> anyhow::Result<()> {
    run(&mut OnKafka(Cluster::shared(TOPIC, 2)?, None), &QUICK)
}

#[test]
#[ignore = "takes minutes; `make chaos` runs it"]
fn soak_kafka() -> anyhow::Result<()> {
    let kafka = Kafka::start(&[1])?;
    run_all(OnKafka(Cluster::of(&kafka, TOPIC, 2)?, Some(kafka)))
}

#[test]
#[ignore = "takes minutes; `make chaos` runs it"]
fn soak_mqtt() -> anyhow::Result<()> {
    run_all(OnMosquitto(Broker::mosquitto()?))
}

#[test]
#[ignore = "takes minutes; `make chaos` runs it"]
fn soak_rabbitmq_classic() -> anyhow::Result<()> {
    run_all(OnRabbitMq::start("classic", false)?)
}

#[test]
#[ignore = "takes minutes; `make chaos` runs it"]
fn soak_rabbitmq_quorum() -> anyhow::Result<()> {
    run_all(OnRabbitMq::start("quorum", false)?)
}

#[test]
#[ignore = "takes minutes; `make chaos` runs it"]
fn soak_amqp_1() -> anyhow::Result<()> {
    run_all(OnRabbitMq::start("classic", true)?)
}
