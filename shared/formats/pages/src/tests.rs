use serde_json::{Value, json};
use tidegate_model::page::{Page, PageType};

use super::*;

fn variables() -> Variables {
    let definition = json!({
        "name": "Shop \"A\"", "apiVersion": "2", "labels": ["a", "b"], "properties": [{"key": "secret"}],
        "metadata": [{"key": "support-team", "value": "Blue"}],
    });
    Variables::new(&definition, json!({"id": "7"}), 0)
}

fn rendered(kind: &str, content: &str) -> String {
    let hash = "a".repeat(64);
    let pages = [
        json!({"id": "p", "type": kind, "parent": "f", "content": content, "attachedMedia": [{"name": "img/a b.png", "hash": hash}]}),
        json!({"id": "f", "type": "folder", "title": "User guides"}),
        json!({"id": "q", "type": "markdown", "title": "Errors", "fileName": "codes.md", "parent": "f"}),
        json!({"id": "r", "type": "asciidoc", "fileName": "top.adoc"}),
    ];
    let pages: Vec<_> = pages.iter().flat_map(Page::read).collect();
    let links = Links::new(
        &pages[0],
        &Vec::from_iter(&pages),
        "/p/".to_owned(),
        "/m/".to_owned(),
    );
    render(&pages[0], "", Some(&variables()), &links).replace(&hash, "HASH")
}

#[test]
fn templates_read_the_api_and_leave_other_marks_alone() {
    let code = "${HOME} ${api} ${A:-'} #{x} <# PowerShell #> <@U1> </#x> $";
    for (source, expected) in [
        (code.to_owned(), code.to_owned()),
        (
            format!("{code} ${{api.id}} {code}"),
            format!("{code} 7 {code}"),
        ),
        (
            "<#if api.metadata['support-team']??>${api.metadata['support-team']}<#else>-</#if>"
                .to_owned(),
            "Blue".to_owned(),
        ),
        (
            "<#list api.labels as label>${label}${other}</#list>".to_owned(),
            "a${other}b${other}".to_owned(),
        ),
        (
            "<#noparse>${api.key}</#noparse>${(api.properties)!'none'}".to_owned(),
            "${api.key}none".to_owned(),
        ),
    ] {
        assert_eq!(variables().evaluate(&source).unwrap(), expected);
    }
}

#[test]
fn only_a_stored_page_may_have_a_format_that_is_ignored() {
    let source = "${api.id}\n${api.name?length?string('0.0E0')}";
    assert!(variables().evaluate(source).is_ok());
    assert_eq!(variables().check(source).unwrap_err().line, 2);
    assert_eq!(variables().check("${api.id} ${HOME}"), Ok(()));
}

#[test]
fn template_errors_have_line_and_column() {
    for (source, position, cause) in [
        (
            "${api.id}\n${X} é ${api.metadata['k']} ${api.id}",
            (2, 8),
            "is missing",
        ),
        (
            "${api.id} ${api.id?nonsense} ${api.id}",
            (1, 11),
            "nonsense",
        ),
        ("a\n\n${api.id} <#if api.name>x</#if>", (3, 11), ""),
        ("a\n ${api.id", (2, 2), "closing"),
        (
            "<#list 1..99999 as a><#list 1..99999 as b></#list></#list>",
            (1, 22),
            "too much work",
        ),
        (&"${api.id}".repeat(501), (1, 4501), "more than 500"),
    ] {
        let error = variables().evaluate(source).unwrap_err();
        assert_eq!((error.line, error.column), position, "{error}");
        assert!(error.cause.contains(cause), "{error}");
    }
}

#[test]
fn markdown_is_sanitised() {
    let html = rendered(
        "markdown",
        "\u{feff}---\r\n# Comment\n\ntitle: Hidden\n---\n# Get `it`!\n\n# Get it\n\n<script>alert(1)</script><img src=x onerror=alert(1)>\n\n\
         [a](javascript:alert(1)) <code class=\"modal\">b</code> <iframe src=//a></iframe>\n\n```sh\necho ${A}\n```\n",
    );
    for absent in ["alert", "iframe", "modal", "Hidden"] {
        assert!(!html.contains(absent), "{html}");
    }
    for present in [
        "<h1 id=\"doc-get-it\">",
        "<h1 id=\"doc-get-it-1\">",
        "<code class=\"language-sh\">echo ${A}",
    ] {
        assert!(html.contains(present), "{html}");
    }
}

#[test]
fn markdown_that_is_costly_to_parse_is_shown_as_source() {
    let (blocks, long) = ("<p>x".repeat(2_000), "x".repeat(20_000));
    let distinct: String = (0..1_000)
        .map(|number| format!("<b id={number}>"))
        .collect();
    for costly in [
        "<div>".repeat(100_000),
        ">".repeat(100_000),
        format!("<p>{distinct}{blocks}"),
        format!("<p><B title='></b>{long}'>{blocks}"),
        format!("<p><b title={long}><!--</b>-->{blocks}"),
        format!("[{blocks}]({long})"),
        format!(
            "<table><p><b title={long}></p>\n\n{}",
            "x\n\n".repeat(2_000)
        ),
    ] {
        assert!(
            rendered("markdown", &costly).starts_with("<pre>"),
            "{}",
            &costly[..30]
        );
    }
    let usual =
        "**[`a`![b](b)](c)** <font color=red>d<br/></font>\n\n```sh\ne\n```\n".repeat(1_000);
    assert!(rendered("markdown", &format!("<b>open\n\n{usual}")).starts_with("<p><b>open"));
}

