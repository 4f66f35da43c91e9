//! The arguments of `score` and `ruleset`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

#[derive(Debug, Args)]
pub(crate) struct ScoreArgs {
    /// Documents in YAML or JSON, or patterns such as `specs/**/*.yaml`; `-` is standard input
    #[arg(required_unless_present_any = ["api", "all"], value_name = "FILE")]
    pub files: Vec<String>,
    /// Score the draft and the pages of this API on the cluster, with the rulesets of its environment
    #[arg(long, value_name = "API", conflicts_with_all = ["files", "ruleset"])]
    pub api: Option<String>,
    /// List the scores of all APIs on the cluster, lowest first
    #[arg(long, conflicts_with_all = ["files", "ruleset", "api", "format"])]
    pub all: bool,
    /// Spectral ruleset [default: .spectral.yaml, .yml or .json here; else the built-in rules]
    #[arg(long, short, value_name = "FILE")]
    pub ruleset: Option<PathBuf>,
    /// How to print the findings [default: stylish, or what -o asks for]
    #[arg(long, short, value_enum, ignore_case = true)]
    pub format: Option<FindingsFormat>,
    /// Exit with 1 if a finding is at least this serious
    #[arg(
        long,
        short = 'F',
        value_enum,
        ignore_case = true,
        value_name = "SEVERITY",
        default_value = "error"
    )]
    pub fail_severity: SeverityArgument,
    /// Print only the findings that fail
    #[arg(long, short = 'D')]
    pub display_only_failures: bool,
    /// Do not warn of a document that has none of the ruleset's formats
    #[arg(long)]
    pub ignore_unknown_format: bool,
    /// Name of standard input, for references, overrides and findings
    #[arg(long, value_name = "FILE", default_value = "<STDIN>")]
    pub stdin_filepath: PathBuf,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum FindingsFormat {
    Stylish,
    Json,
    Sarif,
    Junit,
    GithubActions,
}

/// In the order of `tidegate_score::Severity`.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum SeverityArgument {
    Error,
    Warn,
    Info,
    Hint,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RulesetCommand {
    /// Store a Spectral ruleset with its functions, or replace the one of this name
    Upload(RulesetArgs),
    /// Show how a ruleset would change the scores, without storing it
    Try {
        #[command(flatten)]
        ruleset: RulesetArgs,
        /// List the findings that this API would have
        #[arg(long, value_name = "API")]
        api: Option<String>,
    },
}

#[derive(Debug, Args)]
pub(crate) struct RulesetArgs {
    /// Name of the ruleset
    pub name: String,
    /// The ruleset, in YAML or JSON
    pub file: PathBuf,
    /// The only documents that it checks [default: as stored; for a new ruleset, all pages]
    #[arg(long, ignore_case = true, value_parser = ["openapi", "asyncapi", "gravitee-proxy", "gravitee-message", "gravitee-native"])]
    pub format: Option<String>,
}
