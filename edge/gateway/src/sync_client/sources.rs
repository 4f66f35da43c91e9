//! Whom to follow next: relays first, then near nodes, all of them in turn, none that was caught lying, with full jitter.

use std::time::Duration;

use tidegate_proto::sync::v1::Source as Told;
use tokio::time::Instant;

/// Shortest and longest pause before a new attempt: thousands of edges must not return in step.
const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// How long a source that offered something untrue is left alone.
const BAN: Duration = Duration::from_secs(5 * 60);
/// The same when there is no other source to ask. Nothing it says is believed unproven, and an edge that asks
/// nobody would not even learn of a revoked key.
const BAN_OF_LAST: Duration = Duration::from_secs(15);
/// Addresses kept, configured and learnt ones.
const SOURCES_MAX: usize = 64;
/// An edge that was sent far away looks for a near node after a time between these: long enough that it is no flapping,
/// spread so that a region does not return as one.
const HOMESICK_MIN: Duration = Duration::from_secs(5 * 60);
const HOMESICK_MAX: Duration = Duration::from_secs(15 * 60);

/// The known nodes.
#[derive(Debug)]
pub(crate) struct Sources {
    nodes: Vec<Source>,
    next: usize,
    /// Where this edge begins. Were it the same for all, every node that stops would send its edges to the same other one.
    start: usize,
    /// Configured nodes come first and are never forgotten.
    configured: usize,
    /// Region of this edge; with an empty one every node is as near as any.
    region: String,
}

#[derive(Debug)]
struct Source {
    url: String,
    /// Region of the node; empty when unknown.
    region: String,
    /// Another edge that hands on what it has.
    is_relay: bool,
    banned_until: Option<Instant>,
    /// Tried since an edge was last taken somewhere.
    tried: bool,
}

impl Source {
    fn new(url: String) -> Self {
        Self {
            url,
            region: String::new(),
            is_relay: false,
            banned_until: None,
            tried: false,
        }
    }

    fn is_free(&self, now: Instant) -> bool {
        self.banned_until.is_none_or(|until| until <= now)
    }
}

impl Sources {
    /// `start` spreads edges over the nodes, and over the relays if there are any.
    pub(crate) fn new(urls: &[String], relays: &[String], region: &str, start: usize) -> Self {
        let relays = relays.iter().map(|url| Source {
            is_relay: true,
            ..Source::new(url.clone())
        });
        let nodes: Vec<Source> = relays
            .chain(urls.iter().cloned().map(Source::new))
            .collect();
        let next = if nodes.is_empty() {
            0
        } else {
            start % nodes.len()
        };
        Self {
            configured: nodes.len(),
            nodes,
            next,
            start,
            region: region.to_owned(),
        }
    }

    /// The next node that may be asked, or when one may be asked again.
    ///
    /// The nearest come first; when all were tried in vain, it begins anew.
    pub(crate) fn next(&mut self, now: Instant) -> Result<String, Instant> {
        let untried = |source: &Source| source.is_free(now) && !source.tried;
        if !self.nodes.iter().any(untried) {
            for source in &mut self.nodes {
                source.tried = false;
            }
        }
        let count = self.nodes.len();
        let turn = (0..count).map(|step| (self.next + step) % count);
        let open = turn.filter(|at| untried(&self.nodes[*at]));
        // The first of those that are as near.
        if let Some(at) = open.min_by_key(|at| self.distance(&self.nodes[*at])) {
            self.next = (at + 1) % count;
            self.nodes[at].tried = true;
            return Ok(self.nodes[at].url.clone());
        }
        let until = self
            .nodes
            .iter()
            .filter_map(|source| source.banned_until)
            .min();
        Err(until.unwrap_or(now + PAUSE_MAX))
    }

    /// Relays are there to be used; without a region every node is as near as any.
    fn distance(&self, source: &Source) -> u8 {
        match source {
            source if source.is_relay => 0,
            source if self.region.is_empty() || source.region == self.region => 1,
            _ => 2,
        }
    }

    /// True if a URL is that of a relay.
    pub(crate) fn is_relay(&self, url: &str) -> bool {
        let mut nodes = self.nodes.iter();
        nodes.any(|source| source.url == url && source.is_relay)
    }

