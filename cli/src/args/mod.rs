//! The command line as types.

mod deployed;
mod documents;
mod examples;
mod groups;
mod nouns;

use std::path::PathBuf;

use clap::{Parser, Subcommand, ValueEnum};

use crate::commands::kinds::{self, Kind};

pub(crate) use deployed::{Deployed, WaitArgs};
pub(crate) use documents::{EditArgs, ExportArgs, ImportArgs, Version};
pub(crate) use nouns::{
    ApplicationCommand, BackupArgs, BackupCommand, ClusterCommand, EdgesCommand, KafkaCommand,
    KeyCommand, NewSubscription, NewToken, PlanArgs, PlanCommand, QuotaCommand, Role,
    RotateCommand, SubscriptionCommand, SubscriptionId, TokenCommand,
};

/// Operate a Tidegate cluster, or run a whole one on this machine.
#[derive(Debug, Parser)]
#[command(
    name = "tidegate",
    version,
    max_term_width = 100,
    arg_required_else_help = true,
    subcommand_required = true,
    help_template = groups::template(),
    after_help = "To begin: tidegate dev\n\
                  Exit codes: 0 done, 1 refused or failed, 2 wrong command line, 3 no node reached, 4 differences"
)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub global: Global,
    #[command(subcommand)]
    pub command: Command,
}

/// Where the cluster is and how results are printed.
#[derive(Debug, Clone, clap::Args)]
#[command(next_help_heading = "Options of every command")]
pub(crate) struct Global {
    /// How to print results
    #[arg(long, short, global = true, value_name = "FORMAT", value_enum, default_value_t = Format::Table)]
    pub output: Format,
    /// Environment to work in
    #[arg(
        long,
        short,
        global = true,
        alias = "env",
        env = "TIDEGATE_ENVIRONMENT",
        hide_env_values = true,
        value_name = "ID",
        default_value = "DEFAULT"
    )]
    pub environment: String,
    /// How long one call, or a wait, may take
    #[arg(long, global = true, value_name = "TIME", default_value = "30s", value_parser = duration)]
    pub timeout: std::time::Duration,
    /// Control-plane nodes, separated by commas, such as 10.0.0.1 or control.example.com:443; 7400 is the usual port
    #[arg(
        long,
        global = true,
        env = "TIDEGATE_SERVER",
        hide_env_values = true,
        value_name = "URLS",
        value_delimiter = ','
    )]
    pub server: Vec<String>,
    /// Certificate of the CA that signed those of the control plane, PEM
    #[arg(
        long,
        global = true,
        env = "TIDEGATE_CA",
        hide_env_values = true,
        value_name = "FILE"
    )]
    pub ca: Option<PathBuf>,
    /// File that holds the bearer token
    #[arg(
        long,
        global = true,
        env = "TIDEGATE_TOKEN_FILE",
        hide_env_values = true,
        value_name = "FILE"
    )]
    pub token_file: Option<PathBuf>,
    // Its variable is read in `connection`: a flag that names servers wins over it.
    /// endpoints.json of a running `tidegate dev`, instead of the three above [env:
    /// TIDEGATE_ENDPOINTS]
    #[arg(long, global = true, value_name = "FILE")]
    pub endpoints: Option<PathBuf>,
    /// Name of a remembered login, for who has several clusters
    #[arg(
        long,
        global = true,
        env = "TIDEGATE_CONTEXT",
        hide_env_values = true,
        value_name = "NAME",
        value_parser = context
    )]
    pub context: Option<String>,
    /// Do not ask before what cannot be undone
    #[arg(long, short, global = true)]
    pub yes: bool,
}

impl Global {
    /// Talks to given nodes.
    pub(crate) fn for_nodes(
        server: Vec<String>,
        ca: PathBuf,
        token_file: PathBuf,
        timeout: std::time::Duration,
    ) -> Self {
        Self {
            server,
            ca: Some(ca),
            token_file: Some(token_file),
            endpoints: None,
            context: None,
            yes: false,
            environment: "DEFAULT".to_owned(),
            output: Format::Table,
            timeout,
        }
    }
}

/// How results are printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    Table,
    Wide,
    Json,
    Yaml,
}

