//! Listener claims as stored text, and which stored claims a draft could collide with.
//!
//! Two APIs collide when a claim of one begins with a claim of the other. The replicated rules enforce this under concurrent
//! writes; the check here comes first because it gives better errors. It looks claims up by text and by prefix, so its cost
//! does not depend on the number of APIs.
//!
//! | An API that listens on | claims |
//! |---|---|
//! | the path `/a` of every host | `/a/` |
//! | the path `/a` of the host `h` | `h/a/` |
//! | the host `h`, for Kafka | `tls://h/` |
//! | the host `h`, for TCP | `tls://h/tcp/` |
//!
//! Kafka clients call the brokers of `h` by names of their own: `broker-7-h` stands below `h`, as `tls://h/broker-7/`.

use tidegate_model::{Violation, validate::ListenerClaim};
use tidegate_state::{StateReader, TXN_CLAIM_SLASHES_MAX, query};

use crate::Fault;

/// Claims read below one path: one is enough to refuse a draft, a few make a better message.
const DESCENDANTS_MAX: usize = 8;
/// Claims read at once.
const PAGE: usize = 64;

/// Begins the stored form of a claim that is a host alone (matched by SNI).
const HOST_ONLY: &str = "tls://";
/// Ends the stored form of a host that has no brokers.
const TCP: &str = "/tcp/";

/// The stored form of what an API listens on; it always ends in a slash.
pub(super) fn text(claim: &ListenerClaim) -> String {
    let host = claim.host.as_deref().unwrap_or_default();
    if !claim.path.is_empty() {
        return format!("{host}{}", claim.path);
    }
    match claim.has_brokers {
        true => format!("{HOST_ONLY}{}/", place(host)),
        false => format!("{HOST_ONLY}{}{TCP}", place(host)),
    }
}

/// A stored claim as people know it: where in the order of hosts one stands is of no interest to them.
pub(super) fn shown(stored: &str) -> String {
    let claim = parse(stored, String::new(), String::new());
    match claim.host.filter(|_| claim.path.is_empty()) {
        Some(host) => format!("{HOST_ONLY}{host}"),
        None => stored.to_owned(),
    }
}

/// Where a host stands: `h` for itself, `h/broker-7` for `broker-7-h`.
fn place(mut host: &str) -> String {
    let mut brokers = Vec::new();
    while let Some((broker, of)) = split_broker(host) {
        brokers.push(broker);
        host = of;
    }
    let parts = std::iter::once(host).chain(brokers.into_iter().rev());
    parts.collect::<Vec<_>>().join("/")
}

/// Splits `broker-<id>-<host>` behind the id.
fn split_broker(host: &str) -> Option<(&str, &str)> {
    let id_and_host = host.strip_prefix("broker-")?;
    let (id, of) = id_and_host.split_once('-')?;
    let is_id = !id.is_empty() && id.bytes().all(|byte| byte.is_ascii_digit());
    let broker = host.strip_suffix(of)?.strip_suffix('-')?;
    (is_id && !of.is_empty()).then_some((broker, of))
}

/// What is wrong if the claims of an API, in their stored form, are more than can be looked for together with those of the
/// documents before it.
pub(super) fn excess(claims: &[String], before: &[ListenerClaim]) -> Option<Violation> {
    let slashes = |claim: &str| claim.matches('/').count();
    let own: usize = claims.iter().map(|claim| slashes(claim)).sum();
    let others: usize = before.iter().map(|claim| slashes(&text(claim))).sum();
    let found = own + others;
    (found > TXN_CLAIM_SLASHES_MAX).then(|| {
        let expected = format!(
            "at most {TXN_CLAIM_SLASHES_MAX} slashes in the paths of all APIs applied together"
        );
        Violation::new("listeners", found, expected)
    })
}

/// All claims of other APIs that those of the API `api_id`, in their stored form, could collide with.
pub(super) fn rivals(
    state: &dyn StateReader,
    environment: &str,
    api_id: &str,
    claims: &[String],
) -> Result<Vec<ListenerClaim>, Fault> {
    let mut rivals = Vec::new();
    for wanted in claims {
        let mut holders = at_or_below(state, environment, wanted, api_id)?;
        for ancestor in ancestors(wanted) {
            let holder = query::holder_of_claim(state, environment, ancestor)?;
            holders.extend(holder.map(|holder| (ancestor.to_owned(), holder)));
        }
        for (found, holder) in holders {
            if holder == api_id {
                continue;
            }
            let name = query::api(state, environment, &holder)?.map(|api| api.value.name);
            rivals.push(parse(&found, holder, name.unwrap_or_default()));
        }
    }
    rivals.sort_by(|a, b| (&a.api_id, &a.host, &a.path).cmp(&(&b.api_id, &b.host, &b.path)));
    rivals.dedup_by(|a, b| (&a.api_id, &a.host, &a.path) == (&b.api_id, &b.host, &b.path));
    Ok(rivals)
}

fn parse(text: &str, api_id: String, api_name: String) -> ListenerClaim {
    if let Some(place) = text.strip_prefix(HOST_ONLY) {
        let without_brokers = place.strip_suffix(TCP);
        let mut parts = without_brokers.unwrap_or(place).split_terminator('/');
        let host = parts.next().unwrap_or_default().to_owned();
        let host = parts.fold(host, |host, broker| format!("{broker}-{host}"));
        return ListenerClaim {
            api_id,
            api_name,
            host: Some(host),
            path: String::new(),
            has_brokers: without_brokers.is_none(),
        };
    }
    let (host, path) = text.split_at(text.find('/').unwrap_or(text.len()));
    let host = (!host.is_empty()).then(|| host.to_owned());
    ListenerClaim {
        api_id,
        api_name,
        host,
        path: path.to_owned(),
        has_brokers: false,
    }
}

