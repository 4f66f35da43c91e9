//! The archives in `releases/`: what they hold, and how tests open them.

use std::{
    env,
    fs::{self, File},
    net::Ipv4Addr,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::ensure;
use serde_json::{Value, json};
use tempfile::TempDir;
use tidegate_testkit::System;

use crate::definitions::TIDEGATE;

/// API keys and the status of a request with each.
pub(super) const KEYS: [(&str, u16); 4] = [
    ("valid-key-0001", 200),
    ("revoked-key-0002", 401),
    ("paused-key-0003", 401),
    ("late-key-0004", 200),
];
/// Shows the second deployment and the clear text of the encrypted property.
pub(super) const RESPONSE: &str = "second s3cret";
/// An incremental backup and the full one before it.
pub(super) const BACKUPS: [&str; 2] = ["later.backup", "full.backup"];
/// Commands that read the replicated state, with the JSON that the release printed for them.
pub(super) const OUTPUTS: &str = "outputs.json";
/// The same for the analytics files, which only the node's data directory has.
pub(super) const ANALYTICS_OUTPUTS: &str = "analytics.json";
/// The same for paths of the Automation API.
pub(super) const AUTOMATION_OUTPUTS: &str = "automation.json";
/// The roots of the stored certificates, which archives have from feature level 6 on.
pub(super) const ROOTS: &str = "roots.pem";
/// A user's token, and the signing secret of the webhook subscription.
pub(super) const CREDENTIALS: &str = "credentials.json";
/// A folder of manifests with their tests, which archives have from feature level 7 on.
pub(super) const MANIFESTS: &str = "manifests";
/// The uploaded file.
pub(super) const IMAGE: &str = "logo.png";
pub(super) const NOTIFIER_SECRET: &str = "whsec_dGhlIHNlY3JldCBvZiBhIG5vdGlmaWVyIHRlc3Q=";
/// Where notifiers, webhooks, proxies and routes send. No other test uses this loopback address.
pub(super) const CALLBACK: &str = "127.0.97.5:9750";
/// Where edges bind the stored ports of gateways. No other test uses this loopback address either.
pub(super) const GATEWAY_HOST: Ipv4Addr = Ipv4Addr::new(127, 0, 97, 6);
/// Settings of nodes, with which nothing in an archive expires.
pub(super) const KEEP_ALL: &str = "keep-all.toml";

/// Commands with their output.
pub(super) type Outputs = Vec<(Vec<String>, Value)>;

pub(super) fn path(release: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stability/releases");
    folder.join(format!("{release}.tar.gz"))
}

/// Waits until no other test uses an archive. They name fixed addresses, and two copies of one cluster would treat each
/// other's nodes as members.
pub(super) fn lock() -> anyhow::Result<File> {
    let lock = File::create(env::temp_dir().join("tidegate-releases.lock"))?;
    lock.lock()?;
    Ok(lock)
}

/// The unpacked files of a release.
pub(super) struct Archive {
    folder: TempDir,
    _lock: File,
}

impl Archive {
    pub(super) fn unpack(release: &str) -> anyhow::Result<Self> {
        let folder = TempDir::new()?;
        let mut tar = Command::new("tar");
        tar.arg("-xzf").arg(path(release)).current_dir(&folder);
        ensure!(tar.status()?.success(), "{tar:?}");
        let retentions = ["audit", "analytics", "analytics-log"];
        let settings = retentions.map(|name| format!("{name}-retention = '1000y'\n"));
        fs::write(folder.path().join(KEEP_ALL), settings.concat())?;
        Ok(Self {
            folder,
            _lock: lock()?,
        })
    }

    pub(super) fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Starts its node, without an edge.
    pub(super) fn start_node(&self) -> anyhow::Result<System> {
        self.start_node_of(&TIDEGATE)
    }

    /// Like [`Self::start_node`], with the programs beside another `tidegate`.
    pub(super) fn start_node_of(&self, program: &str) -> anyhow::Result<System> {
        let folder = self.folder();
        let settings = format!("--control-config={}", folder.join(KEEP_ALL).display());
        System::start_in(program, folder, &["--edges=0", "--no-sample", &settings])
    }
}

/// Compares what `run` returns for the commands in a file of outputs with what the release printed.
pub(super) fn compare_outputs(
    file: &Path,
    run: impl Fn(&[&str]) -> anyhow::Result<Value>,
) -> anyhow::Result<()> {
    let outputs: Outputs = serde_json::from_slice(&fs::read(file)?)?;
    ensure!(!outputs.is_empty(), "no command is recorded");
    for (command, released) in &outputs {
        let command: Vec<&str> = command.iter().map(String::as_str).collect();
        let current = run(&command)?;
        ensure!(
            contains(&current, released),
            "{command:?}\nreleased: {released}\nnow: {current}"
        );
    }
    Ok(())
}

/// Returns the name that the changelog gives in place of a removed one.
fn current_name(released: &str) -> &str {
    match released {
        "refusals" => "rejections",
        "refusedBy" => "rejectedBy",
        name => name,
    }
}

/// Whether a later release has corrected a field, as its changelog says.
fn is_corrected(name: &str, current: Option<&Value>, released: &Value) -> bool {
    match name {
        // No rule of a route is suspended any more.
        "suspended" => current.is_none(),
        // A plan that does not state its validation now waits for approval.
        "validation" if released == "AUTO" => {
            current.is_some_and(|current| current == "MANUAL" || current == released)
        }
        pointer if pointer.ends_with("/validation") => current == Some(&json!([null, "MANUAL"])),
        // Gravitee imports these only in upper case.
        "visibility" | "lifecycleState" | "validation" => {
            current.and_then(Value::as_str) == released.as_str().map(str::to_uppercase).as_deref()
                && released.is_string()
        }
        _ => false,
    }
}

/// True if `current` is `released`, apart from fields that were added, renamed or corrected.
fn contains(current: &Value, released: &Value) -> bool {
    match (current, released) {
        (Value::Object(current), Value::Object(released)) => {
            // The migration removes `suspended` from the document of a route, which changes its etag.
            let is_migrated = released
                .get("document")
                .is_some_and(|document| document.to_string().contains(r#""suspended""#));
            released.iter().all(|(name, value)| {
                let field = current.get(current_name(name));
                field.is_some_and(|field| contains(field, value))
                    || is_corrected(name, field, value)
                    || (is_migrated && name == "etag")
            })
        }
        (Value::Array(current), Value::Array(released)) => {
            current.len() == released.len()
                && current.iter().zip(released).all(|(a, b)| contains(a, b))
        }
        _ => current == released,
    }
}