/// A spelling of API definitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Spelling {
    /// Native YAML
    Tidegate,
    /// Gravitee management export, JSON
    Gravitee,
    /// Gravitee Kubernetes operator manifest, YAML
    Gko,
    /// What callers see: servers, paths, security; cannot be applied
    Openapi,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run a whole system on this machine, to try it or to develop
    Dev(DevArgs),
    /// Check --server, --ca and --token-file, and remember them
    #[command(after_help = examples::LOGIN)]
    Login,
    /// Forget what `login` remembers
    Logout,
    /// Show which cluster commands go to, and as whom
    Whoami,
    /// Manage bearer tokens
    #[command(subcommand, alias = "tokens")]
    Token(TokenCommand),
    /// Create or update resources from files
    #[command(after_help = examples::APPLY)]
    Apply(ApplyArgs),
    /// Create an API from an OpenAPI document
    #[command(after_help = examples::IMPORT)]
    Import(ImportArgs),
    /// Show what apply would change
    #[command(after_help = examples::DIFF)]
    Diff(DiffArgs),
    /// Print a definition, or write all of them to files
    #[command(after_help = examples::EXPORT)]
    Export(ExportArgs),
    /// Change a definition in your editor ($VISUAL or $EDITOR)
    Edit(EditArgs),
    /// List resources of a kind, or show one
    #[command(after_help = examples::GET)]
    Get {
        /// What to list
        #[arg(value_parser = kinds::parser(|_| true))]
        kind: &'static Kind,
        /// Id or name; all when left out
        name: Option<String>,
    },
    /// Show one resource with everything that belongs to it
    Describe {
        /// What it is
        #[arg(value_parser = kinds::parser(|_| true))]
        kind: &'static Kind,
        /// Id or name
        name: String,
    },
    /// Delete a resource
    Delete(DeleteArgs),
    /// Print changes as they happen
    Watch {
        /// Only changes of this kind, such as api, deployment, token or identity (edges and nodes that joined)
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
    /// Publish a draft to the edges
    #[command(after_help = examples::DEPLOY)]
    Deploy(DeployArgs),
    /// Take something that APIs share off the edges
    Undeploy(Deployed),
    /// List the deployments of an API, or of what APIs share
    History(Deployed),
    /// Compare two deployments, or one with the draft (0)
    Compare {
        /// Id or name
        api: String,
        /// Deployment number; the live one when left out, 0 for the draft
        #[arg(long, value_name = "NUMBER")]
        from: Option<u64>,
        /// Deployment number; 0 for the draft
        #[arg(long, value_name = "NUMBER", default_value_t = 0)]
        to: u64,
    },
    /// Send a request through a draft, and show what each step does
    #[command(after_help = examples::DEBUG)]
    Debug(DebugArgs),
    /// Deploy the content of an earlier deployment again
    Rollback(RollbackArgs),
    /// Start serving a stopped API, or fetching a dictionary
    Start(Deployed),
    /// Stop serving an API, or fetching a dictionary
    Stop(Deployed),
    /// List edge gateways
    #[command(alias = "edge")]
    Edges {
        #[command(subcommand)]
        command: Option<EdgesCommand>,
    },
    /// List sharding tags in use
    Tags,
    /// See and reset the limits that edges keep together
    #[command(subcommand)]
    Quota(QuotaCommand),
    /// See the clients of native Kafka APIs
    #[command(subcommand)]
    Kafka(KafkaCommand),
    /// Operate the control plane itself: members, health, backups
    #[command(subcommand)]
    Cluster(ClusterCommand),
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
    /// Check files without a cluster
    Lint(FilesArgs),
    /// List policies and kinds of plan security, or explain one
    Explain {
        /// What a step calls its policy, or a plan its security; `-o json` gives the JSON Schema
        name: Option<String>,
    },
    /// Print a script for shell completion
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
        /// Address to listen on; port 0 takes a free one
        #[arg(long, default_value = "127.0.0.1:0")]
        listen: std::net::SocketAddr,
    },
}

#[derive(Debug, Clone, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of its own")]
pub(crate) struct DevArgs {
    /// Control-plane nodes: 1, 3 or 5
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = node_count)]
    pub nodes: u8,
    /// Edge gateways
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(0..=32))]
    pub edges: u8,
    /// Sharding tags of edge 1;2;…, such as "a,!b;c"
    #[arg(
        long,
        value_name = "TAGS",
        default_value = "",
        hide_default_value = true
    )]
    pub edge_tags: String,
    /// Where everything is kept; a second start finds it again
    #[arg(
        long,
        value_name = "DIR",
        env = "TIDEGATE_DEV_DATA_DIR",
        hide_env_values = true
    )]
    pub data_dir: Option<PathBuf>,
    /// Keep everything in a temporary directory and remove it at the end
    #[arg(long, conflicts_with = "data_dir")]
    pub ephemeral: bool,
    /// Do not deploy the sample API
    #[arg(long)]
    pub no_sample: bool,
    /// Let clients on other machines reach the edges, or clients outside of the container
    #[arg(long)]
    pub expose: bool,
    /// Leave the usual ports to others and take any that are free; endpoints.json in the data directory names them
    #[arg(long)]
    pub free_ports: bool,
    /// End when the parent process ends
    #[arg(long, hide = true)]
    pub parent_bound: bool,
}

#[derive(Debug, Default, clap::Args)]
#[group(required = true, multiple = true)]
pub(crate) struct FilesArgs {
    /// File, directory, or - for standard input; may be given several times
    #[arg(long = "file", short, value_name = "PATH")]
    pub files: Vec<PathBuf>,
    /// The same without --file, so that -f *.yaml works
    #[arg(value_name = "PATH")]
    pub more: Vec<PathBuf>,
}

