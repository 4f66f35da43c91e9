//! Certificates for the TLS listeners of a test's brokers, and for a client.

use std::{fs, net::Ipv4Addr, path::Path};

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair,
};

/// The CA that brokers and clients trust.
pub(crate) const AUTHORITY: &str = "ca.pem";
/// One certificate for all brokers, after its key.
pub(crate) const BROKERS: &str = "brokers.pem";
/// The certificate of a client, after its key.
pub(crate) const CLIENT: &str = "client.pem";

pub(crate) fn write(directory: &Path, brokers: &[Ipv4Addr]) -> anyhow::Result<()> {
    let mut params = named("Kafka of a test", Vec::new())?;
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(params, KeyPair::generate()?)?;
    fs::write(directory.join(AUTHORITY), authority.pem())?;

    let names = brokers.iter().map(Ipv4Addr::to_string).collect();
    for (file, name, names) in [(BROKERS, "broker", names), (CLIENT, "client", Vec::new())] {
        let mut params = named(name, names)?;
        params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        let key = KeyPair::generate()?;
        let certificate = params.signed_by(&key, &authority)?;
        fs::write(
            directory.join(file),
            key.serialize_pem() + &certificate.pem(),
        )?;
    }
    Ok(())
}

fn named(name: &str, alternatives: Vec<String>) -> anyhow::Result<CertificateParams> {
    let mut params = CertificateParams::new(alternatives)?;
    params.distinguished_name.remove(DnType::CommonName);
    params.distinguished_name.push(DnType::CommonName, name);
    Ok(params)
}
