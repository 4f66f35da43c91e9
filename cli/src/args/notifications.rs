//! Arguments of `inbox` and `broadcast`.

use clap::{Args, Subcommand, ValueEnum};

use super::nouns::pair;

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct InboxArgs {
    /// Only unread notifications
    #[arg(long)]
    pub unread: bool,
    #[command(subcommand)]
    pub command: Option<InboxCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum InboxCommand {
    /// List notifications, newest first (the default)
    List {
        /// Only unread notifications
        #[arg(long)]
        unread: bool,
    },
    /// Mark notifications as read
    Read(NotificationIds),
    /// Delete notifications
    Delete(NotificationIds),
}

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct NotificationIds {
    /// IDs, as -o wide shows them
    #[arg(value_name = "ID")]
    pub ids: Vec<String>,
    /// Every notification
    #[arg(long)]
    pub all: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  tidegate broadcast --api Orders --title 'Maintenance' --text 'On Sunday at 6:00 UTC.'
  tidegate broadcast --in-environment --role API_PUBLISHER --channel email --title 'Freeze'")]
pub(crate) struct BroadcastArgs {
    /// Send to the members of the applications that are subscribed to this API (ID or name)
    #[arg(long, required_unless_present = "in_environment")]
    pub api: Option<String>,
    /// Send to the members of the environment
    #[arg(long, conflicts_with = "api")]
    pub in_environment: bool,
    /// Only to members with this role in the application or environment; can be repeated
    #[arg(long)]
    pub role: Vec<String>,
    /// How to send it [default: portal, or webhook with --url]
    #[arg(long, value_enum, ignore_case = true)]
    pub channel: Option<ChannelArgument>,
    /// One line of plain text
    #[arg(long, allow_hyphen_values = true, required_unless_present = "text")]
    pub title: Option<String>,
    /// Plain text
    #[arg(long, allow_hyphen_values = true)]
    pub text: Option<String>,
    /// URL of the webhook; it gets a JSON event, or without --title the text as it is
    #[arg(long)]
    pub url: Option<String>,
    /// Header of the request to the webhook; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = pair, requires = "url")]
    pub header: Vec<(String, String)>,
    /// Only count the recipients
    #[arg(long)]
    pub dry_run: bool,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum ChannelArgument {
    /// The inbox in the portal and the console
    Portal,
    /// One e-mail to each recipient
    #[value(aliases = ["mail", "e-mail"])]
    Email,
    /// One POST to --url
    #[value(alias = "http")]
    Webhook,
}