    /// Notes that a node took this edge: from now on every node is worth a try again. Gives when to look for a nearer
    /// one, if there is one.
    pub(crate) fn taken(&mut self, url: &str, now: Instant) -> Option<Instant> {
        for source in &mut self.nodes {
            source.tried = false;
        }
        let here = self.nodes.iter().filter(|source| source.url == url);
        let here = here.map(|source| self.distance(source)).min();
        let here = here.unwrap_or(u8::MAX);
        let mut nodes = self.nodes.iter();
        let has_nearer = nodes.any(|source| source.is_free(now) && self.distance(source) < here);
        has_nearer.then(|| now + rand::random_range(HOMESICK_MIN..=HOMESICK_MAX))
    }

    /// Notes that a node asked this edge to follow another one: all others are tried first.
    pub(crate) fn left(&mut self, url: &str) {
        for source in self.nodes.iter_mut().filter(|source| source.url == url) {
            source.tried = true;
        }
    }

    /// Leaves a node alone for a while.
    pub(crate) fn ban(&mut self, url: &str, now: Instant) {
        let has_other = self
            .nodes
            .iter()
            .any(|source| source.url != url && source.is_free(now));
        let ban = if has_other { BAN } else { BAN_OF_LAST };
        for source in self.nodes.iter_mut().filter(|source| source.url == url) {
            source.banned_until = Some(now + ban);
        }
    }

    /// Takes the list of nodes that one of them gave. Those it does not name any more are forgotten, unless they were
    /// configured.
    pub(crate) fn replace(&mut self, told: Vec<Told>) {
        let mut position = 0;
        let configured = self.configured;
        self.nodes.retain(|source| {
            position += 1;
            position <= configured || told.iter().any(|told| told.url == source.url)
        });
        self.learn(told.iter().map(|told| told.url.clone()).collect());
        self.next = self.start % self.nodes.len().max(1);
        for Told { url, region } in told {
            for source in self.nodes.iter_mut().filter(|source| source.url == url) {
                source.region.clone_from(&region);
            }
        }
    }

    /// Remembers nodes that another node named. They are held to the same certificate authority,
    /// token and root pin as the configured ones.
    pub(crate) fn learn(&mut self, urls: Vec<String>) {
        for url in urls {
            let is_known = self.nodes.iter().any(|source| source.url == url);
            if is_known || !crate::config::is_control_url(&url) {
                continue;
            }
            if self.nodes.len() >= SOURCES_MAX {
                self.nodes.remove(self.configured);
                self.next = 0;
            }
            self.nodes.push(Source::new(url));
        }
    }
}

