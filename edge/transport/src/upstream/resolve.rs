//! Names of upstreams: looked up by the system, cached for a short time, addresses used in turn.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::FutureExt as _;
use futures::future::{LocalBoxFuture, Shared};

/// How long an answer is used without asking again: the system's resolver hides the record's own time to live.
const FRESH: Duration = Duration::from_secs(10);

/// How long an old answer is used when asking fails or takes long.
const STALE: Duration = Duration::from_secs(300);

/// How long a lookup may take before an old answer is used in its place.
const PATIENCE: Duration = Duration::from_millis(200);

/// Most addresses kept of one answer.
const ADDRESSES_MAX: usize = 32;

/// Most names kept; requests may bring any number of them.
const NAMES_MAX: usize = 1024;

/// Asks for the addresses of a name. Their port means nothing.
type LookUp = dyn Fn(Box<str>) -> LocalBoxFuture<'static, io::Result<Vec<SocketAddr>>>;

/// Finds the addresses of names for one worker. A name is looked up once at a time, whoever asks for it.
pub struct Resolver {
    look_up: Box<LookUp>,
    names: RefCell<HashMap<Box<str>, Rc<Name>, ahash::RandomState>>,
    /// Counts questions, to tell which name was used last.
    clock: Cell<u64>,
}

#[derive(Default)]
struct Name {
    answer: RefCell<Option<Answer>>,
    /// The lookup that is under way.
    lookup: RefCell<Option<Lookup>>,
    turn: Cell<usize>,
    used: Cell<u64>,
}

#[derive(Clone)]
struct Answer {
    at: Instant,
    addresses: Rc<[SocketAddr]>,
}

#[derive(Clone)]
struct Lookup {
    begun: Instant,
    found: Shared<LocalBoxFuture<'static, Found>>,
}

type Found = Result<Rc<[SocketAddr]>, Arc<io::Error>>;

impl std::fmt::Debug for Resolver {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Resolver")
            .field("names", &self.names.borrow().len())
            .finish_non_exhaustive()
    }
}

impl Default for Resolver {
    /// Asks the system.
    fn default() -> Self {
        Self::asking(|host| {
            async move {
                let found = tokio::net::lookup_host((&*host, 0)).await?;
                Ok(found.take(ADDRESSES_MAX).collect())
            }
            .boxed_local()
        })
    }
}

impl Resolver {
    fn asking(
        look_up: impl Fn(Box<str>) -> LocalBoxFuture<'static, io::Result<Vec<SocketAddr>>> + 'static,
    ) -> Self {
        Self {
            look_up: Box::new(look_up),
            names: RefCell::default(),
            clock: Cell::new(0),
        }
    }

    /// The addresses to try, beginning with the one whose turn it is.
    ///
    /// # Errors
    /// The name cannot be resolved.
    pub async fn addresses(&self, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        if let Ok(address) = host.parse::<IpAddr>() {
            return Ok(vec![SocketAddr::new(address, port)]);
        }
        let name = self.name(host);
        let mut addresses = self.find(&name, host).await?.to_vec();
        let turn = name.turn.get();
        name.turn.set(turn.wrapping_add(1));
        let first = turn % addresses.len();
        addresses.rotate_left(first);
        for address in &mut addresses {
            address.set_port(port);
        }
        Ok(addresses)
    }

    fn name(&self, host: &str) -> Rc<Name> {
        let now = self.clock.get() + 1;
        self.clock.set(now);
        let mut names = self.names.borrow_mut();
        if names.len() >= NAMES_MAX && !names.contains_key(host) {
            let oldest = names.iter().min_by_key(|(_, name)| name.used.get());
            if let Some(oldest) = oldest.map(|(host, _)| host.clone()) {
                names.remove(&oldest);
            }
        }
        let name = names.entry(host.into()).or_default();
        name.used.set(now);
        Rc::clone(name)
    }

    async fn find(&self, name: &Rc<Name>, host: &str) -> io::Result<Rc<[SocketAddr]>> {
        let known = name.answer.borrow().clone();
        let known = known.filter(|answer| answer.at.elapsed() < STALE);
        if let Some(answer) = &known
            && answer.at.elapsed() < FRESH
        {
            return Ok(Rc::clone(&answer.addresses));
        }
        let Lookup { begun, found } = self.lookup(name, host);
        let Some(known) = known else {
            let found = found.await;
            return found.map_err(|error| io::Error::new(error.kind(), error));
        };
        // An endpoint that moved is found at once, and a silent name server holds nobody up who has an answer.
        let patience = PATIENCE.saturating_sub(begun.elapsed());
        match tokio::time::timeout(patience, found).await {
            Ok(Ok(addresses)) => Ok(addresses),
            Ok(Err(_)) | Err(_) => Ok(known.addresses),
        }
    }

