//! Runs the command that the command line names.

use clap::CommandFactory as _;

use super::{
    apis::{self, assets, debug, plans, reviews, status},
    client::resources,
    cluster::{self, certificates, edges, environments},
    completion,
    definitions::{apply, delete, diff, edit, explain, export, import, mcp, schema},
    deployments::{self, rollouts},
    dev, lint, migrate,
    monitoring::{alerts, analytics, audit, kafka, notifications, quotas},
    notes::{managed, unreached, write_environment},
    portal::{self, categories, documentation, media},
    score,
    subscriptions::{self, applications, keys},
    test, tokens,
    users::{self, groups, login, members, roles},
    watch,
};
use crate::{
    args::{ApiCommand, Cli, ClusterCommand, Command, GetArgs, Global, Reads},
    connection,
    failure::Failure,
    output,
};

/// Runs one command.
pub(crate) async fn run(mut cli: Cli) -> Result<(), Failure> {
    if write_environment::may_write(&cli.command) {
        connection::require_one_cluster(&cli.global)?;
    }
    connection::use_default_environment(&mut cli.global);
    if matches!(
        cli.command,
        Command::Status { .. }
            | Command::Logs(_)
            | Command::Get(_)
            | Command::Api { .. }
            | Command::Edges { command: None }
    ) {
        cli.global.reads = Reads::LocalIfCutOff;
    }
    tokio::join!(
        write_environment::note(&cli.global, &cli.command),
        managed::warn(&cli.global, &cli.command)
    );
    let edges = unreached::edges_to_check(&cli.command);
    let command = Box::pin(dispatch(&cli.global, cli.command));
    let outcome = match edges {
        Some(edges) => Box::pin(unreached::report_after(&cli.global, edges, command)).await,
        None => command.await,
    };
    let failure = match outcome {
        Err(failure) if failure.is_unsupported() => failure,
        outcome => return outcome,
    };
    Err(match cluster::older_nodes(&cli.global).await {
        Some(older) => failure.map_message(|message| format!("{message}\n{older}")),
        None => failure,
    })
}

async fn dispatch(global: &Global, command: Command) -> Result<(), Failure> {
    match command {
        Command::Dev(args) => dev::run(args).await,
        Command::SampleUpstream { listen } => dev::sample_upstream::run(listen).await,
        Command::Login(args) => login::login(global, args).await,
        Command::Logout => login::logout(global).await,
        Command::Whoami => login::whoami(global).await,
        Command::Token(command) => tokens::run(global, command).await,
        Command::User(command) => users::run(global, command).await,
        Command::Group(command) => groups::run(global, command).await,
        Command::Role(command) => roles::run(global, command).await,
        Command::Member(command) => members::run(global, command).await,
        Command::Audit(command) => audit::run(global, command).await,
        Command::Review(command) => reviews::run(global, command).await,
        Command::Inbox(args) => notifications::inbox(global, args).await,
        Command::Broadcast(args) => notifications::broadcast(global, args).await,
        Command::Apply(args) => apply::apply(global, args).await,
        Command::Import(args) => import::run(global, args).await,
        Command::Migrate(args) => Box::pin(migrate::run(global, &args)).await,
        Command::Mcp(command) => mcp::run(global, command).await,
        Command::Diff(args) => diff::run(global, args).await,
        Command::Export(args) => export::run(global, args).await,
        Command::Edit(args) => edit::run(global, args).await,
        Command::Get(args) => get(global, args).await,
        Command::Api {
            command: None | Some(ApiCommand::List),
        } => resources::get(global, &apis::KIND, None).await,
        Command::Describe { kind, name } => resources::describe(global, kind, name).await,
        Command::Delete(args) => delete::run(global, args).await,
        Command::Watch { kind, after } => watch::run(global, kind.as_deref(), after).await,
        Command::Deploy(args) => deployments::deploy(global, args).await,
        Command::Rollout(command) => rollouts::run(global, command).await,
        Command::Undeploy(args) => assets::undeploy(global, args).await,
        Command::History(what) => deployments::history(global, what).await,
        Command::Compare { api, from, to } => deployments::compare(global, api, from, to).await,
        Command::Debug(args) => debug::debug(global, args).await,
        Command::Rollback(args) => deployments::rollback(global, args).await,
        Command::Promote(args) => environments::promote(global, args).await,
        Command::Start(what) => deployments::start(global, what).await,
        Command::Stop(args) => deployments::stop(global, args).await,
        Command::Publish { api, private } => portal::publish(global, &api, private).await,
        Command::Unpublish { api } => portal::unpublish(global, &api).await,
        Command::Status { api } => status::run(global, api).await,
        Command::Doctor => cluster::run(global, ClusterCommand::Doctor).await,
        Command::Stats(args) => analytics::stats(global, args).await,
        Command::Logs(args) => analytics::logs(global, args).await,
        Command::Alert(command) => alerts::run(global, command).await,
        Command::Edges { command } => edges::run(global, command).await,
        Command::Tags => edges::tags(global).await,
        Command::Quota(command) => quotas::run(global, command).await,
        Command::Kafka(command) => kafka::run(global, command).await,
        Command::Cluster(command) => cluster::run(global, command).await,
        Command::Environment(command) => environments::run(global, command).await,
        Command::Plan(command) => plans::run(global, command).await,
        Command::App(command) => applications::run(global, command).await,
        Command::Subscription(command) => subscriptions::run(global, command).await,
        Command::Key(command) => keys::run(global, command).await,
        Command::Lint(args) => lint::run(global.output, &args),
        Command::Test(args) => test::run(global, &args).await,
        Command::Score(args) => score::run(global, &args).await,
        Command::Ruleset(command) => score::ruleset(global, command).await,
        Command::Page(command) => documentation::run(global, command).await,
        Command::Certificate(command) => certificates::run(global, command).await,
        Command::Media(command) => media::run(global, command).await,
        Command::Explain { name } => explain::run(global.output, name.as_deref()),
        Command::Schema { kind } => schema::run(global.output, kind.as_deref()),
        Command::Completion { shell } => completion::script(shell),
        Command::Version => output::line(Cli::command().render_version().trim_end()),
    }
}

async fn get(global: &Global, args: GetArgs) -> Result<(), Failure> {
    match args.category {
        Some(category) => categories::get_apis(global, args.kind, category).await,
        None => resources::get(global, args.kind, args.name).await,
    }
}
