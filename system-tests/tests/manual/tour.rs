//! The examples of the README and the manual, command by command, on a fresh system.

use std::{path::Path, process::Command};

use super::page::{block, read_page, run_script, substitute};
use crate::definitions::TIDEGATE;
use anyhow::ensure;
use tidegate_testkit::{
    System,
    kafka::{Kafka, Listener, own_address},
    oidc::IdentityProvider,
};

/// A command of the tour and its whole output. `…` stands for any text within a line, and alone for any number of lines.
#[derive(Debug, Default)]
struct Step {
    command: String,
    expected: Vec<String>,
}

#[test]
fn the_readme_works_as_written() -> anyhow::Result<()> {
    run_page("README.md", 3)
}

#[test]
fn a_pipeline_runs_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/pipeline.md", 10)
}

#[test]
fn the_tour_works_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/getting-started.md", 10)
}

#[test]
fn an_existing_application_is_served_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/existing-applications.md", 3)
}

#[test]
fn an_api_is_protected_with_keys_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/api-keys.md", 6)
}

#[test]
#[ignore = "starts Keycloak; run by make peers"]
fn the_tokens_of_keycloak_are_accepted_as_written() -> anyhow::Result<()> {
    let provider = IdentityProvider::keycloak()?;
    let issuer = [("https://id.example.com/realms/shop", &*provider.issuer())];
    let system = System::start(&TIDEGATE, &[])?;
    let page = "docs/guides/jwt.md";
    run_page_on(&system, page, 6, &issuer)?;

    let rule = block(page, "If your provider has another claim", "yaml")?;
    let script = format!(
        r#"cat >> invoices.yaml <<'YAML'
{rule}YAML
tidegate apply -f invoices.yaml --deploy --wait --allow-breaking > /dev/null 2>&1
curl -s {issuer}/protocol/openid-connect/token -d 'grant_type=password&client_id=shop-web&username=ben&password=secret' | jq -r .access_token > no-role
for file in token service-token no-role; do curl -s -o /dev/null -w '%{{http_code}}\n' --oauth2-bearer "$(cat $file)" http://{edge}/invoices; done"#,
        issuer = provider.issuer(),
        edge = system.edge(0)?,
    );
    assert_eq!(lines(&run_script(&system, &script)?), ["200", "200", "401"]);
    Ok(())
}

#[test]
fn the_everyday_jobs_work_as_written() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &[])?;
    for page in [
        "public-paths",
        "limits",
        "routing",
        "cors",
        "retries",
        "error-bodies",
    ] {
        run_page_on(&system, &format!("docs/guides/{page}.md"), 2, &[])?;
    }
    Ok(())
}

#[test]
fn an_api_is_protected_with_oauth2_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/oauth2.md", 6)
}

#[test]
#[ignore = "starts Keycloak; run by make peers"]
fn keycloak_introspects_the_tokens_that_have_the_audience_of_the_guide() -> anyhow::Result<()> {
    let resources = block("docs/guides/oauth2.md", "## How do I use Keycloak?", "yaml")?;
    let provider = IdentityProvider::keycloak()?;
    let issuer = provider.issuer();
    let resources = substitute(&resources, "https://id.example.com/realms/shop", &issuer)?;
    let plans = block(
        "docs/guides/oauth2.md",
        "Then require that audience",
        "yaml",
    )?;
    let system = System::start(&TIDEGATE, &[])?;
    let script = format!(
        r#"cat > reports.yaml <<'YAML'
apiVersion: tidegate/v2
kind: Api
metadata: {{name: Reports}}
spec:
  path: /reports
  target: http://{upstream}
{resources}  plans:
    - name: Tokens
      security:
        type: oauth2
{plans}YAML
tidegate apply -f reports.yaml --deploy --wait
for client in reports-job shop-web; do
  tidegate app create $client --client-id $client
  tidegate subscription create --api Reports --plan Tokens --app $client
done
token() {{ curl -s {issuer}/protocol/openid-connect/token "$@" | jq -r .access_token; }}
with_mapper=$(token -u reports-job:secret -d grant_type=client_credentials)
without_mapper=$(token -d 'grant_type=password&client_id=shop-web&username=ana&password=secret')
until curl -sf -o /dev/null --oauth2-bearer "$with_mapper" http://{edge}/reports; do sleep 1; done
test "$(curl -s -o /dev/null -w '%{{http_code}}' --oauth2-bearer "$without_mapper" http://{edge}/reports)" = 401"#,
        upstream = system.upstream()?,
        edge = system.edge(0)?,
    );
    run_script(&system, &script).map(drop)
}

#[test]
fn grpc_and_websockets_are_proxied_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/grpc-websocket.md", 4)
}

#[test]
fn a_certificate_is_uploaded_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/tls-certificates.md", 2)
}

#[test]
fn traffic_is_balanced_and_split_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/load-balancing.md", 3)
}

#[test]
fn a_specification_is_applied_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/terraform-and-operator.md", 3)
}

#[test]
fn three_regions_are_set_up_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/regions.md", 4)
}

