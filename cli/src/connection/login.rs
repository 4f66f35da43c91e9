//! Resolves the cluster's addresses, CA and token from flags, the environment, a running system's
//! `endpoints.json`, a saved login, or the default `tidegate dev` directory.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
};

use clap::parser::ValueSource;
use hyper::Uri;
use serde::{Deserialize, Serialize};

use crate::{args::Global, failure::Failure, private_file};

/// Names the `endpoints.json` of a running system.
const ENDPOINTS_VARIABLE: &str = "TIDEGATE_ENDPOINTS";
/// The contexts that need no saved login of their name: the login without a name, and `tidegate dev`.
const DEFAULT_CONTEXT: &str = "default";
const DEV_CONTEXT: &str = "dev";
/// The default gRPC port of nodes.
const PORT: u16 = 7400;

/// Credentials saved by `tidegate login`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Login {
    pub servers: Vec<String>,
    pub ca_pem: String,
    pub token: String,
    /// Whether the token is that of a session, which `tidegate logout` ends.
    #[serde(default)]
    pub is_session: bool,
    /// The environment of commands that name none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default_environment: Option<String>,
    /// Where this was found, for errors.
    #[serde(skip)]
    pub origin: String,
    /// The file that it was loaded from, if it is a saved login.
    #[serde(skip)]
    pub file: Option<PathBuf>,
}

/// The part of `endpoints.json` that a client needs.
#[derive(Debug, Deserialize)]
struct Endpoints {
    control: Vec<ControlEndpoint>,
    admin_token_file: PathBuf,
    ca_file: PathBuf,
}

#[derive(Debug, Deserialize)]
struct ControlEndpoint {
    grpc: String,
}

/// Replaces the CAs of a saved login.
pub(super) fn save_authorities(login: &Login, authorities: String) -> Result<(), Failure> {
    let Some(path) = &login.file else {
        return Ok(());
    };
    // Flags may have replaced parts of `login`, and another command may have replaced the file.
    let Some(mut saved) = load_login(path)?.filter(|saved| saved.ca_pem == login.ca_pem) else {
        return Ok(());
    };
    saved.ca_pem = authorities;
    write_login(path, &saved)
}

/// Resolves the login to use, most explicit source first.
pub(crate) fn resolve(global: &Global) -> Result<Login, Failure> {
    let names_nodes = !servers(global).is_empty() || global.endpoints.is_some();
    match named_context(global) {
        // Either may come from a forgotten variable, so fail rather than pick the wrong cluster.
        Some(name) if names_nodes => Err(Failure::usage(format!(
            "ambiguous cluster: --context {name} conflicts with --server or --endpoints"
        ))),
        _ => resolve_for_login(global),
    }
}

/// Selects the login's environment, unless a flag or a variable names one. An unusable login is left to the command.
pub(crate) fn use_default_environment(global: &mut Global) {
    // Unlike `resolve`, this waits for no token from a pipe, which `lint` would not need.
    if global.environment_source == Some(ValueSource::DefaultValue)
        && global.endpoints.is_none()
        && (global.ca.is_none() || servers(global).is_empty())
        && let Ok(Some(login)) = default_login(global)
        && let Some(environment) = login.default_environment
    {
        global.environment = environment;
    }
}

/// Like [`resolve`], but for `login`, where the context is the name to save under.
pub(crate) fn resolve_for_login(global: &Global) -> Result<Login, Failure> {
    if let Some(path) = &global.endpoints {
        return from_endpoints(path);
    }
    let ca_pem = global.ca.as_deref().map(read_option).transpose()?;
    let token = global.token_file.as_deref().map(read_option).transpose()?;
    let token = token.map(|token| token.trim().to_owned());
    if ca_pem.is_some() && token.is_none() {
        // Never send a saved token to a cluster with a different CA.
        return Err(Failure::usage("--ca also needs --token-file"));
    }
    let login = resolve_nodes(global, ca_pem)?;
    Ok(match token {
        Some(token) => Login {
            token,
            is_session: false,
            ..login
        },
        None => login,
    })
}

/// Like [`resolve_for_login`], but for starting a session, which neither needs nor sends a token.
pub(crate) fn resolve_without_token(global: &Global) -> Result<Login, Failure> {
    let login = match &global.endpoints {
        Some(path) => from_endpoints(path)?,
        None => resolve_nodes(global, global.ca.as_deref().map(read_option).transpose()?)?,
    };
    Ok(Login {
        token: String::new(),
        ..login
    })
}

