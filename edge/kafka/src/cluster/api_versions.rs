//! API versions and features of brokers, and the subset advertised to clients (KIP-35, KIP-511,
//! KIP-584).

use std::collections::BTreeMap;

use bytes::Bytes;
use tidegate_kafka_codec::{
    ApiKey, Direction, Frame, ReadError, RequestHead, Struct, Text, Value, api_key::Disposition,
    layout, response, schema, typed::ResponseError,
};

/// A broker's `ApiVersions` response.
#[derive(Clone, Debug, Default)]
pub(crate) struct ApiVersions {
    versions: BTreeMap<ApiKey, (i16, i16)>,
    /// Supported features, with their version ranges.
    supported: Vec<Feature>,
    /// Features finalised by the cluster.
    finalized: Vec<Feature>,
    /// Epoch of the finalised features.
    pub(super) epoch: i64,
    /// The cluster ID, once an authenticated connection has seen it.
    pub(crate) cluster: Option<Text>,
}

#[derive(Debug, Clone)]
struct Feature {
    name: Text,
    min: i64,
    max: i64,
}

/// Contents of a client's `ApiVersions` request: its software, and the cluster and node it expects.
#[derive(Debug, Default)]
pub(crate) struct ClientInfo {
    pub(crate) software_name: Option<Text>,
    pub(crate) software_version: Option<Text>,
    cluster: Option<Text>,
    node: Option<i64>,
}

/// The requests that a feature requires from some level on. Clients use a feature as soon as they
/// see it, so it is hidden unless these are available.
struct FeatureRequirement {
    feature: &'static str,
    level: i64,
    requests: &'static [(ApiKey, i16)],
}

const FEATURE_REQUIREMENTS: &[FeatureRequirement] = &[
    FeatureRequirement {
        feature: "transaction.version",
        level: 2,
        requests: &[
            (ApiKey::PRODUCE, 12),
            (ApiKey::TXN_OFFSET_COMMIT, 5),
            (ApiKey::END_TXN, 5),
        ],
    },
    FeatureRequirement {
        feature: "group.version",
        level: 1,
        requests: &[(ApiKey::CONSUMER_GROUP_HEARTBEAT, 0)],
    },
    FeatureRequirement {
        feature: "share.version",
        level: 1,
        requests: &[(ApiKey::SHARE_GROUP_HEARTBEAT, 1)],
    },
    FeatureRequirement {
        feature: "streams.version",
        level: 1,
        requests: &[(ApiKey::STREAMS_GROUP_HEARTBEAT, 0)],
    },
];

impl ApiVersions {
    /// Creates one with the given version ranges.
    #[cfg(test)]
    pub(super) fn of(versions: impl IntoIterator<Item = (ApiKey, (i16, i16))>) -> Self {
        Self {
            versions: versions.into_iter().collect(),
            ..Self::default()
        }
    }

    /// Reads the response of a broker.
    pub(crate) fn read(body: &Struct) -> Self {
        let number = |one: &Struct, name| one.int(name).unwrap_or_default();
        let short = |number: i64| i16::try_from(number).unwrap_or_default();
        let versions = body.structs("ApiKeys").map(|one| {
            let range = (number(one, "MinVersion"), number(one, "MaxVersion"));
            let key = ApiKey(short(number(one, "ApiKey")));
            (key, (short(range.0), short(range.1)))
        });
        let features = |list, min, max| {
            let features = body.structs(list).map(|one| Feature {
                name: text(one, "Name").unwrap_or_default(),
                min: number(one, min),
                max: number(one, max),
            });
            features.collect()
        };
        Self {
            versions: versions.collect(),
            supported: features("SupportedFeatures", "MinVersion", "MaxVersion"),
            finalized: features("FinalizedFeatures", "MinVersionLevel", "MaxVersionLevel"),
            epoch: body.int("FinalizedFeaturesEpoch").unwrap_or(-1),
            cluster: None,
        }
    }