/// What stands above a claim: `/` and `/a/` for `/a/b/`.
fn ancestors(claim: &str) -> impl Iterator<Item = &str> {
    let ends = claim.match_indices('/').map(|(at, _)| at + 1);
    let ends = ends.filter(move |end| *end < claim.len());
    ends.map(move |end| &claim[..end])
}

/// The first few claims at or below `wanted` that other APIs hold.
fn at_or_below(
    state: &dyn StateReader,
    environment: &str,
    wanted: &str,
    api_id: &str,
) -> Result<Vec<(String, String)>, Fault> {
    let mut found = Vec::new();
    let mut after = None;
    loop {
        let page = query::claims_from(state, environment, wanted, after.as_deref(), PAGE)?;
        let others = page.items.into_iter();
        let others = others.filter(|(_, holder)| holder != api_id);
        found.extend(others.take(DESCENDANTS_MAX - found.len()));
        match page.next {
            Some(next) if found.len() < DESCENDANTS_MAX => after = Some(next),
            _ => return Ok(found),
        }
    }
}

#[cfg(test)]
mod tests {
    use tidegate_state::{
        ApiRecord, MemoryState, Txn, apply,
        op::{PutApi, PutEnvironment},
    };

    use super::*;

    #[test]
    fn the_stored_form_reads_back() {
        let (kafka, other) = (true, false);
        for (host, path, has_brokers, stored) in [
            (None, "/", other, "/"),
            (None, "/a/b/", other, "/a/b/"),
            (Some("x.example"), "/a/", other, "x.example/a/"),
            (Some("h:8443"), "", other, "tls://h:8443/tcp/"),
            (Some("h"), "", kafka, "tls://h/"),
            (Some("tcp"), "", kafka, "tls://tcp/"),
            (Some("broker-7-h"), "", kafka, "tls://h/broker-7/"),
            (
                Some("broker-1-broker-22-h-a"),
                "",
                other,
                "tls://h-a/broker-22/broker-1/tcp/",
            ),
            (Some("broker-x-h"), "", kafka, "tls://broker-x-h/"),
            (Some("broker-7-"), "", kafka, "tls://broker-7-/"),
        ] {
            let claim = ListenerClaim {
                api_id: "a".to_owned(),
                api_name: "A".to_owned(),
                host: host.map(str::to_owned),
                path: path.to_owned(),
                has_brokers,
            };
            assert_eq!(text(&claim), stored);
            let again = parse(stored, "a".to_owned(), "A".to_owned());
            assert_eq!(again, claim);
            let known = match host.filter(|_| path.is_empty()) {
                Some(host) => format!("tls://{host}"),
                None => stored.to_owned(),
            };
            assert_eq!(shown(stored), known);
        }
    }

    #[test]
    fn documents_count_together() {
        let claim = ListenerClaim {
            api_id: "a".to_owned(),
            api_name: "A".to_owned(),
            host: None,
            path: "/".repeat(TXN_CLAIM_SLASHES_MAX - 2),
            has_brokers: false,
        };
        let own = |path: &str| [path.to_owned()];
        assert_eq!(excess(&own("/a/"), std::slice::from_ref(&claim)), None);
        let found = excess(&own("/a/b/"), &[claim]).unwrap();
        assert_eq!((&*found.path, &*found.value), ("listeners", "50001"));
    }

    /// There are two APIs with two claims each.
    #[test]
    fn rivals_stand_above_and_below_and_siblings_do_not_matter() {
        let mut state = MemoryState::new();
        let environment = "DEFAULT".to_owned();
        let put = |id: &str, claims: [&str; 2]| PutApi {
            environment: environment.clone(),
            record: ApiRecord {
                id: id.to_owned(),
                name: format!("name of {id}"),
                claims: claims.map(str::to_owned).to_vec(),
                ..ApiRecord::default()
            },
        };
        let made = PutEnvironment {
            id: environment.clone(),
            api_key_pepper: vec![1; 32].into(),
        };
        let txn = Txn {
            ops: vec![
                made.into(),
                put("a", ["/a/b/", "/a/b/c/"]).into(),
                put("d", ["/d/", "/a-b/"]).into(),
            ],
            ..Txn::default()
        };
        state.commit(apply(&state, 1, &txn).unwrap().writes);
        let check = |api: &str, wanted: &str, expected: &[&str]| {
            let found = rivals(&state, &environment, api, &[wanted.to_owned()]).unwrap();
            let paths: Vec<_> = found.iter().map(|rival| rival.path.as_str()).collect();
            assert_eq!(paths, expected, "{wanted}");
        };
        check("new", "/a/", &["/a/b/", "/a/b/c/"]);
        check("new", "/a/b/c/d/", &["/a/b/", "/a/b/c/"]);
        check("new", "/a/b/", &["/a/b/", "/a/b/c/"]);
        check("a", "/a/b/", &[]);
        check("new", "/a/x/", &[]);
        check("new", "/", &["/a/b/", "/a/b/c/", "/a-b/", "/d/"]);
    }

    #[test]
    fn ancestors_are_the_strictly_shorter_paths() {
        let check = |claim, expected: &[&str]| {
            assert_eq!(ancestors(claim).collect::<Vec<_>>(), expected, "{claim}");
        };
        check("/a/b/", &["/", "/a/"]);
        check("h/a/", &["h/"]);
        check("/", &[]);
    }
}