/// A random pause between [`PAUSE_MIN`] and [`PAUSE_MAX`].
pub(crate) fn pause() -> Duration {
    rand::random_range(PAUSE_MIN..=PAUSE_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sources(count: usize) -> Sources {
        let urls: Vec<String> = (0..count)
            .map(|index| format!("https://n{index}:1"))
            .collect();
        Sources::new(&urls, &[], "eu", 0)
    }

    fn told(nodes: &[(&str, &str)]) -> Vec<Told> {
        let told = nodes.iter().map(|(url, region)| Told {
            url: format!("https://{url}:1"),
            region: (*region).to_owned(),
        });
        told.collect()
    }

    fn tries(sources: &mut Sources, count: usize) -> Vec<String> {
        let now = Instant::now();
        let tried = (0..count).map(|_| sources.next(now).unwrap());
        tried
            .map(|url| url.replace("https://", "").replace(":1", ""))
            .collect()
    }

    #[test]
    fn all_nodes_are_tried_in_turn() {
        assert_eq!(tries(&mut sources(3), 4), ["n0", "n1", "n2", "n0"]);
    }

    #[test]
    fn edges_stay_spread_over_the_nodes_that_they_are_told_of() {
        let first = |start| {
            let mut sources = Sources::new(&["https://n0:1".to_owned()], &[], "", start);
            sources.replace(told(&[("n0", ""), ("n1", ""), ("n2", "")]));
            tries(&mut sources, 1).remove(0)
        };
        assert_eq!([3, 4, 5].map(first), ["n0", "n1", "n2"]);
    }

    #[test]
    fn near_nodes_come_first_and_far_ones_before_any_is_tried_again() {
        let mut sources = sources(1);
        sources.replace(told(&[("n0", "us"), ("a", "eu"), ("b", "eu"), ("c", "us")]));
        assert_eq!(tries(&mut sources, 4), ["a", "b", "c", "n0"]);
        assert_eq!(tries(&mut sources, 1), ["a"]);
    }

    #[test]
    fn relays_come_before_every_node_and_are_returned_to() {
        let now = Instant::now();
        let url = |name: &str| format!("https://{name}:1");
        let mut sources = Sources::new(&[url("n0")], &[url("r0"), url("r1")], "", 2);
        assert_eq!(tries(&mut sources, 3), ["r0", "r1", "n0"]);
        assert!(sources.is_relay(&url("r1")) && !sources.is_relay(&url("n0")));
        assert!(sources.taken(&url("n0"), now).is_some());
        assert_eq!(sources.taken(&url("r1"), now), None);
        // What a relay says of nodes makes none of them a relay, and takes none away.
        sources.replace(told(&[("n1", "eu")]));
        assert_eq!(tries(&mut sources, 4), ["r0", "r1", "n0", "n1"]);
    }

    #[test]
    fn an_edge_far_from_home_returns_some_time() {
        let now = Instant::now();
        let mut sources = sources(1);
        assert_eq!(sources.taken("https://n0:1", now), None, "nothing nearer");
        sources.replace(told(&[("n0", "us"), ("a", "eu")]));
        assert_eq!(sources.taken("https://a:1", now), None);
        let returns = sources.taken("https://n0:1", now).unwrap();
        assert!((now + HOMESICK_MIN..=now + HOMESICK_MAX).contains(&returns));
    }

    #[test]
    fn a_node_that_sends_edges_away_is_asked_again_after_all_others() {
        let mut sources = sources(3);
        sources.replace(told(&[("n0", "eu"), ("n1", "us"), ("n2", "us")]));
        sources.taken("https://n0:1", Instant::now());
        sources.left("https://n0:1");
        assert_eq!(tries(&mut sources, 3), ["n1", "n2", "n0"]);
    }

    #[test]
    fn nodes_that_are_gone_are_forgotten_and_configured_ones_are_not() {
        let mut sources = sources(2);
        sources.replace(told(&[("n0", "eu"), ("a", "eu")]));
        sources.replace(told(&[("n0", "eu"), ("b", "eu")]));
        let mut all = tries(&mut sources, 3);
        all.sort();
        assert_eq!(all, ["b", "n0", "n1"]);
    }

    #[test]
    fn a_banned_node_is_left_alone_for_a_while() {
        let mut sources = sources(2);
        let now = Instant::now();
        sources.ban("https://n0:1", now);
        assert_eq!(sources.next(now), Ok("https://n1:1".to_owned()));
        assert_eq!(sources.next(now), Ok("https://n1:1".to_owned()));
        sources.ban("https://n1:1", now);
        assert_eq!(sources.next(now), Err(now + BAN_OF_LAST));
        let later = now + BAN_OF_LAST;
        assert_eq!(sources.next(later), Ok("https://n1:1".to_owned()));
    }

    #[test]
    fn learnt_nodes_never_push_out_configured_ones() {
        let mut sources = sources(2);
        sources.learn(
            (0..200)
                .map(|index| format!("https://l{index}:1"))
                .collect(),
        );
        sources.learn(vec!["http://clear:1".to_owned(), "nonsense".to_owned()]);
        assert_eq!(sources.nodes.len(), SOURCES_MAX);
        assert_eq!(sources.nodes[1].url, "https://n1:1");
        assert!(
            sources
                .nodes
                .iter()
                .all(|source| source.url.starts_with("https://"))
        );
    }

    #[test]
    fn pauses_are_spread() {
        let pauses: Vec<Duration> = (0..100).map(|_| pause()).collect();
        assert!(
            pauses
                .iter()
                .all(|pause| (PAUSE_MIN..=PAUSE_MAX).contains(pause))
        );
        assert!(pauses.iter().max() > pauses.iter().min());
    }
}
