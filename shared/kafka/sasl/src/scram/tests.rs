//! The RFC example, both sides against each other, and inputs that must be rejected.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use proptest::prelude::*;

use super::{
    client::{AwaitingServerFinal, ScramClient, ServerError},
    keys::{Hash, ITERATIONS, Keys, MALFORMED, NONCE_BYTES, nonce, xor},
    server::{Account, Challenge, ClientFirst, ProofError},
};

/// RFC 7677 §3.
const CLIENT_FIRST: &str = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO";
const SERVER_FIRST: &str = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,\
    s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
const CLIENT_FINAL: &str = "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,\
    p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
const SERVER_FINAL: &str = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";

fn account(hash: Hash, password: Option<&str>) -> Account {
    let salt = b"salt of an account".to_vec();
    Account {
        keys: password.map(|password| Keys::derive(hash, password, &salt, ITERATIONS)),
        salt,
        iterations: ITERATIONS,
    }
}

fn prove(client: ScramClient, server_first: &[u8]) -> (Vec<u8>, AwaitingServerFinal) {
    let server_first = client.read_server_first(server_first).unwrap();
    let salted = server_first.salting().derive();
    server_first.prove(&salted)
}

/// Runs a full exchange and returns the results of both sides.
fn exchange(
    hash: Hash,
    user: &str,
    password: &str,
    account: Account,
) -> Result<Result<(), ServerError>, ProofError> {
    let (first, client) = ScramClient::new(hash, user, password, &[1; NONCE_BYTES]);
    let first = ClientFirst::read(&first)?;
    assert_eq!(first.user(), user);
    let (server_first, challenge) = first.challenge(hash, account, &[2; NONCE_BYTES]);
    let (proof, waiting) = prove(client, &server_first);
    let signature = challenge.verify(&proof)?;
    Ok(waiting.verify(&signature))
}

#[test]
fn server_matches_rfc_example() {
    let first = ClientFirst::read(CLIENT_FIRST.as_bytes()).unwrap();
    let challenge = Challenge {
        hash: Hash::Sha256,
        header: first.header,
        first_messages: format!("{},{SERVER_FIRST}", first.bare),
        nonce: SERVER_FIRST[2..SERVER_FIRST.find(",s=").unwrap()].to_owned(),
        keys: Some(Keys::derive(
            Hash::Sha256,
            "pencil",
            &STANDARD.decode("W22ZaJ0SNY7soEsUEjb6gQ==").unwrap(),
            4096,
        )),
    };
    let server_final = challenge.verify(CLIENT_FINAL.as_bytes()).unwrap();
    assert_eq!(String::from_utf8(server_final).unwrap(), SERVER_FINAL);
}

#[test]
fn client_matches_rfc_example() {
    let client = ScramClient {
        hash: Hash::Sha256,
        password: "pencil".into(),
        nonce: "rOprNGfwEbeRWgbNEkqO".to_owned(),
        bare: CLIENT_FIRST[3..].to_owned(),
    };
    let (proof, waiting) = prove(client, SERVER_FIRST.as_bytes());
    assert_eq!(String::from_utf8(proof).unwrap(), CLIENT_FINAL);
    assert_eq!(waiting.verify(SERVER_FINAL.as_bytes()), Ok(()));
}

#[test]
fn wrong_passwords_and_unknown_users_fail_at_the_proof() {
    for hash in [Hash::Sha256, Hash::Sha512] {
        let known = || account(hash, Some("secret"));
        assert_eq!(exchange(hash, "alice", "secret", known()), Ok(Ok(())));
        assert_eq!(
            exchange(hash, "alice", "other", known()),
            Err(ProofError::Proof)
        );
        let unknown = account(hash, None);
        assert_eq!(
            exchange(hash, "bob", "secret", unknown),
            Err(ProofError::Proof)
        );
    }
}

#[test]
fn dummy_keys_cannot_authenticate() {
    // A proof that fits a stored key of zeros would need a preimage; a signature over it must not help either.
    let first = ClientFirst::read(b"n,,n=bob,r=abc").unwrap();
    let (server_first, challenge) =
        first.challenge(Hash::Sha256, account(Hash::Sha256, None), &[2; NONCE_BYTES]);
    let server_first = String::from_utf8(server_first).unwrap();
    let nonce = &server_first[2..server_first.find(",s=").unwrap()];
    let unproven = format!("c=biws,r={nonce}");
    let auth_message = format!("n=bob,r=abc,{server_first},{unproven}");
    let signature = Hash::Sha256.sign(&[0; 32], auth_message.as_bytes());
    let message = format!("{unproven},p={}", STANDARD.encode(signature));
    assert_eq!(challenge.verify(message.as_bytes()), Err(ProofError::Proof));
}

