//! Warns of steps that cannot work for the requests of routes.

use tidegate_model::{Api, Notice, NoticeCode, validate::find_strings};

use super::steps::PlacedStep;

pub(super) fn in_step(api: &Api, placed: &PlacedStep<'_>) -> Option<Notice> {
    api.route_listener()?;
    let found = find_strings(&placed.step.configuration, |text| {
        text.contains("#endpoints[")
    });
    let path = format!("{}.configuration.{}", placed.path, found.first()?.0);
    let message = "reads `#endpoints`, but the API has no endpoints for the requests of a route";
    let remedy = "Use a URL, or the backends and mirrors of the route.";
    Some(Notice::new(NoticeCode::EmptyGroup, path, message).with_remedy(remedy))
}
