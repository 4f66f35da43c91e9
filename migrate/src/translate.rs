//! Turns an installation into items and findings.

use tidegate_migration_item::Secret;

use crate::{
    apis, consumers,
    identity::{self, Sso},
    names::{Existing, Names},
    output::Output,
    source::Installation,
};

/// What the owner of the installation supplies.
#[derive(Clone, Debug, Default)]
pub struct TranslateOptions {
    /// The login provider whose users are linked to single sign-on.
    pub sso: Option<Sso>,
    /// The key of Gravitee's encrypted properties.
    pub encryption_secret: Option<Secret<String>>,
}

/// Translates every object. The same input gives the same output.
#[must_use]
pub fn translate(source: &Installation, options: &TranslateOptions, existing: &Existing) -> Output {
    let mut names = Names::new(existing);
    let mut out = Output::default();
    let secret = options.encryption_secret.as_ref();
    let directory = identity::translate(source, options.sso.as_ref(), &mut names, &mut out);
    apis::translate(source, secret, &directory, &mut names, &mut out);
    consumers::translate(source, &directory, &mut names, &mut out);
    out
}