    /// Returns the intersection of two brokers' versions.
    pub(super) fn intersect(&self, other: &Self) -> Self {
        let versions = self.versions.iter().filter_map(|(key, own)| {
            let theirs = other.versions.get(key)?;
            let range = (own.0.max(theirs.0), own.1.min(theirs.1));
            (range.0 <= range.1).then_some((*key, range))
        });
        let supported = self.supported.iter().filter_map(|own| {
            let mut theirs = other.supported.iter();
            let theirs = theirs.find(|theirs| theirs.name == own.name)?;
            let name = own.name.clone();
            let (min, max) = (own.min.max(theirs.min), own.max.min(theirs.max));
            (min <= max).then_some(Feature { name, min, max })
        });
        let newest = if self.epoch < other.epoch {
            other
        } else {
            self
        };
        Self {
            versions: versions.collect(),
            supported: supported.collect(),
            finalized: newest.finalized.clone(),
            epoch: newest.epoch,
            cluster: self.cluster.clone(),
        }
    }

    /// Adopts the finalised features of `other` if its epoch is newer.
    pub(super) fn merge_finalized(&mut self, other: &Self) {
        if self.epoch < other.epoch {
            self.finalized.clone_from(&other.finalized);
            self.epoch = other.epoch;
        }
    }

    /// Returns the supported version range of a request type.
    pub(crate) fn versions(&self, key: ApiKey) -> Option<(i16, i16)> {
        self.versions.get(&key).copied()
    }

    /// Builds the response to a client's `ApiVersions` request. `allowed` returns the versions that
    /// the client may use, `node` is the broker it is connected to, if a specific one, and
    /// `is_delegated` means that it logs in there.
    pub(crate) fn respond(
        &self,
        head: &RequestHead,
        client: &ClientInfo,
        allowed: impl Fn(ApiKey) -> Option<(i16, i16)>,
        node: Option<i32>,
        is_delegated: bool,
    ) -> Result<Frame, ReadError> {
        let own = schema::versions(ApiKey::API_VERSIONS).ok_or(ReadError::Unknown)?;
        if layout_of(head.version).is_none() {
            // The client retries with a version from this response, which always uses the first
            // layout.
            let error = Some(ResponseError::UnsupportedVersion);
            let body = body(0, error, &[(ApiKey::API_VERSIONS, own)])?;
            return Ok(response(head.key, 0, head.correlation, &body));
        }
        let error = if !client.is_well_formed() {
            Some(ResponseError::InvalidRequest)
        } else if self.is_misrouted(client, node) {
            Some(ResponseError::RebootstrapRequired)
        } else {
            None
        };
        let offered: Vec<_> = if error.is_none() {
            let is_handled_locally = |key: ApiKey| {
                let is_forwarded = is_delegated && key != ApiKey::API_VERSIONS;
                key.disposition() == Disposition::Respond && !is_forwarded
            };
            let both = self.versions.iter().filter_map(|(key, offered)| {
                let usable = match key.disposition() {
                    Disposition::Respond => schema::versions(*key),
                    _ => allowed(*key),
                };
                let (first, last) = usable.filter(|_| !is_handled_locally(*key))?;
                let range = (first.max(offered.0), last.min(offered.1));
                (range.0 <= range.1).then_some((*key, range))
            });
            // Requests that the edge handles itself, regardless of the cluster and the client's
            // permissions.
            let local = schema::api_keys().filter(|key| is_handled_locally(*key));
            let local = local.filter_map(|key| Some((key, schema::versions(key)?)));
            both.chain(local).collect()
        } else {
            Vec::new()
        };
        let mut body = body(head.version, error, &offered)?;
        if error.is_none() {
            self.write_features(&mut body, &offered);
        }
        Ok(response(head.key, head.version, head.correlation, &body))
    }

    /// Returns true if the client expects another cluster or broker than the one it has reached
    /// (KIP-1242).
    pub(crate) fn is_misrouted(&self, client: &ClientInfo, node: Option<i32>) -> bool {
        let is_other_cluster =
            client.cluster.is_some() && self.cluster.is_some() && client.cluster != self.cluster;
        let is_other_node = client
            .node
            .zip(node)
            .is_some_and(|(expected, reached)| expected != i64::from(reached));
        is_other_cluster || is_other_node
    }

