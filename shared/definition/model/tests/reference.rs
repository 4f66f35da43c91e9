//! Generates the manual's references of fields and permissions.

use std::{
    collections::{BTreeMap, HashMap},
    env,
    fmt::Write as _,
    fs,
    path::Path,
};

use tidegate_model::{
    ErrorCode, FindingCode, NoticeCode,
    access::Scope,
    field_docs::documented_fields,
    manifests::{self, METADATA},
    schema::{Registry, Shape},
};

fn check(name: &str, page: &str) -> std::io::Result<()> {
    let path =
        Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../../docs/reference/{name}.md"));
    let page = format!("<!-- Generated from `tidegate-model` by `make fix`. -->\n\n{page}");
    if env::var_os("UPDATE_GENERATED").is_some() {
        fs::write(&path, &page)?;
    }
    assert!(
        fs::read_to_string(path)? == page,
        "{name}.md is out of date: run `make fix`"
    );
    Ok(())
}

/// The pages that take sections from that of `Api`: the file, the subject, and the parts of a path that select it. The first match counts.
#[rustfmt::skip]
const API_PAGES: [(&str, &str, &str); 7] = [
    ("api-http", "HTTP proxies", "http-proxy"),
    ("api-kafka", "Kafka APIs", "native-kafka"),
    ("api-messages", "message APIs", "dlq http-get http-post sse websocket webhook kafka mqtt5 rabbitmq solace mock"),
    ("api-llm", "LLM APIs", "llm-proxy"),
    ("api-mcp", "MCP APIs", "mcp mcp-proxy"),
    ("api-tcp", "TCP proxies", "tcp-proxy"),
    ("api-endpoints", "endpoints", "endpointGroups target"),
];

const LEGEND: &str = "[Fields of manifests](../fields.md) lists all pages.";

/// Returns the page in `fields/` that has the section of a path.
fn page_of(path: &str) -> String {
    let parts: Vec<_> = path.split('.').collect();
    for (file, _, selectors) in API_PAGES {
        if parts[0] == "Api" && selectors.split(' ').any(|part| parts.contains(&part)) {
            return file.to_owned();
        }
    }
    parts[0].to_lowercase()
}

/// Each object gets one section, under the first path that leads to it.
#[derive(Default)]
struct Sections {
    links: HashMap<&'static str, String>,
    pending: Vec<(String, Shape)>,
}

impl Sections {
    /// Returns the type of a field, with links to the sections of its objects.
    fn link(&mut self, path: &str, shape: Shape, text: &str) -> String {
        match shape {
            Shape::Object(object) | Shape::Open(object) => {
                let link = self.links.entry(object.name).or_insert_with(|| {
                    self.pending.push((path.to_owned(), shape));
                    let anchor = path.replace('.', "").to_lowercase();
                    format!("{}.md#{anchor}", page_of(path))
                });
                format!("[{text}]({link})")
            }
            Shape::List(item) | Shape::Map(item) => self.link(path, *item, text),
            Shape::ByType(shapes) => {
                let link = |(name, shape): &(&str, Shape)| {
                    self.link(&format!("{path}.{name}"), *shape, name)
                };
                format!(
                    "by `type`: {}",
                    shapes.iter().map(link).collect::<Vec<_>>().join(", ")
                )
            }
            Shape::Plugin(Registry::Policies) => {
                "by [`policy`](../../policies/README.md)".to_owned()
            }
            Shape::Plugin(Registry::Security) => {
                "by [`type`](../../concepts/plans-and-subscriptions.md)".to_owned()
            }
            Shape::Plugin(Registry::Resources) => {
                "by [`type`](../../policies/resources.md)".to_owned()
            }
            Shape::Choice(_) | Shape::Words(_) => text.replace(
                &shape.describe(),
                &format!("`{}`", shape.choices().join("`, `")),
            ),
            _ => text.to_owned(),
        }
    }

    fn table(&mut self, path: &str, shape: Shape) -> Result<String, std::fmt::Error> {
        let mut table =
            "| Field | Type | Default | Meaning |\n| --- | --- | --- | --- |\n".to_owned();
        for (field, documentation) in documented_fields(shape) {
            let kind = self.link(
                &format!("{path}.{}", field.name),
                field.shape,
                &field.shape.describe(),
            );
            let default = match field.v2_default.to_json() {
                serde_json::Value::Null => field.default.to_json(),
                written => written,
            };
            let default = match default {
                _ if field.is_required => "required".to_owned(),
                serde_json::Value::Null => String::new(),
                serde_json::Value::String(text) => format!("`{text}`"),
                other => format!("`{other}`"),
            };
            writeln!(
                table,
                "| `{}` | {kind} | {default} | {documentation} |",
                field.name
            )?;
        }
        Ok(table)
    }
}

