//! The fields of the manifest.

use super::TsigAlgorithm;
use crate::{
    schema::{Shape::Text, TEXTS, choice, flag, integer, object},
    tags::TagMatch,
};

object! {
    certificate {
        /// The server names that edges use the certificate for. `*.example.org` matches one label. For a certificate in PEM, the
        /// default is all its DNS names.
        hosts: TEXTS,
        /// Sharding tags, which select the edges that get the key, as the tags of an API do. With `api`, the default is
        /// the tags that this API has when the certificate is stored.
        tags: TEXTS,
        /// Whether an edge needs `any` or `all` of several `tags`. In `tidegate/v2`, write `tags: {any: [eu, us]}` or `tags: {all: [internal, eu]}`.
        tagMatch: choice::<TagMatch>().since(9),
        /// The ID or name of the API whose editors manage the certificate. By default it belongs to the environment.
        api: Text,
        /// The chain in PEM, starting with the server's certificate; or `secret://provider/path:key`, which each edge reads.
        certificate: Text,
        /// The private key in PEM, which is stored encrypted; or `secret://provider/path:key`.
        key: Text.secret(),
        /// Orders and renews the certificate by ACME, in place of `certificate` and `key`.
        acme: acme::SHAPE,
    }

    acme {
        /// The directory URL of the certificate authority.
        directory: Text.required(),
        /// The contact address of the account.
        email: Text,
        /// Whether you agree to the terms of service of the authority. Most authorities require that.
        termsOfServiceAgreed: flag(false),
        /// One of the authority's profiles, such as `shortlived`.
        profile: Text,
        /// PEM certificates that are trusted besides those of the system, for the authority and the DNS webhook.
        trustedCertificates: Text,
        /// The external account binding, which commercial authorities require.
        externalAccount: external_account::SHAPE,
        /// Uses the challenge `dns-01`, which wildcards need. By default edges respond to `http-01`.
        dns: acme_dns::SHAPE,
    }

    external_account {
        /// The ID of the key.
        keyId: Text.required(),
        /// The HMAC key in Base64. It is stored encrypted.
        secret: Text.required().secret(),
    }

    acme_dns {
        /// Sets the records by DNS updates.
        rfc2136: rfc2136::SHAPE,
        /// Lets a service of your own set the records.
        webhook: dns_webhook::SHAPE,
        /// Seconds that a new record needs to reach all name servers of its zone.
        propagationDelay: integer(0..=900, 60),
    }

    rfc2136 {
        /// The primary name server, as `host` or `host:port`. The update uses TCP.
        server: Text.required(),
        /// The zone that contains the hosts.
        zone: Text.required(),
        /// The name of the TSIG key.
        keyName: Text.required(),
        /// The algorithm of the TSIG key.
        algorithm: choice::<TsigAlgorithm>(),
        /// The TSIG key in Base64. It is stored encrypted.
        secret: Text.required().secret(),
    }

    dns_webhook {
        /// The URL that gets a POST for each record to add or remove.
        url: Text.required(),
        /// The bearer token of those requests. It is stored encrypted.
        secret: Text.required().secret(),
    }
}
