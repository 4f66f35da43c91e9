//! Who uses APIs: connections and bytes by application and API key.
//!
//! Requests cost nothing for it: sessions know their bytes anyway, and a scrape adds them up.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tidegate_edge_core::metrics::OTHER_APIS;
use tokio::time::Instant;

use crate::sessions::KafkaSession;

/// Most series of an edge. Sessions that find no place are counted together, as `_other`.
const SERIES_MAX: usize = 4096;
/// How long a series without a connection keeps its place when others need one: its last numbers have been scraped by then.
const KEPT: Duration = Duration::from_secs(3600);

/// What is counted apart, by ids.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Series {
    api: Box<str>,
    application: Box<str>,
    /// Empty for clients that have shown no key.
    key: Box<str>,
}

/// The numbers of a series.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Passed {
    /// Open now.
    pub(crate) connections: u64,
    /// Bytes that clients have sent.
    pub(crate) sent: u64,
    /// Bytes that they have received.
    pub(crate) received: u64,
}

/// The counters of one edge.
#[derive(Debug, Default)]
pub(crate) struct Applications(Mutex<BTreeMap<Series, Sessions>>);

#[derive(Debug, Default)]
struct Sessions {
    open: BTreeMap<u64, Arc<KafkaSession>>,
    /// Number of the next one.
    next: u64,
    /// What passed on those that have ended.
    ended: Passed,
    /// When the last one has ended.
    left: Option<Instant>,
}

/// A session that is counted.
#[derive(Debug)]
pub(crate) struct Counted<'a> {
    applications: &'a Applications,
    series: Series,
    number: u64,
}

impl Applications {
    /// Counts a session until the result is dropped.
    pub(crate) fn count(&self, session: &Arc<KafkaSession>) -> Counted<'_> {
        let mut series = Series::of(session);
        let mut all = self.0.lock();
        if all.len() >= SERIES_MAX && !all.contains_key(&series) {
            let now = Instant::now();
            all.retain(|_, sessions| sessions.are_of_interest(now));
            if all.len() >= SERIES_MAX {
                series = Series::others();
            }
        }
        let sessions = all.entry(series.clone()).or_default();
        let number = sessions.next;
        sessions.next += 1;
        sessions.open.insert(number, Arc::clone(session));
        Counted {
            applications: self,
            series,
            number,
        }
    }

    /// All series with their numbers.
    pub(crate) fn all(&self) -> Vec<(Series, Passed)> {
        let all = self.0.lock();
        let all = all.iter();
        all.map(|(series, sessions)| (series.clone(), sessions.passed()))
            .collect()
    }
}

impl Drop for Counted<'_> {
    fn drop(&mut self) {
        let mut all = self.applications.0.lock();
        if let Some(sessions) = all.get_mut(&self.series) {
            sessions.end(self.number);
        }
    }
}

impl Series {
    fn of(session: &KafkaSession) -> Self {
        let text = |text: &Option<String>| text.as_deref().unwrap_or_default().into();
        Self {
            api: session.api.as_str().into(),
            application: text(&session.application),
            key: text(&session.key),
        }
    }

    fn others() -> Self {
        Self {
            api: OTHER_APIS.into(),
            application: OTHER_APIS.into(),
            key: OTHER_APIS.into(),
        }
    }

    pub(crate) fn labels(&self) -> Vec<(&'static str, &str)> {
        vec![
            ("api", &*self.api),
            ("application", &*self.application),
            ("key", &*self.key),
        ]
    }
}

impl Sessions {
    fn are_of_interest(&self, now: Instant) -> bool {
        let is_recent = |left| now.duration_since(left) < KEPT;
        !self.open.is_empty() || self.left.is_some_and(is_recent)
    }

    fn passed(&self) -> Passed {
        let open = self.open.values();
        open.fold(self.ended, |sum, session| Passed {
            connections: sum.connections + 1,
            ..sum.with(session)
        })
    }

    fn end(&mut self, number: u64) {
        if let Some(session) = self.open.remove(&number) {
            self.ended = self.ended.with(&session);
            self.left = Some(Instant::now());
        }
    }
}

impl Passed {
    /// With the bytes of one more session.
    fn with(self, session: &KafkaSession) -> Self {
        let (sent, received) = session.passed();
        Self {
            sent: self.sent + sent,
            received: self.received + received,
            ..self
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use tidegate_model::ApiId;

    use super::*;

    fn session(application: &str, key: Option<&str>) -> Arc<KafkaSession> {
        Arc::new(KafkaSession {
            id: "connection".to_owned(),
            api: ApiId::parse("orders").unwrap(),
            node: None,
            remote: ([127, 0, 0, 1], 9092).into(),
            principal: application.to_owned(),
            mechanism: None,
            plan: None,
            application: Some(application.to_owned()),
            key: key.map(str::to_owned),
            subscription: None,
            client_id: None,
            software: None,
            since_ms: 0,
            sent: AtomicU64::new(10),
            received: AtomicU64::new(1),
        })
    }

    /// The numbers of an application and its key.
    fn passed(applications: &Applications, application: &str, key: &str) -> Option<[u64; 3]> {
        let all = applications.all().into_iter();
        let mut found =
            all.filter(|(series, _)| (&*series.application, &*series.key) == (application, key));
        let (_, passed) = found.next()?;
        Some([passed.connections, passed.sent, passed.received])
    }

    #[test]
    fn bytes_count_while_they_pass_and_stay_when_a_session_ends() {
        let applications = Applications::default();
        let first = session("shop", Some("k1"));
        let counted = applications.count(&first);
        let _second = applications.count(&session("shop", Some("k1")));
        let _other_key = applications.count(&session("shop", Some("k2")));
        let _without_key = applications.count(&session("till", None));
        first.sent.fetch_add(5, Ordering::Relaxed);
        assert_eq!(passed(&applications, "shop", "k1"), Some([2, 25, 2]));
        drop(counted);
        assert_eq!(passed(&applications, "shop", "k1"), Some([1, 25, 2]));
        assert_eq!(passed(&applications, "shop", "k2"), Some([1, 10, 1]));
        assert_eq!(passed(&applications, "till", ""), Some([1, 10, 1]));
    }

    #[tokio::test(start_paused = true)]
    async fn applications_beyond_the_most_are_counted_together_until_others_are_long_gone() {
        let applications = Applications::default();
        let _stays = applications.count(&session("stays", None));
        for number in 1..SERIES_MAX {
            drop(applications.count(&session(&number.to_string(), None)));
        }
        for late in ["late", "later"] {
            drop(applications.count(&session(late, None)));
        }
        assert_eq!(applications.all().len(), SERIES_MAX + 1);
        assert_eq!(passed(&applications, "late", ""), None);
        let others = passed(&applications, OTHER_APIS, OTHER_APIS);
        assert_eq!(others, Some([0, 20, 2]));

        tokio::time::advance(KEPT).await;
        drop(applications.count(&session("late", None)));
        assert_eq!(applications.all().len(), 2);
        assert_eq!(passed(&applications, "late", ""), Some([0, 10, 1]));
    }
}
