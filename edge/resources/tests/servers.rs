//! Caches and directories against real servers, started on free ports for one test each.
//!
//! `redis-server` and `slapd` must be installed: `tools/setup-debian.sh`.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    reason = "a test fails by panicking"
)]

use std::{
    io::{self, Read as _, Write as _},
    net::{Ipv4Addr, Shutdown, TcpListener, TcpStream},
    process::Command,
    rc::Rc,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU16, Ordering},
        mpsc,
    },
    thread,
    time::Duration,
};

use bytes::Bytes;
use serde_json::{Value, json};
use tidegate_edge_resources::{EdgeLimiter, RedisLimiter, build};
use tidegate_expression::{Lookup, Scope, Segment, TimeAndRandom};
use tidegate_model::api::Resource;
use tidegate_policy::{
    BoxFuture, CallError, Decision, HttpClient, LaneTask, LimitCheck, LimitRequest, Limiter as _,
    Mode, OutboundCall, Overloaded, ResourceError, Resources, Services, SlowLane, Unreachable,
    Window,
};
use tidegate_testkit::Server;

#[derive(Debug)]
struct Clock;

impl TimeAndRandom for Clock {
    fn now_ms(&self) -> u64 {
        0
    }

    fn nanos(&self) -> u64 {
        0
    }

    fn random(&self) -> u64 {
        0
    }
}

fn services() -> Services {
    Services::isolated(Arc::new(Clock))
}

fn resources(kind: &str, configuration: Value) -> Resources {
    let resource = Resource {
        name: "r".to_owned(),
        kind: kind.to_owned(),
        enabled: true,
        configuration,
    };
    build("shop", &[resource], &EmptyScope(Clock)).unwrap()
}

/// A scope without variables.
struct EmptyScope(Clock);

impl Scope for EmptyScope {
    fn lookup(&self, _variable: &str, _path: &[Segment]) -> Lookup {
        Lookup::Undefined
    }

    fn time_and_random(&self) -> &dyn TimeAndRandom {
        &self.0
    }
}

fn run<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    runtime.unwrap().block_on(future)
}

fn redis() -> Server {
    Server::redis().unwrap()
}

#[test]
fn redis_keeps_values_for_their_time_and_is_found_again() {
    let mut server = redis();
    let config = |password: &str| {
        json!({"standalone": {"enabled": true, "host": "127.0.0.1", "port": server.port()},
               "password": password, "useSsl": false, "timeToLiveSeconds": 60})
    };
    let built = resources("cache-redis", config("hush"));
    let stranger = resources("cache-redis", config("wrong"));
    run(async {
        let (cache, services) = (built.cache("r").unwrap(), services());
        assert_eq!(cache.get("k", &services).await, Ok(None));
        let value = Bytes::from_static(b"\x00value\xff");
        cache
            .put("k", value.clone(), None, &services)
            .await
            .unwrap();
        assert_eq!(cache.get("k", &services).await, Ok(Some(value.clone())));
        cache.evict("k", &services).await.unwrap();
        assert_eq!(cache.get("k", &services).await, Ok(None));
        let soon = Some(Duration::from_millis(50));
        cache.put("k", value, soon, &services).await.unwrap();
        tokio::time::sleep(Duration::from_millis(120)).await;
        assert_eq!(cache.get("k", &services).await, Ok(None));
        let rejected = stranger.cache("r").unwrap().get("k", &services).await;
        assert!(
            matches!(rejected, Err(ResourceError::Unavailable(_))),
            "{rejected:?}"
        );
        server.stop().unwrap();
        let gone = cache.get("k", &services).await;
        assert!(
            matches!(gone, Err(ResourceError::Unavailable(_))),
            "{gone:?}"
        );
    });
}

/// Marks services as those of a worker.
#[derive(Debug)]
struct TrafficClass;

impl SlowLane for TrafficClass {
    fn run(&self, _task: LaneTask) -> Result<(), Overloaded> {
        Err(Overloaded)
    }
}

