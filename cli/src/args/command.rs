//! The program and its top-level commands.

use std::ffi::OsString;

use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand, ValueEnum};

use super::{
    analytics::{AlertCommand, LogsArgs, StatsArgs},
    apply::{ApplyArgs, DeleteArgs, DiffArgs, GetArgs, LintArgs},
    audit::AuditCommand,
    certificates::CertificateCommand,
    deploy::{DebugArgs, DeployArgs, RollbackArgs, StopArgs},
    deployed::ResourceRef,
    dev::DevArgs,
    documents::{EditArgs, ExportArgs, ImportArgs},
    environments::{EnvironmentCommand, PromoteArgs},
    examples,
    global::{self, Global},
    groups,
    mcp::McpCommand,
    media::MediaCommand,
    members::MemberCommand,
    migrate::MigrateArgs,
    notifications::{BroadcastArgs, InboxArgs},
    nouns::{
        ApiCommand, ApplicationCommand, ClusterCommand, EdgesCommand, KafkaCommand, KeyCommand,
        PlanCommand, QuotaCommand, SubscriptionCommand, TokenCommand,
    },
    pages::PageCommand,
    reviews::ReviewCommand,
    roles::{GroupCommand, RoleCommand},
    rollouts::RolloutCommand,
    score::{self, RulesetCommand, ScoreArgs},
    test::TestArgs,
    tips,
    users::{LoginArgs, UserCommand},
};
use crate::commands::{client::Kind, kinds};

/// Operate a Tidegate cluster, or run a local one.
#[derive(Debug, Parser)]
#[command(
    name = "tidegate",
    version = tidegate_version::VERSION,
    max_term_width = 100,
    arg_required_else_help = true,
    subcommand_required = true,
    after_help = "To get started: tidegate dev\nExit codes: 0 success, 1 failure, 2 usage error, 3 no node \
     reachable, 4 differences found"
)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub global: Global,
    #[command(subcommand)]
    pub command: Command,
}

impl Cli {
    /// Parses the arguments of the process, and exits on a usage error.
    pub(crate) fn from_command_line() -> Self {
        Self::from_arguments(std::env::args_os().collect()).unwrap_or_else(|error| error.exit())
    }

    fn from_arguments(mut arguments: Vec<OsString>) -> Result<Self, clap::Error> {
        let score_at = arguments.iter().position(|argument| argument == "score");
        let score_at = score_at.filter(|&at| Self::command_in(&arguments[..=at]) == "score");
        if let Some(at) = score_at {
            let own = score::with_output_files(arguments.split_off(at));
            arguments.extend(own);
        }
        let program = global::hide_in_subcommands(groups::with_groups(Self::command()));
        let matches = program
            .try_get_matches_from(&arguments)
            .map_err(|error| tips::add(error, &Self::command_in(&arguments)))?;
        let mut cli =
            Self::from_arg_matches(&matches).map_err(|error| error.format(&mut Self::command()))?;
        cli.global.record_sources(&matches);
        Ok(cli)
    }

    /// Returns the name of the top-level command, also if its arguments are invalid. It is empty without one.
    fn command_in(arguments: &[OsString]) -> String {
        let program = Self::command().ignore_errors(true);
        let matches = program.try_get_matches_from(arguments).unwrap_or_default();
        matches.subcommand_name().unwrap_or_default().to_owned()
    }
}