#[test]
fn the_guide_to_kafka_clusters_works_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/kafka-clusters.md", 8)
}

#[test]
fn problems_are_found_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/troubleshooting.md", 3)
}

#[test]
fn manifests_are_explained_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/manifest-editing.md", 3)
}

#[test]
fn deployments_are_awaited_and_rolled_back_as_written() -> anyhow::Result<()> {
    run_page("docs/concepts/deployments.md", 4)
}

#[test]
fn a_rollout_completes_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/rollouts.md", 1)
}

#[test]
fn an_api_is_promoted_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/environments.md", 3)
}

#[test]
fn users_and_reviews_work_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/users-and-roles.md", 10)
}

#[test]
fn access_in_git_works_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/access-in-git.md", 5)
}

#[test]
fn an_api_is_published_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/portal-setup.md", 9)
}

#[test]
fn a_document_is_scored_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/api-scoring.md", 2)
}

#[test]
fn the_audit_log_is_read_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/audit-log.md", 3)
}

#[test]
fn an_api_is_tested_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/testing.md", 7)
}

#[test]
fn a_draft_is_debugged_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/debugging.md", 4)
}

#[test]
fn endpoints_fail_over_and_are_checked_as_written() -> anyhow::Result<()> {
    run_page("docs/concepts/endpoints.md", 3)
}

#[test]
fn expressions_are_evaluated_as_written() -> anyhow::Result<()> {
    run_page("docs/reference/expressions.md", 2)
}

#[test]
fn limits_are_kept_and_shown_as_written() -> anyhow::Result<()> {
    run_page("docs/concepts/quotas.md", 4)
}

#[test]
fn the_rest_api_is_called_as_written() -> anyhow::Result<()> {
    run_page("docs/reference/rest-api.md", 10)
}

#[test]
fn a_cluster_is_operated_as_written() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &[])?;
    run_page_on(&system, "docs/guides/backup.md", 3, &[])?;
    run_page_on(&system, "docs/guides/recovery.md", 2, &[])?;
    run_page_on(&system, "docs/guides/upgrade.md", 0, &[])
}

#[test]
fn the_command_line_is_used_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/command-line.md", 7)
}

#[test]
fn edges_join_and_keys_are_replaced_as_written() -> anyhow::Result<()> {
    run_page("docs/concepts/cluster-certificates-and-keys.md", 6)
}

#[test]
fn a_secret_is_read_and_rotated_as_written() -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    // The commands run in the system's directory.
    let secrets = format!("{:?}", directory.path().join("secrets"));
    let settings = block("docs/guides/secrets.md", "", "toml")?.replace("\"secrets\"", &secrets);
    let file = directory.path().join("edge.toml").display().to_string();
    std::fs::write(&file, settings)?;
    let system = System::start_in(&TIDEGATE, directory.path(), &["--edge-config", &file])?;
    run_page_on(&system, "docs/guides/secrets.md", 5, &[])?;
    run_page_on(&system, "docs/guides/backend-credentials.md", 5, &[])
}

#[test]
fn messages_are_published_and_read_as_written() -> anyhow::Result<()> {
    let servers = Kafka::shared()?.bootstrap(Listener::Plaintext);
    run_page_on(
        &System::start(&TIDEGATE, &[])?,
        "docs/guides/message-apis.md",
        4,
        &[("127.0.0.1:9092", &servers)],
    )
}

#[test]
fn notifications_are_sent_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/notifications.md", 8)
}

#[test]
fn a_webhook_is_delivered_as_written() -> anyhow::Result<()> {
    run_page("docs/guides/webhooks.md", 6)
}

#[test]
#[ignore = "needs grpcurl, which `make peers` installs"]
fn the_grpc_api_is_called_as_written() -> anyhow::Result<()> {
    run_page("docs/reference/grpc-api.md", 8)
}

#[test]
#[ignore = "needs the OpenTelemetry Collector, which `make peers` builds"]
fn a_first_trace_reaches_the_collector_as_written() -> anyhow::Result<()> {
    for protocol in ["grpc", "http/protobuf"] {
        let host = own_address();
        let (grpc, http) = (format!("{host}:4317"), format!("{host}:4318"));
        let endpoint = format!("http://{}", if protocol == "grpc" { &grpc } else { &http });
        let variables = [
            ("OTEL_EXPORTER_OTLP_ENDPOINT", &*endpoint),
            ("OTEL_LOGS_EXPORTER", "otlp"),
            ("OTEL_METRICS_EXPORTER", "otlp"),
            ("OTEL_METRIC_EXPORT_INTERVAL", "500"),
            ("OTEL_EXPORTER_OTLP_COMPRESSION", "gzip"),
        ];
        let system = System::start_with(&TIDEGATE, &[], &variables)?;
        run_page_on(
            &system,
            "docs/guides/tracing.md",
            5,
            &[("127.0.0.1:4317", &grpc), ("127.0.0.1:4318", &http)],
        )?;
        let written = std::fs::read_to_string(system.data_dir().join("telemetry.json"))?;
        for expected in [
            "tidegate.access",
            "tidegate_edge_http_requests",
            "tidegate_control_raft_leader",
        ] {
            ensure!(
                written.contains(expected),
                "the Collector got no {expected} by {protocol}"
            );
        }
    }
    Ok(())
}

