//! Runs the command of a pod template as a local process.
//!
//! Volumes become directories. Ports and the advertised name become free ports of a loopback address.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    net::{SocketAddr, TcpListener},
    path::{Path, PathBuf},
    process::{Child, Command},
};

use anyhow::Context as _;
use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::Value;
use tempfile::TempDir;
use tidegate_testkit::{TEST_TIMEOUT, eventually, kafka::own_address};

use super::release::{Release, items, output, text};
use crate::definitions::TIDEGATE;

pub(super) struct Pod {
    /// The name that a node would advertise in Kubernetes.
    pub(super) advertised: String,
    container: Value,
    root: TempDir,
    ports: BTreeMap<String, SocketAddr>,
    variables: BTreeMap<String, String>,
    process: Option<Child>,
}

/// Returns the files of a Secret.
fn secret_files(release: &Release, name: &Value) -> anyhow::Result<BTreeMap<String, String>> {
    let secret = release.get("Secret", text(name))?;
    let data = secret["data"].as_object().into_iter().flatten();
    data.map(|(key, value)| {
        Ok((
            key.clone(),
            String::from_utf8(STANDARD.decode(text(value))?)?,
        ))
    })
    .collect()
}

impl Pod {
    /// Starts the pod `name` of a Deployment or StatefulSet, with empty volumes.
    pub(super) fn start(release: &Release, workload: &Value, name: &str) -> anyhow::Result<Self> {
        let spec = &workload["spec"]["template"]["spec"];
        let mut pod = Self {
            advertised: String::new(),
            container: spec["containers"][0].clone(),
            root: tempfile::tempdir()?,
            ports: BTreeMap::new(),
            variables: BTreeMap::new(),
            process: None,
        };
        let (host, mut reserved) = (own_address(), Vec::new());
        for port in items(&pod.container["ports"]) {
            let listener = TcpListener::bind((host, 0))?;
            pod.ports
                .insert(text(&port["name"]).to_owned(), listener.local_addr()?);
            reserved.push(listener);
        }
        drop(reserved);
        pod.mount(release, spec)?;
        pod.set_variables(release, name)?;
        if let Some(advertised) = pod.variables.get_mut("TIDEGATE_ADVERTISE") {
            pod.advertised = std::mem::replace(advertised, host.to_string());
            let server = pod.port("grpc")?.to_string();
            pod.variables.insert("TIDEGATE_SERVER".to_owned(), server);
        }
        pod.restart(release, workload)?;
        Ok(pod)
    }

    /// Kills the process, updates Secrets and ConfigMaps, and starts it again.
    pub(super) fn restart(&mut self, release: &Release, workload: &Value) -> anyhow::Result<()> {
        self.kill();
        self.mount(release, &workload["spec"]["template"]["spec"])?;
        let words: Vec<_> = items(&self.container["command"]).map(text).collect();
        let log = File::create(self.path("/log"))?;
        let mut command = self.command(&words);
        self.process = Some(command.stdout(log.try_clone()?).stderr(log).spawn()?);
        Ok(())
    }

    /// Returns where a path of the container is.
    pub(super) fn path(&self, path: &str) -> PathBuf {
        self.root.path().join(path.trim_start_matches('/'))
    }

    pub(super) fn port(&self, name: &str) -> anyhow::Result<SocketAddr> {
        self.ports
            .get(name)
            .copied()
            .with_context(|| format!("no port {name}"))
    }

    pub(super) fn log(&self) -> String {
        fs::read_to_string(self.path("/log")).unwrap_or_default()
    }

    /// Runs a shell command as `kubectl exec` would.
    pub(super) fn exec(&self, command: &str) -> anyhow::Result<String> {
        output(&mut self.command(&["sh", "-c", command])).with_context(|| command.to_owned())
    }

    /// Waits until a probe succeeds.
    pub(super) fn await_probe(&self, probe: &str) -> anyhow::Result<()> {
        let get = &self.container[probe]["httpGet"];
        let (scheme, port) = (text(&get["scheme"]), self.port(text(&get["port"]))?);
        let curl = format!(
            "curl -fsSk --max-time 20 {scheme}://{port}{}",
            text(&get["path"])
        );
        eventually(probe, TEST_TIMEOUT, || self.exec(&curl).map(|_| true))
            .with_context(|| self.log())
    }

    fn command(&self, words: &[&str]) -> Command {
        let programs = Path::new(&*TIDEGATE).with_file_name("");
        let mut command = Command::new("env");
        command
            .args(words)
            .env_clear()
            .env("PATH", format!("{}:/usr/bin:/bin", programs.display()))
            .env("HOME", self.path("/var/lib/tidegate"))
            .envs(&self.variables)
            .current_dir(self.path("/var/lib/tidegate"));
        command
    }

    /// Replaces the container's mount points and listen addresses in a text.
    fn localise(&self, given: &str) -> anyhow::Result<String> {
        let mut local = given.replace("$(POD_IP):", "0.0.0.0:");
        for mount in items(&self.container["volumeMounts"]) {
            let path = text(&mount["mountPath"]);
            local = local.replace(path, &self.path(path).to_string_lossy());
        }
        for port in items(&self.container["ports"]) {
            let address = self.port(text(&port["name"]))?.to_string();
            local = local.replace(&format!("0.0.0.0:{}", port["containerPort"]), &address);
        }
        anyhow::ensure!(
            !local.contains("0.0.0.0:"),
            "{given} is not a port of the container"
        );
        Ok(local)
    }

    fn mount(&self, release: &Release, spec: &Value) -> anyhow::Result<()> {
        for mount in items(&self.container["volumeMounts"]) {
            let directory = self.path(text(&mount["mountPath"]));
            fs::create_dir_all(&directory)?;
            let volume = items(&spec["volumes"]).find(|volume| volume["name"] == mount["name"]);
            let volume = volume.unwrap_or(&Value::Null);
            if let Some(secret) = volume.get("secret") {
                let files = match secret_files(release, &secret["secretName"]) {
                    Err(_) if secret["optional"] == true => continue,
                    files => files?,
                };
                for (file, content) in files {
                    fs::write(directory.join(file), content)?;
                }
            } else if let Some(map) = volume.get("configMap") {
                let map = release.get("ConfigMap", text(&map["name"]))?;
                for (file, content) in map["data"].as_object().into_iter().flatten() {
                    fs::write(directory.join(file), self.localise(text(content))?)?;
                }
            }
        }
        Ok(())
    }

    fn set_variables(&mut self, release: &Release, name: &str) -> anyhow::Result<()> {
        for variable in items(&self.container["env"]) {
            let source = &variable["valueFrom"];
            let value = if source["fieldRef"]["fieldPath"] == "metadata.name" {
                name.to_owned()
            } else if source["fieldRef"]["fieldPath"] == "status.podIP" {
                "127.0.0.1".to_owned()
            } else if source["resourceFieldRef"]["resource"] == "requests.cpu" {
                text(&self.container["resources"]["requests"]["cpu"]).to_owned()
            } else if let Some(secret) = source.get("secretKeyRef") {
                let mut files = secret_files(release, &secret["name"])?;
                files
                    .remove(text(&secret["key"]))
                    .context("the key of a Secret")?
            } else {
                let mut value = self.localise(variable["value"].as_str().context("a value")?)?;
                for (earlier, replacement) in &self.variables {
                    value = value.replace(&format!("$({earlier})"), replacement);
                }
                value
            };
            self.variables
                .insert(text(&variable["name"]).to_owned(), value);
        }
        Ok(())
    }

    fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}

impl Drop for Pod {
    fn drop(&mut self) {
        self.kill();
    }
}
