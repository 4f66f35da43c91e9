//! Validation of an edge's `Hello`.

use tidegate_model::{release, tags::UNTAGGED_ONLY};
use tidegate_proto::sync::v1::{Hello, UnsafeSetting};
use tidegate_view::{Hash, Position};

use crate::limits::{EDGE_ID_CHARS_MAX, MAP_ENTRIES_MAX, PROTOCOL_VERSION, TAGS_MAX, shorten};

/// Longest tag, boot ID, version, region or environment ID an edge may send.
const FIELD_CHARS_MAX: usize = 128;
/// Environment of an edge that names none.
const DEFAULT_ENVIRONMENT: &str = "DEFAULT";

/// A checked `Hello`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub struct ValidHello {
    /// Stable name of the edge.
    pub edge_id: String,
    /// New at every start of the edge.
    pub boot_id: String,
    /// Version of the edge binary.
    pub version: String,
    /// Region label, may be empty.
    pub region: String,
    /// Environment ID.
    pub environment: String,
    /// Sharding tags that the edge requests.
    pub tags: Vec<String>,
    /// Whether the edge wants only what has no tags, unless it is granted some.
    pub untagged_only: bool,
    /// The edge's current position.
    pub held: Option<Position>,
    /// View of `held`.
    pub held_view_id: String,
    /// Version of the keyset the edge trusts; 0 for none.
    pub keyset_version: u64,
    /// Addresses for display.
    pub addresses: Vec<(String, String)>,
    /// Whether the edge responds to queries.
    pub supports_queries: bool,
    /// Whether the edge accepts `X-Forwarded-For` from any client.
    pub trusts_all_clients: bool,
    /// Whether the edge has no `--geoip-database`.
    pub lacks_geoip_database: bool,
    /// Whether it counts limits in the control plane, if it says so.
    pub shares_counters: Option<bool>,
    /// The edge's servers, as `TYPE/ID`.
    pub servers: Vec<String>,
    /// The edge's tenant; empty if it has none.
    pub tenant: String,
    /// The settings that `doctor` advises against.
    pub unsafe_settings: Vec<UnsafeSetting>,
}

impl ValidHello {
    /// Returns the version after which the edge needs the keysets of a cluster in `epoch`; 0 for
    /// all.
    ///
    /// A cluster restored from a backup continues from the backup's versions, so the edge's version
    /// from an earlier epoch does not apply.
    #[must_use]
    pub fn keysets_known_in(&self, epoch: u64) -> u64 {
        match self.held {
            Some(held) if held.epoch >= epoch => self.keyset_version,
            _ => 0,
        }
    }

    /// Returns the edge's current position in the view that it is granted. Content of another view
    /// is still a base for a diff, but counts as older than any version of this one.
    #[must_use]
    pub fn held_of(&self, view_id: &str) -> Option<Position> {
        let held = self.held?;
        if self.held_view_id == view_id {
            Some(held)
        } else {
            Some(Position {
                epoch: 0,
                revision: 0,
                ..held
            })
        }
    }
}

/// Why a `Hello` is rejected; `code` goes into `Reject`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum HelloError {
    /// A field is empty, too long, or of the wrong shape.
    #[error("the field {0} of Hello is missing or malformed")]
    Malformed(&'static str),
    /// The edge's release would ignore settings that nodes no longer mark.
    #[error(
        "this edge runs release {version}, and the nodes support edges from {}: upgrade the edge",
        release::version_of(release::MINIMUM)
    )]
    LevelTooOld {
        /// The version that the edge reports.
        version: String,
    },
}

impl HelloError {
    /// Stable code for `Reject`.
    #[must_use]
    pub fn code(&self) -> &'static str {
        match self {
            Self::Malformed(_) => "MALFORMED",
            Self::LevelTooOld { .. } => "LEVEL_TOO_OLD",
        }
    }
}

/// Checks shape and bounds of every field of `hello`.
///
/// # Errors
/// Names the first field that is out of bounds, or the edge's release when it is too old.
pub fn check_hello(hello: Hello) -> Result<ValidHello, HelloError> {
    check_bounds(&hello)?;
    if hello.feature_level < PROTOCOL_VERSION || release::level_of(&hello.version).is_none() {
        return Err(HelloError::LevelTooOld {
            version: hello.version,
        });
    }
    let held = match hello.held {
        None => None,
        Some(held) => {
            let root = Hash::try_from(held.root.as_ref())
                .map_err(|_wrong_length| HelloError::Malformed("held"))?;
            Some(Position {
                epoch: held.epoch,
                revision: held.revision,
                root,
            })
        }
    };
    let environment = match hello.environment {
        empty if empty.is_empty() => DEFAULT_ENVIRONMENT.to_owned(),
        named => named,
    };
    let shortened = |(name, address): (&String, &String)| (shorten(name), shorten(address));
    let mut addresses: Vec<_> = hello.addresses.iter().map(shortened).collect();
    addresses.sort();
    let servers = hello.servers.iter().take(crate::limits::SERVERS_MAX);
    let servers = servers.map(|server| shorten(server)).collect();
    let unsafe_settings = hello.unsafe_settings.iter().take(MAP_ENTRIES_MAX);
    Ok(ValidHello {
        edge_id: hello.edge_id,
        boot_id: hello.boot_id,
        version: hello.version,
        region: hello.region,
        environment,
        tags: hello.tags,
        untagged_only: hello.untagged_only,
        held,
        held_view_id: shorten(&hello.held_view_id),
        keyset_version: hello.keyset_version,
        addresses,
        supports_queries: hello.answers,
        trusts_all_clients: hello.trusts_all_clients,
        lacks_geoip_database: hello.lacks_geoip_database,
        shares_counters: hello.shares_counters,
        unsafe_settings: unsafe_settings
            .filter_map(|number| UnsafeSetting::try_from(*number).ok())
            .collect(),
        tenant: shorten(&hello.tenant),
        servers,
    })
}

