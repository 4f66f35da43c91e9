//! A release of the chart, in a namespace of its own.

use std::{fs, io::Write as _, path::Path, process::Command};

use anyhow::{Context as _, anyhow, ensure};
use serde_json::{Value, json};
use tidegate_model::document::parse_value;
use tidegate_testkit::{Kubernetes, TEST_TIMEOUT, eventually, once_per_run};

const ROOT: &str = env!("CARGO_MANIFEST_DIR");
/// Makes the API server reject unknown fields, and store nothing.
const STRICT: &str = "dryRun=All&fieldValidation=Strict";

/// Returns the output of a command, or fails with its errors.
pub(super) fn output(command: &mut Command) -> anyhow::Result<String> {
    let output = command.output()?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{errors}");
    Ok(String::from_utf8(output.stdout)?)
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn parse(yaml: &str) -> anyhow::Result<Value> {
    parse_value("manifest.yaml", yaml.as_bytes()).map_err(|error| anyhow!("{error}: {yaml}"))
}

fn read(file: &str) -> anyhow::Result<String> {
    let file = Path::new(ROOT).join("tests/helm").join(file);
    Ok(fs::read_to_string(file)?)
}

/// Returns the shipped alerting rules.
pub(super) fn alerts() -> anyhow::Result<Value> {
    parse(&read("../../../deploy/prometheus/tidegate.yaml")?)
}

/// Returns the values that switch everything on. Edges may read from the namespace `application`.
pub(super) fn everything(
    application: &str,
    collector: &str,
    vault: &str,
) -> anyhow::Result<String> {
    Ok(read("everything.yaml")?
        .replace("APPLICATION_NAMESPACE", application)
        .replace("COLLECTOR_URL", collector)
        .replace("VAULT_URL", vault))
}

/// Returns the path of the objects of a kind.
fn collection(version: &str, kind: &str, namespace: &str) -> String {
    let api = if version == "v1" { "api" } else { "apis" };
    let plural = (kind.to_lowercase() + "s").replace("policys", "policies");
    match namespace {
        "" => format!("/{api}/{version}/{plural}"),
        _ => format!("/{api}/{version}/namespaces/{namespace}/{plural}"),
    }
}

fn define_service_monitors(kubernetes: &Kubernetes) -> anyhow::Result<()> {
    let definitions = collection("apiextensions.k8s.io/v1", "CustomResourceDefinition", "");
    let definition = parse(&read("service-monitor-crd.yaml")?)?;
    kubernetes.call("POST", &definitions, Some(&definition))?;
    eventually("ServiceMonitors to be served", TEST_TIMEOUT, || {
        let served = kubernetes.call("GET", "/apis/monitoring.coreos.com/v1", None)?;
        Ok(served["resources"][0]["kind"] == "ServiceMonitor")
    })
}

pub(super) struct Release {
    pub(super) kubernetes: &'static Kubernetes,
    pub(super) namespace: String,
    name: &'static str,
}

impl Release {
    /// Creates the namespace, which admits only pods of the security level `restricted`.
    pub(super) fn new(name: &'static str) -> anyhow::Result<Self> {
        let kubernetes = Kubernetes::shared()?;
        once_per_run("service-monitors", |_| define_service_monitors(kubernetes))?;
        let namespace = kubernetes.namespace()?;
        let labels = json!({"pod-security.kubernetes.io/enforce": "restricted"});
        let restricted = json!({"metadata": {"name": namespace, "labels": labels}});
        let path = format!("/api/v1/namespaces/{namespace}");
        kubernetes.call("PUT", &path, Some(&restricted))?;
        Ok(Self {
            kubernetes,
            namespace,
            name,
        })
    }

    /// Runs a command such as `install` with a values file, and with `set` on top of it.
    pub(super) fn helm(&self, command: &str, values: &str, set: &str) -> anyhow::Result<String> {
        let mut file = tempfile::NamedTempFile::new()?;
        file.write_all(values.as_bytes())?;
        let mut helm = self.kubernetes.helm()?;
        helm.args([command, self.name])
            .arg(Path::new(ROOT).join("../deploy/helm/tidegate"))
            .args(["--namespace", &self.namespace, "--values"])
            .arg(file.path())
            .args(["--set", "image.repository=registry.example.com/tidegate"])
            .args(["--set", set]);
        output(&mut helm)
    }

    /// Returns the objects that the chart renders.
    pub(super) fn render(&self, values: &str, set: &str) -> anyhow::Result<Vec<Value>> {
        let manifest = self.helm("template", values, set)?;
        manifest.split("\n---\n").map(parse).collect()
    }

    /// Has the API server validate each object and each pod strictly. Returns the objects as `Kind/name`, sorted.
    pub(super) fn validate(&self, values: &str, set: &str) -> anyhow::Result<Vec<String>> {
        let mut names = Vec::new();
        for object in self.render(values, set)? {
            let (kind, metadata) = (text(&object["kind"]), &object["metadata"]);
            // The shared API server lacks this CRD.
            if kind == "GatewayClass" {
                continue;
            }
            let namespace = text(&metadata["namespace"]);
            let path = collection(text(&object["apiVersion"]), kind, namespace);
            self.create_dry(&path, &object)?;
            let workload = object["spec"].get("jobTemplate").unwrap_or(&object);
            if let Some(template) = workload["spec"].get("template") {
                let mut pod = template.clone();
                pod["metadata"]["name"] = "pod".into();
                for claim in items(&object["spec"]["volumeClaimTemplates"]) {
                    let volumes = pod["spec"]["volumes"].as_array_mut().context("volumes")?;
                    let name = &claim["metadata"]["name"];
                    volumes
                        .push(json!({"name": name, "persistentVolumeClaim": {"claimName": name}}));
                }
                self.create_dry(&collection("v1", "Pod", namespace), &pod)?;
            }
            names.push(format!("{kind}/{}", text(&metadata["name"])));
        }
        names.sort();
        Ok(names)
    }

    fn create_dry(&self, path: &str, object: &Value) -> anyhow::Result<Value> {
        let path = format!("{path}?{STRICT}");
        self.kubernetes.call("POST", &path, Some(object))
    }

    /// Returns the path of the objects of a kind in the release's namespace.
    pub(super) fn path(&self, kind: &str) -> String {
        let version = match kind {
            "CronJob" | "Job" => "batch/v1",
            "Deployment" | "StatefulSet" => "apps/v1",
            "HorizontalPodAutoscaler" => "autoscaling/v2",
            "PodDisruptionBudget" => "policy/v1",
            "ServiceMonitor" => "monitoring.coreos.com/v1",
            _ => "v1",
        };
        collection(version, kind, &self.namespace)
    }

    pub(super) fn get(&self, kind: &str, name: &str) -> anyhow::Result<Value> {
        let path = format!("{}/{name}", self.path(kind));
        self.kubernetes.call("GET", &path, None)
    }

    /// Sets the status of an object, as its controller would.
    pub(super) fn set_status(&self, kind: &str, name: &str, status: Value) -> anyhow::Result<()> {
        let mut object = self.get(kind, name)?;
        object["status"] = status;
        let path = format!("{}/{name}/status", self.path(kind));
        self.kubernetes.call("PUT", &path, Some(&object)).map(drop)
    }

    pub(super) fn create_secret(&self, name: &str, data: &Value) -> anyhow::Result<()> {
        let secret = json!({"metadata": {"name": name}, "stringData": data});
        let created = self
            .kubernetes
            .call("POST", &self.path("Secret"), Some(&secret));
        created.map(drop)
    }
}
