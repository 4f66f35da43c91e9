//! `subscription create --file`: imports subscriptions from another system.

use std::path::Path;

use tidegate_proto::admin::v1::{
    CreateSubscriptionResponse as Created, CreateSubscriptionsRequest,
};

use super::{idempotency::idempotency_key, sources, subscription_entries, subscriptions};
use crate::{
    args::{Format, Global},
    failure::Failure,
    output, render,
};

/// Most subscriptions that the control plane accepts in one call.
const CALL_MAX: usize = 500;

/// Imports the subscriptions of a file in batches; subscriptions that exist get the keys. Batches before a failed one stay, and
/// the same command continues from there.
pub(super) async fn create(global: &Global, file: &Path) -> Result<(), Failure> {
    let content = sources::read_one(file, subscription_entries::FILE_BYTES_MAX)?;
    let wanted = subscription_entries::parse(&file.display().to_string(), &content)
        .map_err(|violation| Failure::refused(violation.to_string()))?;

    let mut client = subscriptions::client(global).await?;
    let (mut made, mut new, mut done, mut outcome) = (Vec::new(), 0, 0, Ok(()));
    for subscriptions in wanted.chunks(CALL_MAX) {
        let request = CreateSubscriptionsRequest {
            environment: global.environment.clone(),
            idempotency_key: idempotency_key(),
            subscriptions: subscriptions.to_vec(),
            imported: true,
        };
        match client.create_subscriptions(request).await {
            Ok(answer) => {
                let answers = answer.into_inner().subscriptions;
                new += answers.iter().filter(|answer| !answer.existed).count();
                done += subscriptions.len();
                let changed = |answer: &&Created| !answer.existed || !answer.api_key.is_empty();
                let changed = answers.iter().filter(changed);
                made.extend(changed.map(render::created_subscription));
            }
            Err(status) => {
                let failure = Failure::from(status);
                outcome = Err(failure.reworded(|message| in_file(message, done)));
                break;
            }
        }
    }
    let known = done - new;
    // Also after a failure, because the keys cannot be shown again.
    if !made.is_empty() || matches!(global.output, Format::Json | Format::Yaml) {
        output::list(global.output, render::CREATED_SUBSCRIPTION_COLUMNS, made)?;
    }
    output::remark(&format!("new: {new}, there already: {known}"));
    outcome
}

/// Converts the position in a message of the control plane, which is that in one call, to that in the file.
fn in_file(message: String, before: usize) -> String {
    let place = message.strip_prefix("subscriptions[");
    let place = place.and_then(|rest| rest.split_once(']'));
    let place = place.and_then(|(index, rest)| Some((index.parse::<usize>().ok()?, rest)));
    match place {
        Some((index, rest)) => format!("entry {}{rest}", before + index + 1),
        None => message,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_counts_the_entries_of_the_file() {
        for (said, expected) in [
            (
                "subscriptions[16]: plan \"Gold\" does not exist",
                "entry 1017: plan \"Gold\" does not exist",
            ),
            ("no leader", "no leader"),
        ] {
            assert_eq!(in_file(said.to_owned(), 1000), expected);
        }
    }
}
