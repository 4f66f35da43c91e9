//! `AWS_MSK_IAM` for Amazon MSK: the SASL token is a connect request signed with SigV4. Source:
//! "Details" in the README of aws/aws-msk-iam-auth.

use std::fmt::{self, Write as _};

use tidegate_policies::integration::aws_signature::{ALGORITHM, Signer, encoded, sha256};

const SERVICE: &str = "kafka-cluster";
/// Lifetime of a token, which is used immediately.
const EXPIRES_SECONDS: &str = "300";

/// AWS credentials.
pub(super) struct AwsCredentials {
    /// Access key ID.
    pub(super) access_key: String,
    /// Secret access key.
    pub(super) secret_key: String,
    /// Session token of temporary credentials.
    pub(super) session_token: Option<String>,
    /// Region of the cluster; by default taken from the broker's host name.
    pub(super) region: Option<String>,
}

/// Error signing the connect request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SigningError {
    /// Neither the login nor the broker's host name specifies the region.
    #[error("cannot determine the AWS region of the broker")]
    Region,
    #[error("the clock of the edge is wrong")]
    Time,
    /// The characters would change the structure of the JSON token.
    #[error("a key or name contains invalid characters")]
    Characters,
}

impl fmt::Debug for AwsCredentials {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("AwsCredentials")
            .field("access_key", &self.access_key)
            .finish_non_exhaustive()
    }
}

impl AwsCredentials {
    /// Builds the single SASL token for a login to the broker `host`.
    ///
    /// # Errors
    /// The region is unknown, or a value contains invalid characters.
    pub(super) fn sign(&self, host: &str, now_ms: u64) -> Result<Vec<u8>, SigningError> {
        let region = self.region.as_deref().or_else(|| region_of(host));
        let signer = Signer {
            access_key: &self.access_key,
            secret_key: &self.secret_key,
            region: region.ok_or(SigningError::Region)?,
            service: SERVICE,
        };
        let signing = signer.at(now_ms).ok_or(SigningError::Time)?;
        let credential = signing.credential();
        // Sorted, as they are signed.
        let parameters = [
            ("Action", Some("kafka-cluster:Connect")),
            ("X-Amz-Algorithm", Some(ALGORITHM)),
            ("X-Amz-Credential", Some(credential.as_str())),
            ("X-Amz-Date", Some(signing.instant.as_str())),
            ("X-Amz-Expires", Some(EXPIRES_SECONDS)),
            ("X-Amz-Security-Token", self.session_token.as_deref()),
            ("X-Amz-SignedHeaders", Some("host")),
        ];
        let parameters = parameters.into_iter();
        let parameters = parameters.filter_map(|(name, value)| Some((name, value?)));
        let query: Vec<String> = parameters
            .clone()
            .map(|(name, value)| format!("{name}={}", encoded(value)))
            .collect();
        let (query, content) = (query.join("&"), sha256(b""));
        let signature = signing.sign(&format!("GET\n/\n{query}\nhost:{host}\n\nhost\n{content}"));
        let fixed = [
            ("version", "2020_10_22"),
            ("host", host),
            ("user-agent", "tidegate"),
            ("x-amz-signature", signature.as_str()),
        ];
        token(parameters.chain(fixed))
    }
}

/// Encodes the fields of a token as JSON, rejecting any that would need escaping.
fn token<'a>(fields: impl Iterator<Item = (&'a str, &'a str)>) -> Result<Vec<u8>, SigningError> {
    let is_plain = |byte: u8| byte.is_ascii_graphic() && !b"\"\\".contains(&byte);
    let mut token = String::new();
    for (name, value) in fields {
        if !value.bytes().all(is_plain) {
            return Err(SigningError::Characters);
        }
        let separator = if token.is_empty() { '{' } else { ',' };
        let name = name.to_ascii_lowercase();
        // Writing to a string does not fail.
        let _ = write!(token, "{separator}\"{name}\":\"{value}\"");
    }
    token.push('}');
    Ok(token.into_bytes())
}

/// The region in the name of a broker, such as `b-1.orders.x1.c3.kafka.eu-west-1.amazonaws.com`.
fn region_of(host: &str) -> Option<&str> {
    let (before, _) = host.split_once(".amazonaws.com")?;
    before.rsplit('.').next()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2021-10-14T13:05:00Z.
    const NOW_MS: u64 = 1_634_216_700_000;

    fn account() -> AwsCredentials {
        AwsCredentials {
            access_key: "ACCESS_KEY".to_owned(),
            secret_key: "SECRET_KEY".to_owned(),
            session_token: None,
            region: Some("us-east-1".to_owned()),
        }
    }

    /// Source: the test of segmentio/kafka-go, whose tokens brokers accept.
    #[test]
    fn signature_matches_reference_client() {
        let token = account().sign("localhost", NOW_MS).unwrap();
        let token = String::from_utf8(token).unwrap();
        for member in [
            r#"{"action":"kafka-cluster:Connect","#,
            r#""x-amz-credential":"ACCESS_KEY/20211014/us-east-1/kafka-cluster/aws4_request""#,
            r#""x-amz-date":"20211014T130500Z""#,
            r#""version":"2020_10_22","host":"localhost""#,
            r#""x-amz-signature":"6b8d25f9b45b9c7db9da855a49112d80379224153a27fd279c305a5b7940d1a7"}"#,
        ] {
            assert!(token.contains(member), "{member} is not in {token}");
        }
        assert!(!token.contains("SECRET_KEY"));
    }

    #[test]
    fn region_defaults_from_broker_host() {
        let account = AwsCredentials {
            session_token: Some("a/token+with=signs".to_owned()),
            region: None,
            ..account()
        };
        let host = "b-1.orders.x1.c3.kafka.eu-west-1.amazonaws.com";
        let token = String::from_utf8(account.sign(host, NOW_MS).unwrap()).unwrap();
        let signature = "8caca7d57df456d8132cd39f0d3c7fd2bf7a1f2c45d881ae1bd1215fe816d880";
        assert!(token.contains(signature), "{token}");
        assert_eq!(
            account.sign("kafka-1.internal", NOW_MS),
            Err(SigningError::Region)
        );
    }

    #[test]
    fn rejects_characters_that_need_escaping() {
        let account = AwsCredentials {
            access_key: "\",\"host\":\"other".to_owned(),
            ..account()
        };
        assert_eq!(
            account.sign("localhost", NOW_MS),
            Err(SigningError::Characters)
        );
    }
}
