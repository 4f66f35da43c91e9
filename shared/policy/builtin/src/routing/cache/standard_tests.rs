//! What RFC 9111 asks of a cache.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::uri::{Authority, PathAndQuery};
use http::{HeaderMap, HeaderValue, Method};
use serde_json::json;
use tidegate_policy::{Exchange, ExchangeRequest, Phase};

use super::freshness::{Freshness, freshness};
use crate::testing::fakes::{FakeCache, FakeEndpoint, FakeReply};
use crate::testing::{exchange, run, services};

type Fields = &'static [(&'static str, &'static str)];

const DATE: &str = "Sun, 06 Nov 1994 08:49:37 GMT";
const EARLIER: &str = "Sun, 06 Nov 1994 08:49:36 GMT";

/// The time of requests, which is `DATE`.
const NOW_MS: u64 = 784_111_777_000;

fn request(cache: &Arc<FakeCache>, fields: &[(&'static str, &'static str)]) -> Exchange {
    let mut exchange = exchange();
    cache.install("responses", &mut exchange);
    exchange.request.timestamp_ms = NOW_MS;
    // It would give the request a session.
    exchange.request.headers.remove("x-tenant");
    for (name, value) in fields {
        let headers = &mut exchange.request.headers;
        headers.set_received(name.parse().unwrap(), HeaderValue::from_static(value));
    }
    exchange
}

fn ok(fields: Fields) -> FakeReply {
    FakeReply::Response(200, fields, "hello")
}

/// Runs a step that caches any status, and returns whether the endpoint was spared.
fn is_hit(exchange: &mut Exchange, reply: FakeReply) -> bool {
    let configuration = json!({
        "cacheName": "responses",
        "useResponseCacheHeaders": true,
        "responseCondition": "{#upstreamResponse.status < 500}",
    });
    assert!(run("cache", &configuration, Phase::Request, exchange).is_continue());
    if exchange.interceptors.is_empty() {
        return false;
    }
    let mut endpoint = FakeEndpoint::new([reply]);
    endpoint.around(exchange, &services()).unwrap();
    endpoint.calls == 0
}

/// Returns a cache that the response to a plain request has passed.
fn filled(reply: FakeReply) -> Arc<FakeCache> {
    let cache = Arc::default();
    assert!(!is_hit(&mut request(&cache, &[]), reply));
    cache
}

#[test]
fn a_hit_states_its_age() {
    let cases: [(Fields, &str); 4] = [
        (&[], "7"),
        (&[("age", "100")], "107"),
        (&[("age", "100, 5")], "107"),
        (&[("age", "-1")], "7"),
    ];
    for (fields, expected) in cases {
        let mut later = request(&filled(ok(fields)), &[]);
        later.request.timestamp_ms += 7_900;
        assert!(is_hit(&mut later, ok(&[])));
        let ages: Vec<_> = later.response.headers.get_all("age").iter().collect();
        assert_eq!(ages, [expected], "{fields:?}");
    }
}

#[test]
fn a_client_that_holds_the_response_gets_304() {
    let cache = filled(ok(&[
        ("etag", "\"a,1\""),
        ("last-modified", DATE),
        ("content-length", "5"),
    ]));
    let cases: [(Fields, u16); 9] = [
        (&[("if-none-match", "\"a,1\"")], 304),
        (&[("if-none-match", "\"b\", W/\"a,1\"")], 304),
        (&[("if-none-match", "W/\"a,1-tidegate\"")], 304),
        (&[("if-none-match", "*")], 304),
        (&[("if-none-match", "\"a\"")], 200),
        (&[("if-modified-since", DATE)], 304),
        (&[("if-modified-since", EARLIER)], 200),
        (&[("if-modified-since", "today")], 200),
        (
            &[("if-none-match", "\"b\""), ("if-modified-since", DATE)],
            200,
        ),
    ];
    for (fields, status) in cases {
        let mut exchange = request(&cache, fields);
        assert!(is_hit(&mut exchange, ok(&[])));
        let response = &exchange.response;
        assert_eq!(response.status, status, "{fields:?}");
        assert_eq!(response.headers["etag"], "\"a,1\"");
        assert_eq!(response.content.bytes().is_some(), status == 200);
        assert_eq!(
            response.headers.contains_key("content-length"),
            status == 200
        );
    }
}

