//! Runs both processors and compares their result trees.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use rand::SeedableRng as _;
use rand::rngs::StdRng;
use tidegate_xpath::tree::{self, Document, Kind};
use tidegate_xpath::{Limits, WorkBudget};

use super::grammar::generate;
use crate::Stylesheet;

const DEFAULT_CASES: u64 = 200;

#[test]
fn results_equal_those_of_xsltproc() {
    let cases = std::env::var("DIFFERENTIAL_CASES").map_or(DEFAULT_CASES, |n| n.parse().unwrap());
    let directory = tempfile::tempdir().unwrap();
    let limits = Limits {
        time: Duration::from_secs(60),
        ..Limits::default()
    };
    let mut differences = Vec::new();
    for seed in 0..cases {
        let mut rng = StdRng::seed_from_u64(seed);
        let stylesheet = generate("stylesheet", &mut rng);
        let document = generate("document", &mut rng);
        let expected = xsltproc(directory.path(), &stylesheet, &document);
        let compiled = Stylesheet::compile(&stylesheet).expect(&stylesheet);
        let actual = compiled
            .transform(&document, &[], &limits)
            .expect(&stylesheet)
            .text;
        if canonical(&actual, &limits) != canonical(&expected, &limits) {
            differences.push(format!(
                "seed {seed}\n{stylesheet}\n{document}\nours: {actual}\nxsltproc: {expected}"
            ));
        }
    }
    let count = differences.len();
    differences.sort_by_key(String::len);
    differences.truncate(5);
    assert_eq!(count, 0, "the shortest:\n{}", differences.join("\n"));
}

fn xsltproc(directory: &Path, stylesheet: &str, document: &str) -> String {
    fs::write(directory.join("in.xsl"), stylesheet).unwrap();
    fs::write(directory.join("in.xml"), document).unwrap();
    let output = Command::new("xsltproc")
        .args(["--nonet", "in.xsl", "in.xml"])
        .current_dir(directory)
        .output()
        .expect("cannot run xsltproc; install it with `make setup`");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.success(),
        "{errors}\n{stylesheet}\n{document}"
    );
    String::from_utf8(output.stdout).unwrap()
}

/// Returns a form of a result without what XSLT leaves open: prefixes, escaping and the order of attributes.
fn canonical(xml: &str, limits: &Limits) -> String {
    let document = tree::parse(xml, &|_| true, &WorkBudget::new(limits)).expect(xml);
    describe(&document, 0)
}

fn describe(document: &Document, index: u32) -> String {
    let describe = |index| describe(document, index);
    let mut parts: Vec<_> = document.attributes(index).map(describe).collect();
    parts.sort();
    parts.extend(document.children(index).map(describe));
    let node = match &document.node(index).unwrap().kind {
        Kind::Element { name, .. } => format!("{{{}}}{}", name.uri, name.local),
        Kind::Attribute { name, value } => format!("@{{{}}}{}={value:?}", name.uri, name.local),
        other => format!("{other:?}"),
    };
    format!("{node}({})", parts.join(","))
}
