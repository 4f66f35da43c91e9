//! Rulesets in JavaScript, modules, and what the sandbox offers.

use tidegate_score::Ruleset;

use crate::{Memory, lint};

const API: &str = "{openapi: 3.0.3, info: {title: shop}, a: {$ref: '#/info'}}";

fn messages(ruleset: &str, files: &[(&str, &str)]) -> anyhow::Result<Vec<String>> {
    let found = lint(ruleset, API, files)?.into_iter();
    Ok(found
        .map(|one| format!("{}: {}", one.code, one.message))
        .collect())
}

#[test]
fn a_package_loads_with_its_modules_of_both_kinds() -> anyhow::Result<()> {
    let ruleset = "import { pattern } from '@stoplight/spectral-functions';
import { oas2, oas3 } from '@stoplight/spectral-formats';
import { oas } from '@stoplight/spectral-rulesets';
import { greet } from 'helper';
oas.rules['info-contact'].message = 'changed';
const same = (info, { word }, { documentInventory }) => [{ message: greet(word()) + (info === documentInventory.resolved.a) }];
export default { extends: [[oas, 'off']], formats: [oas3], rules: {
  'info-contact': true,
  capital: { message: 'no capital', given: '$.info.title', then: { function: pattern, functionOptions: { match: /^[A-Z]/ } } },
  own: { given: '$.info', then: { function: same, functionOptions: { word: () => 'you' } } },
  old: { formats: [oas2], given: '$', then: { function: same } },
} };";
    let files = [
        (
            "/node_modules/@shop/rules/package.json",
            r#"{"exports": {".": {"import": "./dist/rules.mjs"}}}"#,
        ),
        ("/node_modules/@shop/rules/dist/rules.mjs", ruleset),
        ("/node_modules/helper/package.json", r#"{"main": "lib"}"#),
        (
            "/node_modules/helper/lib/index.js",
            "exports.greet = (name) => require('./words').hello + name + require('./end.mjs').end;",
        ),
        (
            "/node_modules/helper/lib/words.json",
            "\u{feff}{\"hello\": \"hello \"}",
        ),
        (
            "/node_modules/helper/lib/end.mjs",
            "export const end = ' ';",
        ),
    ];
    assert_eq!(
        messages("extends: '@shop/rules'", &files)?,
        [
            "info-contact: changed",
            "own: hello you true",
            "capital: no capital"
        ]
    );
    assert!(
        Ruleset::load("/rules.yaml", "extends: '@shop/rules'", &Memory(&files))?
            .extends("spectral:oas")
    );
    Ok(())
}

#[test]
fn a_ruleset_that_cannot_load_names_the_cause() {
    for (source, expected) in [
        (
            "import fs from 'node:fs'; export default {}",
            "'node:fs': the sandbox does not have this part of Node.js",
        ),
        (
            "require('child_process')",
            "'child_process': the sandbox does not have",
        ),
        (
            "import 'absent'; export default {}",
            "no node_modules folder has the package absent",
        ),
        ("require('./secret.txt')", "there is no such file"),
        ("require('./other' + '.js')", "must be written as a literal"),
        ("fetch('http://127.0.0.1')", "fetch is not defined"),
        ("\n\nmodule.exports = {,}", "rules.js:3"),
        (
            "module.exports = { formats: [() => true], rules: {} }",
            "formats: only the formats of",
        ),
        (
            "module.exports = { rules: { a: { given: '$' } } }",
            "rules.a: expected the field then",
        ),
    ] {
        let files = Memory(&[("/secret.txt", "1"), ("/other.js", "")]);
        let error = Ruleset::load("/rules.js", source, &files)
            .unwrap_err()
            .to_string();
        assert!(error.contains(expected), "{source}: {error}");
    }
}

#[test]
fn a_rule_that_fails_does_not_take_the_next_one_with_it() -> anyhow::Result<()> {
    let rules = "const rule = (check) => ({ given: '$', then: { function: check } });
module.exports = { rules: { a: rule(() => { globalThis.left = 'x'.repeat(2 ** 28).split('') }), b: rule(() => [{ message: 'runs' }]) } }";
    let found = messages("extends: ./rules.cjs", &[("/rules.cjs", rules)])?;
    assert!(
        found[0].contains("out of memory") && found[1] == "b: runs",
        "{found:?}"
    );
    Ok(())
}

#[test]
fn functions_have_what_they_have_in_spectral() -> anyhow::Result<()> {
    for (expression, expected) in [
        (
            "new URL('../c?x=a+b', 'https://shop.test/a/b/').searchParams.get('x') + new URL('HTTP://A.test:80').origin",
            "a bhttp://a.test",
        ),
        (
            "[Buffer.from('é').toString('base64'), new TextEncoder().encode('é').length, atob('YQ==')]",
            "w6k=,2,a",
        ),
        (
            "[structuredClone({ a: [1] }).a, process.env.HOME, global === globalThis]",
            "1,,true",
        ),
        (
            "context.documentInventory.graph.overallOrder()",
            "#/info,/api.yaml",
        ),
        (
            "[context.document.parserResult.data.a.$ref, context.document.formats.has(oas3), oas3(input)]",
            "#/info,true,true",
        ),
        (
            "[typeof pattern('a', { match: /A/i }), pattern('a', { match: 'b' }).length]",
            "undefined,1",
        ),
        (
            "(function down(n) { return n && 1 + down(n - 1) })(1000)",
            "1000",
        ),
        ("sum(1, 2)", "3"),
    ] {
        let source = format!("import {{ pattern }} from '@stoplight/spectral-functions'; import {{ oas3 }} from '@stoplight/spectral-formats';
import sum from './sum'; export default (input, _, context) => [{{ message: String({expression}) }}]");
        let files = [
            ("/functions/check.js", &*source),
            ("/functions/sum.js", "module.exports = (a, b) => a + b"),
        ];
        let found = messages(
            "{functions: [check], rules: {a: {given: $, then: {function: check}}}}",
            &files,
        )?;
        assert_eq!(found, [format!("a: {expected}")], "{expression}");
    }
    Ok(())
}

#[test]
fn casing_takes_an_empty_separator_as_none() -> anyhow::Result<()> {
    let rule = "{given: $.info.title, then: {function: casing, functionOptions: {type: pascal, separator: {char: ''}}}}";
    assert_eq!(
        messages(&format!("rules: {{a: {rule}}}"), &[])?,
        ["a: must be pascal case"]
    );
    Ok(())
}
