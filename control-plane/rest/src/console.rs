//! Serves the files of the web console at `/console/`, and those of the portal at `/portal/`.

use std::{io::Read as _, path::PathBuf};

use axum::{
    Router,
    body::Body,
    extract::State,
    response::{IntoResponse as _, Redirect, Response},
    routing::get,
};
use flate2::read::GzDecoder;
use http::{HeaderMap, HeaderValue, StatusCode, Uri, header};

const INDEX: &str = "index.html";
/// The components and the code editor insert style elements. Scripts come only from files.
const CONTENT_SECURITY_POLICY: &str = "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; \
                                       object-src 'none'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";
/// Try-it calls gateways, and whichever server a page names.
const PORTAL_POLICY: &str = "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; \
                             connect-src 'self' http: https:; object-src 'none'; base-uri 'none'; form-action 'self'; \
                             frame-ancestors 'none'";
const NOT_BUILT: &str = "This program was built without the web console.\n\n\
                         To add it, install Node.js 20.19 or newer, run `make console`, and build the program again.\n";

/// A web application among the files.
pub(crate) struct Site {
    /// Of its URLs.
    prefix: &'static str,
    folder: &'static str,
    policy: &'static str,
}

const CONSOLE: Site = Site {
    prefix: "/console/",
    folder: "",
    policy: CONTENT_SECURITY_POLICY,
};
pub(crate) const PORTAL: Site = Site {
    prefix: "/portal/",
    folder: "portal/",
    policy: PORTAL_POLICY,
};

/// Where the files of the console and the portal are.
#[derive(Clone, Debug)]
pub enum ConsoleFiles {
    /// In the program, by path, compressed with gzip. Empty if the console was not built.
    Embedded(&'static [(&'static str, &'static [u8])]),
    /// In a folder, which is read for each request.
    Folder(PathBuf),
}

/// Returns the routes of the console's files, and the redirect from `/`.
pub fn console(files: ConsoleFiles) -> Router {
    routes(&CONSOLE, files).route("/", get(|| async { Redirect::temporary(CONSOLE.prefix) }))
}

pub(crate) fn portal_files(files: ConsoleFiles) -> Router {
    routes(&PORTAL, files)
}

fn routes(site: &'static Site, files: ConsoleFiles) -> Router {
    let redirect = get(move || async move { Redirect::temporary(site.prefix) });
    let file = get(
        move |State(files): State<ConsoleFiles>, uri: Uri, headers: HeaderMap| async move {
            serve(site, &files, &uri, &headers).await
        },
    );
    Router::new()
        .route(site.prefix.trim_end_matches('/'), redirect)
        .route(site.prefix, file.clone())
        .route(&[site.prefix, "{*path}"].concat(), file)
        .with_state(files)
}

pub(crate) async fn serve(
    site: &Site,
    files: &ConsoleFiles,
    uri: &Uri,
    headers: &HeaderMap,
) -> Response {
    // Every other path is a screen, also one below an environment that is named `assets`.
    let is_asset = |path: &&str| {
        path.strip_prefix("assets/")
            .is_some_and(|name| name.contains('.') && !name.contains('/'))
    };
    let path = uri
        .path()
        .strip_prefix(site.prefix)
        .filter(is_asset)
        .unwrap_or(INDEX);
    let accepts_gzip = headers
        .get_all(header::ACCEPT_ENCODING)
        .iter()
        .flat_map(HeaderValue::to_str)
        .flat_map(|list| list.split(','))
        .any(|coding| coding.trim() == "gzip");
    let file = [site.folder, path].concat();
    let Some((content, encoding)) = files.read(&file, accepts_gzip).await else {
        return (
            StatusCode::NOT_FOUND,
            if path == INDEX { NOT_BUILT } else { "" },
        )
            .into_response();
    };
    let content_type = match path.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        _ => "application/octet-stream",
    };
    // The name of an asset has a hash of its content.
    let caching = if path == INDEX {
        "no-cache"
    } else {
        "public, max-age=31536000, immutable"
    };
    let headers = [
        (header::CONTENT_TYPE, content_type),
        (header::CACHE_CONTROL, caching),
        (header::VARY, "accept-encoding"),
        (header::CONTENT_SECURITY_POLICY, site.policy),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "same-origin"),
    ];
    (
        headers,
        encoding.map(|encoding| [(header::CONTENT_ENCODING, encoding)]),
        content,
    )
        .into_response()
}

impl ConsoleFiles {
    /// Returns a file with its content coding.
    async fn read(&self, path: &str, accepts_gzip: bool) -> Option<(Body, Option<&'static str>)> {
        let compressed = match self {
            Self::Folder(folder) => {
                return Some((tokio::fs::read(folder.join(path)).await.ok()?.into(), None));
            }
            Self::Embedded(files) => files.iter().find(|(name, _)| *name == path)?.1,
        };
        if accepts_gzip {
            return Some((compressed.into(), Some("gzip")));
        }
        let decompress = move || {
            let mut content = Vec::new();
            GzDecoder::new(compressed)
                .read_to_end(&mut content)
                .map(|_| content)
        };
        Some((
            tokio::task::spawn_blocking(decompress)
                .await
                .ok()?
                .ok()?
                .into(),
            None,
        ))
    }
}

#[cfg(test)]
mod tests {
    use flate2::{Compression, read::GzEncoder};
    use tower::ServiceExt as _;

    use super::*;

    async fn get(
        files: &ConsoleFiles,
        path: &str,
        encodings: &str,
    ) -> (http::response::Parts, Vec<u8>) {
        let request = http::Request::get(path).header("accept-encoding", encodings);
        let response = console(files.clone()).oneshot(request.body(Body::empty()).unwrap());
        let (head, body) = response.await.unwrap().into_parts();
        (head, axum::body::to_bytes(body, 1024).await.unwrap().into())
    }

    #[tokio::test]
    async fn screens_get_the_index_and_assets_are_cached() {
        let file = |name: &'static str| {
            let mut compressed = Vec::new();
            GzEncoder::new(name.as_bytes(), Compression::fast())
                .read_to_end(&mut compressed)
                .unwrap();
            (name, &*compressed.leak())
        };
        let files = ConsoleFiles::Embedded(vec![file(INDEX), file("assets/a.js")].leak());
        for path in [
            "/console/",
            "/console/DEFAULT/apis/a.js",
            "/console/assets/apis",
            "/console/assets/../../a.js",
        ] {
            let (head, body) = get(&files, path, "").await;
            assert_eq!(
                (&body[..], head.headers["cache-control"].as_bytes()),
                (INDEX.as_bytes(), &b"no-cache"[..]),
                "{path}"
            );
            assert_eq!(
                head.headers["content-security-policy"],
                CONTENT_SECURITY_POLICY
            );
        }
        let (head, body) = get(&files, "/console/assets/a.js", "br, gzip").await;
        assert!(head.headers["content-encoding"] == "gzip" && body == file("assets/a.js").1);
        assert_eq!(get(&files, "/console/assets/b.js", "").await.0.status, 404);
        assert_eq!(
            get(&files, "/", "").await.0.headers["location"],
            "/console/"
        );
    }

    #[tokio::test]
    async fn a_program_without_the_console_says_how_to_add_it() {
        let (_, body) = get(&ConsoleFiles::Embedded(&[]), "/console/", "").await;
        assert!(String::from_utf8(body).unwrap().contains("make console"));
    }
}
