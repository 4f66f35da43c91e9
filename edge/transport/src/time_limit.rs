//! A time limit that can name itself in the record of a request.

use std::{fmt, time::Duration};

/// A time limit with the setting that it comes from. It is displayed as having expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeLimit {
    /// What a user must change to get more time.
    pub setting: &'static str,
    /// Its value.
    pub time: Duration,
}

impl TimeLimit {
    /// Creates the limit that `setting` gives.
    #[must_use]
    pub const fn new(setting: &'static str, time: Duration) -> Self {
        Self { setting, time }
    }

    pub(crate) const fn connect(time: Duration) -> Self {
        Self::new("the endpoint's connectTimeout", time)
    }

    pub(crate) const fn response_head(time: Duration) -> Self {
        Self::new("the endpoint's timeout (readTimeout)", time)
    }

    /// Creates the limit of a pause in an endpoint's response.
    #[must_use]
    pub const fn response_pause(time: Duration) -> Self {
        Self::new("the endpoint's timeout (idleTimeout)", time)
    }

    pub(crate) const fn client_pause(time: Duration) -> Self {
        Self::new("the edge's --idle-timeout", time)
    }

    pub(crate) const fn upload(time: Duration) -> Self {
        Self::new("the edge's limit for a whole upload", time)
    }

    /// Returns the longer limit; `self` if they are equal.
    #[must_use]
    pub fn or_longer(self, other: Self) -> Self {
        if other.time > self.time { other } else { self }
    }
}

impl fmt::Display for TimeLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {:?} has expired", self.setting, self.time)
    }
}
