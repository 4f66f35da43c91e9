//! The built-in rulesets.

use std::fs;

use tidegate_score::{LintOptions, NoFiles, Ruleset};

use crate::{
    mutants::{self, OAS2, OAS3},
    peer::{differences, run_spectral},
};

const RULESET: &str = "extends: [[spectral:oas, all], [spectral:asyncapi, all]]";
const AGREEING_PERCENT_MIN: usize = 95;

#[test]
#[ignore = "needs the Spectral CLI; run by make peers"]
fn findings_agree_with_spectral() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    fs::write(folder.path().join(".spectral.yaml"), RULESET)?;
    let ruleset = Ruleset::load("ruleset", RULESET, &NoFiles)?;
    let seeds = [
        ("oas2", OAS2),
        ("oas30", OAS3),
        ("oas31", &OAS3.replace("3.0.3", "3.1.0")),
        ("aas2", include_str!("../documents/shop.aas2.yaml")),
        ("aas3", include_str!("../documents/shop.aas3.yaml")),
    ];
    let names = mutants::write(folder.path(), &seeds, 100)?;
    let (mut compared, mut agreeing) = (0, 0);
    for (name, theirs) in run_spectral(folder.path(), &names)? {
        let text = fs::read_to_string(folder.path().join(&name))?;
        let ours = ruleset.lint(&name, &text, &NoFiles, LintOptions::default());
        compared += 1;
        agreeing += usize::from(differences(&name, &theirs, &ours) == 0);
    }
    eprintln!("{agreeing} of {compared} documents agree");
    assert!(compared > 0 && 100 * agreeing >= AGREEING_PERCENT_MIN * compared);
    Ok(())
}
