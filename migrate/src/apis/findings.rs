//! Collects the findings about one object.

use std::collections::BTreeSet;

use tidegate_migration_item::ItemKey;
use tidegate_model::{Notice, NoticeCode, Violation};

use crate::output::Output;

/// The findings about one object, and the other objects that it needs.
pub(super) struct Findings<'a> {
    key: &'a ItemKey,
    out: &'a mut Output,
    /// What has been reported, because a draft mostly repeats its deployed version.
    seen: BTreeSet<(String, String)>,
    pub needs: BTreeSet<ItemKey>,
}

impl<'a> Findings<'a> {
    pub(super) fn new(key: &'a ItemKey, out: &'a mut Output) -> Self {
        Self {
            key,
            out,
            seen: BTreeSet::new(),
            needs: BTreeSet::new(),
        }
    }

    pub(super) fn differs(&mut self, code: &str, path: &str, message: &str) {
        if self.is_new(path, message) {
            self.out.differs(self.key, code, path, message);
        }
    }

    pub(super) fn needs_work(&mut self, code: &str, path: &str, message: &str) {
        if self.is_new(path, message) {
            self.out.needs_work(self.key, code, path, message);
        }
    }

    /// Reports each violation as needing work, after its `consequence`.
    pub(super) fn violations(&mut self, code: &str, consequence: &str, violations: &[Violation]) {
        for violation in violations {
            let cause = Violation {
                path: String::new(),
                ..violation.clone()
            }
            .to_string();
            if self.is_new(&violation.path, &cause) {
                self.out.needs_work(
                    self.key,
                    code,
                    &violation.path,
                    format!("{consequence}: {cause}"),
                );
            }
        }
    }

    /// Reports the notices that describe a difference. The others are advice, which holds in Gravitee too.
    pub(super) fn notices(&mut self, notices: &[Notice]) {
        for notice in notices.iter().filter(|notice| is_difference(notice.code)) {
            let remedy = match notice.code {
                // Their own remedies are about a file.
                NoticeCode::Converted | NoticeCode::GraviteeDifference => {
                    "Check that the behaviour suits the API."
                }
                _ => notice.remedy.as_str(),
            };
            let message = format!("{}. {remedy}", notice.message.trim_end_matches('.'));
            self.differs(notice.code.as_str(), &notice.path, &message);
        }
    }

    /// Records that the encryption secret has decrypted a property.
    pub(super) fn verify_secret(&mut self) {
        self.out.is_secret_verified = true;
    }

    fn is_new(&mut self, path: &str, message: &str) -> bool {
        self.seen.insert((path.to_owned(), message.to_owned()))
    }
}

fn is_difference(code: NoticeCode) -> bool {
    matches!(
        code,
        NoticeCode::Converted
            | NoticeCode::GraviteeDifference
            | NoticeCode::InvalidPattern
            | NoticeCode::LeftOut
            | NoticeCode::MisplacedStep
            | NoticeCode::NoEffect
            | NoticeCode::OptionalBlacklist
            | NoticeCode::UnknownField
            | NoticeCode::UnknownProperty
            | NoticeCode::UnknownVariable
            | NoticeCode::UnservedEntrypoint
    )
}
