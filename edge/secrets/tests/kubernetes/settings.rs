//! Settings, and servers that are not an API server.

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    net::TcpListener,
};

use serde_json::json;
use tempfile::NamedTempFile;
use tidegate_edge_secrets::{ProviderSettings, ReadError, SecretStore};
use tokio::runtime::Runtime;

use crate::fixture::{expect, settings, subscribe};

fn kubeconfig(server: &TcpListener) -> anyhow::Result<NamedTempFile> {
    let file = NamedTempFile::new()?;
    let content = json!({"current-context": "a",
        "clusters": [{"name": "a", "cluster": {"server": format!("http://{}", server.local_addr()?)}}],
        "users": [{"name": "a", "user": {"token": "hush"}}],
        "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}]});
    fs::write(&file, format!("\u{feff}{content}\r\n"))?;
    Ok(file)
}

#[test]
fn errors_name_the_setting_and_quote_no_credential() -> anyhow::Result<()> {
    let runtime = Runtime::new()?;
    let error = |settings| SecretStore::new(&[settings], runtime.handle()).unwrap_err();
    let file = kubeconfig(&TcpListener::bind("127.0.0.1:0")?)?;
    let namespace = error(ProviderSettings {
        namespace: Some("Shop".to_owned()),
        ..settings(file.path())
    });
    assert_eq!(namespace.field, "secret-providers[0].namespace");
    fs::write(&file, "users: {token: hush")?;
    let expected = format!(
        "secret-providers[0].kubeconfig: {} is not a valid kubeconfig",
        file.path().display()
    );
    assert_eq!(error(settings(file.path())).to_string(), expected);
    Ok(())
}

#[test]
fn responses_of_other_servers_are_outages_and_not_quoted() -> anyhow::Result<()> {
    let runtime = Runtime::new()?;
    for (status, body, problem) in [
        (404, "hush", "the API server responded with status 404"),
        (
            200,
            r#"{"data": "hush"}"#,
            "the API server's response is malformed",
        ),
    ] {
        let server = TcpListener::bind("127.0.0.1:0")?;
        let file = kubeconfig(&server)?;
        // The server does not respond yet, so this would fail if it needed the server.
        let store = SecretStore::new(&[settings(file.path())], runtime.handle())?;
        std::thread::spawn(move || {
            for mut stream in server.incoming().flatten() {
                let mut lines = BufReader::new(&stream).lines().map_while(Result::ok);
                lines.find(String::is_empty);
                let _ = write!(stream, "HTTP/1.0 {status} -\r\n\r\n{body}");
            }
        });
        let expected = ReadError::Unavailable(problem.to_owned());
        expect(&subscribe(&store, "db")?, Err(expected))?;
    }
    Ok(())
}
