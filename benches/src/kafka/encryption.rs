//! The CPU time of encrypting and decrypting records, beside Kroxylicious.

use std::{fmt::Write as _, fs, path::Path};

use anyhow::{Context as _, ensure};
use serde_json::json;
use tidegate_testkit::{
    Kroxylicious, System, Vault,
    kafka::{Kafka, Listener, NativeApi, own_address},
};

use super::{
    load::{RETENTION, Rate, Target, new_topic},
    report::sorted,
};
use crate::{
    page,
    rounds::{median, percentile},
};

const KEY: &str = "bench";
const RECORD_BYTES: usize = 1024;
const RECORDS: usize = 200_000;
/// Runs of Kroxylicious that are not counted, for the JIT compiler.
const WARM_UP_RUNS: usize = 5;
const ROUNDS: usize = 5;

/// The rates of writing and of reading.
struct Round {
    edge: [Rate; 2],
    peer: [Rate; 2],
}

/// Measures the edge in the folder `programs`, and replaces its section of the results.
pub(crate) fn run(programs: &Path) -> anyhow::Result<()> {
    let vault = Vault::with_transit_keys(&[KEY])?;
    let kafka = Kafka::start_for_load(&[1], RETENTION)?;
    let direct = Target::new("direct", kafka.bootstrap(Listener::Plaintext));
    let settings = tempfile::NamedTempFile::new()?;
    let (_system, edge) = start_edge(programs, settings.path(), &vault, &direct)?;
    let proxy = Kroxylicious::encrypting(&direct.servers, &vault, KEY)?;
    let peer = Target {
        pid: Some(proxy.pid()),
        ..Target::new("Kroxylicious", proxy.bootstrap())
    };
    measure(&edge, &direct)?;
    peer.warm_up()?;
    for _ in 0..WARM_UP_RUNS {
        measure(&peer, &direct)?;
    }
    let mut rounds = Vec::new();
    for round in 0..ROUNDS {
        // In alternating order, so that a machine that becomes slower does so for both.
        rounds.push(match round % 2 {
            0 => Round {
                edge: measure(&edge, &direct)?,
                peer: measure(&peer, &direct)?,
            },
            _ => Round {
                peer: measure(&peer, &direct)?,
                edge: measure(&edge, &direct)?,
            },
        });
    }
    page::publish("Kafka record encryption", &section(&rounds)?)
}

fn start_edge(
    programs: &Path,
    settings: &Path,
    vault: &Vault,
    direct: &Target,
) -> anyhow::Result<(System, Target)> {
    let provider = format!(
        "[[secret-providers]]\ntype = 'vault'\naddress = '{}'\nauth = {{method = 'token', token = '{}'}}\nallow = [{{paths = ['/']}}]\n",
        vault.address(),
        vault.root_token()
    );
    fs::write(settings, provider)?;
    let settings = settings.to_str().context("the path is UTF-8")?;
    let program = programs.join("tidegate");
    let servers = format!("{}:9092", own_address());
    let system = System::start_with(
        program.to_str().context("the path is UTF-8")?,
        &["--no-sample", "--edge-config", settings],
        &[
            ("TIDEGATE_KAFKA_PLAIN", servers.as_str()),
            ("TIDEGATE_ACCESS_LOG", "off"),
        ],
    )?;
    let key = format!("/vault/transit/{KEY}");
    let steps = vec![("kafka-record-encryption", json!({"key": key}))];
    let api = NativeApi {
        publish: steps.clone(),
        subscribe: steps,
        ..NativeApi::open("encrypted", direct.servers.clone())
    };
    system.deploy("encrypted.json", &api.definition())?;
    let target = Target {
        pid: Some(system.pid("edge-1")?),
        ..Target::new("Tidegate", servers)
    };
    Ok((system, target))
}

/// Writes and reads a topic, and checks that the gateway did the work: Kroxylicious stores plaintext if it finds no key.
fn measure(gateway: &Target, direct: &Target) -> anyhow::Result<[Rate; 2]> {
    let topic = new_topic();
    let rates = gateway.throughput(&topic, RECORD_BYTES, RECORDS)?;
    let stored = direct.value_bytes(&topic, RECORDS - 1)?;
    let delivered = gateway.value_bytes(&topic, RECORDS - 1)?;
    ensure!(
        stored > RECORD_BYTES && delivered == RECORD_BYTES,
        "{} stored {stored} bytes of the last record, and delivered {delivered}",
        gateway.name
    );
    Ok(rates)
}

fn section(rounds: &[Round]) -> anyhow::Result<String> {
    let mut text = format!(
        "`make bench SUBJECT=kafka-encryption` on {}.\n\n\
         Both gateways use AES-256-GCM, the same format and one Vault. Kafka's performance tools write and read {RECORDS} records \
         of {RECORD_BYTES} bytes in one partition, in uncompressed batches of 64 KiB. Figures are medians of {ROUNDS} rounds, after \
         {WARM_UP_RUNS} runs that warm up Kroxylicious. CPU is the gateway's, in seconds per gigabyte of plaintext.\n\n\
         | | Tidegate CPU | Kroxylicious CPU | ratio (range) | Tidegate MB/s | Kroxylicious MB/s |\n\
         | --- | --- | --- | --- | --- | --- |\n",
        page::run_info()?
    );
    for (direction, name) in ["encryption", "decryption"].into_iter().enumerate() {
        let figures = |figure: fn(Rate, Rate) -> f64| {
            sorted(
                rounds
                    .iter()
                    .map(|round| figure(round.edge[direction], round.peer[direction])),
            )
        };
        let ratios = figures(|edge, peer| edge.cpu_s_per_gb / peer.cpu_s_per_gb);
        let ratio = median(&ratios);
        writeln!(
            text,
            "| {name} | {:.2} | {:.2} | {ratio:.2} ({:.2}–{:.2}) | {:.0} | {:.0} |",
            median(&figures(|edge, _| edge.cpu_s_per_gb)),
            median(&figures(|_, peer| peer.cpu_s_per_gb)),
            percentile(&ratios, 0),
            percentile(&ratios, 100),
            median(&figures(|edge, _| edge.megabytes)),
            median(&figures(|_, peer| peer.megabytes)),
        )?;
    }
    Ok(text)
}
