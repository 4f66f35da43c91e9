//! Certificates hold what was granted, for whom, and no longer than they may.

use proptest::prelude::*;
use rcgen::KeyPair;
use time::{Duration, OffsetDateTime};

use super::*;

const HOUR: Duration = Duration::HOUR;

fn now() -> OffsetDateTime {
    OffsetDateTime::from_unix_timestamp(1_800_000_000).unwrap()
}

fn edge(name: &str) -> Peer {
    Peer {
        cluster: "c1".to_owned(),
        kind: PeerKind::Edge,
        name: name.to_owned(),
    }
}

fn authority(life: Duration) -> Authority<KeyPair> {
    let key = KeyPair::generate().unwrap();
    let certificate = first_authority(&key, "c1", now(), life).unwrap();
    Authority::new(&certificate, key).unwrap()
}

#[test]
fn a_certificate_says_whose_it_is_and_what_was_granted() {
    let key = KeyPair::generate().unwrap();
    let asked = Request::read(&request(&key, "fra-1").unwrap()).unwrap();
    assert_eq!(asked.name(), "fra-1");
    let tags = ["eu".to_owned(), "!internal".to_owned()];
    let peer = edge("fra-1");
    let grant = Grant {
        tags: &tags,
        relays: false,
    };
    let made = authority(10 * HOUR).edge(&peer, &asked, grant, now(), HOUR);
    let read = Certificate::read(&made.unwrap()).unwrap();
    assert_eq!(read.peer, peer);
    assert_eq!(read.peer.to_string(), "spiffe://c1/edge/fra-1");
    assert_eq!(read.tags, tags);
    assert_eq!(read.key_hash, asked.key_hash());
    assert_eq!(read.not_before, now() - BACKDATED);
    assert_eq!(read.not_after, now() + HOUR);
    assert_eq!(read.renewal(), now() + Duration::minutes(40));
    for (minutes, is_due) in [(-6, true), (-4, false), (39, false), (40, true)] {
        let at = now() + Duration::minutes(minutes);
        assert_eq!(read.is_due(at), is_due, "after {minutes} minutes");
    }
}

#[test]
fn a_relay_serves_by_its_own_name_and_no_edge_by_that_of_a_node() {
    let key = KeyPair::generate().unwrap();
    let asked = Request::read(&request(&key, "a").unwrap()).unwrap();
    let authority = authority(HOUR);
    let hosts = |relays| {
        let grant = Grant { tags: &[], relays };
        let made = authority.edge(&edge("a"), &asked, grant, now(), HOUR);
        let made = made.unwrap();
        let (_, read) = x509_parser::parse_x509_certificate(&made).unwrap();
        let usage = read.extended_key_usage().unwrap().unwrap().value.clone();
        let names = read.subject_alternative_name().unwrap().unwrap();
        let hosts = names
            .value
            .general_names
            .iter()
            .filter_map(|name| match name {
                x509_parser::extensions::GeneralName::DNSName(host) => Some((*host).to_owned()),
                _ => None,
            });
        (usage.server_auth, hosts.collect::<Vec<_>>())
    };
    assert_eq!(hosts(false), (false, Vec::new()));
    assert_eq!(hosts(true), (true, vec![RELAY_HOST.to_owned()]));
}

#[test]
fn nothing_outlives_its_issuer() {
    let authority = authority(HOUR / 2);
    let key = KeyPair::generate().unwrap();
    let asked = Request::read(&request(&key, "a").unwrap()).unwrap();
    let made = |now| authority.edge(&edge("a"), &asked, Grant::default(), now, HOUR);
    let read = Certificate::read(&made(now()).unwrap()).unwrap();
    assert_eq!(read.not_after, now() + HOUR / 2);
    let late = made(now() + HOUR);
    assert!(matches!(late, Err(AuthorityError::Ended(_))), "{late:?}");
    let next = authority.succeed(&key, "c1", 2, now(), 10 * HOUR);
    let next = next.unwrap();
    let end = |der: &[u8]| {
        let (_, read) = x509_parser::parse_x509_certificate(der).unwrap();
        read.validity().not_after.to_datetime()
    };
    assert_eq!(end(&next.certificate), now() + 10 * HOUR);
    assert_eq!(end(&next.cross_certificate), now() + HOUR / 2);
}

#[test]
fn a_request_that_was_changed_is_refused() {
    let key = KeyPair::generate().unwrap();
    let asked = request(&key, "a").unwrap();
    let name = asked.windows(3).position(|part| part == b"\x0c\x01a");
    let mut forged = asked.clone();
    forged[name.unwrap() + 2] = b'b';
    assert!(Request::read(&forged).is_err());
    assert!(Request::read(&asked).is_ok());
    assert!(matches!(
        Request::read(&[0; 5000]),
        Err(InvalidRequest::TooLarge)
    ));
    let other = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P384_SHA384).unwrap();
    let other = Request::read(&request(&other, "a").unwrap());
    assert!(matches!(other, Err(InvalidRequest::Algorithm)), "{other:?}");
}

#[test]
fn names_that_could_mean_another_are_none() {
    for wrong in [
        "",
        "spiffe://c1/edge/",
        "spiffe://c1/edge/a/b",
        "spiffe://c1/admin/a",
        "spiffe:///edge/a",
        "spiffe://c1/edge/a%2fb",
        "https://c1/edge/a",
    ] {
        assert_eq!(wrong.parse::<Peer>(), Err(InvalidName), "{wrong:?}");
    }
    assert_eq!(edge("a").to_string().parse(), Ok(edge("a")));
}

#[test]
fn a_bundle_is_for_one_kind_and_keeps_its_secret() {
    let mut bundle = JoinBundle::new(PeerKind::Edge, "tdg_a.secret".to_owned());
    bundle.control.push("https://c:7400".to_owned());
    let text = bundle.to_text();
    assert_eq!(text.lines().count(), 1);
    assert_eq!(JoinBundle::parse(&text, PeerKind::Edge).unwrap(), bundle);
    let error = JoinBundle::parse(&text, PeerKind::Node).unwrap_err();
    assert!(matches!(error, InvalidBundle::Kind { .. }), "{error}");
    let torn = JoinBundle::parse(&text[..text.len() - 3], PeerKind::Edge).unwrap_err();
    assert!(!format!("{bundle:?} {torn} {torn:?}").contains("secret"));
}

proptest! {
    #[test]
    fn hostile_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..600)) {
        let _ = Request::read(&bytes);
        let _ = Certificate::read(&bytes.as_slice().into());
        let _ = JoinBundle::parse(&String::from_utf8_lossy(&bytes), PeerKind::Edge);
    }

    /// Bytes that begin like the real thing get further into the decoder.
    #[test]
    fn flipped_requests_are_never_taken(position in 0..200_usize, flip in 1..=255_u8) {
        let key = KeyPair::generate().unwrap();
        let mut asked = request(&key, "edge").unwrap();
        let position = position % asked.len();
        asked[position] ^= flip;
        if let Ok(read) = Request::read(&asked) {
            // ECDSA signatures and some tags have more than one encoding; what counts is unchanged.
            let key_hash = *blake3::hash(&rcgen::PublicKeyData::subject_public_key_info(&key)).as_bytes();
            prop_assert_eq!((read.name(), read.key_hash()), ("edge", key_hash));
        }
    }
}