/// Format of an API definition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum FormatArgument {
    /// tidegate/v2, even if that drops unknown fields
    V2,
    /// tidegate/v1: the stored fields, with Gravitee's defaults
    Tidegate,
    /// Gravitee management export, JSON
    Gravitee,
    /// Gravitee Kubernetes operator manifest, YAML
    Gko,
    /// OpenAPI document with servers, paths and security; cannot be applied
    Openapi,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run a local system for evaluation or development
    #[command(after_help = examples::DEV)]
    Dev(DevArgs),
    /// Save a login with a token, a password or OpenID Connect
    #[command(after_help = examples::LOGIN)]
    Login(LoginArgs),
    /// Remove the saved login, and end its session
    Logout,
    /// Show the current cluster and identity
    Whoami,
    /// Manage bearer tokens
    #[command(subcommand, alias = "tokens")]
    Token(TokenCommand),
    /// Manage users and their passwords
    #[command(subcommand, alias = "users")]
    User(UserCommand),
    /// Manage groups of users
    #[command(subcommand, alias = "groups")]
    Group(GroupCommand),
    /// Manage roles, which are sets of permissions
    #[command(subcommand, alias = "roles")]
    Role(RoleCommand),
    /// Grant roles to users and groups, or transfer ownership
    #[command(subcommand, alias = "members")]
    Member(MemberCommand),
    /// List or verify the audit log
    #[command(subcommand)]
    Audit(AuditCommand),
    /// Ask for the review of a draft, or accept or reject it
    #[command(subcommand)]
    Review(ReviewCommand),
    /// List your notifications, mark them as read, or delete them
    Inbox(InboxArgs),
    /// Send a message to an API's subscribers or an environment
    Broadcast(BroadcastArgs),
    /// Create or update resources from files
    #[command(after_help = examples::APPLY)]
    Apply(ApplyArgs),
    /// Create an API from an OpenAPI, WSDL or AsyncAPI document
    #[command(after_help = examples::IMPORT)]
    Import(ImportArgs),
    /// Move APIs, users and subscriptions from Gravitee
    #[command(after_help = examples::MIGRATE)]
    Migrate(Box<MigrateArgs>),
    /// Offer the operations of an API as MCP tools
    #[command(subcommand)]
    Mcp(McpCommand),
    /// Show what apply would change and break
    #[command(after_help = examples::DIFF)]
    Diff(DiffArgs),
    /// Print a definition, or write all of them to files
    #[command(after_help = examples::EXPORT)]
    Export(ExportArgs),
    /// Edit a definition in $VISUAL or $EDITOR
    #[command(after_help = examples::EDIT)]
    Edit(EditArgs),
    /// List resources of a kind, or show one
    #[command(alias = "list", after_help = examples::GET)]
    Get(GetArgs),
    /// List APIs, as `get apis` does
    #[command(alias = "apis")]
    Api {
        #[command(subcommand)]
        command: Option<ApiCommand>,
    },
    /// Show details of a resource
    #[command(after_help = examples::DESCRIBE)]
    Describe {
        /// Resource kind
        #[arg(value_parser = kinds::parser(|_| true))]
        kind: &'static Kind,
        /// ID or name
        name: String,
    },
    /// Delete a resource
    #[command(after_help = examples::DELETE)]
    Delete(DeleteArgs),
    /// Print changes as they happen
    Watch {
        /// Only changes of this kind, such as api, deployment, token or identity (joined edges and
        /// nodes)
        kind: Option<String>,
        /// Start after this revision instead of now
        #[arg(
            long,
            value_name = "REVISION",
            default_value_t = 0,
            hide_default_value = true
        )]
        after: u64,
    },
    /// Deploy a draft to the edges
    #[command(after_help = examples::DEPLOY)]
    Deploy(DeployArgs),
    /// Show, pause, resume or abort a deployment in waves
    #[command(subcommand, alias = "rollouts", after_help = examples::ROLLOUT)]
    Rollout(RolloutCommand),
    /// Remove a shared resource from the edges
    Undeploy(StopArgs),
    /// List the deployments of an API or shared resource
    #[command(after_help = examples::HISTORY)]
    History(ResourceRef),
    /// Compare two deployments, or one with the draft (0)
    Compare {
        /// ID or name
        api: String,
        /// Deployment number, or 0 for the draft; defaults to the live deployment
        #[arg(long, value_name = "NUMBER")]
        from: Option<u64>,
        /// Deployment number; 0 for the draft
        #[arg(long, value_name = "NUMBER", default_value_t = 0)]
        to: u64,
    },
    /// Trace a request through a draft, step by step
    #[command(after_help = examples::DEBUG)]
    Debug(DebugArgs),
    /// Roll back to an earlier deployment
    #[command(after_help = examples::ROLLBACK)]
    Rollback(RollbackArgs),
    /// Copy a deployed API to its draft in another environment
    #[command(after_help = examples::PROMOTE)]
    Promote(PromoteArgs),
    /// Start serving a stopped API, or fetching a dictionary
    Start(ResourceRef),
    /// Stop serving an API, or fetching a dictionary
    Stop(StopArgs),
    /// Show an API in the developer portal
    Publish {
        /// API name or ID
        api: String,
        /// Show it only to its members
        #[arg(long)]
        private: bool,
    },
    /// Remove an API from the developer portal
    Unpublish {
        /// API name or ID
        api: String,
    },
    /// Show whether APIs and routes work, and why they do not
    #[command(after_help = examples::STATUS)]
    Status {
        /// ID or name of an API, gateway or route; shows everything if omitted
        api: Option<String>,
    },
    /// Diagnose the cluster and its edges, as `cluster doctor` does
    Doctor,
    /// Show requests, errors and latency, with top lists
    #[command(after_help = examples::STATS)]
    Stats(StatsArgs),
    /// Search, follow or export the records of requests
    #[command(after_help = examples::LOGS)]
    Logs(LogsArgs),
    /// Show the states and the history of alerts
    #[command(subcommand, alias = "alerts")]
    Alert(AlertCommand),
    /// List edge gateways
    #[command(alias = "edge")]
    Edges {
        #[command(subcommand)]
        command: Option<EdgesCommand>,
    },
    /// List sharding tags in use
    Tags,
    /// Inspect and reset distributed rate limits and quotas
    #[command(subcommand)]
    Quota(QuotaCommand),
    /// Inspect the clients of native Kafka APIs
    #[command(subcommand)]
    Kafka(KafkaCommand),
    /// Manage the control plane: members, health, backups
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Create, list or configure environments
    #[command(subcommand, aliases = ["environments", "env"])]
    Environment(EnvironmentCommand),
    /// List plans, or change the state of one
    #[command(subcommand, alias = "plans")]
    Plan(PlanCommand),
    /// Manage applications
    #[command(subcommand, aliases = ["apps", "application", "applications"])]
    App(ApplicationCommand),
    /// Manage subscriptions
    #[command(subcommand, aliases = ["subscriptions", "sub", "subs"])]
    Subscription(SubscriptionCommand),
    /// Manage API keys
    #[command(subcommand, alias = "keys")]
    Key(KeyCommand),
    /// Validate files without a cluster
    #[command(after_help = examples::LINT)]
    Lint(LintArgs),
    /// Run Test manifests against definitions, without a cluster
    #[command(after_help = examples::TEST)]
    Test(TestArgs),
    /// Check files or stored APIs with Spectral rulesets
    #[command(after_help = examples::SCORE)]
    Score(ScoreArgs),
    /// Upload or try the rulesets that score APIs
    #[command(subcommand, alias = "rulesets")]
    Ruleset(RulesetCommand),
    /// Store and publish the documentation of APIs and the portal
    #[command(subcommand, alias = "pages")]
    Page(PageCommand),
    /// Upload, list, download or delete images and attachments
    #[command(subcommand)]
    Media(MediaCommand),
    /// Upload, list, renew and revoke the TLS certificates of edges
    #[command(subcommand)]
    Certificate(CertificateCommand),
    /// Document a field or a policy, or list the policies
    #[command(after_help = examples::EXPLAIN)]
    Explain {
        /// Field such as api.listeners.paths, policy, or plan security type; for the last two, `-o json` prints the JSON Schema
        name: Option<String>,
    },
    /// Print the JSON Schema of manifests, for editors
    Schema {
        /// Kind such as api; by default the schema covers all kinds
        kind: Option<String>,
    },
    /// Print a shell completion script
    Completion {
        /// Shell, as in `source <(tidegate completion bash)`
        shell: clap_complete::Shell,
    },
    /// Print the version, as --version does
    #[command(hide = true)]
    Version,
    /// The sample upstream of `tidegate dev`
    #[command(hide = true)]
    SampleUpstream {
        /// Address to listen on; port 0 picks a free port
        #[arg(long, default_value = "127.0.0.1:0")]
        listen: std::net::SocketAddr,
    },
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::global::context;

    #[test]
    fn the_command_line_is_well_formed() {
        Cli::command().debug_assert();
    }

    #[test]
    fn every_command_and_argument_has_help() {
        fn check(command: &clap::Command) {
            let name = command.get_name();
            assert!(command.get_about().is_some(), "{name}");
            for argument in command.get_arguments().filter(|one| !one.is_hide_set()) {
                assert!(
                    argument.get_help().is_some(),
                    "{name} {}",
                    argument.get_id()
                );
            }
            command.get_subcommands().for_each(check);
        }
        check(&Cli::command());
    }

    #[test]
    fn examples_are_commands_that_fit_a_terminal() {
        fn check(command: &clap::Command) -> usize {
            let help = command.get_after_help().map(ToString::to_string);
            let help = help.unwrap_or_default();
            assert!(help.lines().all(|line| line.len() <= 100), "{help}");
            let commands = help.replace("\\\n", "");
            let mut count = 0;
            for example in commands.lines().filter_map(|line| line.strip_prefix("  ")) {
                // What is in quotes is one word.
                let parts = example.split('\'').enumerate();
                let words = parts.flat_map(|(index, part)| match index % 2 {
                    0 => part.split_whitespace().collect(),
                    _ => vec![part],
                });
                let words = words.take_while(|word| !["#", ">"].contains(word));
                if let Err(error) = Cli::from_arguments(words.map(Into::into).collect()) {
                    panic!("{example}: {error}");
                }
                count += 1;
            }
            count + command.get_subcommands().map(check).sum::<usize>()
        }
        assert!(check(&Cli::command()) > 10);
    }

    fn parse(words: &str) -> Result<Cli, clap::Error> {
        let words = format!("tidegate {words}");
        Cli::from_arguments(words.split(' ').map(Into::into).collect())
    }

    /// Returns the help or the usage error that is printed for these arguments.
    fn printed(words: &str) -> String {
        parse(words).unwrap_err().to_string()
    }

    #[test]
    fn the_commonest_commands_have_an_example() {
        let commands = "dev,login,apply,get,describe,edit,diff,delete,import,export,lint,explain,test,score,\
            deploy,history,rollback,status,logs,stats,app create,subscription create";
        for command in commands.split(',') {
            let help = printed(&format!("{command} --help"));
            assert!(help.contains(&format!("  tidegate {command} ")), "{help}");
        }
    }

    #[test]
    fn global_options_are_listed_once_and_accepted_everywhere() {
        assert_eq!(printed("--help").matches("--token-file <FILE>").count(), 1);
        for words in ["get --help", "help get", "cluster rotate ca -h"] {
            let help = printed(words);
            assert!(!help.contains("--token-file"), "{help}");
            assert!(help.contains("tidegate --help"), "{help}");
        }
        for words in ["-e a app list", "app -e a list", "app list --env a"] {
            assert_eq!(parse(words).unwrap().global.environment, "a", "{words}");
        }
    }

    #[test]
    fn a_file_after_the_format_flag_of_score_gets_a_tip() {
        let tip = "tidegate score FILE";
        assert!(printed("score -f api.yaml").contains(tip));
        assert!(!printed("score --encoding api.yaml").contains(tip));
        assert!(!printed("export score --format api.yaml").contains(tip));
        assert!(parse("score api.yaml -f json").is_ok());
    }

    #[test]
    fn natural_guesses_get_the_working_spelling() {
        for (words, tip) in [
            ("deploy -f api.yaml", "apply -f FILE --deploy"),
            ("import -f api.yaml", "import FILE`"),
            ("-e a apis get Orders", "get api NAME"),
        ] {
            assert!(printed(words).contains(tip), "{}", printed(words));
        }
    }

    #[test]
    fn commands_accept_kind_aliases() {
        for words in [
            "apis",
            "list apis",
            "apis list",
            "apps list",
            "subs list --env DEV",
            "keys list --subscription id",
            "plans list --api Orders",
            "edges list",
            "tokens list",
            "version",
        ] {
            let words = format!("tidegate {words}");
            if let Err(error) = Cli::try_parse_from(words.split(' ')) {
                panic!("{words}: {error}");
            }
        }
    }

    #[test]
    fn access_commands_reject_ambiguous_flags() {
        for (words, is_valid) in [
            ("member list", true),
            ("member list --of ada --organization", false),
            ("member add ada", false),
            ("member add ada --api a --all-apis", false),
            ("member transfer ada --application a", true),
            ("token create --user ada", false),
            ("token create ci", false),
            ("token create ci --user ada --kind admin", false),
            ("login --user ada --oidc", false),
            ("login --password-stdin", false),
            ("user create ada --password-stdin --no-password", false),
            ("user update ada", false),
            ("environment update prod --review off", true),
        ] {
            let parsed = Cli::try_parse_from(format!("tidegate {words}").split(' '));
            assert_eq!(parsed.is_ok(), is_valid, "{words}");
        }
    }

    #[test]
    fn context_must_be_valid_file_name() {
        assert_eq!(context("eu-prod.2").as_deref(), Ok("eu-prod.2"));
        for text in ["../login", ".hidden", "a/b", &"x".repeat(65)] {
            assert!(context(text).is_err(), "{text}");
        }
    }

    #[test]
    fn rejects_even_voter_counts() {
        assert!(Cli::try_parse_from(["tidegate", "dev", "--nodes", "2"]).is_err());
        assert!(Cli::try_parse_from(["tidegate", "dev", "--nodes", "3"]).is_ok());
    }
}
