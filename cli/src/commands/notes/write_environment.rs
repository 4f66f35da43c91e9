//! Names the environment before a command changes something in it.

use std::time::Duration;

use tidegate_model::kind::Storage;

use crate::{
    args::{
        AlertCommand, ApplicationCommand, CertificateCommand, Command, DEFAULT_ENVIRONMENT, Global,
        KeyCommand, MediaCommand, MemberCommand, PageCommand, PlanCommand, QuotaCommand,
        ReviewCommand, RolloutCommand, RulesetCommand, SubscriptionCommand, WebhookCommand,
    },
    commands::{
        client::Kind,
        cluster::{edges, environments},
        tokens,
    },
    connection, output,
};

/// A note must not hold up a command during an incident.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Prints the note, unless the command can have meant no other environment.
pub(crate) async fn note(global: &Global, command: &Command) {
    let environment = match command {
        Command::Promote(args) => &args.to,
        _ if is_write(command) => &global.environment,
        _ => return,
    };
    if let Some(context) = connection::named_context(global) {
        output::note(&format!("environment: {environment} (context {context})"));
    } else if environment != DEFAULT_ENVIRONMENT || has_several(global).await {
        output::note(&format!("environment: {environment}"));
    }
}

/// A failure is left to the command itself.
async fn has_several(global: &Global) -> bool {
    let listed = tokio::time::timeout(TIMEOUT, environments::KIND.client.list(global)).await;
    matches!(listed, Ok(Ok(all)) if all.len() > 1)
}

/// Returns whether a command may change something in the cluster. All verbs of a cluster-wide noun count.
pub(crate) fn may_write(command: &Command) -> bool {
    is_write(command)
        || matches!(
            command,
            Command::Cluster(_)
                | Command::Delete(_)
                | Command::Edges { command: Some(_) }
                | Command::Environment(_)
                | Command::Group(_)
                | Command::Kafka(_)
                | Command::Member(_)
                | Command::Promote(_)
                | Command::Role(_)
                | Command::Token(_)
                | Command::User(_)
        )
}

/// Returns whether a command, or its form without `--dry-run`, changes something in the selected environment.
fn is_write(command: &Command) -> bool {
    match command {
        Command::Apply(_)
        | Command::Broadcast(_)
        | Command::Deploy(_)
        | Command::Edit(_)
        | Command::Import(_)
        | Command::Mcp(_)
        | Command::Publish { .. }
        | Command::Rollback(_)
        | Command::Start(_)
        | Command::Stop(_)
        | Command::Undeploy(_)
        | Command::Unpublish { .. }
        | Command::Alert(AlertCommand::Mute { .. } | AlertCommand::Unmute { .. })
        | Command::Media(MediaCommand::Upload { .. } | MediaCommand::Delete { .. })
        | Command::Member(MemberCommand::Transfer { .. })
        | Command::Quota(QuotaCommand::Reset { .. })
        | Command::Ruleset(RulesetCommand::Upload(_)) => true,
        Command::App(verb) => !matches!(verb, ApplicationCommand::List),
        Command::Certificate(verb) => !matches!(verb, CertificateCommand::List),
        Command::Delete(args) => is_in_environment(args.kind),
        Command::Key(verb) => !matches!(verb, KeyCommand::List { .. }),
        Command::Member(
            MemberCommand::Add { target, .. } | MemberCommand::Remove { target, .. },
        ) => !target.organization && target.group.is_none(),
        // Its dry run uses no cluster.
        Command::Migrate(args) => !args.dry_run,
        Command::Page(verb) => !matches!(verb, PageCommand::List { .. } | PageCommand::Show { .. }),
        Command::Plan(verb) => !matches!(verb, PlanCommand::List { .. }),
        Command::Review(verb) => !matches!(verb, ReviewCommand::Show { .. }),
        Command::Rollout(verb) => !matches!(verb, RolloutCommand::Status { .. }),
        Command::Subscription(verb) => !matches!(
            verb,
            SubscriptionCommand::List { .. }
                | SubscriptionCommand::Terms(_)
                | SubscriptionCommand::Webhook(WebhookCommand::Deliveries(_))
        ),
        _ => false,
    }
}

fn is_in_environment(kind: &Kind) -> bool {
    match kind.plain {
        Some(plain) => plain.kind.declaration().storage != Storage::GlobalDocument,
        None => ![edges::KIND.name, tokens::KIND.name].contains(&kind.name),
    }
}
