//! Definitions that live in files: everything written out, taken back, and what the files no longer hold deleted.

use std::{
    collections::BTreeMap,
    fs,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    process::Command,
};

use crate::definitions::{TIDEGATE, keyless, keyless_with};
use tidegate_testkit::System;

/// Nobody listens there; nothing is called.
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
    System::start(TIDEGATE, &["--edges", "0", "--no-sample"])
}

/// All files below a folder, by their place in it.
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
fn everything_is_written_into_files_that_come_back_without_a_difference() -> anyhow::Result<()> {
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
    let said = system.ok(&["export", "--all", &folder_name])?;
    assert!(said.starts_with("7 files"), "{said}");
    let mut written = files(&folder)?;
    assert!(written[Path::new("apis/stopped.yaml")].contains("state: stopped"));
    let text: String = written.values().map(String::as_str).collect();
    assert!(
        !text.contains("etag:") && !text.contains("s3cret"),
        "{text}"
    );
    let diff = system.run(&["diff", "-f", &folder_name, "--exit-code"])?;
    assert_eq!((diff.code, diff.stdout.as_str()), (0, "no differences\n"));
    let said = system.refused(&["export", "--all", &folder_name])?;
    assert!(said.contains("not empty"), "{said}");

    // Somebody starts it by hand: the files say otherwise.
    system.ok(&["start", "Stopped"])?;
    let diff = system.run(&["diff", "-f", &folder_name, "--exit-code"])?;
    assert_eq!(diff.code, 4, "{}", diff.stderr);
    assert!(diff.stdout.contains("-state: started\n+state: stopped"));

    // Another cluster becomes the same, but for what only this one can decrypt.
    let vault = Path::new("apis/vault.yaml");
    fs::remove_file(folder.join(vault))?;
    written.remove(vault);
    let other = start()?;
    other.ok(&["apply", "-f", &folder_name])?;
    let copy = other.data_dir().join("definitions");
    other.ok(&["export", "--all", &copy.display().to_string()])?;
    assert_eq!(files(&copy)?, written);
    Ok(())
}

#[test]
fn what_the_files_no_longer_hold_is_deleted_when_somebody_says_so() -> anyhow::Result<()> {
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
    let said = system.refused(&[&["apply"][..], &files].concat())?;
    assert!(
        said.contains("delete Api \"Stock\"") && said.contains("--yes"),
        "{said}"
    );
    system.ok(&["get", "api", "Stock"])?;

    let said = system.ok(&[&["apply", "--yes"][..], &files].concat())?;
    assert!(said.contains("Api Stock deleted"), "{said}");
    system.refused(&["get", "api", "Stock"])?;
    let left = system.json(&["get", "apis"])?;
    assert_eq!(left.as_array().map(Vec::len), Some(2), "{left}");
    // There is nothing left to ask for.
    system.ok(&[&["apply"][..], &files].concat())?;
    Ok(())
}

#[test]
fn a_shell_completes_the_names_of_what_there_is() -> anyhow::Result<()> {
    let system = start()?;
    let file = system.write("api.yaml", &keyless("Orders", "/orders", UPSTREAM))?;
    system.ok(&["apply", "-f", &file])?;
    system.ok(&["app", "create", "partner"])?;
    let programs = Path::new(TIDEGATE).parent().unwrap_or(Path::new("/"));
    let path = format!("{}:{}", programs.display(), std::env::var("PATH")?);
    // What a shell does when a person presses the tab key behind a line.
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
