//! Feeds arbitrary bytes to both sides of every SASL mechanism.
//!
//! Nothing may panic, and no client without an account may authenticate.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tidegate_sasl::{
    Login, Next, SaslClient, oauthbearer, plain,
    scram::{Account, ClientFirst, Hash, ITERATIONS, NONCE_BYTES},
};

const RANDOM: [u8; NONCE_BYTES] = [7; NONCE_BYTES];

fuzz_target!(|tokens: (&[u8], &[u8])| {
    let (first, second) = tokens;
    if let Ok(credentials) = plain::read(first) {
        let written = plain::write(credentials).expect("what was read can be written");
        assert_eq!(plain::read(&written), Ok(credentials));
    }
    let _ = oauthbearer::read(first);
    if let Ok(client) = ClientFirst::read(first) {
        let account = Account {
            salt: vec![1; 32],
            iterations: ITERATIONS,
            keys: None,
        };
        let (_, challenge) = client.challenge(Hash::Sha256, account, &RANDOM);
        assert!(challenge.verify(second).is_err());
    }
    for login in logins() {
        let (_, mut client) = SaslClient::new(&login, &RANDOM).expect("a login that can be sent");
        if let Ok(Next::Prove(challenge)) = client.step(first) {
            let salted = challenge.salting().derive();
            let _proof = client.prove(challenge, &salted);
        }
        let _ = client.step(second);
    }
});

fn logins() -> [Login; 2] {
    let text = str::to_owned;
    let scram = Login::Scram {
        hash: Hash::Sha512,
        user: text("alice"),
        password: text("secret"),
    };
    let token = text("token");
    let extensions = Vec::new();
    [scram, Login::OAuthBearer { token, extensions }]
}
