//! The API server accepts what the chart renders, and Helm rejects bad values.

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tidegate_testkit::{TEST_TIMEOUT, eventually};

use super::release::{Release, everything, items, text};

/// Values, and a part of the error that they cause.
const INVALID: &[(&str, &str)] = &[
    ("image.repository=", "image.repository: required"),
    ("edge.replica=3", "'replica' not allowed"),
    ("control.replicas=0", "/control/replicas"),
    (
        "edge.secretProviders[0].type=aws",
        "/edge/secretProviders/0/type",
    ),
    (
        "edge.settings.tags=eu",
        "edge.settings.tags: set by the chart; use edge.tags",
    ),
    (
        "edge.autoscaling.minReplicas=11",
        "greater than maxReplicas",
    ),
    (
        "edge.secretProviders[0].type=kubernetes",
        "edge.rbac.secrets: required",
    ),
    (
        "edge.rbac.secrets.OWN={*}",
        "would let APIs read the join bundles",
    ),
    (
        "control.nodeServices.enabled=true",
        "control.advertiseDomain: required",
    ),
    ("control.voters=4", "control.voters: expected at most"),
    ("setup.server=control.test:7400", "setup.server: needs"),
    ("setup.token=x", "setup.token and setup.ca"),
    ("edge.join=edge.join", "use --set-file"),
    (
        "edge.http.redirect=true,edge.https.enabled=false",
        "edge.http.redirect: needs",
    ),
    ("gatewayApi.enabled=true", "edge.service.type: required"),
    ("edge.secretProviders[0].type=env", "each needs allow"),
    (
        "edge.extraVolumeMounts[0].name=keys",
        "edge.settings.store-dirs: required",
    ),
    ("edge.image.digest=latest", "/edge/image/digest"),
    ("ipFamilies={IPv4,IPv6}", "ipFamilyPolicy: two ipFamilies"),
    (
        "control.backup.enabled=true",
        "control.backup.existingClaim: required",
    ),
    (
        "edge.relay.enabled=true,edge.settings.via=https://relay:7400",
        "edge.settings.via: not with edge.relay",
    ),
    (
        "networkPolicy.enabled=true,control.settings.portal=0.0.0.0:9000",
        "control.settings.portal: set by the chart; use control.portal",
    ),
];

pub(super) fn rejects<T>(result: anyhow::Result<T>, expected: &str) -> anyhow::Result<()> {
    let error = result
        .err()
        .with_context(|| format!("no error with {expected}"))?;
    ensure!(error.to_string().contains(expected), "{error}");
    Ok(())
}

fn pod_spec(workload: &Value) -> &Value {
    &workload["spec"]["template"]["spec"]
}

#[test]
fn bad_values_are_rejected_with_their_path() -> anyhow::Result<()> {
    let release = Release::new("tidegate")?;
    for (set, expected) in INVALID {
        let set = set.replace("OWN", &release.namespace);
        rejects(release.helm("template", "", &set), expected)?;
    }
    // The chart passes these on, so only the API server can find them.
    let monitor = "serviceMonitor: {enabled: true, relabelings: [{misspelt: x}]}";
    for values in ["edge: {affinity: {misspelt: {}}}", monitor] {
        let set = "control.enabled=false";
        rejects(release.validate(values, set), "unknown field")?;
    }
    let values = "edge: {affinity: {misspelt: {}}}";
    rejects(
        release.helm("install", values, "control.enabled=false"),
        "misspelt",
    )
}

