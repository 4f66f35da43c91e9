//! Finds the settings of a step that protect less than they seem to.

use tidegate_model::{Notice, NoticeCode};
use tidegate_policy::{Placement, StepReport};

use super::{config::ExternalAuthConfig, header_names::prefix};

pub(super) fn check(config: &ExternalAuthConfig, _: &Placement<'_>, report: &mut StepReport) {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    for (list, entry) in config.listed_headers() {
        if prefix(entry).is_none() && !entry.chars().all(is_plain) {
            let message = format!("{entry:?} is taken as the name of one header, not as a pattern");
            let notice = Notice::new(
                NoticeCode::NotEnforced,
                format!("configuration.{list}"),
                message,
            );
            report
                .notices
                .push(notice.with_remedy("List each name, or a prefix such as X-Auth-*."));
        }
    }
}
