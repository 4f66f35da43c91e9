//! Arguments of `audit`.

use clap::{Args, Subcommand, value_parser};

use super::examples;
use crate::timestamp;

#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// List the changes of an environment, newest first
    #[command(after_help = examples::AUDIT)]
    List(AuditFilter),
    /// Check the hash chain for removed or edited records
    Verify {
        /// Head printed by an earlier run, which the log must still contain
        #[arg(long, value_name = "SEQ:HASH")]
        anchor: Option<String>,
    },
}

#[derive(Debug, Args)]
pub(crate) struct AuditFilter {
    /// Only changes of this API, by ID or name
    #[arg(long)]
    pub api: Option<String>,
    /// Only changes of this application, by ID or name
    #[arg(long, alias = "app", value_name = "APP")]
    pub application: Option<String>,
    /// List the changes of the organisation and of all environments
    #[arg(long)]
    pub organization: bool,
    /// Only this event, such as API_UPDATED; can be repeated
    #[arg(long, num_args = 1.., value_delimiter = ',')]
    pub event: Vec<String>,
    /// Only changes by this user or admin token
    #[arg(long, value_name = "NAME")]
    pub actor: Option<String>,
    /// Earliest time, such as 2027-01-31T12:00:00Z, or 2h for two hours ago
    #[arg(long, value_name = "DURATION|TIME", value_parser = timestamp::parse_past)]
    pub since: Option<u64>,
    /// Latest time, in the same forms
    #[arg(long, value_name = "DURATION|TIME", value_parser = timestamp::parse_past)]
    pub until: Option<u64>,
    /// Maximum number of records to list
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = value_parser!(u32).range(1..))]
    pub limit: u32,
}
