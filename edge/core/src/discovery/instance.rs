//! One discovered endpoint.

use super::report::InstanceReport;

/// Most endpoints of one group that are found; further ones are left out, and a warning says so. A definition
/// may hold as many.
pub const INSTANCES_MAX: usize = 1000;

/// One endpoint that was found.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Instance {
    /// How its source calls it; unique there.
    pub id: Box<str>,
    /// Its address or name.
    pub host: Box<str>,
    /// Its port.
    pub port: u16,
    /// What it is called in `Host` and in its certificate, if that is not its host.
    pub name: Option<Box<str>>,
    /// Whether it speaks TLS, if its source knows.
    pub secured: Option<bool>,
    /// Its base path, if its source knows one.
    pub path: Option<Box<str>>,
    /// Its share of requests; 0 counts as 1.
    pub weight: u32,
    /// Used only while no endpoint of a lower number is left; 0 is a primary one.
    pub priority: u16,
    /// The tenant whose edges use it; all do without.
    pub tenant: Option<Box<str>>,
    /// What its source says about it, for people.
    pub tags: Box<[Box<str>]>,
}

impl Instance {
    /// An endpoint of which nothing else is known.
    #[must_use]
    pub fn new(id: &str, host: &str, port: u16) -> Self {
        Self {
            id: id.into(),
            host: host.into(),
            port,
            name: None,
            secured: None,
            path: None,
            weight: 1,
            priority: 0,
            tenant: None,
            tags: Box::default(),
        }
    }

    /// What people see of it, when it is called `name`.
    pub(super) fn report(&self, name: &str) -> InstanceReport {
        let host = &self.host;
        InstanceReport {
            name: name.to_owned(),
            address: if host.contains(':') {
                format!("[{host}]:{}", self.port)
            } else {
                format!("{host}:{}", self.port)
            },
            weight: self.weight.max(1),
            priority: self.priority,
            tenant: self.tenant.as_deref().map(str::to_owned),
            tags: self.tags.iter().map(ToString::to_string).collect(),
        }
    }

    /// Whether calls to `other` are calls to the same endpoint: connections and health go on.
    pub(super) fn is_same_endpoint(&self, other: &Self) -> bool {
        (&self.id, &self.host, self.port) == (&other.id, &other.host, other.port)
            && self.name == other.name
            && self.secured == other.secured
            && self.path == other.path
    }
}