#[test]
fn a_slow_lane_that_computes_delays_no_worker() {
    let server = redis();
    let standalone = json!({"enabled": true, "host": "127.0.0.1", "port": server.port()});
    let configuration =
        json!({"standalone": standalone, "password": "hush", "useSsl": false, "timeout": 20_000});
    let built = resources("cache-redis", configuration);
    let cache = built.cache("r").unwrap();
    let (done, is_done) = mpsc::channel::<()>();
    let (started, has_begun) = mpsc::channel();
    thread::scope(|scope| {
        scope.spawn(move || {
            run(async {
                let found = cache.get("k", &services()).await;
                started.send(found).unwrap();
                let _ = is_done.recv();
            });
        });
        assert_eq!(has_begun.recv().unwrap(), Ok(None));
        let found = run(async {
            let services = Services {
                slow_lane: Some(Rc::new(TrafficClass)),
                ..services()
            };
            cache.get("k", &services).await
        });
        drop(done);
        assert_eq!(found, Ok(None));
    });
}

#[test]
fn unresponsive_redis_times_out_once() {
    let silent = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let configuration = json!({"standalone": {"enabled": true, "host": "127.0.0.1",
        "port": silent.local_addr().unwrap().port()}, "password": "hush", "useSsl": false, "timeout": 300});
    let built = resources("cache-redis", configuration);
    run(async {
        let (cache, services) = (built.cache("r").unwrap(), services());
        let gets = (0..20).map(|_| cache.get("k", &services));
        for response in futures::future::join_all(gets).await {
            assert!(
                matches!(response, Err(ResourceError::Unavailable(_))),
                "{response:?}"
            );
        }
        assert!(cache.get("k", &services).await.is_err());
    });
    silent.set_nonblocking(true).unwrap();
    let attempts = std::iter::from_fn(|| silent.accept().ok()).count();
    assert_eq!(attempts, 1);
}

/// Generous, because responses can be slow on a busy machine and a timed-out request would still be
/// counted.
const TIMEOUT: Duration = Duration::from_secs(20);

/// A request of one key that counts `weight` of 10 in `length_ms`.
fn limit(weight: u64, length_ms: u64, unreachable: Unreachable) -> LimitRequest<'static> {
    LimitRequest {
        key: "key",
        secret: None,
        tenant: "api",
        limit: 10,
        window: Window::Millis(length_ms),
        weight,
        now_ms: 5_000,
        mode: Mode::Lease,
        unreachable,
    }
}

/// Returns an edge-local limiter.
fn local_limiter() -> EdgeLimiter {
    EdgeLimiter::new(64)
}

async fn decided(limiter: &RedisLimiter, request: &LimitRequest<'_>) -> Decision {
    match limiter.take(request) {
        LimitCheck::Decided(decision) => decision,
        LimitCheck::Waiting(decision) => decision.await,
    }
}

