//! Sharding tags of edges, APIs and plans.

use crate::definitions::{TIDEGATE, keyless_with, proxy};
use tidegate_testkit::{System, TEST_TIMEOUT, Upstream, eventually, http};

#[test]
fn an_edge_gets_what_its_tags_entitle_it_to() -> anyhow::Result<()> {
    // Edge 1 includes a and excludes b, edge 2 takes all but b, edge 3 takes everything, and edge 4 includes nothing.
    let tags = "a,!b;*,!b;;!b";
    let system = System::start(
        &TIDEGATE,
        &["--no-sample", "--edges", "4", "--edge-tags", tags],
    )?;
    let upstream = Upstream::start("tagged")?;
    for (name, tags) in [
        ("None", ""),
        ("A", "a"),
        ("B", "b"),
        ("AB", "a, b"),
        ("C", "c"),
        ("AC", "a, c"),
    ] {
        let spec = match tags {
            "" => String::new(),
            "a, c" => format!("  tags: [{tags}]\n  tagMatch: all\n"),
            tags => format!("  tags: [{tags}]\n"),
        };
        let path = format!("/{}", name.to_lowercase());
        let file = format!("{name}.yaml");
        system.deploy(&file, &keyless_with(name, &path, upstream.address(), &spec))?;
    }
    let serves = |edge: usize, path: &str| -> anyhow::Result<bool> {
        Ok(http::get(system.edge(edge)?, path)?.status == 200)
    };
    for (path, expected) in [
        ("/none", [false, true, true, true]),
        ("/a", [true, true, true, false]),
        ("/b", [false, false, true, false]),
        ("/ab", [false, false, true, false]),
        ("/c", [false, true, true, false]),
        ("/ac", [false, true, true, false]),
    ] {
        for (edge, expected) in expected.into_iter().enumerate() {
            assert_eq!(serves(edge, path)?, expected, "{path} on edge {}", edge + 1);
        }
    }
    let edges = system.json(&["edges"])?;
    let listed: Vec<_> = (0..4).map(|edge| edges[edge]["tags"].clone()).collect();
    assert_eq!(
        serde_json::json!(listed),
        serde_json::json!([["a", "!b"], ["*", "!b"], ["*"], ["!b"]])
    );
    let error = system.fails(&["export", "AC", "--format", "gravitee"])?;
    assert!(error.contains("`tags` says `all`"), "{error}");
    Ok(())
}

#[test]
fn moving_an_api_to_another_tag_withdraws_it() -> anyhow::Result<()> {
    let system = System::start(
        &TIDEGATE,
        &["--no-sample", "--edges", "2", "--edge-tags", "a;b"],
    )?;
    let upstream = Upstream::start("moved")?;
    let tagged = |tag: &str| {
        keyless_with(
            "Moving",
            "/moving",
            upstream.address(),
            &format!("  tags: [{tag}]\n"),
        )
    };
    let statuses = || -> anyhow::Result<[u16; 2]> {
        Ok([
            http::get(system.edge(0)?, "/moving")?.status,
            http::get(system.edge(1)?, "/moving")?.status,
        ])
    };
    system.deploy("moving.yaml", &tagged("a"))?;
    assert_eq!(statuses()?, [200, 404]);
    let moved = system.write("moving.yaml", &tagged("b"))?;
    system.ok(&["apply", "-f", &moved, "--deploy", "--allow-breaking"])?;
    eventually("the move", TEST_TIMEOUT, || Ok(statuses()? == [404, 200]))
}

#[test]
fn plans_follow_their_own_tags() -> anyhow::Result<()> {
    let system = System::start(
        &TIDEGATE,
        &["--no-sample", "--edges", "2", "--edge-tags", "a;b"],
    )?;
    let upstream = Upstream::start("plans")?;
    let spec = "  tags: [a, b]\n";
    let definition = proxy("Split", "/split", upstream.address(), "", spec).replace(
        "      status: published\n",
        "      status: published\n      tags: [a]\n",
    );
    system.deploy("split.yaml", &definition)?;
    assert_eq!(http::get(system.edge(0)?, "/split")?.status, 200);
    assert_eq!(
        http::get(system.edge(1)?, "/split")?.status,
        404,
        "no plan is left there"
    );
    Ok(())
}

/// An edge's token determines its effective tags, whatever the edge is configured with.
#[test]
fn an_edge_that_claims_no_tags_is_what_its_token_says() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--edges", "0"])?;
    let grant = system.data_dir().join("guest.join").display().to_string();
    let create = ["token", "create", "--kind", "edge", "--tags", "public"];
    system.ok(&[&create[..], &["--write", &grant]].concat())?;
    let restricted_edge = system.add_edge("guest", &grant, &[])?;
    let upstream = Upstream::start("guarded")?;
    let address = upstream.address();

    // An edge that does not receive the API is not waited for and gets no draft of it.
    let internal = keyless_with("Internal", "/internal", address, "  tags: [internal]\n");
    system.deploy("internal.yaml", &internal)?;
    assert_eq!(
        http::get(restricted_edge.of("http")?, "/internal")?.status,
        404
    );
    let request = system.write("request.http", "GET /internal HTTP/1.1\nHost: a\n\n")?;
    let debug = ["debug", "Internal", "--request", &request];
    system.fails(&debug)?;
    system.fails(&[&debug[..], &["--edge", "guest"]].concat())?;
    assert_eq!(
        system.json(&["edges"])?[0]["tags"],
        serde_json::json!(["public"])
    );

    // An edge receives only those plans of an API that match its tags.
    let keyed = "    - name: Keyed
      security:
        type: api-key
      status: published
  tags: [internal, public]\n";
    let split = keyless_with("Split", "/split", address, keyed).replace(
        "      status: published\n    - name: Keyed",
        "      status: published\n      tags: [internal]\n    - name: Keyed",
    );
    system.deploy("split.yaml", &split)?;
    assert_eq!(
        http::get(restricted_edge.of("http")?, "/split")?.status,
        401
    );
    Ok(())
}
