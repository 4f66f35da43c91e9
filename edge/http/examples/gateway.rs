//! One worker of an edge that serves an API definition, without a control plane. Used to count what a
//! request costs.
//!
//! `gateway LISTEN DEFINITION [KEY]`, where the definition is canonical JSON and KEY an API key for its first plan; for
//! example `gateway 127.0.0.1:8082 keyless.json`.

use std::{collections::BTreeMap, net::SocketAddr, sync::Arc};

use aws_lc_rs::hmac;
use tidegate_edge_core::compile::{NodeInfo, ServerIds};
use tidegate_edge_http::{
    Gateway, GatewayParts, GatewaySettings, LiveConfig, compile::compile, metrics::Metrics,
};
use tidegate_edge_transport::{
    bind::{ListenAddresses, start_workers},
    server::Limits,
};
use tidegate_model::{
    ApiId, ApiObject, ApplicationId, ConfigSnapshot, Epoch, KeyObject, PlanId, Revision, Secret,
    SubscriptionId, SubscriptionObject, TagSelector,
};
use tokio_util::sync::CancellationToken;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Pepper for hashing API keys.
const PEPPER: [u8; 32] = [0; 32];

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut arguments = std::env::args().skip(1);
    let listen: SocketAddr = arguments.next().ok_or("missing LISTEN")?.parse()?;
    let file = arguments.next().ok_or("missing DEFINITION")?;
    let definition: serde_json::Value = serde_json::from_slice(&std::fs::read(file)?)?;
    let subscriptions = match arguments.next() {
        Some(key) => vec![Arc::new(subscription(&definition, &key)?)],
        None => Vec::new(),
    };
    let api = ApiObject {
        id: ApiId::parse(definition["id"].as_str().ok_or("missing id")?)?,
        environment: "DEFAULT".to_owned(),
        definition: definition.into(),
        started: true,
        deployment_number: 1,
        deployed_ms: 0,
        groups: Default::default(),
    };
    let configuration = ConfigSnapshot {
        environment: "DEFAULT".to_owned(),
        epoch: Epoch(1),
        revision: Revision(1),
        root: [0; 32],
        apis: vec![Arc::new(api)],
        subscriptions,
        shared: Default::default(),
        api_key_pepper: Secret::new(PEPPER.to_vec()),
    };
    let node = NodeInfo {
        id: "edge".to_owned(),
        tags: TagSelector::parse::<&str>(&[])?,
        tenant: None,
        region: None,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        system_proxy: None,
        token_rule: Default::default(),
        servers: ServerIds::default(),
        keys: Default::default(),
    };
    let compilation = compile(&configuration, None, &node);
    if let Some(rejected) = compilation.rejected.first() {
        return Err(format!("{rejected:?}").into());
    }
    let live = Arc::new(LiveConfig::new());
    live.store(Arc::new(compilation.snapshot));
    let metrics = Metrics::new();
    let make = move |_| {
        Gateway::new(GatewayParts {
            live: Arc::clone(&live),
            metrics: metrics.worker(),
            access_log: None,
            node: &node,
            settings: GatewaySettings::default(),
            workers: 1,
        })
    };
    let binds = ListenAddresses {
        http: Some(listen),
        ..ListenAddresses::default()
    };
    start_workers(
        1,
        &binds,
        make,
        &Limits::default(),
        CancellationToken::new(),
    )?
    .join();
    Ok(())
}

/// A subscription to the first plan, with a key.
fn subscription(
    definition: &serde_json::Value,
    key: &str,
) -> Result<SubscriptionObject, Box<dyn std::error::Error>> {
    let plan = definition["plans"][0]["id"].as_str();
    let hash = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &PEPPER), key.as_bytes());
    let digits = hash.as_ref().iter().map(|byte| format!("{byte:02x}"));
    Ok(SubscriptionObject {
        id: SubscriptionId::parse("subscription")?,
        api: ApiId::parse(definition["id"].as_str().ok_or("missing id")?)?,
        plan: PlanId::parse(plan.ok_or("missing plan id")?)?,
        application: ApplicationId::parse("application")?,
        client_id: None,
        client_certificate: None,
        starting_ms: None,
        ending_ms: None,
        metadata: BTreeMap::new(),
        keys: Box::new([KeyObject {
            id: "key".to_owned(),
            hash: digits.collect(),
            expires_ms: None,
            scram: None,
        }]),
    })
}
