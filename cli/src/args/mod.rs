//! Command-line argument types.

mod analytics;
mod apply;
mod audit;
mod certificates;
mod command;
mod deploy;
mod deployed;
mod dev;
mod documents;
mod environments;
mod examples;
mod global;
mod groups;
mod mcp;
mod media;
mod members;
mod migrate;
mod notifications;
mod nouns;
mod pages;
mod reviews;
mod roles;
mod rollouts;
mod score;
mod test;
mod tips;
mod users;
mod webhooks;

pub(crate) use analytics::{
    AlertCommand, GroupBy, LogsArgs, RecordFilter, RecordType, SortBy, StatsArgs, TrafficFilter,
};
pub(crate) use apply::{ApplyArgs, DeleteArgs, DiffArgs, DiffFormat, FilesArgs, GetArgs, LintArgs};
pub(crate) use audit::{AuditCommand, AuditFilter};
pub(crate) use certificates::{
    CertificateCommand, CertificateOrder, CertificateUpload, RevocationReason,
};
pub(crate) use command::{Cli, Command, FormatArgument};
pub(crate) use deploy::{DebugArgs, DeployArgs, RollbackArgs, StopArgs};
pub(crate) use deployed::{ResourceRef, WaitArgs};
pub(crate) use dev::DevArgs;
pub(crate) use documents::{EditArgs, ExportArgs, ImportArgs, Version};
pub(crate) use environments::{EnvironmentCommand, PromoteArgs};
pub(crate) use global::{DEFAULT_ENVIRONMENT, Format, Global, Reads};
pub(crate) use mcp::McpCommand;
pub(crate) use media::MediaCommand;
pub(crate) use members::{MemberCommand, TargetArgs};
pub(crate) use migrate::MigrateArgs;
pub(crate) use notifications::{BroadcastArgs, ChannelArgument, InboxArgs, InboxCommand};
pub(crate) use nouns::{
    ApiCommand, ApplicationCommand, BackupArgs, BackupCommand, ClusterCommand, EdgesCommand,
    KafkaCommand, KeyCommand, NewSubscription, NewToken, PlanArgs, PlanCommand, QuotaCommand,
    RecoverToken, Role, RotateCommand, SubscriptionCommand, SubscriptionId, TokenCommand,
    TransferArgs,
};
pub(crate) use pages::{PageCommand, PageFolder, PageUpload};
pub(crate) use reviews::{ReviewArgs, ReviewCommand};
pub(crate) use roles::{GroupCommand, NewRole, RoleCommand};
pub(crate) use rollouts::{RolloutCommand, StrategyArgs};
pub(crate) use score::{
    Encoding, FindingsFormat, OutputFile, RulesetArgs, RulesetCommand, ScoreArgs,
};
pub(crate) use test::TestArgs;
pub(crate) use users::{LinkArgs, LoginArgs, NewUser, UserCommand};
pub(crate) use webhooks::{WebhookArgs, WebhookCommand};
