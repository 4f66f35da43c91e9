//! Applying and exporting definitions in every format, and the errors for invalid ones.

use crate::definitions::{TIDEGATE, keyless, keyless_with};
use serde_json::{Value, json};
use tidegate_testkit::{System, Upstream, http};

fn runtime(upstream: std::net::SocketAddr) -> String {
    json!({
        "id": "runtime-api",
        "name": "Runtime",
        "type": "proxy",
        "gravitee": "4.0.0",
        "apiVersion": "1.0",
        "listeners": [{
            "type": "http",
            "paths": [{"path": "/runtime"}],
            "entrypoints": [{"type": "http-proxy"}]
        }],
        "endpointGroups": [{
            "name": "default",
            "type": "http-proxy",
            "endpoints": [{
                "name": "first",
                "type": "http-proxy",
                "configuration": {"target": format!("http://{upstream}")}
            }]
        }],
        "plans": [{
            "id": "runtime-plan",
            "name": "Free",
            "security": {"type": "key-less"},
            "status": "published"
        }]
    })
    .to_string()
}

fn envelope(upstream: std::net::SocketAddr) -> String {
    json!({
        "api": {
            "id": "envelope-api",
            "name": "Envelope",
            "type": "PROXY",
            "definitionVersion": "V4",
            "apiVersion": "1.0",
            "visibility": "PUBLIC",
            "listeners": [{
                "type": "HTTP",
                "paths": [{"path": "/envelope"}],
                "entrypoints": [{"type": "http-proxy", "qos": "AUTO"}]
            }],
            "endpointGroups": [{
                "name": "default",
                "type": "http-proxy",
                "loadBalancer": {"type": "ROUND_ROBIN"},
                "endpoints": [{
                    "name": "first",
                    "type": "http-proxy",
                    "configuration": {"target": format!("http://{upstream}")}
                }]
            }],
            "flowExecution": {"mode": "BEST_MATCH"}
        },
        "members": [{"id": "m", "displayName": "Somebody"}],
        "metadata": [{"key": "team", "name": "team", "format": "STRING", "value": "blue"}],
        "pages": [{"id": "page", "name": "Home", "type": "MARKDOWN", "content": "# Hello"}],
        "plans": [{
            "id": "envelope-plan",
            "name": "Free",
            "mode": "STANDARD",
            "security": {"type": "KEY_LESS"},
            "status": "PUBLISHED"
        }]
    })
    .to_string()
}

fn manifest(upstream: std::net::SocketAddr) -> String {
    format!(
        "apiVersion: gravitee.io/v1alpha1
kind: ApiV4Definition
metadata:
  name: manifest
spec:
  name: Manifest
  version: '1.0'
  type: PROXY
  state: STARTED
  definitionContext:
    syncFrom: MANAGEMENT
  listeners:
    - type: HTTP
      paths:
        - path: /manifest
      entrypoints:
        - type: http-proxy
  endpointGroups:
    - name: default
      type: http-proxy
      endpoints:
        - name: first
          type: http-proxy
          configuration:
            target: http://{upstream}
  plans:
    KeyLess:
      name: Free
      security:
        type: KEY_LESS
"
    )
}

#[test]
fn applied_definitions_reach_an_edge() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    all_formats_are_served_and_round_trip(&system)?;
    a_batch_is_stored_whole_or_not_at_all(&system)?;
    unknown_things_are_kept_reported_and_never_deployed_blindly(&system)?;
    history_lists_rejecting_edges(&system)
}

fn all_formats_are_served_and_round_trip(system: &System) -> anyhow::Result<()> {
    let upstream = Upstream::start("spelled")?;
    let address = upstream.address();
    for (name, path, text) in [
        ("Runtime", "/runtime", runtime(address)),
        ("Envelope", "/envelope", envelope(address)),
        ("Manifest", "/manifest", manifest(address)),
        ("Native", "/native", keyless("Native", "/native", address)),
    ] {
        system.deploy(&format!("{name}.yaml"), &text)?;
        assert_eq!(http::get(system.edge(0)?, path)?.status, 200, "{name}");
        for format in ["tidegate", "gravitee", "gko"] {
            let exported = system.ok(&["export", name, "--format", format])?;
            let file = system.write("exported.yaml", &exported)?;
            let diff = system.json(&["diff", "-f", &file])?;
            assert_eq!(
                diff[0]["outcome"], "unchanged",
                "{name} as {format}: {diff}\n{exported}"
            );
        }
    }
    let exported: Value =
        serde_json::from_str(&system.ok(&["export", "Envelope", "--format", "gravitee"])?)?;
    for kept in ["members", "metadata", "pages"] {
        assert_eq!(
            exported[kept].as_array().map(Vec::len),
            Some(1),
            "{kept} of {exported}"
        );
    }
    assert_eq!(exported["api"]["type"], "PROXY");
    assert_eq!(exported["plans"][0]["security"]["type"], "KEY_LESS");
    Ok(())
}

