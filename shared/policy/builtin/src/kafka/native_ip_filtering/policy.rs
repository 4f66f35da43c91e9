//! Compiles and runs the `native-ip-filtering` policy.

use std::sync::Arc;

use tidegate_expression::{Piece, Template};
use tidegate_model::{Notice, NoticeCode, NoticeSeverity};
use tidegate_policy::{
    ApiTypes, BindError, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Declaration, KafkaConnection, KafkaPolicy, KafkaStep, Phase, Placement, PolicyKind, Protection,
    StepReport,
};

use super::config::{AddressEntry, NativeIpFilteringConfig};
use super::ranges::{FORM, Ranges};

/// What expressions can read only after authentication.
const CLIENT_VALUES: [&str; 5] = [
    "#subscription",
    "#principal",
    "#client",
    ".principal",
    "#context.attributes",
];

/// The kind of policy.
#[derive(Debug)]
pub struct NativeIpFiltering;

impl NativeIpFiltering {
    /// The name that follows from Gravitee's artifact.
    pub(crate) const ALIAS: &str = "native-ipfiltering";
}

impl PolicyKind for NativeIpFiltering {
    const NAME: &'static str = "native-ip-filtering";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Kafka,
        phases: &[Phase::EntrypointConnect, Phase::Connect],
        body: BodyUse::Streams,
        protection: Protection::Access,
        // `UsesAddress` is for an address that HTTP headers can forge.
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[
        Check::Deployment(invalid_addresses),
        Check::Placement(check_placement),
    ];
    type Config = NativeIpFilteringConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let (filter, invalid) = Filter::compile(config);
        match invalid.into_iter().next() {
            // Stored deployments can have any address in `entrypointConnect`.
            Some(error) if ctx.phase != Phase::EntrypointConnect => Err(error),
            _ => Ok(Compiled::kafka(filter)),
        }
    }
}

fn invalid_addresses(config: &NativeIpFilteringConfig) -> Vec<ConfigError> {
    Filter::compile(config.clone()).1
}

fn check_placement(
    config: &NativeIpFilteringConfig,
    placement: &Placement<'_>,
    report: &mut StepReport,
) {
    let entries = config.whitelist.iter().chain(&config.blacklist).flatten();
    let mut texts: Vec<&str> = entries.map(|entry| entry.client_address.as_str()).collect();
    if texts.is_empty() {
        let message = "the lists have no address, so they allow every client";
        let notice = Notice::new(NoticeCode::NoEffect, "configuration.whitelist", message)
            .with_severity(NoticeSeverity::BlockerInGuard);
        report
            .notices
            .push(notice.with_remedy("List the addresses."));
    }
    if placement.phase != Some(Phase::EntrypointConnect) {
        return;
    }
    texts.push(placement.condition);
    let reads_client = |text: &&str| CLIENT_VALUES.iter().any(|name| text.contains(name));
    if texts.iter().any(reads_client) {
        report.unmet = Some(
            "this step in `connect`: it reads the client's identity, and `entrypointConnect` runs before authentication",
        );
    }
}

fn entries(
    list: Option<Vec<AddressEntry>>,
    name: &str,
    invalid: &mut Vec<ConfigError>,
) -> Vec<Entry> {
    let mut entries = Vec::new();
    for (index, entry) in list.into_iter().flatten().enumerate() {
        let path = format!("{name}[{index}].clientAddress");
        let template = ConfigError::template(path.as_str(), &entry.client_address);
        let Ok(template) = template.map_err(|error| invalid.push(error)) else {
            continue;
        };
        let addresses = match template.as_literal().map(Ranges::parse) {
            Some((ranges, None)) => Addresses::Fixed(ranges),
            Some((ranges, Some(item))) => {
                invalid.push(ConfigError::new(path.as_str(), item, FORM));
                // A whitelist of only such entries would deny everyone.
                if ranges.is_empty() {
                    continue;
                }
                Addresses::Fixed(ranges)
            }
            None => Addresses::Computed(template),
        };
        entries.push(Entry {
            path,
            label: entry.label,
            addresses,
        });
    }
    entries
}

#[derive(Debug)]
struct Entry {
    path: String,
    label: Option<String>,
    addresses: Addresses,
}

#[derive(Debug)]
enum Addresses {
    Fixed(Ranges),
    Computed(Template),
}

impl Entry {
    fn matches(&self, connection: &KafkaConnection) -> Result<bool, BindError> {
        let template = match &self.addresses {
            Addresses::Fixed(ranges) => return Ok(ranges.contains(connection.remote_address)),
            Addresses::Computed(template) => template,
        };
        let unusable = |found: String| BindError::new(self.path.as_str(), found, FORM);
        let pieces = template.evaluate_pieces(connection);
        let mut list = String::new();
        for piece in pieces.map_err(|error| unusable(error.to_string()))? {
            match piece {
                Piece::Literal(text) => list.push_str(text),
                Piece::Computed(Some(text)) => list.push_str(&text),
                // A missing value must not empty a blacklist.
                Piece::Computed(None) => return Err(unusable("nothing".to_owned())),
            }
        }
        match Ranges::parse(&list) {
            (ranges, None) => Ok(ranges.contains(connection.remote_address)),
            (_, Some(item)) => Err(unusable(item)),
        }
    }
}

#[derive(Debug)]
struct Filter {
    allowed: Vec<Entry>,
    denied: Vec<Entry>,
}

impl Filter {
    /// Returns the filter of the valid addresses, and the errors of the others.
    fn compile(config: NativeIpFilteringConfig) -> (Self, Vec<ConfigError>) {
        let mut invalid = Vec::new();
        let allowed = entries(config.whitelist, "whitelist", &mut invalid);
        let denied = entries(config.blacklist, "blacklist", &mut invalid);
        (Self { allowed, denied }, invalid)
    }
}

impl KafkaPolicy for Filter {
    fn bind(&self, connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, BindError> {
        let address = connection.remote_address;
        let reason = if let Some(entry) = first_match(&self.denied, connection)? {
            format!(
                "{address} is in the blacklist ({})",
                entry.label.as_ref().unwrap_or(&entry.path)
            )
        } else if !self.allowed.is_empty() && first_match(&self.allowed, connection)?.is_none() {
            format!("{address} is not in the whitelist")
        } else {
            return Ok(Vec::new());
        };
        Ok(vec![KafkaStep::Reject(reason)])
    }
}

fn first_match<'a>(
    entries: &'a [Entry],
    connection: &KafkaConnection,
) -> Result<Option<&'a Entry>, BindError> {
    for entry in entries {
        if entry.matches(connection)? {
            return Ok(Some(entry));
        }
    }
    Ok(None)
}
