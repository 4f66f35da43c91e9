//! Pages: imports, their limits, and who may see them.

use serde_json::json;

use super::inputs::{HTTPS_ONLY, OPENAPI, clean, findings, manifest, page, rules, score};
use crate::users::caller::{Caller, api, start};

const PAGE_BYTES_MAX: usize = 4 << 20;

#[test]
#[ignore = "parses pages of 4 MiB: make chaos"]
fn soak_an_import_keeps_a_source_up_to_the_limit() -> anyhow::Result<()> {
    // An unoptimised node on a busy machine parses such a page for longer than the default.
    const TIMEOUT: &str = "--timeout 5m";
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let author = admin.publisher("author")?;
    let padded = |name: &str, bytes: usize| {
        let head = OPENAPI
            .replace("Shop,", &format!("{name},"))
            .replace("/shop", &format!("/{name}"));
        format!("{head}#{}\n", "x".repeat(bytes - head.len() - 2))
    };
    let import = |text: &str| {
        author.json(&format!(
            "import {} --with-documentation {TIMEOUT}",
            system.write("api.yaml", text)?
        ))
    };
    let source = padded("Largest", PAGE_BYTES_MAX);
    assert_eq!(import(&source)?[1]["name"], "Largest 1 OpenAPI");
    let results = import(&padded("Larger", PAGE_BYTES_MAX + 1))?;
    assert!(
        results[0]["notices"]
            .to_string()
            .contains("not kept as a page")
            && results[1].is_null(),
        "{results}"
    );

    let listed = author.json("get pages")?;
    assert!(listed[0]["api"] == "Largest" && listed[0]["document"].get("content").is_none());
    let id = listed[0]["id"].as_str().unwrap_or_default();
    assert!(author.json(&format!("get page {id}"))?["document"]["content"] == source);
    assert!(
        author
            .apply(&author.ok(&format!("export page {id}"))?, TIMEOUT)?
            .contains("unchanged")
    );
    author.ok("delete api Largest")?;
    assert_eq!(admin.json("get pages")?, json!([]));
    Ok(())
}

#[test]
fn a_page_is_covered_by_the_rights_in_its_api() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let (author, other) = (admin.publisher("author")?, admin.publisher("other")?);
    author.apply(&(clean("Shop") + &page("Orders", "Shop", OPENAPI)), "")?;
    other.apply(&clean("Other"), "")?;
    let reader = admin.user("reader", &["--api Shop --role USER"])?;

    assert_eq!(other.json("get pages")?, json!([]));
    assert_eq!(other.column("score --all", "name")?, ["Other"]);
    for line in ["get page Orders", "delete page Orders", "score --api Shop"] {
        other.fails(line, "does not exist")?;
    }
    for (name, api, cause) in [
        ("Orders", "Other", "no page of another API"),
        ("Orders", "Shop", "the ID or name of an API"),
        ("Mine", "Shop", "the ID or name of an API"),
    ] {
        let line = other.apply_line(&page(name, api, "openapi: 3.1.0"))?;
        other.fails(&format!("{line} --dry-run"), cause)?;
    }

    assert_eq!(
        (reader.column("get pages", "name")?, score(&reader, "Shop")?),
        (vec!["Orders".to_owned()], 100)
    );
    reader.fails("delete page Orders", "DOCUMENTATION")?;
    reader.fails("score --api Shop", "GATEWAY_DEFINITION")?;
    author.fails(
        &format!(
            "ruleset upload mine {}",
            system.write("mine.yaml", "rules: {}")?
        ),
        "QUALITY_RULE",
    )?;
    author.ok("delete page Orders")?;
    let events = author.column("audit list --api Shop", "event")?;
    assert!(events.contains(&"PAGE_DELETED".to_owned()), "{events:?}");
    Ok(())
}

#[test]
fn references_to_files_and_urls_are_not_followed() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let listener = std::net::TcpListener::bind("127.0.0.1:0")?;
    listener.set_nonblocking(true)?;
    let (file, address) = (system.write("item.yaml", "{}")?, listener.local_addr()?);
    let paths =
        format!("paths: {{/a: {{$ref: '{file}'}}, /b: {{$ref: 'http://{address}/item.yaml'}}}}");
    admin.apply(&clean("Shop"), "")?;
    let document = system.write("shop.yaml", &OPENAPI.replace("paths: {}", &paths))?;
    admin.ok(&format!("page upload Orders {document} --api Shop"))?;
    assert_eq!(rules(&admin, "Shop")?, ["invalid-ref", "invalid-ref"]);
    assert!(listener.accept().is_err());
    Ok(())
}

#[test]
fn the_pages_inside_an_export_are_scored_unless_they_are_broken() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let pages = json!([
        {"name": "Events", "type": "ASYNCAPI", "content": "asyncapi: 2.6.0\ninfo: {title: A, version: '1'}\nchannels: {}"},
        {"name": "Broken", "type": "SWAGGER", "content": "openapi: ["},
        {"name": "Notes", "type": "MARKDOWN", "content": "# Notes"},
    ]);
    admin.apply(
        &api(
            "Shop",
            &format!("  description: Orders\n  pages: {pages}\n"),
        ),
        "",
    )?;
    let found = findings(&admin, "Shop")?;
    assert!(
        !found.is_empty() && found.iter().all(|one| one["source"] == "page Shop/Events"),
        "{found:?}"
    );
    let output = admin.command("score --api Shop")?.output()?;
    assert!(
        String::from_utf8_lossy(&output.stderr).contains("page Broken is not scored"),
        "{output:?}"
    );
    let lenient = "score --api Shop --fail-severity error";
    admin.apply(&api("Shop", &format!("  pages: [{}]\n", pages[1])), "")?;
    admin.ok(lenient)?;
    admin.fails(&format!("{lenient} --strict"), "cannot be scored")
}

#[test]
fn overrides_match_the_name_of_a_page_and_an_api_has_at_most_32() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let payload = format!(
        "{HTTPS_ONLY}overrides: [{{files: [shop-openapi.yaml], rules: {{https-only: off}}}}]"
    );
    let ruleset = manifest("Ruleset", "tls", &json!({"payload": payload}));
    let pages = page("Shop OpenAPI", "Shop", OPENAPI) + &page("Other", "Shop", OPENAPI);
    admin.apply(&(clean("Shop") + &pages + &ruleset), "")?;
    let found = findings(&admin, "Shop")?;
    assert_eq!(
        found.iter().map(|one| &one["source"]).collect::<Vec<_>>(),
        ["page Other"]
    );

    let more = (3..=32).map(|number| page(&format!("p{number}"), "Shop", OPENAPI));
    admin.apply(&more.collect::<String>(), "")?;
    assert_eq!(admin.column("get pages", "name")?.len(), 32);
    admin.fails(
        &admin.apply_line(&page("p33", "Shop", OPENAPI))?,
        "at most 32 pages",
    )
}
