//! Reads and checks the files, and decides the exit code.

use tidegate_check::edition::upgrade_changes;

use super::linted::Linted;
use crate::{
    args::{Format, LintArgs},
    commands::files::sources,
    failure::Failure,
};

/// Checks every file and reports all findings; conflicts with stored APIs need a cluster.
pub(crate) fn run(format: Format, args: &LintArgs) -> Result<(), Failure> {
    let sources = sources::read_all(&args.files)?;
    let linted = if args.upgrade {
        Linted::listing(&sources, upgrade_changes)
    } else {
        Linted::of(&sources)
    };
    linted.print(format, args.strict)
}