#[test]
#[ignore = "installs the chart in a Kubernetes API server: make peers"]
fn each_part_installs_alone() -> anyhow::Result<()> {
    let control = Release::new("tidegate")?;
    let manual = "edge.enabled=false,setup.enabled=false";
    let objects = control.validate("", manual)?;
    assert_eq!(
        objects.join(" "),
        "ConfigMap/tidegate-control PodDisruptionBudget/tidegate-control Service/tidegate \
         Service/tidegate-control StatefulSet/tidegate-control"
    );
    let notes = control.helm("install", "", manual)?;
    let node = format!(
        "tidegate-control-2.tidegate-control.{}.svc:7401",
        control.namespace
    );
    assert!(
        notes.contains(&node) && !notes.contains("edge.join"),
        "{notes}"
    );
    let nodes = control.get("StatefulSet", "tidegate-control")?;
    let image = format!(
        "registry.example.com/tidegate:{}",
        env!("CARGO_PKG_VERSION")
    );
    assert_eq!(pod_spec(&nodes)["containers"][0]["image"], image);

    let edges = Release::new("eu")?;
    let objects = edges.validate("", "control.enabled=false")?;
    assert_eq!(
        objects.join(" "),
        "ConfigMap/eu-tidegate-edge Deployment/eu-tidegate-edge PodDisruptionBudget/eu-tidegate-edge \
         Service/eu-tidegate-edge Service/eu-tidegate-edge-metrics ServiceAccount/eu-tidegate-edge"
    );
    let notes = edges.helm("install", "", "control.enabled=false")?;
    assert!(
        notes.contains("edge.join") && !notes.contains("node.join"),
        "{notes}"
    );
    let first = edges.get("Deployment", "eu-tidegate-edge")?;
    assert_eq!(pod_spec(&first)["automountServiceAccountToken"], false);

    // A changed setting replaces the pods, and a login to Vault needs their token.
    let vault = "edge: {secretProviders: [{type: vault, allow: [], auth: {method: kubernetes, role: edge}}]}";
    edges.helm("upgrade", vault, "control.enabled=false")?;
    let second = edges.get("Deployment", "eu-tidegate-edge")?;
    let annotations =
        |deployment: &Value| deployment["spec"]["template"]["metadata"]["annotations"].clone();
    assert_ne!(annotations(&first), annotations(&second));
    assert_eq!(pod_spec(&second)["automountServiceAccountToken"], true);
    Ok(())
}

#[test]
#[ignore = "installs the chart in a Kubernetes API server: make peers"]
fn the_scaling_policy_keeps_the_majority() -> anyhow::Result<()> {
    let release = Release::new("tidegate")?;
    let values = "edge: {persistence: {enabled: true}}";
    release.helm("install", values, "control.scalingPolicy=true")?;
    let scale = |replicas: u8| {
        let path = format!(
            "{}/tidegate-control/scale?dryRun=All",
            release.path("StatefulSet")
        );
        let scale =
            json!({"metadata": {"name": "tidegate-control"}, "spec": {"replicas": replicas}});
        release.kubernetes.call("PUT", &path, Some(&scale))
    };
    eventually("the policy to take effect", TEST_TIMEOUT, || {
        rejects(scale(1), "majority").map(|()| true)
    })?;
    for replicas in [0, 2, 5] {
        scale(replicas)?;
    }
    Ok(())
}

#[test]
#[ignore = "installs the chart in a Kubernetes API server: make peers"]
fn an_upgrade_keeps_the_majority_without_cluster_wide_objects() -> anyhow::Result<()> {
    let release = Release::new("tidegate")?;
    for object in release.render("", "control.replicas=3")? {
        assert_eq!(object["metadata"]["namespace"], release.namespace);
    }
    release.helm("install", "", "control.replicas=3")?;
    let shrink = || release.helm("upgrade", "", "control.replicas=1");
    let complete_job = || {
        let nodes = release.get("StatefulSet", "tidegate-control")?;
        let job = text(&nodes["metadata"]["annotations"]["tidegate/setup-job"]);
        release.set_status("Job", job, json!({"succeeded": 1}))
    };
    complete_job()?;
    rejects(shrink(), "majority")?;
    release.helm("upgrade", "", "control.voters=1")?;
    rejects(shrink(), "majority")?;
    complete_job()?;
    shrink().map(drop)
}

#[test]
#[ignore = "installs the chart in a Kubernetes API server: make peers"]
fn a_cluster_formed_by_hand_gets_the_job_only_with_a_token() -> anyhow::Result<()> {
    let (release, name) = (Release::new("tidegate")?, "tidegate-control");
    release.helm("install", "", "setup.enabled=false")?;
    // As the latest release leaves such a cluster, after two nodes were removed.
    let mut nodes = release.get("StatefulSet", name)?;
    nodes["metadata"]["annotations"]["tidegate/formed-by-hand"] = json!("true");
    let path = format!("{}/{name}", release.path("StatefulSet"));
    release.kubernetes.call("PUT", &path, Some(&nodes))?;
    release.set_status(
        "StatefulSet",
        name,
        json!({"replicas": 3, "readyReplicas": 1}),
    )?;

    let upgrade = || release.helm("upgrade", "", "control.replicas=1");
    for _ in 0..2 {
        assert!(upgrade()?.contains("formed by hand"));
        rejects(release.get("ServiceAccount", "tidegate-setup"), "not found")?;
    }
    release.create_secret("tidegate-admin", &json!({"token": "t"}))?;
    upgrade()?;
    release.get("CronJob", "tidegate-setup").map(drop)
}