#[test]
fn a_step_that_reads_the_response_gets_its_body() {
    let mut exchange = request(&filled(ok(&[])), &[("if-none-match", "*")]);
    exchange.request.needs_response_body = true;
    assert!(is_hit(&mut exchange, ok(&[])));
    assert_eq!(exchange.response.content.bytes().unwrap(), "hello");
}

#[test]
fn a_stored_error_ignores_preconditions() {
    let cache = filled(FakeReply::Response(404, &[], "none"));
    let mut exchange = request(&cache, &[("if-none-match", "*")]);
    assert!(is_hit(&mut exchange, ok(&[])));
    assert_eq!(exchange.response.status, 404);
}

/// Such an entry may be the page of one session, or the response to another body.
#[test]
fn an_entry_of_release_0_4_0_is_neither_served_nor_replaced() {
    const KEY: &str = "shop__0__0__GET_/shop/items?page=2";
    let digest = aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, b"");
    let entry = Bytes::from(
        [
            &b"\0\0\0\x24\xc8\x01\0\x20"[..],
            digest.as_ref(),
            &b"Hello Ada"[..],
        ]
        .concat(),
    );
    let cache = Arc::<FakeCache>::default();
    let stored = (entry, None);
    cache
        .entries
        .lock()
        .unwrap()
        .insert(KEY.to_owned(), stored.clone());
    assert!(!is_hit(&mut request(&cache, &[]), ok(&[])));
    assert!(is_hit(&mut request(&cache, &[]), ok(&[])));
    assert_eq!(cache.entries.lock().unwrap()[KEY], stored);
}

#[test]
fn a_response_is_kept_only_while_it_is_certainly_fresh() {
    const IN_A_MINUTE: &str = "Sun, 06 Nov 1994 08:50:37 GMT";
    let seconds = |seconds| Freshness::For(Duration::from_secs(seconds));
    let cases: [(Fields, Freshness); 9] = [
        (
            &[("cache-control", "max-age=60"), ("age", "50")],
            seconds(10),
        ),
        (
            &[("cache-control", "s-maxage=60"), ("age", "60")],
            Freshness::Never,
        ),
        (&[("cache-control", "max-age=5, max-age=60")], seconds(5)),
        (&[("cache-control", "max-age=soon")], Freshness::Never),
        (&[("cache-control", "max-age=-1")], Freshness::Never),
        (
            &[("cache-control", "max-age=99999999999999999999")],
            seconds(u64::MAX),
        ),
        (
            &[("cache-control", "private, note=\"é\"")],
            Freshness::Never,
        ),
        (
            &[("expires", IN_A_MINUTE), ("date", DATE), ("age", "50")],
            seconds(10),
        ),
        (
            &[("expires", IN_A_MINUTE), ("date", IN_A_MINUTE)],
            Freshness::Never,
        ),
    ];
    for (fields, expected) in cases {
        let mut headers = HeaderMap::new();
        for (name, value) in fields {
            headers.append(*name, HeaderValue::from_bytes(value.as_bytes()).unwrap());
        }
        assert_eq!(freshness(&headers, NOW_MS), expected, "{fields:?}");
    }
}

#[test]
fn a_response_that_concerns_one_request_serves_no_other() {
    let cases: [(Fields, u16); 3] = [
        (&[("if-match", "\"a\"")], 412),
        (&[("range", "bytes=9-")], 416),
        (&[("cache-control", "No-Store")], 200),
    ];
    for (fields, status) in cases {
        let cache = Arc::default();
        is_hit(
            &mut request(&cache, fields),
            FakeReply::Response(status, &[], ""),
        );
        assert!(!is_hit(&mut request(&cache, &[]), ok(&[])), "{fields:?}");
    }
}

