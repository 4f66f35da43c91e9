//! The APIs that a fresh local system starts with.

use std::{net::SocketAddr, time::Duration};

use super::summary::get;
use crate::{
    args::{ApplyArgs, FilesArgs, Global, WaitArgs},
    commands::definitions::apply,
    failure::Failure,
};

/// The pause between two requests of [`trickle`].
const PAUSE: Duration = Duration::from_secs(2);

/// Deploys the sample through the same command a user would type.
pub(super) async fn deploy(global: Global, upstream: SocketAddr) -> Result<(), Failure> {
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("echo.yaml");
    std::fs::write(&file, definition(upstream))?;
    let args = ApplyArgs {
        files: FilesArgs {
            files: vec![file],
            ..FilesArgs::default()
        },
        deploy: true,
        label: Some("sample".to_owned()),
        message: Some("deployed by tidegate dev".to_owned()),
        wait: WaitArgs {
            wait: true,
            min_edges: Some(0),
        },
        ..ApplyArgs::default()
    };
    Box::pin(apply::apply(&global, args)).await
}

/// The sample APIs as manifests.
fn definition(upstream: SocketAddr) -> String {
    include_str!("sample.yaml").replace("UPSTREAM", &upstream.to_string())
}

/// Calls the sample, so that the console has traffic to show. It ends at the first error status, as after a user has closed the plan.
pub(super) async fn trickle(edge: SocketAddr) {
    let host = edge.to_string();
    while get(&host, "/echo/hello")
        .await
        .is_none_or(|(status, _)| status == 200)
    {
        tokio::time::sleep(PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use tidegate_check::parse_source;
    use tidegate_model::{document::SourceDocument, validate::validate_api};

    use super::*;

    #[test]
    fn the_sample_is_a_valid_definition() {
        let text = definition(SocketAddr::from(([127, 0, 0, 1], 9900)));
        let documents = parse_source("echo.yaml", text.as_bytes()).unwrap();
        let [
            SourceDocument::Api(echo),
            SourceDocument::Api(events),
            SourceDocument::Manifest(home),
            SourceDocument::Manifest(reference),
        ] = documents.as_slice()
        else {
            panic!("expected two APIs and two pages")
        };
        validate_api(&echo.canonical, &[]).unwrap();
        tidegate_model::page::PAGE.read(home).unwrap();
        tidegate_model::page::PAGE.read(reference).unwrap();
        validate_api(&events.canonical, &[]).unwrap();
    }

    #[tokio::test]
    async fn the_trickle_goes_on_until_the_sample_rejects_it() {
        use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

        let edge = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let respond = async {
            for status in [200, 401] {
                let (mut stream, _) = edge.accept().await.unwrap();
                let mut request = [0; 256];
                assert!(stream.read(&mut request).await.unwrap() > 0);
                assert!(request.starts_with(b"GET /echo/hello "));
                let response = format!("HTTP/1.0 {status} Status\r\n\r\n");
                stream.write_all(response.as_bytes()).await.unwrap();
            }
        };
        tokio::join!(trickle(edge.local_addr().unwrap()), respond);
    }
}