    /// The lookup of a name that is under way, or a new one. It goes on though nobody waits for it any more.
    fn lookup(&self, name: &Rc<Name>, host: &str) -> Lookup {
        if let Some(lookup) = &*name.lookup.borrow() {
            return lookup.clone();
        }
        let asked = (self.look_up)(host.into());
        let of = Rc::clone(name);
        let found = async move {
            let found = asked.await;
            of.lookup.take();
            of.learn(found)
        };
        let lookup = Lookup {
            begun: Instant::now(),
            found: found.boxed_local().shared(),
        };
        tokio::task::spawn_local(lookup.found.clone());
        *name.lookup.borrow_mut() = Some(lookup.clone());
        lookup
    }
}

impl Name {
    fn learn(&self, found: io::Result<Vec<SocketAddr>>) -> Found {
        let found = found.map_err(Arc::new)?;
        if found.is_empty() {
            let error = io::Error::new(io::ErrorKind::NotFound, "the name has no address");
            return Err(Arc::new(error));
        }
        let addresses: Rc<[SocketAddr]> = found.into();
        *self.answer.borrow_mut() = Some(Answer {
            at: Instant::now(),
            addresses: Rc::clone(&addresses),
        });
        Ok(addresses)
    }
}

#[cfg(test)]
mod tests {
    use futures::future::{join, join_all};
    use tokio::sync::Notify;

    use super::*;

    fn run(test: impl Future<Output = ()>) {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build_local(Default::default())
            .unwrap();
        runtime.block_on(test);
    }

    fn addresses() -> Vec<SocketAddr> {
        vec!["10.0.0.1:0".parse().unwrap(), "10.0.0.2:0".parse().unwrap()]
    }

    /// Answers as `find` does, and counts how often it is asked.
    fn counting(
        find: impl Fn() -> LocalBoxFuture<'static, io::Result<Vec<SocketAddr>>> + 'static,
    ) -> (Resolver, Rc<Cell<usize>>) {
        let asked = Rc::new(Cell::new(0));
        let count = Rc::clone(&asked);
        let resolver = Resolver::asking(move |_host| {
            count.set(count.get() + 1);
            find()
        });
        (resolver, asked)
    }

    #[test]
    fn addresses_take_turns_and_literals_need_no_lookup() {
        run(async {
            let (resolver, asked) = counting(|| async { Ok(addresses()) }.boxed_local());
            let literal = resolver.addresses("127.0.0.1", 80).await.unwrap();
            assert_eq!(literal, ["127.0.0.1:80".parse().unwrap()]);
            assert_eq!(asked.get(), 0);
            let first = resolver.addresses("two.test", 80).await.unwrap();
            let second = resolver.addresses("two.test", 81).await.unwrap();
            assert_eq!(first[0], "10.0.0.1:80".parse().unwrap());
            assert_eq!(second[0], "10.0.0.2:81".parse().unwrap());
            assert_eq!(first[0].ip(), second[1].ip());
            assert_eq!(asked.get(), 1);
        });
    }

    #[test]
    fn a_silent_name_is_looked_up_once_and_holds_up_nobody_who_has_an_answer() {
        run(async {
            let (resolver, asked) = counting(|| std::future::pending().boxed_local());
            let asking = (0..5).map(|_| {
                tokio::time::timeout(Duration::from_millis(10), resolver.addresses("a.test", 80))
            });
            assert!(join_all(asking).await.iter().all(Result::is_err));
            assert_eq!(asked.get(), 1, "those who ask share a lookup");
            let old = Answer {
                at: Instant::now().checked_sub(FRESH * 2).unwrap(),
                addresses: addresses().into(),
            };
            *resolver.name("a.test").answer.borrow_mut() = Some(old);
            for _ in 0..2 {
                let found = resolver.addresses("a.test", 80).await.unwrap();
                assert_eq!(found.len(), 2);
            }
            assert_eq!(asked.get(), 1);
        });
    }

    #[test]
    fn a_lookup_that_fails_is_the_answer_for_all_and_begun_anew_for_the_next() {
        run(async {
            let end = Rc::new(Notify::new());
            let ends = Rc::clone(&end);
            let (resolver, asked) = counting(move || {
                let end = Rc::clone(&ends);
                async move {
                    end.notified().await;
                    Err(io::ErrorKind::NotFound.into())
                }
                .boxed_local()
            });
            let asking = (0..3).map(|_| resolver.addresses("none.test", 80));
            let (found, ()) = join(join_all(asking), async { end.notify_one() }).await;
            for found in found {
                assert_eq!(found.unwrap_err().kind(), io::ErrorKind::NotFound);
            }
            assert_eq!(asked.get(), 1);
            end.notify_one();
            resolver.addresses("none.test", 80).await.unwrap_err();
            assert_eq!(asked.get(), 2);
        });
    }

    #[test]
    fn names_that_were_not_used_for_long_are_forgotten() {
        let resolver = Resolver::default();
        for number in 0..NAMES_MAX + 10 {
            resolver.name("kept.test");
            resolver.name(&format!("{number}.test"));
        }
        assert_eq!(resolver.names.borrow().len(), NAMES_MAX);
        assert!(resolver.names.borrow().contains_key("kept.test"));
    }
}