#[test]
fn drafts_are_checked_stored_and_edited() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    rejects_hostile_documents(&system)?;
    violations_report_path_value_and_expectation(&system)?;
    paths_are_unique_in_the_environment(&system)?;
    a_directory_of_the_kubernetes_operator_is_applied_as_it_is(&system)?;
    an_openapi_document_becomes_an_api_once(&system)?;
    the_second_of_two_editors_gets_a_conflict(&system)?;
    a_definition_is_changed_in_an_editor_and_no_text_is_lost(&system)?;
    dry_run_stores_nothing(&system)
}

fn a_directory_of_the_kubernetes_operator_is_applied_as_it_is(
    system: &System,
) -> anyhow::Result<()> {
    let address = std::net::SocketAddr::from(([127, 0, 0, 1], 1));
    let api = manifest(address).replace("KeyLess", "Partners");
    let object = |kind: &str, name: &str, spec: Value| {
        let metadata = json!({ "name": name });
        let manifest = json!({"apiVersion": "gravitee.io/v1alpha1", "kind": kind,
                              "metadata": metadata, "spec": spec});
        manifest.to_string()
    };
    let subscription = |plan: &str| {
        let (api, application) = (json!({"name": "manifest"}), json!({"name": "shop"}));
        let spec = json!({"api": api, "application": application, "plan": plan});
        object("Subscription", "access", spec)
    };
    let folder = tempfile::tempdir()?;
    let write = |name: &str, content: &str| std::fs::write(folder.path().join(name), content);
    // Files are read in name order, so the subscription is read before its dependencies.
    write("access.json", &subscription("Partners"))?;
    let context = object(
        "ManagementContext",
        "dev",
        json!({"baseUrl": "http://apim"}),
    );
    write("context.json", &context)?;
    write("manifest.yaml", &api.replace("KEY_LESS", "API_KEY"))?;
    let shop = object("Application", "shop", json!({"name": "First Shop"}));
    write("shop.json", &shop)?;

    let path = folder.path().display().to_string();
    system.ok(&["lint", "-f", &path])?;
    for outcome in ["created", "unchanged"] {
        let applied = system.json(&["apply", "-f", &path])?;
        assert_eq!(applied[0]["kind"], "Subscription", "{applied}");
        assert_eq!(applied[0]["outcome"], outcome, "{applied}");
        assert_eq!(applied[1]["notices"][0]["code"], "left-out", "{applied}");
    }
    write("access.json", &subscription("Gold"))?;
    let output_text = system.fails(&["apply", "-f", &path])?;
    assert!(
        output_text.contains("spec.plan") && output_text.contains("Gold"),
        "{output_text}"
    );
    Ok(())
}

fn an_openapi_document_becomes_an_api_once(system: &System) -> anyhow::Result<()> {
    let document = json!({
        "openapi": "3.1.0", "info": {"title": "Pets", "version": "2"}, "servers": [{"url": "/v2"}],
        "paths": {"/pets/{id}": {"get": {"responses": {"200": {"description": "One"}}}}},
    });
    let file = system.write("pets.json", &document.to_string())?;
    let output_text = system.fails(&["apply", "-f", &file])?;
    assert!(output_text.contains("tidegate import"), "{output_text}");
    let output_text = system.fails(&["import", &file])?;
    assert!(
        output_text.contains("servers[0].url: \"/v2\""),
        "{output_text}"
    );

    let target = ["--target", "https://pets.example.com/v2"];
    let import = [&["import", &file, "--with-flows"][..], &target].concat();
    assert_eq!(system.ok(&import)?.trim(), "Api Pets created");
    assert_eq!(system.json(&["get", "api", "Pets"])?["state"], "STOPPED");
    let definition = system.ok(&["export", "Pets"])?;
    for part in [
        "path: /v2",
        "path: /pets/:id",
        "https://pets.example.com/v2",
    ] {
        assert!(definition.contains(part), "{part}: {definition}");
    }
    let output_text = system.fails(&import)?;
    assert!(output_text.contains("already exists"), "{output_text}");
    Ok(())
}

