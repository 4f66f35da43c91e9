//! The JSON of an application.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use tidegate_proto::admin::v1 as proto;
use tidegate_wire::problem::Problem;

use super::members::Team;
use crate::{
    input::{RequestPart, invalid_field, reject_unknown},
    response::Entity,
};

/// An application.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Application {
    id: String,
    name: String,
    description: String,
    /// `ACTIVE`, or `ARCHIVED` if it was migrated in that state.
    status: &'static str,
    /// Always `SIMPLE`.
    r#type: &'static str,
    api_key_mode: KeyMode,
    settings: Settings,
    #[serde(flatten)]
    team: Team,
    created_at: u64,
    updated_at: u64,
    #[serde(skip)]
    etag: String,
}

impl Entity for Vec<Application> {}

impl Entity for Application {
    const HAS_ETAG: bool = true;

    fn etag(&self) -> Option<&str> {
        Some(&self.etag)
    }
}

impl Application {
    pub(super) fn new(found: proto::Application, team: Team) -> Self {
        let unless_empty = |text: String| Some(text).filter(|text| !text.is_empty());
        Self {
            id: found.id,
            name: found.name,
            description: found.description,
            status: if found.is_archived {
                "ARCHIVED"
            } else {
                "ACTIVE"
            },
            r#type: "SIMPLE",
            api_key_mode: KeyMode::Exclusive,
            settings: Settings {
                app: Some(AppSettings {
                    client_id: unless_empty(found.client_id),
                    other: Map::new(),
                }),
                tls: unless_empty(found.client_certificate).map(|pem| TlsSettings {
                    client_certificate: Some(pem),
                    other: Map::new(),
                }),
                oauth: None,
                other: Map::new(),
            },
            team,
            created_at: found.created_ms,
            updated_at: found.updated_ms,
            etag: found.etag,
        }
    }
}

/// `SHARED` is not supported: each subscription gets its own key.
#[derive(Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub(super) enum KeyMode {
    Unspecified,
    Exclusive,
    Shared,
}

impl KeyMode {
    pub(super) fn check(mode: Option<&Self>, field: &str) -> Result<(), Problem> {
        match mode {
            Some(Self::Shared) => Err(invalid_field(
                field,
                "expected EXCLUSIVE: subscriptions share only custom keys",
            )),
            _ => Ok(()),
        }
    }
}

/// How edges identify an application. An unknown field is rejected.
#[serde_with::skip_serializing_none]
#[derive(Debug, Default, Deserialize, Serialize, JsonSchema)]
struct Settings {
    app: Option<AppSettings>,
    tls: Option<TlsSettings>,
    /// Dynamic client registration, which is rejected.
    oauth: Option<Map<String, Value>>,
    #[serde(flatten)]
    other: Map<String, Value>,
}

#[serde_with::skip_serializing_none]
#[derive(Debug, Deserialize, Serialize, JsonSchema)]
struct AppSettings {
    /// For plans with JSON web tokens or OAuth2.
    #[serde(alias = "clientId")]
    client_id: Option<String>,
    #[serde(flatten)]
    other: Map<String, Value>,
}

#[derive(Debug, Deserialize, Serialize, JsonSchema)]
struct TlsSettings {
    /// PEM. An empty text removes the certificate.
    #[serde(alias = "clientCertificate")]
    client_certificate: Option<String>,
    #[serde(flatten)]
    other: Map<String, Value>,
}

/// The editable fields of an application. An update keeps those that are absent.
#[derive(Debug, Deserialize, JsonSchema)]
pub(super) struct Definition {
    /// Required for a new application.
    name: Option<String>,
    description: Option<String>,
    settings: Option<Settings>,
    /// The older form of `settings.app.client_id`.
    #[serde(rename = "clientId", alias = "client_id")]
    client_id: Option<String>,
    api_key_mode: Option<KeyMode>,
    /// The names of the groups that are members. A new one gets the role `USER`.
    #[schemars(length(max = 100))]
    pub groups: Option<Vec<String>>,
}

impl RequestPart for Definition {}

impl Definition {
    /// Returns `stored` with these fields.
    pub(super) fn over(self, stored: proto::Application) -> Result<proto::Application, Problem> {
        KeyMode::check(self.api_key_mode.as_ref(), "api_key_mode")?;
        let Settings {
            app,
            tls,
            oauth,
            other,
        } = self.settings.unwrap_or_default();
        reject_unknown("settings", &other, &[])?;
        if let Some(app) = &app {
            reject_unknown("settings.app", &app.other, &["type"])?;
        }
        if let Some(tls) = &tls {
            reject_unknown("settings.tls", &tls.other, &[])?;
        }
        if oauth.is_some() {
            let message = "dynamic client registration is not supported: register the client, and set settings.app.client_id";
            return Err(invalid_field("settings.oauth", message));
        }
        let client_id = app.map(|app| app.client_id.unwrap_or_default());
        let certificate = tls.and_then(|tls| tls.client_certificate);
        Ok(proto::Application {
            name: self.name.unwrap_or(stored.name),
            description: self.description.unwrap_or(stored.description),
            client_id: client_id.or(self.client_id).unwrap_or(stored.client_id),
            client_certificate: certificate.unwrap_or(stored.client_certificate),
            ..stored
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn updated(body: &Value) -> Result<[String; 2], Problem> {
        let stored = proto::Application {
            client_id: "old".into(),
            client_certificate: "pem".into(),
            ..proto::Application::default()
        };
        let updated = Definition::deserialize(body).unwrap().over(stored)?;
        Ok([updated.client_id, updated.client_certificate])
    }

    #[test]
    fn an_update_keeps_the_credentials_that_it_does_not_mention() {
        for (body, expected) in [
            (json!({"name": "a", "settings": null}), ["old", "pem"]),
            (json!({"name": "a", "clientId": "new"}), ["new", "pem"]),
            (
                json!({"settings": {"app": {"clientId": "new", "type": "web"}}}),
                ["new", "pem"],
            ),
            (
                json!({"name": "a", "settings": {"app": {}, "tls": {}}}),
                ["", "pem"],
            ),
            (
                json!({"name": "a", "settings": {"tls": {"client_certificate": ""}}}),
                ["old", ""],
            ),
        ] {
            assert_eq!(updated(&body).unwrap(), expected, "{body}");
        }
    }

    #[test]
    fn unsupported_settings_are_rejected() {
        assert!(updated(&json!({"name": "a", "api_key_mode": "SHARED"})).is_err());
        assert!(updated(&json!({"name": "a", "settings": {"oauth": {}}})).is_err());
        assert!(updated(&json!({"settings": {"app": {"client": "new"}}})).is_err());
        assert!(updated(&json!({"settings": {"client_id": "new"}})).is_err());
    }
}