#[test]
fn a_client_may_repeat_its_nonce_but_not_change_that_of_the_server() {
    let verify = |final_nonce: fn(&str) -> String| {
        let first = ClientFirst::read(b"n,,n=alice,r=abc").unwrap();
        let account = account(Hash::Sha256, Some("secret"));
        let salted = Hash::Sha256.salted("secret", &account.salt, account.iterations);
        let (server_first, challenge) = first.challenge(Hash::Sha256, account, &[2; NONCE_BYTES]);
        let server_first = String::from_utf8(server_first).unwrap();
        let unproven = format!("c=biws,r={}", final_nonce(&challenge.nonce));
        let signed = format!("n=alice,r=abc,{server_first},{unproven}");
        let client_key = Hash::Sha256.sign(salted.bytes(), b"Client Key");
        let stored_key = Hash::Sha256.of(client_key.as_ref());
        let signature = Hash::Sha256.sign(stored_key.as_ref(), signed.as_bytes());
        let proof = STANDARD.encode(xor(client_key.as_ref(), signature.as_ref()));
        challenge
            .verify(format!("{unproven},p={proof}").as_bytes())
            .map(drop)
    };
    assert_eq!(verify(str::to_owned), Ok(()));
    assert_eq!(verify(|nonce| format!("abc{nonce}")), Ok(()));
    assert_eq!(verify(|nonce| format!("{nonce}abc")), Err(MALFORMED.into()));
    assert_eq!(verify(|_| "abcabc".to_owned()), Err(MALFORMED.into()));
}

#[test]
fn rejects_malformed_first_messages() {
    for message in [
        "",
        "n,,",
        "n,,n=,r=abc",
        "n,,n=user",
        "n,,n=user,r=",
        "n,,n=us=er,r=abc",
        "n,,r=abc,n=user",
        "n,,m=ext,n=user,r=abc",
        "n,,n=user,r=a c",
        "p=tls-unique,,n=user,r=abc",
        "n,a=other,n=user,r=abc",
        "n,,n=user,r=abc,tokenauth=true",
        "n,,n=user,r=abc,tokenauth=TRUE",
    ] {
        assert_eq!(
            ClientFirst::read(message.as_bytes()),
            Err(MALFORMED),
            "{message}"
        );
    }
    let long = format!("n,,n={},r=abc", "x".repeat(5000));
    assert_eq!(ClientFirst::read(long.as_bytes()), Err(MALFORMED));
    assert!(ClientFirst::read(b"y,a=user,n=user,r=abc,k=v").is_ok());
}

#[test]
fn client_rejects_iteration_count_out_of_range() {
    let own = nonce(&[1; NONCE_BYTES]);
    for (message, fault) in [
        (
            format!("r={own}x,s=YQ==,i=4095"),
            ServerError::Iterations(4095),
        ),
        (
            format!("r={own}x,s=YQ==,i=4000000000"),
            ServerError::Iterations(4_000_000_000),
        ),
        (format!("r={own},s=YQ==,i=4096"), MALFORMED.into()),
        ("r=other,s=YQ==,i=4096".to_owned(), MALFORMED.into()),
        ("e=other-error".to_owned(), MALFORMED.into()),
    ] {
        let (_, client) = ScramClient::new(Hash::Sha256, "a", "b", &[1; NONCE_BYTES]);
        assert_eq!(
            client.read_server_first(message.as_bytes()).err(),
            Some(fault),
            "{message}"
        );
    }
}

#[test]
fn client_rejects_wrong_server_signature() {
    let (_, client) = ScramClient::new(Hash::Sha512, "a", "b", &[1; NONCE_BYTES]);
    let server_first = format!("r={}x,s=YQ==,i=4096", nonce(&[1; NONCE_BYTES]));
    let (_, waiting) = prove(client, server_first.as_bytes());
    let forged = format!("v={}", STANDARD.encode([0; 64]));
    assert_eq!(
        waiting.verify(forged.as_bytes()),
        Err(ServerError::Signature)
    );
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn any_user_and_password_get_in(user in "[^\0]{1,40}", password in "[^\0]{1,40}") {
        let hash = Hash::Sha256;
        let known = account(hash, Some(&password));
        prop_assert_eq!(exchange(hash, &user, &password, known), Ok(Ok(())));
    }

    #[test]
    fn no_bytes_panic(message in proptest::collection::vec(any::<u8>(), 0..200)) {
        if let Ok(first) = ClientFirst::read(&message) {
            let account = account(Hash::Sha256, None);
            let (_, challenge) = first.challenge(Hash::Sha256, account, &[0; NONCE_BYTES]);
            prop_assert!(challenge.verify(&message).is_err());
        }
    }
}