#[test]
fn a_202_is_stored_only_with_a_lifetime() {
    let cases: [(Fields, bool, usize); 3] = [
        (&[], true, 2),
        (&[], false, 2),
        (&[("cache-control", "max-age=5")], true, 1),
    ];
    for (fields, honours_headers, calls) in cases {
        let configuration =
            json!({"cacheName": "responses", "useResponseCacheHeaders": honours_headers});
        let cache = Arc::default();
        let mut endpoint = FakeEndpoint::new([FakeReply::Response(202, fields, "pending")]);
        for _ in 0..2 {
            let mut exchange = request(&cache, &[]);
            assert!(run("cache", &configuration, Phase::Request, &mut exchange).is_continue());
            endpoint.around(&mut exchange, &services()).unwrap();
        }
        assert_eq!(endpoint.calls, calls, "{fields:?} {honours_headers}");
    }
}

#[test]
fn preconditions_that_only_the_endpoint_can_evaluate_reach_it() {
    let cache = filled(ok(&[]));
    for field in [("if-match", "\"a\""), ("if-unmodified-since", DATE)] {
        assert!(
            !is_hit(&mut request(&cache, &[field]), ok(&[])),
            "{field:?}"
        );
    }
}

#[test]
fn each_scheme_has_its_own_responses() {
    let cache = filled(FakeReply::Response(
        301,
        &[("location", "https://shop.test/")],
        "",
    ));
    let mut encrypted = request(&cache, &[]);
    encrypted.request.scheme = "https";
    assert!(!is_hit(&mut encrypted, ok(&[])));
}

#[test]
fn each_host_that_a_proxy_names_has_its_own_responses() {
    let cache = filled(ok(&[]));
    for field in [
        ("x-forwarded-host", "other.test"),
        ("forwarded", "host=other.test"),
    ] {
        assert!(
            !is_hit(&mut request(&cache, &[field]), ok(&[])),
            "{field:?}"
        );
    }
    assert!(is_hit(
        &mut request(&cache, &[("forwarded", "for=192.0.2.1")]),
        ok(&[])
    ));
}

#[test]
fn the_fields_of_a_proxy_are_not_stored() {
    let cache = filled(ok(&[("proxy-authentication-info", "nextnonce=a")]));
    let mut exchange = request(&cache, &[]);
    assert!(is_hit(&mut exchange, ok(&[])));
    assert!(
        !exchange
            .response
            .headers
            .contains_key("proxy-authentication-info")
    );
}

#[test]
fn variants_of_one_url_are_kept_side_by_side() {
    const PRIVATE: Fields = &[("vary", "Accept-Language")];
    const PUBLIC: Fields = &[("vary", "Accept-Language"), ("cache-control", "public")];
    for fields in [PRIVATE, PUBLIC] {
        let cache = Arc::default();
        for is_stored in [false, true] {
            for language in ["de", "fr", "es"] {
                let mut exchange =
                    request(&cache, &[("accept-language", language), ("cookie", "ada")]);
                let reply = FakeReply::Response(200, fields, language);
                assert_eq!(is_hit(&mut exchange, reply), is_stored, "{language}");
                assert_eq!(exchange.response.content.bytes().unwrap(), language);
            }
        }
        let mut other = request(&cache, &[("accept-language", "fr"), ("cookie", "bob")]);
        assert_eq!(is_hit(&mut other, ok(fields)), fields == PUBLIC);
    }
}

#[test]
fn variants_are_bounded_and_serve_only_their_own_requests() {
    let cache = Arc::<FakeCache>::default();
    for number in 0..2000_u32 {
        let mut exchange = request(&cache, &[]);
        exchange.request.headers.insert("x-number", number.into());
        assert!(!is_hit(&mut exchange, ok(&[("vary", "X-Number")])));
    }
    assert!((200..260).contains(&cache.entries.lock().unwrap().len()));
}