fn violations_report_path_value_and_expectation(system: &System) -> anyhow::Result<()> {
    let broken = "apiVersion: tidegate/v1
kind: Api
metadata:
  name: Broken
spec:
  type: proxy
  apiVersion: '1.0'
  listeners:
    - type: http
      paths: []
      entrypoints:
        - type: http-proxy
    - type: http
      paths:
        - path: /ok
      entrypoints: []
  endpointGroups:
    - name: 'a:b'
      type: http-proxy
      endpoints:
        - name: first
          type: http-proxy
          configuration:
            target: 'ftp://nowhere'
  flows:
    - selectors:
        - type: http
          path: /a
        - type: http
          path: /b
      request:
        - policy: transform-headers
          configuration:
            addHeaders: 7
  plans:
    - name: Free
      status: publishedd
      security:
        type: key-less
";
    let file = system.write("broken.yaml", broken)?;
    let output_text = system.fails(&["apply", "-f", &file])?;
    for place in [
        "listeners[0].paths",
        "listeners[1]",
        "endpointGroups[0].name",
        "endpointGroups[0].endpoints[0]",
        "flows[0].selectors",
        "plans[0].status",
        "flows[0].request[0].configuration",
    ] {
        assert!(
            output_text.contains(place),
            "{place} is not in: {output_text}"
        );
    }
    assert!(
        output_text.contains("publishedd"),
        "the value is shown: {output_text}"
    );
    assert!(
        output_text.contains("staging"),
        "what was expected is shown: {output_text}"
    );
    system.fails(&["get", "api", "Broken"])?;
    Ok(())
}

fn a_batch_is_stored_whole_or_not_at_all(system: &System) -> anyhow::Result<()> {
    let upstream = Upstream::start("batch")?;
    let good = keyless("Good", "/good", upstream.address());
    let bad = keyless("Bad", "/bad", upstream.address()).replace("type: proxy", "type: proxxy");
    let file = system.write("batch.yaml", &format!("{good}---\n{bad}"))?;
    system.fails(&["apply", "-f", &file])?;
    system.fails(&["get", "api", "Good"])?;
    let also_good = keyless("AlsoGood", "/also-good", upstream.address());
    let file = system.write("batch.yaml", &format!("{good}---\n{also_good}"))?;
    system.ok(&["apply", "-f", &file, "--deploy", "--wait"])?;
    assert_eq!(http::get(system.edge(0)?, "/also-good")?.status, 200);
    Ok(())
}

fn paths_are_unique_in_the_environment(system: &System) -> anyhow::Result<()> {
    let upstream = Upstream::start("conflict")?;
    let file = system.write("one.yaml", &keyless("One", "/a/b", upstream.address()))?;
    system.ok(&["apply", "-f", &file])?;
    for path in ["/a/b", "/a", "/a/b/c", "/"] {
        let file = system.write("two.yaml", &keyless("Two", path, upstream.address()))?;
        let output_text = system.fails(&["apply", "-f", &file])?;
        assert!(
            output_text.contains("listeners[0].paths[0]"),
            "{path}: {output_text}"
        );
    }
    let file = system.write("two.yaml", &keyless("Two", "/ab", upstream.address()))?;
    system.ok(&["apply", "-f", &file])?;
    Ok(())
}