#[test]
fn the_reference_of_fields_is_current() {
    let mut sections = Sections::default();
    let mut index = String::from(
        "# Fields of manifests

A manifest has an `apiVersion`, a `kind`, `metadata` and a `spec`. These pages list the fields of `spec` for each kind of
[manifest](../concepts/manifests.md). The heading of each section is also an argument of `tidegate explain`.

The fields that all APIs have are under [Api](fields/api.md). The others have their own pages:

",
    );
    let mut pages = BTreeMap::new();
    for (file, subject, _) in API_PAGES {
        writeln!(index, "- [Fields of {subject}](fields/{file}.md)").unwrap();
        let page = format!("# Fields of {subject}\n\n{LEGEND}\n");
        pages.insert(file.to_owned(), page);
    }
    index.push_str("\n## Kinds\n\n| Kind | Meaning |\n| --- | --- |\n");
    for (name, spec) in manifests::all() {
        let (file, description) = (page_of(name), spec.description);
        writeln!(index, "| [{name}](fields/{file}.md) | {description} |").unwrap();
        let table = sections.table(name, spec.shape).unwrap();
        let page = format!("# {name}\n\n{description}\n\n{LEGEND}\n\n{table}");
        pages.insert(file, page);
        while !sections.pending.is_empty() {
            for (path, shape) in std::mem::take(&mut sections.pending) {
                let table = sections.table(&path, shape).unwrap();
                let page = pages.get_mut(&page_of(&path)).unwrap();
                write!(page, "\n## {path}\n\n{table}").unwrap();
            }
        }
    }
    let metadata = sections.table("", METADATA.shape).unwrap();
    write!(
        index,
        "\n## Metadata\n\nEvery kind has this `metadata`:\n\n{metadata}"
    )
    .unwrap();
    check("fields", &index).unwrap();
    for (file, page) in pages {
        check(&format!("fields/{file}"), &page).unwrap();
    }
}

#[test]
fn the_reference_of_permissions_is_current() {
    let mut page = "# Permissions\n\nA [role](../guides/users-and-roles.md) has one scope, and gives some of the letters `C`, `R`, `U` and `D` for each \
                    permission of that scope.\nThe names other than `GATEWAY` are Gravitee's, and those of features that Tidegate lacks have no effect.\n\n\
                    | Scope | Permissions |\n| --- | --- |\n"
        .to_owned();
    for scope in [
        Scope::Organization,
        Scope::Environment,
        Scope::Api,
        Scope::Application,
    ] {
        let names: Vec<_> = scope
            .permissions()
            .iter()
            .map(|name| format!("`{name}`"))
            .collect();
        writeln!(page, "| `{}` | {} |", scope.name(), names.join(", ")).unwrap();
    }
    check("permissions", &page).unwrap();
}

#[test]
fn the_page_of_error_codes_is_current() -> std::io::Result<()> {
    let introduction = "# Error codes

An error of the control plane has a [stable](stability.md) code, so scripts should match the code and not the message.
The code is `technicalCode` in [REST](rest-api.md#errors), and the `reason` of `google.rpc.ErrorInfo` in gRPC. A later
release may add codes. Requests that fail on an edge have [error keys](errors.md) instead.
";
    check(
        "error-codes",
        &[introduction, ErrorCode::REFERENCE].concat(),
    )
}

#[test]
fn the_page_of_findings_is_current() -> std::io::Result<()> {
    let introduction = "# Findings

Each finding of [`tidegate cluster doctor`](../guides/recovery.md) has a [stable](stability.md) `code`. The finding itself
names what is affected, and has a more specific remedy. A later release may add codes.
";
    check("findings", &[introduction, FindingCode::REFERENCE].concat())
}

#[test]
fn the_page_of_warnings_is_current() -> std::io::Result<()> {
    let introduction = "# Warnings

Each [warning](../guides/api-definitions.md#warnings) has a [stable](stability.md) `code`, and can have a more specific remedy than the one
below. A later release may add warnings, or stop giving one.
";
    check("warnings", &[introduction, NoticeCode::REFERENCE].concat())
}
