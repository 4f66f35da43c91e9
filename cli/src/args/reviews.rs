//! Arguments of `review`.

use clap::{Args, Subcommand};

#[derive(Debug, Subcommand)]
pub(crate) enum ReviewCommand {
    /// Ask for a review of a draft
    Ask(ReviewArgs),
    /// Accept a draft, so that it can be deployed; its authors cannot
    Accept(ReviewArgs),
    /// Request changes to a draft, or withdraw an acceptance
    Reject(ReviewArgs),
    /// Show the review state of a draft
    Show {
        /// ID or name of the API
        api: String,
    },
}

#[derive(Debug, Args)]
pub(crate) struct ReviewArgs {
    /// ID or name of the API
    pub api: String,
    /// Comment, at most 1024 characters
    #[arg(long, short, value_name = "TEXT")]
    pub message: Option<String>,
    /// Fail unless the API has this etag
    #[arg(long, value_name = "ETAG")]
    pub if_match: Option<String>,
}
