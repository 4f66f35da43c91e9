//! Turns an installation into items and findings.

use tidegate_migration_item::{Body, Secret};

use crate::{
    apis, consumers,
    identity::{self, Sso},
    names::{Existing, Names},
    output::{Finding, Output, Severity},
    source::Installation,
};

/// Maximum size of an encoded item. A node accepts calls of 32 MiB.
const ITEM_MIB_MAX: usize = 30;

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
    close_oversized(&mut out, ITEM_MIB_MAX);
    out
}

/// An item that cannot be sent would withdraw nothing, so its object is closed instead.
fn close_oversized(out: &mut Output, mib_max: usize) {
    for item in &mut out.items {
        if serde_json::to_vec(&*item).is_ok_and(|bytes| bytes.len() > mib_max << 20) {
            item.body = Body::Unmappable;
            let message = format!(
                "it has more than {mib_max} MiB, so it gives no access here: make it smaller in Gravitee, and run again"
            );
            out.findings.push(Finding::new(
                &item.key,
                Severity::NeedsWork,
                "too-large",
                "",
                message,
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use tidegate_migration_item::{ApplicationBody, Item, ItemKey, ItemKind};

    use super::*;

    #[test]
    fn an_item_that_cannot_be_sent_closes_its_object() {
        let closed = Item::unmappable(ItemKey::new(ItemKind::Application, "app"));
        let body = Body::Application(ApplicationBody {
            description: "x".repeat(1 << 20),
            ..ApplicationBody::default()
        });
        let mut out = Output::default();
        out.items.push(Item {
            body,
            ..closed.clone()
        });
        close_oversized(&mut out, 2);
        assert!(out.findings.is_empty());
        close_oversized(&mut out, 1);
        assert_eq!(out.items, [closed]);
        assert_eq!(out.findings[0].code, "too-large");
    }
}
