//! `tidegate score` beside the Spectral CLI, as whole processes on generated OpenAPI documents.

use std::{fmt::Write as _, fs, path::Path, process::Command, time::Instant};

use anyhow::{Context as _, ensure};

use crate::{page, peer::version, programs, rounds::median};

const DOCUMENT_BYTES: [usize; 2] = [300_000, 3_000_000];
const ROUNDS: usize = 3;

const HEAD: &str = "openapi: 3.0.3
info: {title: Shop, version: '1', description: Generated, contact: {name: Shop team}}
servers: [{url: 'https://shop.test'}]
tags: [{name: things}]
paths:
";
/// `@` is the number of the resource. One operation lacks its description.
const PATH: &str = "  /things-@/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: integer, minimum: 1, example: 7}}
    get:
      operationId: getThing@
      description: Returns thing @ with all of its fields.
      tags: [things]
      responses:
        '200':
          description: The thing
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Thing@'}
              example: {id: 7, name: Tea, state: new}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: putThing@
      tags: [things]
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Thing@'}
      responses:
        '204': {description: Stored}
        default: {$ref: '#/components/responses/Problem'}
";
const COMPONENTS: &str = "components:
  responses:
    Problem:
      description: A failure
      content: {application/json: {schema: {type: object, properties: {message: {type: string}}}}}
  schemas:
    Money: {type: object, properties: {cents: {type: integer}, currency: {type: string, example: EUR}}}
";
const SCHEMA: &str = "    Thing@:
      type: object
      description: A thing of the kind @.
      required: [id, name]
      properties:
        id: {type: integer, format: int64, readOnly: true}
        name: {type: string, maxLength: 1@0, example: Tea}
        state: {type: string, enum: [new, used], default: new}
        created: {type: string, format: date-time}
        price: {$ref: '#/components/schemas/Money'}
        labels: {type: array, items: {type: string}}
";

fn document(bytes: usize) -> String {
    let repeated = |part: &str| -> String {
        (0..bytes / (PATH.len() + SCHEMA.len()))
            .map(|number| part.replace('@', &number.to_string()))
            .collect()
    };
    [HEAD, &repeated(PATH), COMPONENTS, &repeated(SCHEMA)].concat()
}

/// Returns seconds, peak MiB and the number of findings.
fn measure(folder: &Path, command: [&str; 2]) -> anyhow::Result<[f64; 3]> {
    let (results, started) = (folder.join("results"), Instant::now());
    let mut time = Command::new("time");
    time.args(["--format=%M", "--output=memory"])
        .args(command)
        .args(["api.yaml", "--format=json"]);
    let status = time
        .current_dir(folder)
        .stdout(fs::File::create(&results)?)
        .status()
        .context("GNU time")?;
    let seconds = started.elapsed().as_secs_f64();
    ensure!(status.success(), "{} has failed", command[0]);
    let kib: f64 = fs::read_to_string(folder.join("memory"))?.trim().parse()?;
    Ok([
        seconds,
        kib / 1024.0,
        fs::read_to_string(results)?.matches("\"code\"").count() as f64,
    ])
}

pub(crate) fn run() -> anyhow::Result<()> {
    let (spectral, tidegate) = (
        tidegate_testkit::installed("spectral")?,
        programs::folder()?.join("tidegate"),
    );
    let commands = [
        [tidegate.to_str().context("a path")?, "score"],
        [spectral.to_str().context("a path")?, "lint"],
    ];
    let folder = tempfile::tempdir()?;
    fs::write(
        folder.path().join(".spectral.yaml"),
        "extends: spectral:oas",
    )?;
    let spectral_version = version(Command::new(&spectral).arg("--version"))?;
    let node_version =
        version(Command::new(tidegate_testkit::installed("node")?.join("node")).arg("--version"))?;
    let mut section = format!(
        "`make bench SUBJECT=score` on {}. Whole processes with `spectral:oas` on a generated OpenAPI 3.0 document, beside \
         Spectral {spectral_version} on Node.js {node_version}; medians of {ROUNDS} alternating runs.\n\n\
         | Document | Findings | Tidegate s | Spectral s | Times faster | Tidegate MiB | Spectral MiB | Share of its memory |\n\
         | --- | --- | --- | --- | --- | --- | --- | --- |\n",
        page::run_info()?
    );
    for text in DOCUMENT_BYTES.map(document) {
        fs::write(folder.path().join("api.yaml"), &text)?;
        let mut runs = [Vec::new(), Vec::new()];
        for side in [0, 1].repeat(ROUNDS) {
            runs[side].push(measure(folder.path(), commands[side])?);
        }
        let [
            [seconds, mib, findings],
            [peer_seconds, peer_mib, peer_findings],
        ] = runs.map(|runs| {
            [0, 1, 2].map(|figure| {
                let mut values: Vec<_> = runs.iter().map(|run| run[figure]).collect();
                values.sort_by(f64::total_cmp);
                median(&values)
            })
        });
        ensure!(
            findings == peer_findings,
            "{findings} findings, and Spectral has {peer_findings}"
        );
        let (kb, faster, share) = (text.len() / 1000, peer_seconds / seconds, mib / peer_mib);
        writeln!(
            section,
            "| {kb} KB | {findings} | {seconds:.3} | {peer_seconds:.1} | {faster:.0} | {mib:.0} | {peer_mib:.0} | {share:.2} |"
        )?;
    }
    page::publish("Scoring time and memory", &section)
}
