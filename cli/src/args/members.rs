//! Arguments of `member`.

use clap::{ArgGroup, Args, Subcommand};

use super::examples;

#[derive(Debug, Subcommand)]
pub(crate) enum MemberCommand {
    /// Add a member, or replace the roles of one
    #[command(group = one_target().required(true), after_help = examples::MEMBER)]
    Add {
        /// User name, or group:NAME
        name: String,
        #[command(flatten)]
        target: TargetArgs,
        /// Role of the target's scope; can be repeated. Defaults to USER; a group takes none, or LEAD
        #[arg(long)]
        role: Vec<String>,
    },
    /// Remove a member
    #[command(group = one_target().required(true))]
    Remove {
        /// User name, or group:NAME
        name: String,
        #[command(flatten)]
        target: TargetArgs,
    },
    /// List the members of a target, or the memberships of a member; by default your own
    #[command(group = one_target().arg("of"))]
    List {
        #[command(flatten)]
        target: TargetArgs,
        /// List the memberships of this user, or of group:NAME
        #[arg(long, value_name = "NAME")]
        of: Option<String>,
    },
    /// Make a user or group the primary owner of an API, application, shared policy group or dictionary
    #[command(group = ArgGroup::new("target").required(true).args(["api", "application", "policy_group", "dictionary"]))]
    Transfer {
        /// User name, or group:NAME
        name: String,
        /// API, by ID or name
        #[arg(long)]
        api: Option<String>,
        /// Application, by ID or name
        #[arg(long, alias = "app", value_name = "APP")]
        application: Option<String>,
        /// Shared policy group, by ID or name
        #[arg(long, value_name = "GROUP")]
        policy_group: Option<String>,
        /// Dictionary, by ID or name
        #[arg(long)]
        dictionary: Option<String>,
        /// Role of the previous primary owner from now on; defaults to OWNER
        #[arg(long, value_name = "ROLE")]
        previous_role: Option<String>,
    },
}

/// What a membership is in.
#[derive(Debug, Default, Args)]
pub(crate) struct TargetArgs {
    /// An API, by ID or name
    #[arg(long)]
    pub api: Option<String>,
    /// An application, by ID or name
    #[arg(long, alias = "app", value_name = "APP")]
    pub application: Option<String>,
    /// A shared policy group, by ID or name
    #[arg(long, value_name = "GROUP")]
    pub policy_group: Option<String>,
    /// A dictionary, by ID or name
    #[arg(long)]
    pub dictionary: Option<String>,
    /// Every API of the environment, including future ones
    #[arg(long)]
    pub all_apis: bool,
    /// A group, whose users share its memberships
    #[arg(long)]
    pub group: Option<String>,
    /// The organisation
    #[arg(long)]
    pub organization: bool,
    /// The environment that --environment selects
    #[arg(long)]
    pub in_environment: bool,
}

fn one_target() -> ArgGroup {
    ArgGroup::new("target").args([
        "api",
        "application",
        "policy_group",
        "dictionary",
        "all_apis",
        "group",
        "organization",
        "in_environment",
    ])
}