fn rejects_hostile_documents(system: &System) -> anyhow::Result<()> {
    let deep = format!("{}1{}", "[".repeat(5_000), "]".repeat(5_000));
    let laughs = (0..12).fold(String::from("a0: &a0 [lol, lol]\n"), |text, level| {
        let list = format!("[*a{level}, *a{level}, *a{level}, *a{level}, *a{level}, *a{level}]");
        format!("{text}a{}: &a{} {list}\n", level + 1, level + 1)
    });
    for (what, content) in [
        ("nothing", Vec::new()),
        ("no object", b"[1, 2".to_vec()),
        ("nesting", deep.into_bytes()),
        ("aliases", laughs.into_bytes()),
        (
            "a duplicate key",
            b"{\"name\": \"a\", \"name\": \"b\", \"type\": \"proxy\"}".to_vec(),
        ),
        ("an encoding", b"{\"name\": \"\xff\xfe\"}".to_vec()),
        ("size", vec![b' '; 4 * 1024 * 1024 + 1]),
        (
            "a wrong type",
            b"{\"name\": 7, \"type\": \"proxy\", \"gravitee\": \"4.0.0\"}".to_vec(),
        ),
    ] {
        let file = system.data_dir().join("hostile.json");
        std::fs::write(&file, &content)?;
        let output_text = system.fails(&["apply", "-f", &file.display().to_string()])?;
        assert!(
            output_text.len() > 10 && !output_text.contains("panic"),
            "{what}: {output_text}"
        );
    }
    assert_eq!(system.json(&["get", "apis"])?, json!([]));
    Ok(())
}

fn unknown_things_are_kept_reported_and_never_deployed_blindly(
    system: &System,
) -> anyhow::Result<()> {
    let upstream = Upstream::start("unknown")?;
    let flow = "  madeUpField:
    nested: [1, 2]
  flows:
    - name: strange
      request:
        - policy: from-the-future
          enabled: ENABLED
          configuration:
            anything: 1
";
    let with = |enabled: &str| {
        keyless_with(
            "Odd",
            "/odd",
            upstream.address(),
            &flow.replace("ENABLED", enabled),
        )
    };
    let file = system.write("odd.yaml", &with("true"))?;
    let applied = system.json(&["apply", "-f", &file])?;
    let notices = applied[0]["notices"].to_string();
    assert!(notices.contains("madeUpField"), "{notices}");
    assert!(notices.contains("from-the-future"), "{notices}");
    let exported = system.ok(&["export", "Odd"])?;
    assert!(
        exported.contains("madeUpField") && exported.contains("from-the-future"),
        "{exported}"
    );

    let output_text = system.fails(&["deploy", "Odd"])?;
    assert!(output_text.contains("from-the-future"), "{output_text}");
    assert!(output_text.contains("flows[0].request[0]"), "{output_text}");
    assert_eq!(http::get(system.edge(0)?, "/odd")?.status, 404);

    // A disabled step has no effect, whatever its policy.
    system.deploy("odd.yaml", &with("false"))?;
    assert_eq!(http::get(system.edge(0)?, "/odd")?.status, 200);
    Ok(())
}

fn history_lists_rejecting_edges(system: &System) -> anyhow::Result<()> {
    let upstream = Upstream::start("proxied")?;
    // Only edges know whether they have a system proxy.
    let proxied = "          sharedConfigurationOverride:
            proxy:
              enabled: true
              useSystemProxy: true
          configuration:";
    let definition = keyless("Proxied", "/proxied", upstream.address());
    let definition = definition.replace("          configuration:", proxied);
    let file = system.write("proxied.yaml", &definition)?;
    system.fails(&["apply", "-f", &file, "--deploy", "--wait"])?;
    let history = system.ok(&["history", "Proxied"])?;
    assert!(history.contains("REJECTED BY") && history.contains("edge-1"));
    Ok(())
}

fn the_second_of_two_editors_gets_a_conflict(system: &System) -> anyhow::Result<()> {
    let upstream = Upstream::start("edited")?;
    let file = system.write(
        "api.yaml",
        &keyless("Contested", "/contested", upstream.address()),
    )?;
    system.ok(&["apply", "-f", &file])?;
    // Both export the same version; the export carries its etag.
    let exported = system.ok(&["export", "Contested"])?;
    let first = system.write("first.yaml", &exported.replace("/contested", "/first"))?;
    let second = system.write("second.yaml", &exported.replace("/contested", "/second"))?;
    system.ok(&["apply", "-f", &first])?;
    let output_text = system.fails(&["apply", "-f", &second])?;
    assert!(
        output_text.contains("stored etag") && output_text.contains("your etag"),
        "{output_text}"
    );
    let now = system.ok(&["export", "Contested"])?;
    assert!(
        now.contains("/first") && !now.contains("/second"),
        "an update was lost: {now}"
    );
    Ok(())
}