#[test]
fn an_upgrade_switches_everything_on() -> anyhow::Result<()> {
    let release = Release::new("tidegate")?;
    let application = release.kubernetes.namespace()?;
    let values = everything(&application, "http://collector:4317", "https://vault:8200")?;
    release.validate(&values, "control.maintenance=false")?;
    let volumes = "control: {persistence: {size: 20Gi, storageClass: fast}}";
    release.helm("install", volumes, "edge.replicas=5")?;
    release.helm("upgrade", &values, "control.maintenance=false")?;

    let edges = release.get("Deployment", "tidegate-edge")?;
    assert_eq!(
        edges["spec"]["replicas"], 5,
        "autoscaling starts from there"
    );
    let pod = pod_spec(&edges);
    assert_eq!(pod["terminationGracePeriodSeconds"], 120 + 30 + 15);
    let probe = &pod["containers"][0]["readinessProbe"];
    assert_eq!(
        [&probe["periodSeconds"], &probe["failureThreshold"]],
        [2, 65]
    );
    let autoscaler = release.get("HorizontalPodAutoscaler", "tidegate-edge")?;
    assert_eq!(
        autoscaler["spec"]["scaleTargetRef"]["name"],
        "tidegate-edge"
    );
    for (kind, name) in [
        ("Deployment", "tidegate-edge"),
        ("StatefulSet", "tidegate-control"),
    ] {
        let workload = release.get(kind, name)?;
        let selector = &workload["spec"]["selector"];
        assert_eq!(
            &release.get("PodDisruptionBudget", name)?["spec"]["selector"],
            selector
        );
        assert_eq!(
            release.get("Service", name)?["spec"]["selector"],
            selector["matchLabels"]
        );
        let mut spreads = items(&pod_spec(&workload)["topologySpreadConstraints"]);
        let zones = spreads.find(|spread| spread["topologyKey"] == "topology.kubernetes.io/zone");
        assert_eq!(&zones.context("zones")?["labelSelector"], selector);
    }
    edges_have_only_the_listed_rights(&release, &application)?;

    // What the autoscaler has set outlasts the next upgrade.
    let scale = json!({"metadata": {"name": "tidegate-edge"}, "spec": {"replicas": 7}});
    let path = format!("{}/tidegate-edge/scale", release.path("Deployment"));
    release.kubernetes.call("PUT", &path, Some(&scale))?;
    release.helm(
        "upgrade",
        &values,
        "control.maintenance=true,edge.rbac.discovery={*}",
    )?;
    assert_eq!(
        release.get("Deployment", "tidegate-edge")?["spec"]["replicas"],
        7
    );
    eventually("the ClusterRole to take effect", TEST_TIMEOUT, || {
        may(&release, "watch", "endpointslices", "default", "")
    })
}

/// Returns whether the service account of edges has a right.
fn may(
    release: &Release,
    verb: &str,
    resource: &str,
    namespace: &str,
    name: &str,
) -> anyhow::Result<bool> {
    let group = if resource == "endpointslices" {
        "discovery.k8s.io"
    } else {
        ""
    };
    let review = json!({"spec": {
        "user": format!("system:serviceaccount:{}:tidegate-edge", release.namespace),
        "resourceAttributes": {"verb": verb, "group": group, "resource": resource, "namespace": namespace, "name": name}}});
    let reviews = "/apis/authorization.k8s.io/v1/subjectaccessreviews";
    let review = release.kubernetes.call("POST", reviews, Some(&review))?;
    Ok(review["status"]["allowed"] == true)
}

fn edges_have_only_the_listed_rights(release: &Release, application: &str) -> anyhow::Result<()> {
    let own = release.namespace.as_str();
    for (verb, resource, namespace, name, is_allowed) in [
        ("watch", "secrets", application, "db", true),
        ("list", "endpointslices", application, "", true),
        ("watch", "endpointslices", application, "", true),
        ("update", "secrets", application, "db", false),
        ("list", "secrets", application, "", false),
        ("get", "secrets", own, "tidegate-node", false),
        ("list", "endpointslices", own, "", false),
        ("list", "services", application, "", false),
    ] {
        let what = format!("{verb} of {resource} {namespace}/{name} to be {is_allowed}");
        eventually(&what, TEST_TIMEOUT, || {
            Ok(may(release, verb, resource, namespace, name)? == is_allowed)
        })?;
    }
    Ok(())
}
