//! Translates applications, subscriptions and keys.

mod applications;
mod keys;
mod subscriptions;
#[cfg(test)]
mod tests;

use crate::{identity::Directory, names::Names, output::Output, source::Installation};

/// Adds one item for each application and each subscription.
pub(crate) fn translate(
    source: &Installation,
    directory: &Directory,
    names: &mut Names,
    out: &mut Output,
) {
    applications::translate(source, directory, names, out);
    subscriptions::translate(source, out);
}

/// Returns whether a node stores this character in a description or in metadata.
fn is_text(character: char) -> bool {
    !character.is_control() || matches!(character, '\n' | '\t')
}