fn a_definition_is_changed_in_an_editor_and_no_text_is_lost(system: &System) -> anyhow::Result<()> {
    let address = std::net::SocketAddr::from(([127, 0, 0, 1], 1));
    let file = system.write("api.yaml", &keyless("Edited", "/edited", address))?;
    system.ok(&["apply", "-f", &file])?;
    let edit = |script: &str| {
        let mut command = system.command(&["edit", "Edited"]);
        let command = command.env_remove("VISUAL");
        command.env("EDITOR", format!("sed -i '{script}'")).output()
    };
    assert!(edit("s,/edited,/changed,")?.status.success());
    assert!(system.ok(&["export", "Edited"])?.contains("/changed"));
    let output = edit("")?;
    let output_text = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && output_text.contains("nothing was changed"));

    let output = edit(r"s,^spec:$,&\n  proxxy: 1,")?;
    let output_text = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{output_text}");
    let kept = output_text
        .lines()
        .find_map(|line| line.strip_prefix("your changes are saved in "));
    let kept = kept.unwrap_or_default();
    assert!(
        std::fs::read_to_string(kept)?.contains("proxxy"),
        "{output_text}"
    );
    std::fs::remove_file(kept)?;
    Ok(())
}

fn dry_run_stores_nothing(system: &System) -> anyhow::Result<()> {
    let upstream = Upstream::start("dry")?;
    let file = system.write("dry.yaml", &keyless("Dry", "/dry", upstream.address()))?;
    let output_text = system.ok(&["apply", "-f", &file, "--dry-run"])?;
    assert!(output_text.contains("created"), "{output_text}");
    system.fails(&["get", "api", "Dry"])?;
    system.ok(&["apply", "-f", &file])?;
    let again = system.json(&["apply", "-f", &file])?;
    assert_eq!(again[0]["outcome"], "unchanged", "{again}");
    let file = system.write("dry.yaml", &keyless("Dry", "/drier", upstream.address()))?;
    let diff = system.ok(&["diff", "-f", &file])?;
    assert!(diff.contains("/dry") && diff.contains("/drier"), "{diff}");
    assert_eq!(system.run(&["diff", "-f", &file, "--exit-code"])?.code, 4);
    system.ok(&["apply", "-f", &file])?;
    assert_eq!(
        system.ok(&["diff", "-f", &file, "--exit-code"])?,
        "no differences\n"
    );
    Ok(())
}

#[test]
fn lint_needs_no_cluster() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("api.yaml");
    let address = std::net::SocketAddr::from(([127, 0, 0, 1], 1));
    std::fs::write(&file, keyless("Linted", "/linted", address))?;
    let lint = |format: &str| {
        std::process::Command::new(&*TIDEGATE)
            .args(["lint", "-o", format])
            .arg(&file)
            .output()
    };
    assert!(lint("table")?.status.success());
    std::fs::write(
        &file,
        keyless("Linted", "/linted", address).replace("key-less", "key-full"),
    )?;
    let output = lint("table")?;
    assert_eq!(output.status.code(), Some(1));
    let output_text = String::from_utf8_lossy(&output.stdout);
    assert!(
        output_text.contains("plans[0].security.type"),
        "{output_text}"
    );
    let output = lint("json")?;
    assert_eq!(output.status.code(), Some(1));
    let report: Value = serde_json::from_slice(&output.stdout)?;
    let violation = &report["violations"][0];
    assert_eq!(violation["path"], "plans[0].security.type", "{report}");
    assert_eq!(violation["source"], file.display().to_string(), "{report}");

    // A definition that can be stored but not deployed is not a violation, and is reported once.
    let step = "  flows:\n    - request:\n        - policy: from-the-future\n";
    std::fs::write(&file, keyless_with("Linted", "/linted", address, step))?;
    let output = lint("table")?;
    assert_eq!(output.status.code(), Some(1));
    let output_text = String::from_utf8_lossy(&output.stdout);
    assert!(
        output_text.contains("1 document, 1 of which cannot be deployed"),
        "{output_text}"
    );
    let notes = String::from_utf8_lossy(&output.stderr);
    assert_eq!(notes.matches("from-the-future").count(), 1, "{notes}");
    let report: Value = serde_json::from_slice(&lint("json")?.stdout)?;
    let reason = &report["undeployable"][0];
    assert_eq!(reason["path"], "flows[0].request[0].policy", "{report}");
    Ok(())
}