#[test]
fn links_lead_to_pages_and_attachments() {
    for (link, url) in [
        ("CODES.md#retry", "/p/q#doc-retry"),
        ("./Errors", "/p/q"),
        ("../User%20guides/", "/p/p"),
        ("../top.adoc#_a", "/p/r#_a"),
        (
            "/#!/documentation/api/user%20guides/errors#MARKDOWN",
            "/p/q",
        ),
        ("img/a%20b.png", "/m/HASH"),
        ("#here", "#doc-here"),
        ("../../top.adoc", "../../top.adoc"),
        (
            "https://example.org/codes.md",
            "https://example.org/codes.md",
        ),
    ] {
        let html = rendered("markdown", &format!("[a]({link})"));
        assert!(html.contains(&format!("href=\"{url}\"")), "{link}: {html}");
    }
    assert_eq!(
        rendered(
            "asciidoc",
            "See xref:codes.md[codes], link:no[x].\nimage::img/a b.png[A]"
        ),
        "See link:/p/q[codes], link:no[x].\nimage::/m/HASH[A]"
    );
    let found = references(
        PageType::Markdown,
        "![a](./a.png) <img src='b.png'> `![c](c.png)` [d](https://d)",
    );
    assert_eq!(Vec::from_iter(found), ["a.png", "b.png"]);
}

#[test]
fn a_value_stays_a_string_in_a_description() {
    let text = rendered(
        "openapi",
        "openapi: 3.1.0\ninfo: {title: '${api.name}', summary: '${api.none}', version: 1.10}",
    );
    let document: Value = serde_json::from_str(&text).unwrap();
    assert_eq!(
        document["info"],
        json!({"title": "Shop \"A\"", "summary": "${api.none}", "version": "1.10"})
    );
}

#[test]
fn markdown_has_the_extensions_of_github() {
    for (source, expected) in [
        (
            "[fees](#feeTable)\n\n## <a name=\"feeTable\"></a>Costs",
            r##"href="#doc-feeTable""##,
        ),
        (
            "## <a name=\"feeTable\"></a>Costs",
            r#"<a id="doc-feeTable""#,
        ),
        (
            "See https://shop.test/a_b_c.",
            r#"href="https://shop.test/a_b_c""#,
        ),
        ("(www.shop.test)", r#"href="http://www.shop.test""#),
        (
            "`https://shop.test` and file.md",
            "<code>https://shop.test</code> and file.md",
        ),
        ("[https://shop.test](/a)", ">https://shop.test</a></p>"),
        ("- [x] insured", "checked"),
        ("<input type=password autofocus>", r#"type="checkbox""#),
        (
            "> [!WARNING]\n> Prices change.",
            "<blockquote class=\"markdown-alert-warning\">\n<p><strong>Warning</strong></p>",
        ),
    ] {
        let html = rendered("markdown", source);
        assert!(
            html.contains(expected) && !html.contains("autofocus"),
            "{source}: {html}"
        );
    }
}

#[test]
fn a_restriction_is_read_or_noticed() {
    for read in [
        "\n \n---\nvisibility: private\n---\n",
        "---\nvisibility: private\n...\n",
    ] {
        assert_eq!(front_matter(read), Some(("visibility: private\n", "")));
    }
    for almost in [
        "---\nvisibility: private\n\n# No end",
        "--\nvisibility: private\n--",
        "+++\npublished = false\n+++",
        "—\nVisibility: \"PRIVATE\"\n—",
        "<!-- licence -->\n\n---\naccess:\n  groups: [a]\n---",
        "visibility: private\n\n# Title",
        "---\nmy title: a\nvisibility: private\n---",
        "= Title\n:visibility: private",
    ] {
        assert!(
            front_matter(almost).is_none() && misplaced_setting(almost).is_some(),
            "{almost}"
        );
    }
    for text in [
        "# Title\n\nvisibility: private",
        "---\n```yaml\nvisibility: private\n```",
        "---\nAccess:\n- by key",
    ] {
        assert_eq!(misplaced_setting(text), None, "{text}");
    }
}

#[test]
fn metadata_values_are_templates() {
    let metadata = json!([{"key": "help", "value": "the team of ${api.name}"}, {"key": "broken", "value": "${api.nothing}"}]);
    let variables = Variables::new(&json!({"name": "Desk", "metadata": metadata}), json!({}), 0);
    let page = variables.evaluate("${api.metadata['help']} ${api.metadata['broken']}");
    assert_eq!(page.unwrap(), "the team of Desk ${api.nothing}");
}
