//! Arguments of `role` and `group`.

use clap::{Args, Subcommand};

use super::{examples, nouns::pair};

#[derive(Debug, Subcommand)]
pub(crate) enum RoleCommand {
    /// Create a custom role
    // clap would put NAME last, where --permission takes it as one more value.
    #[command(
        after_help = examples::ROLE,
        override_usage = "tidegate role create <NAME> --scope <SCOPE> --permission <NAME=CRUD>... [OPTIONS]"
    )]
    Create(NewRole),
    /// List built-in and custom roles
    List,
    /// Delete a custom role
    Delete {
        /// Role name
        name: String,
    },
}

#[derive(Debug, Args)]
pub(crate) struct NewRole {
    /// Role name; letter case is ignored
    pub name: String,
    /// Where the role can be held
    #[arg(long, ignore_case = true, value_parser = ["organization", "environment", "api", "application"])]
    pub scope: String,
    /// Permission with its actions (create, read, update, delete), such as PLAN=RU; can be repeated
    #[arg(
        long,
        required = true,
        value_name = "NAME=CRUD",
        num_args = 1..,
        value_delimiter = ',',
        value_parser = |text: &str| pair(text).or(Err("expected a permission and actions, such as PLAN=RU"))
    )]
    pub permission: Vec<(String, String)>,
    /// Sharding tag to which the role confines its holders; can be repeated
    #[arg(long, num_args = 1.., value_delimiter = ',')]
    pub tag: Vec<String>,
    /// Description of the role
    #[arg(long, value_name = "TEXT")]
    pub description: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum GroupCommand {
    /// Create a group; add users with `tidegate member add USER --group NAME`
    Create {
        /// Group name; letter case is ignored
        name: String,
        /// Description of the group
        #[arg(long, value_name = "TEXT")]
        description: Option<String>,
        /// Role of the group in APIs whose definitions list it; defaults to USER
        #[arg(long, value_name = "ROLE")]
        api_role: Option<String>,
    },
    /// List groups
    List,
    /// Delete a group
    Delete {
        /// Group name
        name: String,
    },
}
