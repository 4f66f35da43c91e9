//! The settings that the portal shows, in the hands of a client.

use anyhow::Context as _;
use tidegate_testkit::kafka::{Kafka, Listener, NativeApi};

use super::gateway::Gateway;
use crate::{
    portal::visitor::{Visitor, run},
    users::caller::Caller,
};

#[test]
fn the_displayed_properties_authenticate() -> anyhow::Result<()> {
    const KEY: &str = "key-of-the-till";
    let (kafka, gateway) = (Kafka::shared()?, Gateway::start()?);
    gateway.deploy(&NativeApi {
        plan: "api-key",
        ..NativeApi::open("orders", kafka.bootstrap(Listener::Plaintext))
    })?;
    let admin = Caller::admin(&gateway.system)?;
    admin.ok("publish orders")?;
    admin.ok("app create till")?;
    admin.ok(&format!(
        "sub create --api orders --plan Clients --app till --api-key {KEY}"
    ))?;
    let api = Visitor::anonymous(&gateway.system)?.api("orders")?;
    let user = run(&format!("printf %s {KEY} | md5sum | cut -c 1-32"))?;
    let shown = |kind: &str| {
        let found = api.plans[0].snippets.iter().find(|one| one.kind == kind);
        let text = found
            .context("a snippet")?
            .text
            .replace("YOUR_API_KEY", KEY);
        anyhow::Ok(text.replace("MD5_OF_YOUR_KEY", user.trim()))
    };

    let file = gateway
        .system
        .write("client.properties", &shown("client-properties")?)?;
    let tool = "org.apache.kafka.tools.TopicCommand";
    kafka.tool_on(
        &shown("bootstrap-server")?,
        tool,
        &["--command-config", &file, "--list"],
    )?;
    // The shell gives `kcat` the same settings as the properties of its library.
    let arguments = run(&format!(
        "kcat() {{ printf '%s\\n' \"$@\"; }}; {}",
        shown("kcat")?
    ))?;
    let settings = arguments
        .replace("-b\n", "bootstrap.servers=")
        .replace("-X\n", "");
    assert_eq!(settings, shown("librdkafka-properties")? + "-L\n");
    Ok(())
}