fn check_bounds(hello: &Hello) -> Result<(), HelloError> {
    let malformed = HelloError::Malformed;
    if !is_name(&hello.edge_id, EDGE_ID_CHARS_MAX) {
        return Err(malformed("edge_id"));
    }
    for (name, value) in [
        ("boot_id", &hello.boot_id),
        ("version", &hello.version),
        ("region", &hello.region),
        ("environment", &hello.environment),
    ] {
        if value.chars().count() > FIELD_CHARS_MAX || value.chars().any(char::is_control) {
            return Err(malformed(name));
        }
    }
    let tags_fit = hello.tags.len() <= TAGS_MAX
        && hello
            .tags
            .iter()
            .all(|tag| tag.chars().count() <= FIELD_CHARS_MAX && tag.trim() != UNTAGGED_ONLY);
    if !tags_fit {
        return Err(malformed("tags"));
    }
    if hello.addresses.len() > MAP_ENTRIES_MAX {
        return Err(malformed("addresses"));
    }
    Ok(())
}

/// Printable, not empty, and short: the ID appears in logs, listings and keys.
fn is_name(text: &str, chars_max: usize) -> bool {
    !text.is_empty()
        && text.chars().count() <= chars_max
        && text.chars().all(|c| c.is_ascii_graphic() && c != '/')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hello() -> Hello {
        Hello {
            edge_id: "edge-1".to_owned(),
            feature_level: PROTOCOL_VERSION,
            ..Hello::default()
        }
    }

    #[test]
    fn ignores_keyset_version_of_older_epoch() {
        let edge = |held: Option<u64>| {
            let position = |epoch| tidegate_proto::sync::v1::Position {
                epoch,
                revision: 1,
                root: vec![1; 32].into(),
            };
            let hello = Hello {
                held: held.map(position),
                keyset_version: 3,
                ..hello()
            };
            check_hello(hello).unwrap()
        };
        assert_eq!(edge(Some(2)).keysets_known_in(2), 3);
        assert_eq!(edge(Some(1)).keysets_known_in(2), 0);
        assert_eq!(edge(None).keysets_known_in(1), 0);
    }

    #[test]
    fn an_empty_environment_means_the_default_one() {
        assert_eq!(
            check_hello(hello()).unwrap().environment,
            DEFAULT_ENVIRONMENT
        );
    }

    #[test]
    fn fields_out_of_bounds_are_named() {
        let long = "x".repeat(200);
        let cases: Vec<(&str, Hello)> = vec![
            (
                "edge_id",
                Hello {
                    edge_id: String::new(),
                    ..hello()
                },
            ),
            (
                "edge_id",
                Hello {
                    edge_id: long.clone(),
                    ..hello()
                },
            ),
            (
                "edge_id",
                Hello {
                    edge_id: "a b".to_owned(),
                    ..hello()
                },
            ),
            (
                "region",
                Hello {
                    region: long.clone(),
                    ..hello()
                },
            ),
            (
                "version",
                Hello {
                    version: "1\n2".to_owned(),
                    ..hello()
                },
            ),
            (
                "tags",
                Hello {
                    tags: vec!["t".to_owned(); 65],
                    ..hello()
                },
            ),
            (
                "tags",
                Hello {
                    tags: vec![long],
                    ..hello()
                },
            ),
            (
                "held",
                Hello {
                    held: Some(tidegate_proto::sync::v1::Position {
                        epoch: 1,
                        revision: 1,
                        root: vec![1; 31].into(),
                    }),
                    ..hello()
                },
            ),
        ];
        for (field, hello) in cases {
            assert_eq!(check_hello(hello), Err(HelloError::Malformed(field)));
        }
    }

    #[test]
    fn rejects_only_edges_below_written_level() {
        let check = |feature_level| {
            let checked = check_hello(Hello {
                feature_level,
                ..hello()
            });
            checked.map(drop).map_err(|rejected| rejected.code())
        };
        assert_eq!(check(PROTOCOL_VERSION), Ok(()));
        assert_eq!(check(PROTOCOL_VERSION + 1), Ok(()), "a newer one");
        assert_eq!(check(PROTOCOL_VERSION - 1), Err("LEVEL_TOO_OLD"));
    }

    #[test]
    fn only_edges_from_the_previous_release_on_are_admitted() {
        let check = |version: &str| {
            let version = version.to_owned();
            check_hello(Hello { version, ..hello() })
        };
        let oldest = release::version_of(release::MINIMUM);
        check(&format!("{oldest}+0a1b2c3d")).unwrap();
        assert_eq!(
            check("0.0.1").unwrap_err().to_string(),
            format!(
                "this edge runs release 0.0.1, and the nodes support edges from {oldest}: upgrade the edge"
            )
        );
    }
}