/// Retries until Redis counts the request. An unresponsive Redis is tried at most once a second.
async fn counted(limiter: &RedisLimiter, request: &LimitRequest<'_>) -> Decision {
    loop {
        let decision = decided(limiter, request).await;
        if decision.status.is_some() {
            return decision;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

#[test]
fn a_reservation_is_settled_only_in_its_own_window() {
    let server = redis();
    let url = format!("redis://:hush@127.0.0.1:{}", server.port());
    run(tokio::task::LocalSet::new().run_until(async {
        let (limiter, counters) =
            RedisLimiter::new(&url, "live", TIMEOUT, local_limiter()).unwrap();
        tokio::task::spawn_local(counters.run());
        for mode in [Mode::Lease, Mode::Local] {
            let request = |weight, length_ms| LimitRequest {
                mode,
                ..limit(weight, length_ms, Unreachable::Closed)
            };
            let reserve = async |length_ms| loop {
                if let (_, Some(receipt)) = limiter.reserve(&request(8, length_ms)).result().await {
                    break receipt;
                }
                tokio::task::yield_now().await;
            };
            let (expired, current) = (reserve(50).await, reserve(600_000).await);

            limiter.settle("key", expired, 8, 0);
            limiter.settle("key", current, 8, 3);
            assert!(
                !decided(&limiter, &request(8, 600_000)).await.is_allowed,
                "{mode:?}"
            );
            assert!(
                decided(&limiter, &request(7, 600_000)).await.is_allowed,
                "{mode:?}"
            );
        }
    }));
}

#[test]
fn edges_keep_a_limit_together_in_redis() {
    let mut server = redis();
    let url = format!("redis://:hush@127.0.0.1:{}", server.port());
    run(async {
        let tasks = tokio::task::LocalSet::new();
        let edges = [(); 2].map(|()| {
            let (limiter, counters) =
                RedisLimiter::new(&url, "live", TIMEOUT, local_limiter()).unwrap();
            tasks.spawn_local(counters.run());
            limiter
        });
        tasks
            .run_until(async {
                let minute = limit(3, 60_000, Unreachable::Open);
                let mut responses = Vec::new();
                let mut reset_ms = None;
                for edge in edges.iter().cycle().take(4) {
                    let decision = counted(edge, &minute).await;
                    let standing = decision.status.unwrap();
                    assert!(standing.reset_ms > 5_000, "{standing:?}");
                    assert_eq!(
                        *reset_ms.get_or_insert(standing.reset_ms),
                        standing.reset_ms
                    );
                    responses.push((decision.is_allowed, standing.count));
                }
                assert_eq!(responses, [(true, 3), (true, 6), (true, 9), (false, 9)]);
                let one = counted(&edges[0], &limit(1, 60_000, Unreachable::Open)).await;
                assert!(one.is_allowed, "what was refused does not count");
                let (limiter, counters) =
                    RedisLimiter::new(&url, "test", TIMEOUT, local_limiter()).unwrap();
                tokio::task::spawn_local(counters.run());
                let other = counted(&limiter, &minute).await;
                let count = other.status.map(|standing| standing.count);
                assert_eq!(count, Some(3), "another environment has its own counters");

                server.stop().unwrap();
                for (unreachable, is_allowed) in
                    [(Unreachable::Open, true), (Unreachable::Closed, false)]
                {
                    let lost = limit(1, 60_000, unreachable);
                    // The first may find out.
                    decided(&edges[0], &lost).await;
                    let LimitCheck::Decided(decision) = edges[0].take(&lost) else {
                        panic!("requests do not wait for an unreachable Redis");
                    };
                    assert_eq!(decision.is_allowed, is_allowed, "{unreachable:?}");
                    assert_eq!(decision.status, None);
                }
            })
            .await;
    });
}

/// A TCP proxy whose backend can be switched. Existing connections keep their backend.
struct SwitchableProxy {
    port: u16,
    behind: Arc<AtomicU16>,
}

impl SwitchableProxy {
    fn new(server: &Server) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let port = listener.local_addr().unwrap().port();
        let behind = Arc::new(AtomicU16::new(server.port()));
        let target = Arc::clone(&behind);
        thread::spawn(move || {
            for client in listener.incoming() {
                let client = client.unwrap();
                let address = (Ipv4Addr::LOCALHOST, target.load(Ordering::Acquire));
                let server = TcpStream::connect(address).unwrap();
                for (mut from, mut to) in [
                    (client.try_clone().unwrap(), server.try_clone().unwrap()),
                    (server, client),
                ] {
                    thread::spawn(move || {
                        let _ = io::copy(&mut from, &mut to);
                        let _ = to.shutdown(Shutdown::Both);
                    });
                }
            }
        });
        Self { port, behind }
    }
}

#[test]
fn limits_are_counted_again_when_another_redis_has_taken_over() {
    let [first, second, third] = [(); 3].map(|()| redis());
    let front = SwitchableProxy::new(&first);
    let url = |port| format!("redis://:hush@127.0.0.1:{port}");
    let response_timeout = Duration::from_millis(500);
    let (limiter, counters) =
        RedisLimiter::new(&url(front.port), "live", response_timeout, local_limiter()).unwrap();
    let count = async || {
        let minute = limit(1, 60_000, Unreachable::Open);
        let counted = tokio::time::timeout(TIMEOUT, counted(&limiter, &minute)).await;
        counted.expect("counting has stopped");
    };
    run(async {
        let tasks = tokio::task::LocalSet::new();
        tasks.spawn_local(counters.run());
        let moves = async {
            count().await;
            let client = redis::Client::open(url(first.port())).unwrap();
            let mut operator = client.get_multiplexed_async_connection().await.unwrap();
            let mut demotion = redis::cmd("REPLICAOF");
            demotion.arg("127.0.0.1").arg(second.port());
            demotion.exec_async(&mut operator).await.unwrap();
            front.behind.store(second.port(), Ordering::Release);
            count().await;

            // A dead host sends nothing, and closes no connection.
            let id = second.pid().to_string();
            let frozen = Command::new("kill").args(["-STOP", &id]).status().unwrap();
            assert!(frozen.success());
            front.behind.store(third.port(), Ordering::Release);
            count().await;
        };
        tasks.run_until(moves).await;
    });
}

/// Starts a node of a Redis Cluster, and returns it with the port of its cluster bus.
fn cluster_node() -> (Server, u16) {
    let bus = tidegate_testkit::free_port().unwrap();
    let server = Server::start(|port, directory| {
        let mut command = Command::new("redis-server");
        command.args(["--port", &port.to_string(), "--bind", "127.0.0.1"]);
        command.args([
            "--cluster-enabled",
            "yes",
            "--cluster-port",
            &bus.to_string(),
        ]);
        command
            .args(["--save", "", "--requirepass", "hush", "--dir"])
            .arg(directory);
        Ok(command)
    });
    (server.unwrap(), bus)
}

#[test]
fn edges_keep_a_limit_together_through_any_node_of_a_redis_cluster() {
    let ((owner, bus), (other, _)) = (cluster_node(), cluster_node());
    let url = |node: &Server| format!("redis://:hush@127.0.0.1:{}", node.port());
    let meet = format!("MEET 127.0.0.1 {} {bus}", owner.port());
    for (node, line) in [(&owner, "ADDSLOTSRANGE 0 16383"), (&other, meet.as_str())] {
        let mut client = redis::Client::open(url(node)).unwrap();
        redis::cmd("CLUSTER")
            .arg(line.split(' ').collect::<Vec<_>>())
            .exec(&mut client)
            .unwrap();
    }
    run(tokio::task::LocalSet::new().run_until(async {
        for (node, is_allowed) in [(&owner, true), (&other, false)] {
            let (limiter, counters) =
                RedisLimiter::new(&url(node), "live", TIMEOUT, local_limiter()).unwrap();
            tokio::task::spawn_local(counters.run());
            // Two keys in one batch.
            let first = limit(6, 600_000, Unreachable::Open);
            let second = LimitRequest {
                key: "second",
                ..limit(6, 600_000, Unreachable::Open)
            };
            let both =
                async { tokio::join!(counted(&limiter, &first), counted(&limiter, &second)) };
            let (first, second) = tokio::time::timeout(tidegate_testkit::TEST_TIMEOUT, both)
                .await
                .unwrap();
            assert_eq!([first.is_allowed, second.is_allowed], [is_allowed; 2]);
        }
    }));
}

#[test]
fn finds_redis_through_sentinels() {
    let server = redis();
    let sentinel = Server::sentinel(server.port()).unwrap();
    let url = format!("redis+sentinel://:hush@127.0.0.1:{}/main", sentinel.port());
    let sentinels = json!({"enabled": true, "masterId": "main",
        "nodes": [{"host": "127.0.0.1", "port": sentinel.port()}]});
    let built = resources(
        "cache-redis",
        json!({"sentinel": sentinels, "password": "hush", "useSsl": false, "timeout": 20_000}),
    );
    run(async {
        let (limiter, counters) =
            RedisLimiter::new(&url, "live", TIMEOUT, local_limiter()).unwrap();
        let tasks = tokio::task::LocalSet::new();
        tasks.spawn_local(counters.run());
        let used = async {
            let minute = limit(3, 60_000, Unreachable::Open);
            assert!(counted(&limiter, &minute).await.is_allowed);
            let (cache, services) = (built.cache("r").unwrap(), services());
            assert_eq!(cache.get("k", &services).await, Ok(None));
        };
        tasks.run_until(used).await;
    });
}

#[test]
fn sentinels_with_a_password_are_used_under_either_switch() {
    let server = redis();
    let sentinel = Server::sentinel_with(server.port(), "requirepass other\n").unwrap();
    let get = |switch: &str, password: &str| {
        let mut configuration = json!({"password": "hush", "useSsl": false, "timeout": 20_000,
            "sentinelMode": false, "standalone": {"host": "127.0.0.1", "port": sentinel.port()},
            "sentinel": {"enabled": false, "masterId": "main", "password": password,
                         "nodes": [{"host": "127.0.0.1", "port": sentinel.port()}]}});
        *configuration.pointer_mut(switch).unwrap() = json!(true);
        let built = resources("cache-redis", configuration);
        run(async { built.cache("r").unwrap().get("k", &services()).await })
    };
    assert_eq!(get("/sentinel/enabled", "other"), Ok(None));
    assert_eq!(get("/sentinelMode", "other"), Ok(None));
    assert!(get("/sentinel/enabled", "wrong").is_err());
}

#[test]
fn sentinels_that_ask_for_a_login_get_that_of_the_servers() {
    let server = redis();
    let sentinel = Server::sentinel_with(server.port(), "requirepass hush\n").unwrap();
    // The error of the last sentinel, which is down, hides that the first asks for a login.
    let down = tokio::net::TcpSocket::new_v4().unwrap();
    down.bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
    let url = format!(
        "redis+sentinel://:hush@127.0.0.1:{},{}/main",
        sentinel.port(),
        down.local_addr().unwrap()
    );
    let sentinels = json!({"enabled": true, "masterId": "main",
        "nodes": [{"host": "127.0.0.1", "port": sentinel.port()}]});
    let built = resources(
        "cache-redis",
        json!({"sentinel": sentinels, "password": "hush", "useSsl": false, "timeout": 20_000}),
    );
    run(async {
        let cache = built.cache("r").unwrap();
        assert_eq!(cache.get("k", &services()).await, Ok(None));

        let (limiter, counters) =
            RedisLimiter::new(&url, "live", TIMEOUT, local_limiter()).unwrap();
        tokio::spawn(counters.run());
        let minute = limit(3, 60_000, Unreachable::Open);
        assert!(counted(&limiter, &minute).await.is_allowed);
    });
}

#[test]
fn a_failed_login_is_reported_for_the_apis_that_have_limits() {
    let server = redis();
    for (login, expected) in [("", "auth"), (":mistyped@", "password")] {
        let url = format!("redis://{login}127.0.0.1:{}", server.port());
        run(async {
            let (limiter, counters) =
                RedisLimiter::new(&url, "live", TIMEOUT, local_limiter()).unwrap();
            let outage = counters.outage();
            tokio::spawn(counters.run());
            let minute = limit(3, 60_000, Unreachable::Open);
            while outage.affected().is_empty() {
                assert!(decided(&limiter, &minute).await.status.is_none());
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            let (api, cause) = outage.affected().remove(0);
            assert_eq!(api, minute.tenant);
            assert!(
                cause.to_lowercase().contains(expected) && !cause.contains("mistyped"),
                "{cause}"
            );
        });
    }
}

#[test]
fn a_failed_login_of_a_cache_is_reported() {
    let server = redis();
    for (password, code) in [("", "NOAUTH"), ("mistyped", "WRONGPASS")] {
        let built = resources(
            "cache-redis",
            json!({"password": password, "useSsl": false, "timeout": 20_000,
                "standalone": {"host": "127.0.0.1", "port": server.port()}}),
        );
        let reported = run(async {
            let services = services();
            for _ in 0..2 {
                built
                    .cache("r")
                    .unwrap()
                    .get("k", &services)
                    .await
                    .unwrap_err();
            }
            services.outages.current()
        });
        let [outage] = &reported[..] else {
            panic!("{reported:?}")
        };
        assert_eq!(
            outage.message,
            format!("the cache r fails: unavailable: {code}")
        );
    }
}

#[test]
fn a_cache_logs_in_as_its_user() {
    let server = redis();
    let admin = redis::Client::open(format!("redis://:hush@127.0.0.1:{}", server.port()));
    redis::cmd("ACL")
        .arg(["SETUSER", "shop", "on", ">own", "~*", "+@all"].as_slice())
        .exec(&mut admin.unwrap().get_connection().unwrap())
        .unwrap();
    let sentinel = Server::sentinel(server.port()).unwrap();
    for has_sentinels in [false, true] {
        let built = resources(
            "cache-redis",
            json!({"username": "shop", "password": "own", "useSsl": false, "timeout": 20_000,
                "standalone": {"host": "127.0.0.1", "port": server.port()},
                "sentinel": {"enabled": has_sentinels, "masterId": "main",
                             "nodes": [{"host": "127.0.0.1", "port": sentinel.port()}]}}),
        );
        let found = run(async { built.cache("r").unwrap().get("k", &services()).await });
        assert_eq!(found, Ok(None), "{has_sentinels}");
    }
}

#[test]
fn a_window_in_redis_ends() {
    let server = redis();
    let url = format!("redis://:hush@127.0.0.1:{}", server.port());
    run(async {
        let (limiter, counters) =
            RedisLimiter::new(&url, "live", TIMEOUT, local_limiter()).unwrap();
        let tasks = tokio::task::LocalSet::new();
        tasks.spawn_local(counters.run());
        tasks
            .run_until(async {
                let short = limit(10, 300, Unreachable::Open);
                assert!(counted(&limiter, &short).await.is_allowed);
                assert!(!counted(&limiter, &short).await.is_allowed);
                while !counted(&limiter, &short).await.is_allowed {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                }
            })
            .await;
    });
}

#[test]
fn what_is_charged_beyond_the_limit_fills_later_windows_in_redis() {
    let server = redis();
    let url = format!("redis://:hush@127.0.0.1:{}", server.port());
    run(async {
        let (limiter, counters) =
            RedisLimiter::new(&url, "live", TIMEOUT, local_limiter()).unwrap();
        let tasks = tokio::task::LocalSet::new();
        tasks.spawn_local(counters.run());
        tasks
            .run_until(async {
                let charge = |weight| limit(weight, 60_000, Unreachable::Open);
                counted(&limiter, &charge(0)).await;
                for (weight, minutes) in [(10, 0), (1, 1), (9, 1), (35, 5), (1000, 10)] {
                    let pause = limiter.charge(&charge(weight)).result().await;
                    // The first window began a moment ago.
                    let started = Duration::from_mins(minutes).saturating_sub(pause);
                    assert!(pause <= Duration::from_mins(minutes), "{weight}: {pause:?}");
                    assert!(started < TIMEOUT, "{weight}: {pause:?}");
                }
            })
            .await;
    });
}

#[test]
fn the_address_of_redis_is_checked_and_never_repeated() {
    let error =
        RedisLimiter::new("http://:hush@host", "live", TIMEOUT, local_limiter()).unwrap_err();
    assert!(!error.to_string().contains("hush@host"), "{error}");
}

#[test]
fn ldap_authenticates_by_password() {
    let server = Server::directory().unwrap();
    let configuration = |searcher: &str| {
        json!({"contextSourceUrl": format!("ldap://127.0.0.1:{}", server.port()),
               "contextSourceBase": "dc=example,dc=org", "userSearchBase": "ou=people",
               "contextSourceUsername": "cn=admin,dc=example,dc=org",
               "contextSourcePassword": searcher, "attributes": ["cn", "mail"]})
    };
    let built = resources("auth-provider-ldap-resource", configuration("admin-secret"));
    let misconfigured = resources("auth-provider-ldap-resource", configuration("wrong"));
    run(async {
        let (users, services) = (built.authentication("r").unwrap(), services());
        for (user, password, is_known) in [
            ("ann", "secret", true),
            ("ann", "wrong", false),
            ("ann", "", false),
            ("eve", "secret", false),
            ("*", "secret", false),
            ("ann)(uid=*", "secret", false),
        ] {
            let found = users.authenticate(user, password, &services).await.unwrap();
            assert_eq!(found.is_some(), is_known, "{user} {password}");
        }
        let ann = users.authenticate("ann", "secret", &services).await;
        let ann = ann.unwrap().unwrap();
        assert_eq!(ann.attributes["cn"].as_text(), Some("Ann"));
        let mail = ann.attributes["mail"].to_text();
        assert_eq!(mail.as_deref(), Some("ann@example.org,ann@example.com"));
        let unsearchable = misconfigured.authentication("r").unwrap();
        let failed = unsearchable.authenticate("ann", "secret", &services).await;
        assert!(
            matches!(failed, Err(ResourceError::Unavailable(_))),
            "{failed:?}"
        );
    });
}

#[test]
fn a_name_with_many_entries_is_rejected_and_no_outage() {
    let server = Server::directory().unwrap();
    let configuration = json!({
        "contextSourceUrl": format!("ldap://127.0.0.1:{}", server.port()), "contextSourceBase": "dc=example,dc=org",
        "userSearchBase": "", "userSearchFilter": "(|(uid={0})(objectClass=*))",
        "contextSourceUsername": "cn=admin,dc=example,dc=org", "contextSourcePassword": "admin-secret"
    });
    let built = resources("auth-provider-ldap-resource", configuration);
    let users = built.authentication("r").unwrap();
    assert!(
        run(async { users.authenticate("ann", "secret", &services()).await })
            .unwrap()
            .is_none()
    );
}

/// Acts as a directory with one entry, to whose login it responds with `code`. All messages are below 128 bytes.
fn serve_locked_account(listener: &TcpListener, code: u8) -> io::Result<()> {
    const BIND_REQUEST: u8 = 0x60;
    let (mut stream, _) = listener.accept()?;
    loop {
        let mut head = [0; 2];
        stream.read_exact(&mut head)?;
        let mut request = vec![0; head[1].into()];
        stream.read_exact(&mut request)?;
        let id = request[2];
        let result = |tag: u8, code: u8| [0x30, 12, 2, 1, id, tag, 7, 10, 1, code, 4, 0, 4, 0];
        if request[3] == BIND_REQUEST {
            let is_user = request.ends_with(b"secret");
            stream.write_all(&result(0x61, if is_user { code } else { 0 }))?;
        } else {
            stream.write_all(&[0x30, 13, 2, 1, id, 0x64, 8, 4, 4])?;
            stream.write_all(b"cn=a\x30\0")?;
            stream.write_all(&result(0x65, 0))?;
        }
    }
}

#[test]
fn a_locked_account_is_rejected_and_no_outage() {
    // 389 Directory Server sends the first two for locked and disabled accounts. The last means "busy".
    for (code, is_rejected) in [(19, true), (53, true), (51, false)] {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let url = format!("ldap://{}", listener.local_addr().unwrap());
        thread::spawn(move || serve_locked_account(&listener, code));
        let built = resources(
            "auth-provider-ldap-resource",
            json!({"contextSourceUrl": url, "contextSourceBase": "dc=a", "connectTimeout": 60_000}),
        );
        let users = built.authentication("r").unwrap();
        let found = run(async { users.authenticate("ann", "secret", &services()).await });
        assert_eq!(matches!(found, Ok(None)), is_rejected, "{code}: {found:?}");
    }
}

#[derive(Debug)]
struct Responding(u16, &'static str);
impl HttpClient for Responding {
    fn send(&self, _call: OutboundCall) -> BoxFuture<'_, Result<http::Response<Bytes>, CallError>> {
        Box::pin(async {
            Ok(http::Response::builder()
                .status(self.0)
                .body(Bytes::from(self.1))
                .unwrap())
        })
    }
}

#[test]
fn a_blank_condition_accepts_no_wrong_password() {
    let built = resources(
        "auth-provider-http-resource",
        json!({"url": "http://users.test/login", "condition": ""}),
    );
    let users = built.authentication("r").unwrap();
    for status in [200, 401] {
        let services = Services {
            http: Rc::new(Responding(status, "")),
            ..services()
        };
        let found = run(users.authenticate("ann", "secret", &services)).unwrap();
        assert_eq!(found.is_some(), status == 200);
    }
}

#[test]
fn the_status_200_alone_makes_no_token_valid() {
    let built = resources(
        "oauth2",
        json!({"authorizationServerUrl": "http://id.test", "clientId": "a", "clientSecret": "b"}),
    );
    let server = built.oauth2("r").unwrap();
    for (body, is_valid) in [
        ("{}", false),
        (r#"{"error": "invalid"}"#, false),
        (r#"{"sub": "ann"}"#, true),
    ] {
        let services = Services {
            http: Rc::new(Responding(200, body)),
            ..services()
        };
        assert_eq!(
            run(server.introspect("t", &services)).unwrap().is_active,
            is_valid,
            "{body}"
        );
        assert_eq!(
            run(server.user_info("t", &services)).is_ok(),
            is_valid,
            "{body}"
        );
    }
}

#[test]
fn a_failing_http_service_is_an_outage_and_no_wrong_password() {
    let built = resources(
        "auth-provider-http-resource",
        json!({"url": "http://users.test/login"}),
    );
    let users = built.authentication("r").unwrap();
    for (status, expected) in [(200, Some(true)), (401, Some(false)), (503, None)] {
        let services = Services {
            http: Rc::new(Responding(status, "")),
            ..services()
        };
        let result = run(users.authenticate("ann", "secret", &services));
        assert_eq!(
            result.ok().map(|found| found.is_some()),
            expected,
            "{status}"
        );
    }
}

#[test]
fn a_directory_without_start_tls_gets_no_password_when_it_is_required() {
    let server = Server::directory().unwrap();
    let configuration = json!({
        "contextSourceUrl": format!("ldap://127.0.0.1:{}", server.port()), "useStartTLS": true,
        "contextSourceBase": "dc=example,dc=org",
        "contextSourceUsername": "cn=admin,dc=example,dc=org", "contextSourcePassword": "admin-secret"
    });
    let built = resources("auth-provider-ldap-resource", configuration);
    let users = built.authentication("r").unwrap();
    let failed = run(async { users.authenticate("ann", "secret", &services()).await });
    assert!(
        matches!(failed, Err(ResourceError::Unavailable(_))),
        "{failed:?}"
    );
}

#[test]
fn the_next_directory_of_a_list_is_used_when_one_is_down() {
    let (mut first, second) = (Server::directory().unwrap(), Server::directory().unwrap());
    first.stop().unwrap();
    let urls = format!(
        "ldap://127.0.0.1:{}, ldap://127.0.0.1:{}",
        first.port(),
        second.port()
    );
    let configuration = json!({
        "contextSourceUrl": urls, "contextSourceBase": "dc=example,dc=org",
        "contextSourceUsername": "cn=admin,dc=example,dc=org", "contextSourcePassword": "admin-secret"
    });
    let built = resources("auth-provider-ldap-resource", configuration);
    let users = built.authentication("r").unwrap();
    let found = run(async { users.authenticate("ann", "secret", &services()).await });
    assert!(found.unwrap().is_some());
}

/// A TCP proxy that counts connections; `cut` closes the existing ones.
struct CountingProxy {
    port: u16,
    made: Arc<Mutex<Vec<TcpStream>>>,
}

impl CountingProxy {
    fn before(port: u16) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let made = Arc::<Mutex<Vec<TcpStream>>>::default();
        let counted = Self {
            port: listener.local_addr().unwrap().port(),
            made: Arc::clone(&made),
        };
        thread::spawn(move || {
            for client in listener.incoming() {
                let client = client.unwrap();
                let server = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).unwrap();
                made.lock().unwrap().push(client.try_clone().unwrap());
                for (mut from, mut to) in [
                    (client.try_clone().unwrap(), server.try_clone().unwrap()),
                    (server, client),
                ] {
                    thread::spawn(move || {
                        let _ = io::copy(&mut from, &mut to);
                        let _ = to.shutdown(Shutdown::Both);
                    });
                }
            }
        });
        counted
    }

    fn count(&self) -> usize {
        self.made.lock().unwrap().len()
    }

    fn cut(&self) {
        for connection in self.made.lock().unwrap().iter() {
            let _ = connection.shutdown(Shutdown::Both);
        }
    }
}

#[test]
fn connections_to_a_directory_are_kept_and_replaced_when_they_are_gone() {
    let server = Server::directory().unwrap();
    let counted = CountingProxy::before(server.port());
    let configuration = json!({
        "contextSourceUrl": format!("ldap://127.0.0.1:{}", counted.port),
        "contextSourceBase": "dc=example,dc=org", "userSearchBase": "ou=people",
        "contextSourceUsername": "cn=admin,dc=example,dc=org",
        "contextSourcePassword": "admin-secret"
    });
    let built = resources("auth-provider-ldap-resource", configuration);
    run(async {
        let (users, services) = (built.authentication("r").unwrap(), services());
        let check = async |password: &str| {
            let found = users.authenticate("ann", password, &services).await;
            found.unwrap().is_some()
        };
        // A failed bind leaves the connection anonymous: the next check must bind again.
        for (password, is_known) in [("secret", true), ("wrong", false), ("secret", true)] {
            assert_eq!(check(password).await, is_known);
        }
        assert_eq!(counted.count(), 1);
        counted.cut();
        assert!(check("secret").await);
        assert_eq!(counted.count(), 2);
    });
}

#[test]
fn rejects_unknown_kinds_and_skips_disabled() {
    let unknown = |enabled| Resource {
        name: "r".to_owned(),
        kind: "ai-model-text-classification".to_owned(),
        enabled,
        configuration: json!({}),
    };
    let error = build("shop", &[unknown(true)], &EmptyScope(Clock)).unwrap_err();
    assert_eq!(error.path, "resources[0].type");
    assert!(build("shop", &[unknown(false)], &EmptyScope(Clock)).is_ok());
}