    fn write_features(&self, body: &mut Struct, offered: &[(ApiKey, (i16, i16))]) {
        let has = |(key, version): &(ApiKey, i16)| {
            let mut found = offered.iter().filter(|(known, _)| known == key);
            found.any(|(_, (_, last))| last >= version)
        };
        // The highest level whose required requests are all available.
        let usable = |feature: &Feature| {
            let mut needs = FEATURE_REQUIREMENTS
                .iter()
                .filter(|need| need.feature == feature.name.as_str());
            let missing = needs.find(|need| !need.requests.iter().all(has));
            missing.map_or(feature.max, |need| feature.max.min(need.level - 1))
        };
        // Clients before version 4 treat a feature with minimum version 0 as an error.
        let is_old = layout_of(3).is_some_and(|old| std::ptr::eq(old, body.layout()));
        let supported = self.supported.iter().filter(|one| !is_old || one.min > 0);
        let supported = supported.filter(|one| usable(one) >= one.min);
        set_features(
            body,
            "SupportedFeatures",
            ["MinVersion", "MaxVersion"],
            supported.map(|one| (one.name.clone(), one.min, usable(one))),
        );
        let finalized = self
            .finalized
            .iter()
            .filter(|one| usable(one) >= one.min.max(1));
        let names = ["MinVersionLevel", "MaxVersionLevel"];
        set_features(
            body,
            "FinalizedFeatures",
            names,
            finalized.map(|one| (one.name.clone(), one.min, usable(one))),
        );
        body.set("FinalizedFeaturesEpoch", Value::Int(self.epoch));
    }
}

impl ClientInfo {
    /// Parses an `ApiVersions` request. An unknown version yields the default.
    pub(crate) fn read(head: &RequestHead, frame: &Bytes) -> Result<Self, ReadError> {
        if layout_of(head.version).is_none() {
            return Ok(Self::default());
        }
        let body = head.read_body(frame)?;
        Ok(Self {
            software_name: text(&body, "ClientSoftwareName"),
            software_version: text(&body, "ClientSoftwareVersion"),
            cluster: text(&body, "ClusterId"),
            node: body.int("NodeId").filter(|node| *node >= 0),
        })
    }

    /// Returns true if the names have the format that brokers require.
    fn is_well_formed(&self) -> bool {
        let is_name = |text: &Text| {
            let is_inner = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.');
            let text = text.as_bytes();
            text.iter().copied().all(is_inner)
                && text.first().is_some_and(u8::is_ascii_alphanumeric)
                && text.last().is_some_and(u8::is_ascii_alphanumeric)
        };
        let names = [&self.software_name, &self.software_version];
        names.into_iter().flatten().all(is_name)
    }
}

fn text(body: &Struct, name: &str) -> Option<Text> {
    match body.get(name)? {
        Value::Text(text) => Some(text.clone()),
        _ => None,
    }
}

fn layout_of(version: i16) -> Option<&'static schema::Layout> {
    layout(Direction::Response, ApiKey::API_VERSIONS, version)
}

/// Returns the layout of an array's elements.
fn element_of(body: &Struct, name: &str) -> Option<&'static schema::Layout> {
    let layout = body.layout();
    layout.fields().get(layout.position(name)?)?.shape.layout()
}

fn body(
    version: i16,
    error: Option<ResponseError>,
    offered: &[(ApiKey, (i16, i16))],
) -> Result<Struct, ReadError> {
    let mut body = Struct::blank(layout_of(version).ok_or(ReadError::Unknown)?);
    let code = error.map_or(0, |error| error.code());
    body.set("ErrorCode", Value::Int(code.into()));
    let element = element_of(&body, "ApiKeys").ok_or(ReadError::Unknown)?;
    let keys = offered.iter().map(|(key, (first, last))| {
        let mut one = Struct::blank(element);
        one.set("ApiKey", Value::Int(key.0.into()));
        one.set("MinVersion", Value::Int((*first).into()));
        one.set("MaxVersion", Value::Int((*last).into()));
        Value::Struct(one)
    });
    body.set("ApiKeys", Value::List(keys.collect()));
    Ok(body)
}

fn set_features(
    body: &mut Struct,
    list: &str,
    [min, max]: [&str; 2],
    features: impl Iterator<Item = (Text, i64, i64)>,
) {
    let Some(element) = element_of(body, list) else {
        return;
    };
    let features = features.map(|(name, from, to)| {
        let mut one = Struct::blank(element);
        one.set("Name", Value::Text(name));
        one.set(min, Value::Int(from));
        one.set(max, Value::Int(to));
        Value::Struct(one)
    });
    body.set(list, Value::List(features.collect()));
}