/// Sends a request with an unsafe method, whose endpoint responds with `status`.
fn write(mut exchange: Exchange, method: Method, status: u16) {
    exchange.request.method = method;
    assert!(!is_hit(&mut exchange, FakeReply::Response(status, &[], "")));
}

#[test]
fn a_successful_write_invalidates_its_url_for_all_callers() {
    let readers: [(Method, Fields); 5] = [
        (Method::GET, &[]),
        (Method::HEAD, &[]),
        (Method::GET, &[("accept-language", "fr")]),
        (Method::GET, &[("cookie", "ada")]),
        (Method::GET, &[("authorization", "Bearer bob")]),
    ];
    for (method, status, is_kept) in [
        (Method::PUT, 204, false),
        (Method::POST, 303, false),
        (Method::DELETE, 200, false),
        (Method::from_bytes(b"MOVE").unwrap(), 201, false),
        (Method::PUT, 403, true),
        (Method::PUT, 500, true),
        (Method::TRACE, 200, true),
    ] {
        let cache = Arc::default();
        let hits = || {
            readers.clone().map(|(method, fields)| {
                let mut exchange = request(&cache, fields);
                exchange.request.method = method;
                is_hit(&mut exchange, ok(&[("vary", "Accept-Language")]))
            })
        };
        assert_eq!(hits(), [false; 5]);
        let writer = request(
            &cache,
            &[("cookie", "eve"), ("x-gravitee-cache", "BY_PASS")],
        );
        write(writer, method.clone(), status);
        assert_eq!(hits(), [is_kept; 5], "{method} {status}");
        assert_eq!(hits(), [true; 5]);
    }
}

/// Returns a request for `target` at the host `shop.test`.
fn request_for(cache: &Arc<FakeCache>, target: &'static str) -> Exchange {
    let mut exchange = request(cache, &[]);
    let target = PathAndQuery::from_static(target);
    exchange.request = ExchangeRequest::new(Method::GET, target, "/".into());
    exchange.request.authority = Some(Authority::from_static("shop.test"));
    exchange
}

#[test]
fn a_write_invalidates_its_path_and_those_that_its_response_names() {
    let cases: [(&str, Fields, bool); 11] = [
        ("/users/a@b", &[], false),
        ("/users/a@b/?force", &[], false),
        ("/users/a%40b", &[], false),
        ("/users", &[], true),
        ("/users/a@b/notes", &[], true),
        ("/users", &[("location", "/users/a@b#top")], false),
        (
            "/users",
            &[("location", "https://Shop.test/users/a@b")],
            false,
        ),
        ("/users/a@b/notes/", &[("location", "../")], false),
        ("/users/new", &[("content-location", "a%40b")], false),
        ("/users", &[("location", "https://id.test/users/a@b")], true),
        ("/users", &[("location", "http://[")], true),
    ];
    for (target, fields, is_kept) in cases {
        let cache = Arc::default();
        let read = || is_hit(&mut request_for(&cache, "/users/a@b?page=2"), ok(&[]));
        assert!(!read());
        let mut writer = request_for(&cache, target);
        writer.request.method = Method::POST;
        is_hit(&mut writer, FakeReply::Response(201, fields, ""));
        assert_eq!(read(), is_kept, "{target} {fields:?}");
    }
}

#[test]
fn a_write_keeps_the_responses_of_other_hosts() {
    let cache = filled(ok(&[]));
    write(request(&cache, &[("host", "other.test")]), Method::PUT, 204);
    assert!(is_hit(&mut request(&cache, &[]), ok(&[])));
}

#[test]
fn a_write_needs_no_working_cache() {
    write(exchange(), Method::PUT, 204);
    let down = Arc::new(FakeCache {
        is_down: true,
        ..FakeCache::default()
    });
    write(request(&down, &[]), Method::PUT, 204);
}