/// Completes the given addresses and CA from the default login.
fn resolve_nodes(global: &Global, ca_pem: Option<String>) -> Result<Login, Failure> {
    let servers = servers(global);
    let is_complete = ca_pem.is_some() && !servers.is_empty();
    let mut login = if is_complete {
        Login::default()
    } else {
        default_login(global)?.unwrap_or_default()
    };
    if !servers.is_empty() {
        login.servers = servers;
        "--server".clone_into(&mut login.origin);
    }
    login.ca_pem = ca_pem.unwrap_or(login.ca_pem);
    if login.servers.is_empty() {
        return Err(Failure::usage(
            "no cluster configured: start one with `tidegate dev`, or pass --server, --ca and \
             --token-file (`tidegate login` saves them)",
        ));
    }
    if login.ca_pem.is_empty() {
        return Err(Failure::usage(
            "--server also needs --ca and --token-file (or `tidegate login` with --ca and --user or --oidc)",
        ));
    }
    Ok(login)
}

/// Returns the node URLs from flags or variables.
fn servers(global: &Global) -> Vec<String> {
    let given = global.server.iter().filter(|server| !server.is_empty());
    given.map(|server| url(server)).collect()
}

pub(crate) fn named_context(global: &Global) -> Option<&str> {
    global.context.as_deref().filter(|name| !name.is_empty())
}

/// Returns the login that commands use without connection flags.
fn default_login(global: &Global) -> Result<Option<Login>, Failure> {
    if let Some(name) = named_context(global) {
        let login = match load_login(&login_file(Some(name))?)? {
            None if name == DEFAULT_CONTEXT => load_login(&login_file(None)?)?,
            None if name == DEV_CONTEXT => Some(from_endpoints(&dev_endpoints()?)?),
            saved => saved,
        };
        let missing = || {
            Failure::usage(format!(
                "no saved login named {name:?}: tidegate login --context {name} --server …"
            ))
        };
        return login.ok_or_else(missing).map(Some);
    }
    if let Some(path) = std::env::var_os(ENDPOINTS_VARIABLE).filter(|path| !path.is_empty()) {
        return from_endpoints(Path::new(&path)).map(Some);
    }
    if let Some(login) = load_login(&login_file(None)?)? {
        return Ok(Some(login));
    }
    let running = dev_endpoints()?;
    running
        .exists()
        .then(|| from_endpoints(&running))
        .transpose()
}

/// Returns the file that exists while `tidegate dev` runs in the default directory.
fn dev_endpoints() -> Result<PathBuf, Failure> {
    Ok(default_data_dir()?.join("endpoints.json"))
}

/// Fails if nothing names the cluster, and there is both a saved login and a running `tidegate dev`.
pub(crate) fn require_one_cluster(global: &Global) -> Result<(), Failure> {
    let is_named = named_context(global).is_some()
        || !servers(global).is_empty()
        || global.endpoints.is_some()
        || std::env::var_os(ENDPOINTS_VARIABLE).is_some_and(|path| !path.is_empty());
    if is_named || !dev_endpoints().is_ok_and(|path| path.exists()) {
        return Ok(());
    }
    let Some(saved) = load_login(&login_file(None)?)? else {
        return Ok(());
    };
    Err(Failure::usage(format!(
        "ambiguous cluster: add --context {DEV_CONTEXT} for the running `tidegate dev`, or --context {DEFAULT_CONTEXT} for {}",
        saved.servers.join(", ")
    )))
}

fn load_login(path: &Path) -> Result<Option<Login>, Failure> {
    if !path.exists() {
        return Ok(None);
    }
    let login: Login = serde_json::from_str(&read(path)?)
        .map_err(|error| Failure::failed(format!("{} is corrupt: {error}", path.display())))?;
    let origin = path.display().to_string();
    Ok(Some(Login {
        origin,
        file: Some(path.to_owned()),
        ..login
    }))
}

/// Returns whether commands without flags use the `tidegate dev` system in the default directory.
pub(crate) fn is_dev_the_default() -> bool {
    let variables = [ENDPOINTS_VARIABLE, "TIDEGATE_SERVER", "TIDEGATE_CONTEXT"];
    let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    !variables.into_iter().any(is_set) && login_file(None).is_ok_and(|login| !login.exists())
}

