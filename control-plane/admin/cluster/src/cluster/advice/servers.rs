//! Advice about the settings and files of nodes and edges.

use std::net::{IpAddr, SocketAddr};

use tidegate_model::FindingCode;
use tidegate_proto::{
    raft::v1::{NodeDescription, PeerEdge},
    sync::v1::UnsafeSetting,
};

const DAY_MS: u64 = 24 * 60 * 60 * 1000;
const BACKUP_AGE_MAX_MS: u64 = 7 * DAY_MS;

/// Returns each code with what it applies to.
pub(super) fn of_nodes(
    nodes: &[&NodeDescription],
    has_portal: bool,
    now_ms: u64,
) -> Vec<(FindingCode, String)> {
    let mut found = Vec::new();
    // One node with the port is enough.
    let lacks_portal_port = has_portal
        && nodes.iter().all(|node| {
            node.unsafe_settings()
                .any(|one| one == UnsafeSetting::NoPortalPort)
        });
    for node in nodes {
        let settings = node
            .unsafe_settings()
            .filter(|one| lacks_portal_port || *one != UnsafeSetting::NoPortalPort);
        found.extend(
            settings
                .filter_map(code)
                .map(|code| (code, format!("node {}", node.node_id))),
        );
        let locations = node.root_key_locations.iter().cloned();
        found.extend(locations.map(|location| (FindingCode::RootKeyOnline, location)));
    }
    let last_backup_ms = nodes.iter().map(|node| node.last_backup_ms()).max();
    if let Some(last_ms) =
        last_backup_ms.filter(|last| now_ms.saturating_sub(*last) > BACKUP_AGE_MAX_MS)
    {
        let age = match last_ms {
            0 => "the reachable nodes know of none".to_owned(),
            _ => format!("the last one is {} days old", (now_ms - last_ms) / DAY_MS),
        };
        found.push((FindingCode::BackupMissing, age));
    }
    found
}

pub(super) fn of_edge(edge: &PeerEdge) -> Vec<FindingCode> {
    let address = |name: &str| {
        let address: SocketAddr = edge.addresses.get(name)?.parse().ok()?;
        Some(address.ip().to_canonical()).filter(|ip| !ip.is_loopback())
    };
    let lacks_https = address("http").is_some() && !edge.addresses.contains_key("https");
    let is_exposed = address("technical").is_some_and(|ip| match ip {
        IpAddr::V4(ip) => !ip.is_private(),
        IpAddr::V6(ip) => !ip.is_unique_local(),
    });
    let found = [
        lacks_https.then_some(FindingCode::HttpsMissing),
        is_exposed.then_some(FindingCode::TechnicalPortExposed),
    ];
    edge.unsafe_settings()
        .map(code)
        .chain(found)
        .flatten()
        .collect()
}

fn code(setting: UnsafeSetting) -> Option<FindingCode> {
    Some(match setting {
        // Only edges of 0.4.0 report the last three.
        UnsafeSetting::AnyOidcUser
        | UnsafeSetting::Unspecified
        | UnsafeSetting::AnyStoreFile
        | UnsafeSetting::AnyTokenServer
        | UnsafeSetting::AnySecret => return None,
        UnsafeSetting::AnyProxy => FindingCode::ProxiesUnrestricted,
        UnsafeSetting::NoForwardedHeaders => FindingCode::ForwardedHeadersMissing,
        UnsafeSetting::LinkLocal => FindingCode::LinkLocalAllowed,
        UnsafeSetting::NoPortalPort => FindingCode::PortalOnRestPort,
        UnsafeSetting::PlainConsole => FindingCode::ConsolePlaintext,
        UnsafeSetting::AdminTokenFile => FindingCode::AdminTokenOnNode,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listener_is_judged_by_its_address() {
        for (listeners, expected) in [
            ("http=127.0.0.1:1 technical=[::1]:2", None),
            ("http=0.0.0.0:1 https=0.0.0.0:2 technical=10.0.0.1:3", None),
            ("http=10.0.0.1:1", Some(FindingCode::HttpsMissing)),
            ("technical=[::]:1", Some(FindingCode::TechnicalPortExposed)),
        ] {
            let pairs = listeners.split(' ').filter_map(|pair| pair.split_once('='));
            let edge = PeerEdge {
                addresses: pairs
                    .map(|(name, at)| (name.to_owned(), at.to_owned()))
                    .collect(),
                ..PeerEdge::default()
            };
            assert_eq!(of_edge(&edge), expected.as_slice(), "{listeners}");
        }
    }

    #[test]
    fn one_node_is_enough_for_backups_and_for_the_portal() {
        let bare = NodeDescription {
            last_backup_ms: Some(DAY_MS),
            unsafe_settings: vec![UnsafeSetting::NoPortalPort.into()],
            ..NodeDescription::default()
        };
        let old_backup = (
            FindingCode::BackupMissing,
            "the last one is 9 days old".to_owned(),
        );
        assert_eq!(of_nodes(&[&bare], false, 10 * DAY_MS), [old_backup]);
        assert_eq!(
            of_nodes(&[&bare], true, DAY_MS)[0].0,
            FindingCode::PortalOnRestPort
        );
        let other = NodeDescription {
            last_backup_ms: Some(9 * DAY_MS),
            ..NodeDescription::default()
        };
        assert!(of_nodes(&[&bare, &other], true, 10 * DAY_MS).is_empty());
    }
}
