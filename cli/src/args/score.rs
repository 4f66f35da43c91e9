//! The arguments of `score`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

#[derive(Debug, Args)]
pub(crate) struct ScoreArgs {
    /// Documents in YAML or JSON, or patterns such as `specs/**/*.yaml`; `-` is standard input
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<String>,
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
