//! GitOps workflow: export everything, apply it again, and prune.

use std::{
    collections::BTreeMap,
    fs,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    process::Command,
};

use crate::definitions::{TIDEGATE, keyless, keyless_with};
use tidegate_testkit::System;

/// An unused address; the upstream is never called.
const UPSTREAM: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 1);

const SECRET: &str = "  properties:
    - key: token
      value: s3cret
      encryptable: true
";

const SHARED: &str = "apiVersion: tidegate/v1
kind: SharedPolicyGroup
metadata: {name: Stamp, id: stamp, team: blue}
spec:
  crossId: stamp
  apiType: proxy
  phase: response
  steps:
    - policy: transform-headers
      configuration:
        addHeaders: [{name: X-Stamp, value: '1'}]
---
apiVersion: tidegate/v1
kind: Dictionary
metadata: {name: Codes}
spec:
  type: manual
  properties: {ok: '200'}
---
apiVersion: tidegate/v1
kind: Organization
spec:
  flows: []
---
apiVersion: tidegate/v1
kind: Application
metadata: {name: 'Partner: eu'}
spec: {description: \"two\\nlines\", clientId: partner}
";

fn start() -> anyhow::Result<System> {
    System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])
}

/// Returns all files under a directory, by relative path.
fn files(folder: &Path) -> anyhow::Result<BTreeMap<PathBuf, String>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            let below = files(&path)?.into_iter();
            let name = path.strip_prefix(folder)?;
            found.extend(below.map(|(place, text)| (name.join(place), text)));
        } else {
            found.insert(
                path.strip_prefix(folder)?.to_owned(),
                fs::read_to_string(&path)?,
            );
        }
    }
    Ok(found)
}

#[test]
fn export_all_round_trips() -> anyhow::Result<()> {
    let system = start()?;
    let apis = [
        keyless_with("Vault", "/vault", UPSTREAM, SECRET),
        keyless("Orders", "/orders", UPSTREAM),
        keyless("Stopped", "/stopped", UPSTREAM),
    ];
    let all = format!("{}---\n{SHARED}", apis.join("---\n"));
    let file = system.write("all.yaml", &all)?;
    system.ok(&["apply", "-f", &file, "--deploy"])?;
    system.ok(&["stop", "Stopped"])?;

    let folder = system.data_dir().join("definitions");
    let folder_name = folder.display().to_string();
    let output_text = system.ok(&["export", "--all", &folder_name, "--format", "tidegate"])?;
    assert!(output_text.starts_with("7 files"), "{output_text}");
    let mut written = files(&folder)?;
    assert!(written[Path::new("apis/stopped.yaml")].contains("state: stopped"));
    let text: String = written.values().map(String::as_str).collect();
    assert!(
        !text.contains("etag:") && !text.contains("s3cret"),
        "{text}"
    );
    let diff = system.run(&["diff", "-f", &folder_name, "--exit-code"])?;
    assert_eq!((diff.code, diff.stdout.as_str()), (0, "no differences\n"));
    let output_text = system.fails(&["export", "--all", &folder_name])?;
    assert!(output_text.contains("not empty"), "{output_text}");

    // A manual start differs from the files.
    system.ok(&["start", "Stopped"])?;
    let diff = system.run(&["diff", "-f", &folder_name, "--exit-code"])?;
    assert_eq!(diff.code, 4, "{}", diff.stderr);
    assert!(diff.stdout.contains("-state: started\n+state: stopped"));

    // Another cluster reaches the same state, except for values that only this one can decrypt.
    let vault = Path::new("apis/vault.yaml");
    fs::remove_file(folder.join(vault))?;
    written.remove(vault);
    let other = start()?;
    other.ok(&["apply", "-f", &folder_name])?;
    let copy = other.data_dir().join("definitions");
    let copy_name = copy.display().to_string();
    other.ok(&["export", "--all", &copy_name, "--format", "tidegate"])?;
    assert_eq!(files(&copy)?, written);
    Ok(())
}

