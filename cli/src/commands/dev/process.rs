//! The child processes of a local system: how each is started, watched and stopped.

use std::{
    fs::File,
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use tokio::{
    io::{AsyncBufReadExt as _, BufReader, Lines},
    process::{Child, ChildStdout, Command},
    time::timeout,
};

use super::{layout::Layout, plan::Plan, settings::SettingsFile};
use crate::{commands::files::programs::sibling, failure::Failure, private_file};

/// Log lines shown when a process does not come up.
const LOG_TAIL_LINES: usize = 15;

/// One running child.
#[derive(Debug)]
pub(super) struct Process {
    name: String,
    command_line: String,
    /// The flag and file of the user's settings, which are a likely cause of a failed start.
    settings: Option<String>,
    log: PathBuf,
    child: Child,
    stdout: Option<Lines<BufReader<ChildStdout>>>,
}

impl Process {
    fn spawn(
        layout: &Layout,
        name: &str,
        mut command: Command,
        settings: Option<&mut SettingsFile>,
    ) -> Result<Self, Failure> {
        let settings = settings.map(|file| {
            file.pass_to(&mut command);
            file.to_string()
        });
        let log = layout.log(name);
        let log_file = File::options().create(true).append(true).open(&log)?;
        command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(log_file)
            // Ctrl-C goes to the whole foreground group; a separate group lets us stop the children
            // in order.
            .process_group(0)
            .kill_on_drop(true);
        let mut child = command.spawn().map_err(|error| {
            let program = command.as_std().get_program().display();
            Failure::failed(format!("cannot start {program}: {error}"))
        })?;
        let stdout = child
            .stdout
            .take()
            .map(|stdout| BufReader::new(stdout).lines());
        let command_line = words(&command);
        Ok(Self {
            name: name.to_owned(),
            command_line,
            settings,
            log,
            child,
            stdout,
        })
    }

    /// Returns once the child has printed its ready line.
    pub(super) async fn wait_until_ready(&mut self, deadline: Duration) -> Result<(), Failure> {
        let Some(stdout) = &mut self.stdout else {
            return Ok(());
        };
        let reason = match timeout(deadline, stdout.next_line()).await {
            Ok(Ok(Some(line))) if line.contains("\"ready\":true") => return Ok(()),
            Ok(Ok(Some(line))) => format!("printed {line:?}"),
            Ok(Ok(None)) => "exited".to_owned(),
            Ok(Err(error)) => error.to_string(),
            Err(_elapsed) => format!(
                "printed nothing for {}",
                humantime::format_duration(deadline)
            ),
        };
        let with = self.settings.as_ref().map(|file| format!(" with {file}"));
        let with = with.unwrap_or_default();
        Err(Failure::failed(format!(
            "{} did not become ready{with}: it {reason}\n{}\n(log: {})",
            self.name,
            tail(&self.log),
            self.log.display()
        )))
    }

    /// Waits for the child to exit and returns a message for the user.
    pub(super) async fn wait_for_exit(&mut self) -> String {
        let status_text = match self.child.wait().await {
            Ok(status) => status.to_string(),
            Err(error) => error.to_string(),
        };
        format!(
            "{} exited ({status_text}): {}\n  log: {}\n  to start it again: {}",
            self.name,
            last_line(&self.log),
            self.log.display(),
            self.command_line
        )
    }

    /// Sends SIGTERM.
    pub(super) fn terminate(&self) {
        let pid = self.child.id().and_then(|id| i32::try_from(id).ok());
        if let Some(pid) = pid {
            // The child may be gone already, which is what we want.
            let _ = kill(Pid::from_raw(pid), Signal::SIGTERM);
        }
    }

    /// Waits for the child to exit, and kills it after `deadline`.
    pub(super) async fn wait_or_kill(&mut self, deadline: Duration) {
        if timeout(deadline, self.child.wait()).await.is_err() {
            crate::output::note(&format!("{} did not exit in time: killing it", self.name));
            // Fails only for a child that is gone.
            let _ = self.child.kill().await;
        }
    }
}

pub(super) fn start_upstream(layout: &Layout, plan: &Plan) -> Result<Process, Failure> {
    let mut command = Command::new(std::env::current_exe()?);
    command
        .arg("sample-upstream")
        .arg("--listen")
        .arg(plan.upstream.to_string());
    Process::spawn(layout, "upstream", command, None)
}

pub(super) fn start_control(
    layout: &Layout,
    plan: &Plan,
    number: usize,
    console_host: Ipv4Addr,
    settings: Option<&mut SettingsFile>,
) -> Result<Process, Failure> {
    let name = format!("control-{number}");
    let node = &plan.control[number - 1];
    // The parent directory may be world-readable.
    private_file::create_dir(&layout.node(number))?;
    let mut command = Command::new(sibling("tidegate-control")?);
    command
        .arg("--data-dir")
        .arg(layout.node(number))
        .args([
            "--node-id",
            &number.to_string(),
            "--cluster-id",
            &plan.cluster_id,
        ])
        .args([
            "--grpc",
            &node.grpc.to_string(),
            "--raft",
            &node.raft.to_string(),
            "--rest",
            &node.rest.to_string(),
            "--console-http",
            &format!("{console_host}:{}", node.console.port()),
        ])
        .args(["--peers", &plan.peers()])
        .arg("--cluster-key")
        .arg(layout.cluster_key())
        .arg("--admin-token-file")
        .arg(layout.admin_token())
        .arg("--parent-bound");
    if !console_host.is_loopback() {
        command.arg("--console-http-insecure=true");
    }
    if number == 1 {
        command
            .arg("--bootstrap")
            .arg("--ca-file")
            .arg(layout.ca_certificate());
    }
    if std::env::var_os("TIDEGATE_PORTAL_GATEWAYS").is_none()
        && !settings
            .as_ref()
            .is_some_and(|file| file.has("portal-gateways"))
    {
        command.arg(format!("--portal-gateways={}", plan.gateways()));
    }
    add_default(&mut command, settings.as_deref(), LOOPBACK_WEBHOOKS);
    Process::spawn(layout, &name, command, settings)
}

/// Starts an edge that accepts clients at `host`, on the ports of the plan.
pub(super) fn start_edge(
    layout: &Layout,
    plan: &Plan,
    number: usize,
    host: Ipv4Addr,
    settings: Option<&mut SettingsFile>,
) -> Result<Process, Failure> {
    let name = format!("edge-{number}");
    let edge = &plan.edges[number - 1];
    let at_host = |planned: SocketAddr| format!("{host}:{}", planned.port());
    private_file::create_dir(&layout.edge(number))?;
    let mut command = Command::new(sibling("tidegate-edge")?);
    command
        .arg("--data-dir")
        .arg(layout.edge(number))
        .args(["--edge-id", &name, "--region", "local"])
        .arg("--join")
        .arg(layout.join_bundle())
        // Override the edge's saved addresses, which another process may use by now.
        .args(["--control", &plan.control_urls()])
        .args([
            "--http",
            &at_host(edge.http),
            "--https",
            &at_host(edge.https),
        ])
        .arg("--tls-cert")
        .arg(layout.web_certificate())
        .arg("--tls-key")
        .arg(layout.web_key())
        .args(["--technical", &edge.technical.to_string(), "--parent-bound"]);
    // Broker ports follow this one, so users who need a free range set the address themselves.
    if std::env::var_os("TIDEGATE_KAFKA_PLAIN").is_none() {
        command.arg(format!("--kafka-plain={}", at_host(edge.kafka)));
    }
    if !is_set(settings.as_deref(), "kafka") {
        command.arg(format!("--kafka={}", at_host(edge.kafka_tls)));
        add_default(&mut command, settings.as_deref(), KAFKA_DOMAIN);
        add_default(&mut command, settings.as_deref(), KAFKA_UNIQUE_PORTS);
    }
    if edge.tags.is_empty() {
        add_default(&mut command, settings.as_deref(), ALL_TAGS);
    } else {
        command.arg(format!("--tags={}", edge.tags));
    }
    add_default(&mut command, settings.as_deref(), LOOPBACK_WEBHOOKS);
    for default in [FORWARDED_HEADERS, LOOPBACK_PROXIES, ALL_STORE_DIRS] {
        add_default(&mut command, settings.as_deref(), default);
    }
    Process::spawn(layout, &name, command, settings)
}

/// A setting that the user can replace.
#[derive(Clone, Copy)]
struct DefaultSetting {
    name: &'static str,
    value: &'static str,
}

/// So that a manifest which is tagged for production also runs here.
const ALL_TAGS: DefaultSetting = DefaultSetting {
    name: "tags",
    value: tidegate_model::tags::WILDCARD,
};

const LOOPBACK_WEBHOOKS: DefaultSetting = DefaultSetting {
    name: "webhook-allowed-networks",
    value: "127.0.0.0/8,::1",
};

/// So that `curl` can play a proxy.
const LOOPBACK_PROXIES: DefaultSetting = DefaultSetting {
    name: "trusted-proxies",
    value: "127.0.0.0/8,::1",
};

/// The author of the APIs is the user who runs the edge, and can read its files anyway.
const ALL_STORE_DIRS: DefaultSetting = DefaultSetting {
    name: "store-dirs",
    value: "/",
};

/// The same as in the Debian package, the chart and the Kubernetes manifests.
const FORWARDED_HEADERS: DefaultSetting = DefaultSetting {
    name: "forwarded-headers",
    value: "x-forwarded-for,x-forwarded-proto,x-forwarded-host,x-forwarded-port",
};

const KAFKA_DOMAIN: DefaultSetting = DefaultSetting {
    name: "kafka-domain",
    value: super::pki::KAFKA_DOMAIN,
};

/// Most local clients use plaintext, and would reach another API at a shared port.
const KAFKA_UNIQUE_PORTS: DefaultSetting = DefaultSetting {
    name: "kafka-unique-ports",
    value: "true",
};

fn is_set(settings: Option<&SettingsFile>, name: &str) -> bool {
    let variable = format!("TIDEGATE_{}", name.to_uppercase().replace('-', "_"));
    std::env::var_os(variable).is_some() || settings.is_some_and(|file| file.has(name))
}

fn add_default(command: &mut Command, settings: Option<&SettingsFile>, default: DefaultSetting) {
    if !is_set(settings, default.name) {
        command.arg(format!("--{}={}", default.name, default.value));
    }
}

fn words(command: &Command) -> String {
    let command = command.as_std();
    let words = std::iter::once(command.get_program()).chain(
        command
            .get_args()
            .filter(|argument| *argument != "--parent-bound"),
    );
    let quoted = |word: String| {
        if word.contains(['"', '[', ' ']) {
            format!("'{}'", word.replace('\'', r"'\''"))
        } else {
            word
        }
    };
    words
        .map(|word| quoted(word.to_string_lossy().into_owned()))
        .collect::<Vec<_>>()
        .join(" ")
}

/// Returns the last log line, which often explains an exit.
fn last_line(log: &Path) -> String {
    let text = std::fs::read_to_string(log).unwrap_or_default();
    let last = text.lines().rfind(|line| !line.trim().is_empty());
    last.unwrap_or("no log output").trim().to_owned()
}

fn tail(log: &Path) -> String {
    let text = std::fs::read_to_string(log).unwrap_or_default();
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(LOG_TAIL_LINES)..].join("\n")
}
