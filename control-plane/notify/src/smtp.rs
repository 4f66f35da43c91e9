//! The settings of the mail server.

use std::fmt;

use lettre::{
    AsyncSmtpTransport, Tokio1Executor,
    message::Mailbox,
    transport::smtp::{
        SMTP_PORT, SUBMISSION_PORT, SUBMISSIONS_PORT,
        authentication::Credentials,
        client::{Certificate, Tls, TlsParameters},
    },
};
use percent_encoding::percent_decode_str;
use tidegate_model::Secret;
use url::Url;

/// A mail server, and the sender of all e-mail.
#[derive(Clone, PartialEq, Eq)]
pub struct Smtp {
    host: String,
    port: u16,
    encryption: Encryption,
    login: Option<(String, Secret<String>)>,
    /// PEM certificates that are trusted besides the system's.
    authorities: Option<String>,
    pub(crate) from: Mailbox,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encryption {
    Implicit,
    StartTls,
    None,
}

/// An invalid setting. Its value is not shown, because it may hold a password.
#[derive(Debug, thiserror::Error)]
#[error("expected {expected}")]
pub struct InvalidSmtp {
    /// The name of the setting.
    pub setting: &'static str,
    expected: &'static str,
}

impl Smtp {
    /// Checks the settings `smtp-url` and `smtp-from`, and the content of `smtp-ca-file`.
    ///
    /// # Errors
    /// One of them is invalid.
    pub fn new(url: &str, from: &str, authorities: Option<String>) -> Result<Self, InvalidSmtp> {
        let invalid = |setting, expected| InvalidSmtp { setting, expected };
        let invalid_url = || {
            invalid(
                "smtp-url",
                "smtps://[user:password@]host[:port], smtp://… for STARTTLS, or smtp://…?tls=none",
            )
        };
        let url = Url::parse(url)
            .ok()
            .filter(|url| url.fragment().is_none() && url.path().len() <= 1)
            .ok_or_else(invalid_url)?;
        let (encryption, port) = match (url.scheme(), url.query()) {
            ("smtps", None) => (Encryption::Implicit, SUBMISSIONS_PORT),
            ("smtp", None) => (Encryption::StartTls, SUBMISSION_PORT),
            ("smtp", Some("tls=none")) => (Encryption::None, SMTP_PORT),
            _ => return Err(invalid_url()),
        };
        let is_pem = |pem: &String| {
            pem.contains("BEGIN CERTIFICATE") && Certificate::from_pem(pem.as_bytes()).is_ok()
        };
        if !authorities.as_ref().is_none_or(is_pem) {
            return Err(invalid("smtp-ca-file", "certificates in PEM"));
        }
        let decode = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
        Ok(Self {
            host: url
                .host_str()
                .ok_or_else(invalid_url)?
                .trim_matches(['[', ']'])
                .to_owned(),
            port: url.port().unwrap_or(port),
            encryption,
            login: url
                .password()
                .map(|password| (decode(url.username()), Secret::new(decode(password)))),
            authorities,
            from: from.parse().map_err(|_invalid| {
                invalid(
                    "smtp-from",
                    "an e-mail address, such as Tidegate <apis@example.org>",
                )
            })?,
        })
    }

    /// Returns a transport that opens one connection per e-mail.
    pub(crate) fn transport(
        &self,
    ) -> Result<AsyncSmtpTransport<Tokio1Executor>, lettre::transport::smtp::Error> {
        let parameters = || {
            let mut builder = TlsParameters::builder(self.host.clone());
            if let Some(pem) = &self.authorities {
                builder = builder.add_root_certificate(Certificate::from_pem(pem.as_bytes())?);
            }
            builder.build_rustls()
        };
        let tls = match self.encryption {
            Encryption::Implicit => Tls::Wrapper(parameters()?),
            Encryption::StartTls => Tls::Required(parameters()?),
            Encryption::None => Tls::None,
        };
        let mut builder = AsyncSmtpTransport::<Tokio1Executor>::builder_dangerous(&self.host)
            .port(self.port)
            .tls(tls);
        if let Some((user, password)) = &self.login {
            builder =
                builder.credentials(Credentials::new(user.clone(), password.expose().clone()));
        }
        Ok(builder.build())
    }
}

/// Shows the server and the sender, without the login.
impl fmt::Debug for Smtp {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{} port {}, TLS {:?}, from {}",
            self.host, self.port, self.encryption, self.from
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tls_is_off_only_on_request() {
        for (url, encryption, port) in [
            ("smtps://mail.example", Encryption::Implicit, 465),
            ("smtp://ada:p%40ss@mail.example", Encryption::StartTls, 587),
            ("smtp://mail.example:2525?tls=none", Encryption::None, 2525),
        ] {
            let smtp = Smtp::new(url, "apis@example.org", None).unwrap();
            assert_eq!((smtp.encryption, smtp.port), (encryption, port));
            assert!(
                smtp.login
                    .iter()
                    .all(|(_, password)| password.expose() == "p@ss")
            );
            assert!(!format!("{smtp:?}").contains("p@ss"));
        }
    }

    #[test]
    fn errors_name_the_setting() {
        for (url, from, pem, setting) in [
            ("mail.example:25", "apis@example.org", None, "smtp-url"),
            (
                "smtp://mail.example?tls=maybe",
                "apis@example.org",
                None,
                "smtp-url",
            ),
            ("smtp://mail.example", "apis", None, "smtp-from"),
            (
                "smtp://mail.example",
                "apis@example.org",
                Some("text".to_owned()),
                "smtp-ca-file",
            ),
        ] {
            assert_eq!(Smtp::new(url, from, pem).unwrap_err().setting, setting);
        }
    }
}