#[test]
fn prune_deletes_only_after_confirmation() -> anyhow::Result<()> {
    let system = start()?;
    let folder = system.data_dir().join("shop");
    fs::create_dir(&folder)?;
    for (name, path) in [("Orders", "/orders"), ("Stock", "/stock")] {
        let file = folder.join(format!("{name}.yaml"));
        fs::write(file, keyless(name, path, UPSTREAM))?;
    }
    let by_hand = system.write("own.yaml", &keyless("Own", "/own", UPSTREAM))?;
    system.ok(&["apply", "-f", &by_hand])?;
    let folder_name = folder.display().to_string();
    let files = ["-f", &folder_name, "--managed-by", "shop", "--prune"];
    system.ok(&[&["apply", "--deploy"][..], &files].concat())?;
    let exported = system.ok(&["export", "Stock"])?;
    assert!(exported.contains("managedBy: shop"), "{exported}");

    fs::remove_file(folder.join("Stock.yaml"))?;
    let diff = system.run(&[&["diff", "--exit-code"][..], &files].concat())?;
    assert_eq!(diff.code, 4, "{}", diff.stderr);
    assert!(
        diff.stdout.contains("# Api Stock deleted"),
        "{}",
        diff.stdout
    );
    assert!(!diff.stdout.contains("Own"), "{}", diff.stdout);
    let output_text = system.fails(&[&["apply"][..], &files].concat())?;
    assert!(
        output_text.contains("delete Api \"Stock\"") && output_text.contains("--yes"),
        "{output_text}"
    );
    system.ok(&["get", "api", "Stock"])?;

    let output_text = system.ok(&[&["apply", "--yes"][..], &files].concat())?;
    assert!(output_text.contains("Api Stock deleted"), "{output_text}");
    system.fails(&["get", "api", "Stock"])?;
    let left = system.json(&["get", "apis"])?;
    assert_eq!(left.as_array().map(Vec::len), Some(2), "{left}");
    // Nothing is left to delete, so no confirmation is needed.
    system.ok(&[&["apply"][..], &files].concat())?;
    Ok(())
}

#[test]
fn completes_resource_names() -> anyhow::Result<()> {
    let system = start()?;
    let file = system.write("api.yaml", &keyless("Orders", "/orders", UPSTREAM))?;
    system.ok(&["apply", "-f", &file])?;
    system.ok(&["app", "create", "partner"])?;
    let programs = Path::new(&*TIDEGATE).parent().unwrap_or(Path::new("/"));
    let path = format!("{}:{}", programs.display(), std::env::var("PATH")?);
    // Simulates the shell's tab completion at the end of a line.
    let complete = |line: &str| -> anyhow::Result<String> {
        let script = format!(
            "source <(tidegate completion bash)
             COMP_WORDS=({line}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1))
             _clap_complete_tidegate tidegate \"${{COMP_WORDS[COMP_CWORD]}}\"
             printf '%s\\n' \"${{COMPREPLY[@]}}\""
        );
        let output = Command::new("bash")
            .args(["-c", &script])
            .env("PATH", &path)
            .env("TIDEGATE_ENDPOINTS", system.endpoints_file())
            .output()?;
        Ok(String::from_utf8(output.stdout)?.trim().to_owned())
    };
    for (line, expected) in [
        ("tidegate dep", "deploy"),
        ("tidegate deploy Or", "Orders"),
        ("tidegate subscription create --api Or", "Orders"),
        ("tidegate get app pa", "partner"),
        ("tidegate deploy --kind dictionary Or", ""),
    ] {
        assert_eq!(complete(line)?, expected, "{line}");
    }
    Ok(())
}

#[test]
fn a_script_gets_the_error_code() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let ran = system.run(&["deploy", "Missing", "-o", "json"])?;
    assert_eq!((ran.code, ran.stdout.as_str()), (1, ""));
    assert!(
        ran.stderr.ends_with("\ncode: NOT_FOUND\n"),
        "{}",
        ran.stderr
    );
    Ok(())
}
