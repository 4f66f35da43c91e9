//! The arguments of `score` and `ruleset`.

use std::{ffi::OsString, path::PathBuf};

use clap::{Args, Subcommand, ValueEnum};

use super::Format;

#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of its own")]
pub(crate) struct ScoreArgs {
    /// Documents in YAML or JSON, or patterns such as `specs/**/*.yaml`; `-` or none is standard input
    #[arg(value_name = "FILE")]
    pub files: Vec<String>,
    /// Score the draft and the pages of this API on the cluster, with the rulesets of its environment
    #[arg(long, value_name = "API", conflicts_with_all = ["files", "ruleset"])]
    pub api: Option<String>,
    /// List the scores of all APIs on the cluster, lowest first
    #[arg(long, conflicts_with_all = ["files", "ruleset", "api", "format", "output_file", "strict"])]
    pub all: bool,
    /// Spectral ruleset, as a file or an npm package [default: .spectral.yaml, .yml, .json, .js or .mjs here; else the built-in rules]
    #[arg(long, short, value_name = "FILE")]
    pub ruleset: Option<PathBuf>,
    /// How to print the findings [default: stylish, or what -o asks for]
    #[arg(long, short, value_enum, ignore_case = true, value_delimiter = ',')]
    pub format: Vec<FindingsFormat>,
    /// Write the findings to a file; -o FILE and --output.FORMAT FILE do the same
    #[arg(long, value_name = "[FORMAT=]FILE", value_parser = output_file)]
    pub output_file: Vec<OutputFile>,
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
    /// Also exit with 1 if a page of the API that --api names cannot be scored
    #[arg(long)]
    pub strict: bool,
    /// Print only the findings that fail
    #[arg(long, short = 'D')]
    pub display_only_failures: bool,
    /// Do not warn of a document that has none of the ruleset's formats
    #[arg(long)]
    pub ignore_unknown_format: bool,
    /// Name of standard input, for references, overrides and findings
    #[arg(long, value_name = "FILE", default_value = "<STDIN>")]
    pub stdin_filepath: PathBuf,
    /// Encoding of the documents
    #[arg(long, value_enum, ignore_case = true, default_value = "utf8")]
    pub encoding: Encoding,
    /// Add the link to each rule's documentation
    #[arg(long)]
    pub show_documentation_url: bool,
    /// Print nothing but the findings
    #[arg(long, short)]
    pub quiet: bool,
    /// Report the number of rules, and each file
    #[arg(long, short)]
    pub verbose: bool,
    /// Accepted for Spectral's sake: a pattern without a match always fails
    #[arg(long, hide = true)]
    fail_on_unmatched_globs: bool,
    /// Spectral's flag, which is rejected with the reason
    #[arg(long, hide = true)]
    pub resolver: Option<PathBuf>,
}

#[derive(Clone, Debug)]
pub(crate) struct OutputFile {
    pub format: Option<FindingsFormat>,
    pub path: PathBuf,
}

#[expect(clippy::unnecessary_wraps, reason = "the signature of a value parser")]
fn output_file(text: &str) -> Result<OutputFile, String> {
    let named = text
        .split_once('=')
        .and_then(|(format, path)| Some((FindingsFormat::from_str(format, true).ok()?, path)));
    Ok(OutputFile {
        format: named.map(|(format, _)| format),
        path: named.map_or(text, |(_, path)| path).into(),
    })
}

/// Rewrites Spectral's `-o FILE` and `--output.FORMAT FILE` among the arguments of `score`, where `-o` is taken.
pub(super) fn with_output_files(arguments: Vec<OsString>) -> Vec<OsString> {
    let (mut rewritten, mut arguments) = (Vec::new(), arguments.into_iter());
    while let Some(argument) = arguments.next() {
        let text = argument.to_string_lossy();
        let rest = text
            .strip_prefix("--output")
            .filter(|rest| rest.is_empty() || rest.starts_with(['=', '.']))
            .or_else(|| text.strip_prefix("-o"));
        let Some(rest) = rest else {
            let is_end = text == "--";
            rewritten.push(argument);
            rewritten.extend(arguments.by_ref().take(if is_end { usize::MAX } else { 0 }));
            continue;
        };
        let (format, value) = match rest.strip_prefix('.').filter(|rest| {
            FindingsFormat::from_str(rest.split('=').next().unwrap_or_default(), true).is_ok()
        }) {
            Some(rest) => rest
                .split_once('=')
                .map_or((format!("{rest}="), ""), |(format, value)| {
                    (format!("{format}="), value)
                }),
            None => (String::new(), rest.trim_prefix('=')),
        };
        let value = if value.is_empty() {
            arguments.next()
        } else {
            Some(value.into())
        };
        let is_file = !format.is_empty()
            || value
                .as_ref()
                .is_some_and(|value| Format::from_str(&value.to_string_lossy(), true).is_err());
        rewritten.push(if is_file { "--output-file" } else { "--output" }.into());
        rewritten.extend(value.map(|value| OsString::from_iter([format.into(), value])));
    }
    rewritten
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Encoding {
    #[value(aliases = ["utf-8", "ascii"])]
    Utf8,
    #[value(aliases = ["ucs2", "ucs-2"])]
    Utf16le,
    Latin1,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum FindingsFormat {
    Stylish,
    Json,
    Sarif,
    Junit,
    GithubActions,
    Gitlab,
    CodeClimate,
    Teamcity,
    Text,
    Pretty,
    Markdown,
    Html,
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
    /// Store a Spectral ruleset with all that it needs, or replace the one of this name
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
    /// The ruleset, in YAML, JSON or JavaScript, or an npm package
    pub file: PathBuf,
    /// The only documents that it checks [default: as stored; for a new ruleset, all pages]
    #[arg(long, ignore_case = true, value_parser = ["openapi", "asyncapi", "gravitee-proxy", "gravitee-message", "gravitee-native"])]
    pub format: Option<String>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_output_that_is_no_format_is_a_file() {
        for (given, expected) in [
            ("a -o json", "a --output json"),
            ("-oyaml a", "--output yaml a"),
            ("-o report.xml", "--output-file report.xml"),
            ("--output=./json", "--output-file ./json"),
            ("-o./out", "--output-file ./out"),
            (
                "--output.junit json -o.text=b",
                "--output-file junit=json --output-file text=b",
            ),
            ("--output-file a -- -o b", "--output-file a -- -o b"),
            ("a -o", "a --output"),
        ] {
            let rewritten = with_output_files(given.split(' ').map(Into::into).collect());
            assert_eq!(rewritten.join(" ".as_ref()), expected);
        }
    }
}