/// Stops the background processes that a page recorded in `NAME.pid`, in case it failed before
/// stopping them.
struct Background<'a>(&'a Path);

impl Drop for Background<'_> {
    fn drop(&mut self) {
        let files = std::fs::read_dir(self.0).into_iter().flatten().flatten();
        let files = files.filter(|file| file.path().extension().is_some_and(|end| end == "pid"));
        for file in files {
            let pid = std::fs::read_to_string(file.path()).unwrap_or_default();
            // Fails if the process has already exited, as expected.
            let _ = Command::new("kill").arg(pid.trim()).output();
        }
    }
}

/// Runs the commands of a page, which must have more than `min_steps`.
fn run_page(page: &str, min_steps: usize) -> anyhow::Result<()> {
    run_page_on(&System::start(&TIDEGATE, &[])?, page, min_steps, &[])
}

/// `addresses` are further addresses of the page, each with its replacement.
pub(crate) fn run_page_on(
    system: &System,
    page: &str,
    min_steps: usize,
    addresses: &[(&str, &str)],
) -> anyhow::Result<()> {
    let steps = steps(&read_page(page)?);
    ensure!(
        steps.len() > min_steps,
        "only {} commands found",
        steps.len()
    );
    let upstream = &*system.upstream()?.to_string();
    let rest = system.address("control", 0, "rest")?.to_string();
    let _background = Background(system.data_dir());
    let edge = system.edge(0)?.to_string();
    let grpc = format!("localhost:{}", system.address("control", 0, "grpc")?.port());
    let with_addresses = |text: &str| {
        let text = addresses
            .iter()
            .fold(text.to_owned(), |text, (shown, real)| {
                text.replace(shown, real)
            });
        text.replace("127.0.0.1:8082", &edge)
            .replace("127.0.0.1:8083", &rest)
            .replace("localhost:7400", &grpc)
            .replace("127.0.0.1:9900", upstream)
    };
    let mut differences = Vec::new();
    for step in steps {
        let output_text = run_script(system, &with_addresses(&step.command))?;
        let shown = with_addresses(&step.expected.join("\n"));
        if !matches(&lines(&output_text), &lines(&shown)) {
            let command = step.command.lines().next().unwrap_or_default();
            differences.push(format!(
                "$ {command}\n{output_text}\nthe page shows:\n{shown}\n"
            ));
        }
    }
    ensure!(differences.is_empty(), "{}", differences.join("\n"));
    Ok(())
}

/// Returns the lines that are not blank, with single spaces: the width of columns does not matter.
fn lines(text: &str) -> Vec<String> {
    let lines = text
        .lines()
        .map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
    lines.filter(|line| !line.is_empty()).collect()
}

fn matches(output: &[String], shown: &[String]) -> bool {
    match shown.split_first() {
        None => output.is_empty(),
        Some((first, rest)) if first == "…" => {
            (0..=output.len()).any(|skipped| matches(&output[skipped..], rest))
        }
        Some((first, rest)) => output
            .split_first()
            .is_some_and(|(line, following)| matches_line(line, first) && matches(following, rest)),
    }
}

fn matches_line(line: &str, shown: &str) -> bool {
    let Some((start, rest)) = shown.split_once('…') else {
        return line == shown;
    };
    line.strip_prefix(start).is_some_and(|line| {
        let mut ends = (0..=line.len()).filter_map(|skipped| line.get(skipped..));
        ends.any(|end| matches_line(end, rest))
    })
}

#[test]
fn a_fragment_is_not_the_output() {
    let is_match = |shown| matches(&lines("node  1\nfeature level 4\n"), &lines(shown));
    assert!(is_match("node 1\nfeature level …") && is_match("…\nfeature level 4"));
    assert!(!is_match("feature level 4") && !is_match("…\nfeature level") && !is_match(""));
}

/// Reads the `console` blocks: `$` starts a command, a here-document belongs to it, the rest is output.
fn steps(readme: &str) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    let mut inside = false;
    // The delimiter of the current here-document.
    let mut ends_with = None;
    for line in readme.lines() {
        match line {
            "```console" => inside = true,
            "```" => inside = false,
            _ if !inside => {}
            _ => match (line.strip_prefix("$ "), steps.last_mut()) {
                (Some(command), _) => {
                    let word = command.split_once("<<'").map(|(_, rest)| rest);
                    ends_with = word.map(|word| word.trim_end_matches('\''));
                    steps.push(Step {
                        command: command.to_owned(),
                        expected: Vec::new(),
                    });
                }
                (None, Some(step)) if ends_with.is_some() => {
                    step.command.push('\n');
                    step.command.push_str(line);
                    ends_with = ends_with.filter(|word| *word != line);
                }
                (None, Some(step)) => step.expected.push(line.to_owned()),
                (None, None) => {}
            },
        }
    }
    steps
}
