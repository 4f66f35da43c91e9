//! Arguments of `user` and `login`.

use clap::{ArgGroup, Args, Subcommand};

#[derive(Debug, Subcommand)]
pub(crate) enum UserCommand {
    /// Create a user; prompts for the password
    Create(NewUser),
    /// List users
    List,
    /// Show a user with their memberships
    Show {
        /// User name; defaults to your own
        name: Option<String>,
    },
    /// Change the display name or email address of a user
    #[command(group = ArgGroup::new("changes").required(true).multiple(true).args(["display_name", "email"]))]
    Update {
        /// User name
        name: String,
        #[command(flatten)]
        profile: Profile,
    },
    /// Reject the logins and tokens of a user
    Disable {
        /// User name
        name: String,
    },
    /// Enable a disabled user
    Enable {
        /// User name
        name: String,
    },
    /// Set a password, and end the user's other sessions
    Password {
        /// User name; omit it to change your own password, which needs the current one
        name: Option<String>,
        /// Read the password from standard input; without NAME, the current one and then the new
        /// one, each on a line
        #[arg(long)]
        password_stdin: bool,
    },
    /// Delete a user with their tokens and memberships
    Delete {
        /// User name
        name: String,
    },
}

#[derive(Debug, Args)]
pub(crate) struct NewUser {
    /// Login name; letter case is ignored, and it cannot be changed
    pub name: String,
    #[command(flatten)]
    pub profile: Profile,
    /// Read the password from standard input
    #[arg(long)]
    pub password_stdin: bool,
    /// Set no password, for an account that only uses tokens
    #[arg(long, conflicts_with = "password_stdin")]
    pub no_password: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Profile {
    /// Full name
    #[arg(long, value_name = "TEXT")]
    pub display_name: Option<String>,
    /// Email address
    #[arg(long, value_name = "ADDRESS")]
    pub email: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct LoginArgs {
    /// Log in as this user; prompts for the password
    #[arg(long, value_name = "NAME", conflicts_with_all = ["oidc", "port", "no_browser"])]
    pub user: Option<String>,
    /// Read the password from standard input
    #[arg(long, requires = "user", conflicts_with = "oidc")]
    pub password_stdin: bool,
    /// Log in through the cluster's OpenID provider, in a browser
    #[arg(long)]
    pub oidc: bool,
    /// Port on 127.0.0.1 that the provider redirects to; defaults to a free one
    #[arg(long, value_name = "N", requires = "oidc")]
    pub port: Option<u16>,
    /// Print the provider's URL without opening a browser
    #[arg(long, requires = "oidc")]
    pub no_browser: bool,
}
