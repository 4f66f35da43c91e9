//! Options of `tidegate migrate`.

use std::path::PathBuf;

#[derive(Debug, clap::Args)]
pub(crate) struct MigrateArgs {
    // Parsed by the command, because clap would print a rejected URL with its password.
    /// Gravitee's management API
    #[arg(long, value_name = "URL")]
    pub from: String,
    /// Gravitee's organisation
    #[arg(long, value_name = "ID", default_value = "DEFAULT")]
    pub from_organization: String,
    /// Gravitee's environment
    #[arg(long, value_name = "ID", default_value = "DEFAULT")]
    pub from_environment: String,
    /// CA certificates of Gravitee, in PEM format
    #[arg(long, value_name = "FILE")]
    pub from_ca: Option<PathBuf>,
    /// File containing a token of Gravitee's administrator
    #[arg(long, value_name = "FILE", conflicts_with_all = ["from_user", "from_password_file"])]
    pub from_token_file: Option<PathBuf>,
    /// Name of that administrator, instead of a token
    #[arg(long, value_name = "NAME")]
    pub from_user: Option<String>,
    /// File containing that user's password
    #[arg(long, value_name = "FILE")]
    pub from_password_file: Option<PathBuf>,
    /// File containing the secret of Gravitee's encrypted properties
    #[arg(long, value_name = "FILE")]
    pub encryption_secret_file: Option<PathBuf>,
    /// Host and any port of the first run's URL, if they have changed
    #[arg(long, value_name = "HOST")]
    pub source_name: Option<String>,
    /// Link the users of this login provider to single sign-on
    #[arg(long, value_name = "ID")]
    pub sso_source: Option<String>,
    /// Claim that Gravitee has stored as the ID of those users
    #[arg(
        long,
        value_name = "CLAIM",
        default_value = "sub",
        requires = "sso_source"
    )]
    pub sso_claim: String,
    /// Replace an object that was edited or deleted here; repeatable
    #[arg(long, value_name = "NAME", conflicts_with = "dry_run")]
    pub overwrite: Vec<String>,
    /// Only report what would move; needs no cluster
    #[arg(long)]
    pub dry_run: bool,
}