/// Whose files they are.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct ManagedArgs {
    /// Whose files these are, such as the name of a repository; noted on what they describe
    #[arg(long, value_name = "NAME")]
    pub managed_by: Option<String>,
    /// Delete what is managed by the same and is in none of the files; applications stay
    #[arg(long, requires = "managed_by")]
    pub prune: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct DeleteArgs {
    /// What it is
    #[arg(value_parser = kinds::parser(|_| true))]
    pub kind: &'static Kind,
    /// Id or name
    pub name: String,
    /// Close plans and subscriptions of an API first
    #[arg(long)]
    pub close_plans: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct DiffArgs {
    #[command(flatten)]
    pub files: FilesArgs,
    #[command(flatten)]
    pub managed: ManagedArgs,
    /// End with 4 when there are differences, for scripts that look for them
    #[arg(long)]
    pub exit_code: bool,
}

#[derive(Debug, clap::Args)]
#[command(
    mut_arg("wait", |arg| arg.requires("deploy").conflicts_with("dry_run")),
    mut_arg("min_edges", |arg| arg.requires("deploy").conflicts_with("dry_run"))
)]
pub(crate) struct ApplyArgs {
    #[command(flatten)]
    pub files: FilesArgs,
    #[command(flatten)]
    pub managed: ManagedArgs,
    /// Validate and show the outcome without storing anything
    #[arg(long)]
    pub dry_run: bool,
    /// Deploy everything after storing it
    #[arg(long)]
    pub deploy: bool,
    /// Label of the deployments, at most 32 characters
    #[arg(long, value_name = "TEXT", requires = "deploy")]
    pub label: Option<String>,
    /// Message of the deployments
    #[arg(long, value_name = "TEXT", requires = "deploy")]
    pub message: Option<String>,
    /// Refuse unless the stored API carries this etag
    #[arg(long, value_name = "ETAG")]
    pub if_match: Option<String>,
    #[command(flatten)]
    pub wait: WaitArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct DeployArgs {
    #[command(flatten)]
    pub what: Deployed,
    /// Short name of the deployment, at most 32 characters
    #[arg(long, value_name = "TEXT")]
    pub label: Option<String>,
    /// What it is for
    #[arg(long, value_name = "TEXT")]
    pub message: Option<String>,
    /// Refuse unless the draft carries this etag
    #[arg(long, value_name = "ETAG")]
    pub if_match: Option<String>,
    #[command(flatten)]
    pub wait: WaitArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct DebugArgs {
    /// Id or name
    pub api: String,
    /// File with the request as a client sends it (METHOD PATH, headers, empty line, body), or - for standard input
    #[arg(long, short, value_name = "FILE")]
    pub request: PathBuf,
    /// Edge to run it on; any connected one that would get the API when left out
    #[arg(long)]
    pub edge: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct RollbackArgs {
    /// Id or name
    pub api: String,
    /// Deployment to go back to, as in `tidegate history`
    #[arg(long, value_name = "NUMBER")]
    pub to: u64,
    /// Short name of the new deployment, at most 32 characters
    #[arg(long, value_name = "TEXT")]
    pub label: Option<String>,
    /// What it is for
    #[arg(long, value_name = "TEXT")]
    pub message: Option<String>,
    #[command(flatten)]
    pub wait: WaitArgs,
}

fn duration(text: &str) -> Result<std::time::Duration, String> {
    humantime::parse_duration(text).map_err(|error| error.to_string())
}

/// A context is a file of that name; an empty variable is none.
fn context(text: &str) -> Result<String, &'static str> {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
    if text.len() <= 64 && !text.starts_with('.') && text.chars().all(is_plain) {
        Ok(text.to_owned())
    } else {
        Err("expected up to 64 letters, digits, '-', '_' and '.'")
    }
}

fn node_count(text: &str) -> Result<u8, String> {
    match text {
        "1" => Ok(1),
        "3" => Ok(3),
        "5" => Ok(5),
        _ => Err("expected 1, 3 or 5".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn the_command_line_is_well_formed() {
        Cli::command().debug_assert();
    }

    #[test]
    fn every_command_and_argument_says_what_it_is_for() {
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
                let words = example.split_whitespace();
                let words = words.take_while(|word| !["#", ">"].contains(word));
                if let Err(error) = Cli::try_parse_from(words) {
                    panic!("{example}: {error}");
                }
                count += 1;
            }
            count + command.get_subcommands().map(check).sum::<usize>()
        }
        assert!(check(&Cli::command()) > 10);
    }

    #[test]
    fn commands_answer_to_the_words_that_get_takes() {
        for words in [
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
    fn a_context_is_the_name_of_a_file() {
        assert_eq!(context("eu-prod.2").as_deref(), Ok("eu-prod.2"));
        for text in ["../login", ".hidden", "a/b", &"x".repeat(65)] {
            assert!(context(text).is_err(), "{text}");
        }
    }

    #[test]
    fn even_voter_counts_are_refused() {
        assert!(Cli::try_parse_from(["tidegate", "dev", "--nodes", "2"]).is_err());
        assert!(Cli::try_parse_from(["tidegate", "dev", "--nodes", "3"]).is_ok());
    }
}
