//! Validates the table `auth`.

use std::path::{Path, PathBuf};

use tidegate_secret::SecretPath;

use super::{
    credential::Credential,
    login::{Login, Method},
    server::Server,
};
use crate::{
    settings::{AuthSettings, SettingError},
    store::SecretStore,
};

const POD_TOKEN_FILE: &str = "/var/run/secrets/kubernetes.io/serviceaccount/token";

/// Returns the login that the settings describe. Its credentials may refer to the providers of `earlier`.
pub(super) fn login(
    auth: &AuthSettings,
    server: &Server,
    earlier: &SecretStore,
) -> Result<Login, SettingError> {
    let name = auth.method.to_ascii_lowercase();
    accept_only(auth, &name)?;
    if name == "cert" && !server.is_tls() {
        let problem = "the method cert requires an https address";
        return Err(SettingError::new("auth.method", problem));
    }
    let missing = |field: &str| {
        let problem = format!("required for the method {name}");
        SettingError::new(format!("auth.{field}"), problem)
    };
    let text = |field: &str, text: &Option<String>| {
        let text = text.clone().filter(|text| !text.is_empty());
        text.ok_or_else(|| missing(field))
    };
    let file = |field: &str, file: &Option<PathBuf>| match file {
        Some(file) => Ok(Credential::file(field, file)),
        None => Err(missing(field)),
    };
    let either = |field: &str, text: &Option<String>, file: &Option<PathBuf>| match (text, file) {
        (Some(text), None) => Credential::text(field, text, earlier),
        (None, Some(file)) => Ok(Credential::file(&format!("{field}-file"), file)),
        _ => Err(SettingError::new(
            format!("auth.{field}"),
            format!("the method {name} requires either {field} or {field}-file"),
        )),
    };
    let (method, identity, secret) = match name.as_str() {
        "token" => {
            let token = either("token", &auth.token, &auth.token_file)?;
            (Method::Token, None, token)
        }
        "approle" => {
            let role_id = Credential::text("role-id", &text("role-id", &auth.role_id)?, earlier)?;
            let secret_id = either("secret-id", &auth.secret_id, &auth.secret_id_file)?;
            (Method::AppRole, Some(role_id), secret_id)
        }
        "userpass" => {
            let username = text("username", &auth.username)?;
            let password = either("password", &auth.password, &auth.password_file)?;
            (Method::Userpass { username }, None, password)
        }
        "kubernetes" => {
            let role = text("role", &auth.role)?;
            let path = auth.token_file.as_deref();
            let token = Credential::file("token-file", path.unwrap_or(Path::new(POD_TOKEN_FILE)));
            (Method::Kubernetes { role }, None, token)
        }
        // `accept_only` has left only `cert`.
        _ => {
            let (role, chain) = (auth.role.clone(), file("cert-file", &auth.cert_file)?);
            let key = file("key-file", &auth.key_file)?;
            (Method::Cert { role }, Some(chain), key)
        }
    };
    Ok(Login {
        method,
        mount: mount(auth.mount.as_deref().unwrap_or(&name))?,
        identity,
        secret,
    })
}

/// Rejects an unknown method, and the settings of other methods.
fn accept_only(auth: &AuthSettings, method: &str) -> Result<(), SettingError> {
    let own: &[&str] = match method {
        "token" => &["token", "token-file"],
        "approle" => &["mount", "role-id", "secret-id", "secret-id-file"],
        "userpass" => &["mount", "username", "password", "password-file"],
        "kubernetes" => &["mount", "role", "token-file"],
        "cert" => &["mount", "role", "cert-file", "key-file"],
        _ => {
            let expected = "expected token, approle, userpass, kubernetes or cert";
            let problem = format!("found {:?}, {expected}", auth.method);
            return Err(SettingError::new("auth.method", problem));
        }
    };
    let given = [
        ("mount", auth.mount.is_some()),
        ("token", auth.token.is_some()),
        ("token-file", auth.token_file.is_some()),
        ("role-id", auth.role_id.is_some()),
        ("secret-id", auth.secret_id.is_some()),
        ("secret-id-file", auth.secret_id_file.is_some()),
        ("username", auth.username.is_some()),
        ("password", auth.password.is_some()),
        ("password-file", auth.password_file.is_some()),
        ("role", auth.role.is_some()),
        ("cert-file", auth.cert_file.is_some()),
        ("key-file", auth.key_file.is_some()),
    ];
    let mut others = given.iter().filter(|(name, _)| !own.contains(name));
    match others.find(|(_, is_given)| *is_given) {
        Some((name, _)) => Err(SettingError::new(
            format!("auth.{name}"),
            format!("not a setting of the method {method}"),
        )),
        None => Ok(()),
    }
}

fn mount(text: &str) -> Result<String, SettingError> {
    let invalid =
        |expected| SettingError::new("auth.mount", format!("found {text:?}, expected {expected}"));
    let path = SecretPath::new("auth", text.trim_matches('/')).map_err(invalid)?;
    Ok(path.path().to_owned())
}