fn from_endpoints(path: &Path) -> Result<Login, Failure> {
    if !path.exists() {
        return Err(Failure::failed(format!(
            "{} does not exist: `tidegate dev` writes it when all is ready, and removes it when it stops",
            path.display()
        )));
    }
    let endpoints: Endpoints = serde_json::from_str(&read(path)?)
        .map_err(|error| Failure::failed(format!("{} is corrupt: {error}", path.display())))?;
    Ok(Login {
        servers: endpoints
            .control
            .iter()
            .map(|node| url(&node.grpc))
            .collect(),
        ca_pem: read(&endpoints.ca_file)?,
        token: read(&endpoints.admin_token_file)?.trim().to_owned(),
        is_session: false,
        default_environment: None,
        origin: path.display().to_string(),
        file: None,
    })
}

/// Returns the URL of a node, adding the default scheme and port if missing.
fn url(server: &str) -> String {
    let parsed = server.parse::<Uri>();
    if server.contains("://") {
        server.to_owned()
    } else if parsed.is_ok_and(|uri| uri.port().is_none()) {
        format!("https://{server}:{PORT}")
    } else {
        format!("https://{server}")
    }
}

/// Saves the login in a file that only the user can read.
pub(crate) fn save_login(global: &Global, login: &Login) -> Result<PathBuf, Failure> {
    let path = login_file(named_context(global))?;
    write_login(&path, login)?;
    Ok(path)
}

fn write_login(path: &Path, login: &Login) -> Result<(), Failure> {
    let text = serde_json::to_string_pretty(login)
        .map_err(|error| Failure::failed(format!("cannot write the login: {error}")))?;
    private_file::write(path, text.as_bytes())
}

/// Returns the login that [`save_login`] has saved, whatever other flags and variables select.
pub(crate) fn saved_login(global: &Global) -> Result<Option<Login>, Failure> {
    load_login(&login_file(named_context(global))?)
}

/// Returns a variable that is set, and whose token takes precedence over the saved login.
pub(crate) fn overriding_variable(global: &Global) -> Option<&'static str> {
    let endpoints = named_context(global)
        .is_none()
        .then_some(ENDPOINTS_VARIABLE);
    let mut variables = endpoints.into_iter().chain(["TIDEGATE_TOKEN_FILE"]);
    variables.find(|name| std::env::var_os(name).is_some_and(|value| !value.is_empty()))
}

/// Removes a saved login. Returns `None` if there is none.
pub(crate) fn remove_login(global: &Global) -> Result<Option<PathBuf>, Failure> {
    let path = login_file(named_context(global))?;
    match fs::remove_file(&path) {
        Ok(()) => Ok(Some(path)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Failure::failed(format!(
            "cannot remove {}: {error}",
            path.display()
        ))),
    }
}

/// Returns the path of the default login or of a named context.
fn login_file(context: Option<&str>) -> Result<PathBuf, Failure> {
    let base = match std::env::var_os("XDG_CONFIG_HOME") {
        Some(folder) => PathBuf::from(folder),
        None => home()?.join(".config"),
    };
    let folder = base.join("tidegate");
    Ok(match context {
        None => folder.join("login.json"),
        Some(name) => folder.join("contexts").join(format!("{name}.json")),
    })
}

/// The user's home directory.
fn home() -> Result<PathBuf, Failure> {
    std::env::home_dir().ok_or_else(|| Failure::usage("no home directory: set HOME"))
}

fn read(path: &Path) -> Result<String, Failure> {
    Ok(tidegate_input::read_text(path)?)
}

/// Like [`read`], but keeps the content of a pipe, because a command connects several times.
fn read_option(path: &Path) -> Result<String, Failure> {
    static PIPES: Mutex<BTreeMap<PathBuf, String>> = Mutex::new(BTreeMap::new());
    if path.is_file() {
        return read(path);
    }
    let mut pipes = PIPES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(text) = pipes.get(path) {
        return Ok(text.clone());
    }
    let text = read(path)?;
    pipes.insert(path.to_owned(), text.clone());
    Ok(text)
}

/// Returns the default data directory of `tidegate dev`.
pub(crate) fn default_data_dir() -> Result<PathBuf, Failure> {
    let base = match std::env::var_os("XDG_DATA_HOME") {
        Some(folder) => PathBuf::from(folder),
        None => home()?.join(".local").join("share"),
    };
    Ok(base.join("tidegate").join("dev"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn url_adds_default_scheme_and_port() {
        for (given, expected) in [
            ("10.0.0.1", "https://10.0.0.1:7400"),
            ("node-1.example.com", "https://node-1.example.com:7400"),
            ("[::1]", "https://[::1]:7400"),
            ("node-1:443", "https://node-1:443"),
            ("https://control.example.com", "https://control.example.com"),
        ] {
            assert_eq!(url(given), expected);
        }
    }
}
