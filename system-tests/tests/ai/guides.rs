//! The examples of the guides to LLM and MCP APIs, with local servers as their targets.
//!
//! A `yaml` block is a manifest, or replaces parts of the first one. Each is deployed and called.

use std::fs;

use anyhow::{Context as _, bail, ensure};
use serde_json::{Value, json};

use super::fixture::{Fixture, PROVIDER_KEY, api, in_repository, run_tests, serve, url, yaml};

/// The language and the text of each code block.
fn blocks(page: &str) -> anyhow::Result<Vec<(String, String)>> {
    let text = fs::read_to_string(in_repository("docs/guides").join(page))?;
    let blocks = text.split("```").skip(1).step_by(2);
    let blocks = blocks.filter_map(|block| block.split_once('\n'));
    Ok(blocks
        .map(|(language, text)| (language.to_owned(), text.to_owned()))
        .collect())
}

/// Replaces every field called `name`, and returns their number.
fn replace(value: &mut Value, name: &str, new: &Value) -> usize {
    if let Some(field) = value.get_mut(name) {
        field.clone_from(new);
        return 1;
    }
    match value {
        Value::Array(items) => items.iter_mut().map(|item| replace(item, name, new)).sum(),
        Value::Object(fields) => fields
            .values_mut()
            .map(|field| replace(field, name, new))
            .sum(),
        _ => 0,
    }
}

fn completed(example: Value, base: &Value) -> anyhow::Result<Value> {
    let fields = match example {
        _ if example["kind"] == "Api" => return Ok(example),
        _ if example["type"].is_string() => json!({"entrypoints": [example]}),
        Value::Array(_) => json!({"request": example}),
        _ => example,
    };
    let mut api = base.clone();
    for (name, value) in fields.as_object().context("a mapping")? {
        ensure!(
            replace(&mut api["spec"], name, value) > 0,
            "the manifest has no {name}"
        );
    }
    Ok(api)
}

/// Deploys an API under another name, and returns the settings of `guide.test.mjs`.
fn publish(fixture: &Fixture, mut api: Value, name: &str, target: &str) -> anyhow::Result<Value> {
    let path = format!("/{name}");
    api["metadata"]["name"] = json!(name);
    api["spec"]["name"] = json!(name);
    match api["spec"].get_mut("path") {
        Some(short_form) => *short_form = json!(path),
        None => api["spec"]["listeners"][0]["paths"] = json!([{"path": path}]),
    }
    replace(&mut api, "target", &json!(target));
    Ok(json!({
        "type": api["spec"]["type"], "url": fixture.urls(&path)?[0], "key": fixture.publish(&api)?,
    }))
}

fn run_commands(fixture: &Fixture, commands: &str) -> anyhow::Result<()> {
    for line in commands.lines() {
        let arguments = line.strip_prefix("tidegate ").context("another program")?;
        let mut command = fixture
            .system
            .command(&arguments.split(' ').collect::<Vec<_>>());
        let output = command.current_dir(fixture.system.data_dir()).output()?;
        ensure!(output.status.success(), "{line}: {output:?}");
    }
    Ok(())
}

#[test]
#[ignore = "runs the SDKs for each example: make peers"]
fn models_are_served_as_written() -> anyhow::Result<()> {
    let server = serve("llm-server.mjs", &[])?;
    let target = url(&server, "/v1");
    let fixture = Fixture::start()?;
    fixture.secrets.set("openai", PROVIDER_KEY)?;
    let base = yaml(&blocks("llm.md")?[0].1)?;
    for file in fs::read_dir(in_repository("docs/guides"))? {
        let file = file?.file_name().to_string_lossy().into_owned();
        let Some(page) = file
            .strip_suffix(".md")
            .filter(|page| page.starts_with("llm"))
        else {
            continue;
        };
        let mut examples = Vec::new();
        for (language, text) in blocks(&file)? {
            match language.as_str() {
                "yaml" => examples.push((completed(yaml(&text)?, &base)?, String::new())),
                "js" => match examples.last_mut() {
                    Some((_, code)) => code.push_str(&text),
                    None => examples.push((base.clone(), text)),
                },
                "text" | "" => {}
                _ => bail!("{file} has a {language} block that is not run"),
            }
        }
        for (index, (api, code)) in examples.into_iter().enumerate() {
            let name = format!("{page}-{index}");
            let mut example = publish(&fixture, api, &name, &target)?;
            example["code"] = json!(code);
            run_tests("guide.test.mjs", &example).context(name)?;
        }
    }
    Ok(())
}

#[test]
#[ignore = "runs the SDKs for each example: make peers"]
fn tools_are_served_as_written() -> anyhow::Result<()> {
    let server = serve("mcp-server.mjs", &[])?;
    let fixture = Fixture::start()?;
    let upstream = format!("http://{}", fixture.system.upstream()?);
    let shop = api("shop", "http-proxy", &[json!({"target": upstream})], &[]);
    let document = json!({
        "openapi": "3.0.3", "info": {"title": "Shop", "version": "1"},
        "paths": {"/orders/{id}": {"get": {
            "operationId": "get_order", "tags": ["orders"], "responses": {"200": {"description": "The order"}},
            "parameters": [{"name": "id", "in": "path", "required": true, "schema": {"type": "string"}}],
        }}},
    });
    fixture
        .system
        .write("openapi.yaml", &document.to_string())?;
    for (index, (language, text)) in blocks("mcp.md")?.into_iter().enumerate() {
        let example = match language.as_str() {
            "yaml" => {
                let api = completed(yaml(&text)?, &shop)?;
                let target = if api["spec"]["type"] == "proxy" {
                    &upstream
                } else {
                    &url(&server, "/mcp")
                };
                publish(&fixture, api, &format!("mcp-{index}"), target)?
            }
            "sh" => {
                let example = publish(&fixture, shop.clone(), "shop", &upstream)?;
                run_commands(&fixture, &text.replace("deploy shop", "deploy shop --wait"))?;
                example
            }
            "text" => continue,
            _ => bail!("mcp.md has a {language} block that is not run"),
        };
        run_tests("guide.test.mjs", &example).context(text)?;
    }
    Ok(())
}
