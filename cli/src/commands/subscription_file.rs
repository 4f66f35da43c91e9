//! `subscription create --file`: imports subscriptions from another system.

use std::path::Path;

use tidegate_input::Progress;
use tidegate_proto::admin::v1::{
    CreateSubscriptionResponse as Created, CreateSubscriptionsRequest,
};

use super::{idempotency::idempotency_key, sources, subscription_entries, subscriptions};
use crate::{
    args::{Format, Global},
    failure::Failure,
    output, render,
};

/// Maximum number of subscriptions that the control plane accepts per call.
const BATCH_MAX: usize = 500;

/// Imports the subscriptions of a file in batches; subscriptions that exist get the keys. Batches before a failed one stay, and
/// the same command continues from there.
pub(super) async fn create(global: &Global, file: &Path) -> Result<(), Failure> {
    let content = sources::read_one(file, subscription_entries::FILE_BYTES_MAX)?;
    let requests = subscription_entries::parse(&file.display().to_string(), &content)
        .map_err(|violation| Failure::failed(violation.to_string()))?;

    let mut client = subscriptions::client(global).await?;
    let (mut created, mut new, mut done, mut outcome) = (Vec::new(), 0, 0, Ok(()));
    let progress = Progress::steps("importing", requests.len(), "subscriptions");
    for subscriptions in requests.chunks(BATCH_MAX) {
        let request = CreateSubscriptionsRequest {
            environment: global.environment.clone(),
            idempotency_key: idempotency_key(),
            subscriptions: subscriptions.to_vec(),
            imported: true,
        };
        match client.create_subscriptions(request).await {
            Ok(result) => {
                let results = result.into_inner().subscriptions;
                new += results.iter().filter(|result| !result.existed).count();
                done += subscriptions.len();
                progress.advance(subscriptions.len());
                let changed = |result: &&Created| !result.existed || !result.api_key.is_empty();
                let changed = results.iter().filter(changed);
                created.extend(changed.map(render::created_subscription));
            }
            Err(status) => {
                let failure = Failure::from(status);
                outcome = Err(failure.map_message(|message| in_file(message, done)));
                break;
            }
        }
    }
    drop(progress);
    let existing = done - new;
    // Also after a failure, because the keys cannot be shown again.
    if !created.is_empty() || matches!(global.output, Format::Json | Format::Yaml) {
        output::list(global.output, render::CREATED_SUBSCRIPTION_COLUMNS, created)?;
    }
    output::note(&format!("new: {new}, existing: {existing}"));
    outcome
}

/// Rewrites the batch index in a server error as the entry number in the file.
fn in_file(message: String, before: usize) -> String {
    let position = message.strip_prefix("subscriptions[");
    let position = position.and_then(|rest| rest.split_once(']'));
    let position = position.and_then(|(index, rest)| Some((index.parse::<usize>().ok()?, rest)));
    match position {
        Some((index, rest)) => format!("entry {}{rest}", before + index + 1),
        None => message,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_uses_file_entry_number() {
        for (output_text, expected) in [
            (
                "subscriptions[16]: plan \"Gold\" does not exist",
                "entry 1017: plan \"Gold\" does not exist",
            ),
            ("no leader", "no leader"),
        ] {
            assert_eq!(in_file(output_text.to_owned(), 1000), expected);
        }
    }
}
