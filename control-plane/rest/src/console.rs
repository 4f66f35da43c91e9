//! Serves the files of the web console at `/console/`, those of the portal at `/portal/`, and the manual at `/docs/`.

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
/// mdBook's pages have inline scripts. They share the console's origin, so they may send no request.
const MANUAL_POLICY: &str = "default-src 'self'; script-src 'self' 'unsafe-inline'; style-src 'self' 'unsafe-inline'; \
                             img-src 'self' data:; connect-src 'none'; object-src 'none'; form-action 'none'; \
                             frame-ancestors 'none'";
const NO_CONSOLE: &str = "This program was built without the web console and the portal.\n\n\
                          To add them, install Node.js 26 or newer. Then run `cargo install --force` again, or in a \
                          checkout `make console` and a new build.\n";
const NO_MANUAL: &str = "This program was built without the manual.\n\n\
                         To add it, run `cargo install mdbook`. Then run `cargo install --force` again, or in a checkout \
                         `make build`.\n";

/// A web application among the files.
pub(crate) struct Site {
    /// Of its URLs.
    prefix: &'static str,
    folder: &'static str,
    policy: &'static str,
    /// Whether each page is a file. Otherwise the index shows every screen.
    is_static: bool,
    /// The response if it was not built.
    absence: &'static str,
}

const CONSOLE: Site = Site {
    prefix: "/console/",
    folder: "",
    policy: CONTENT_SECURITY_POLICY,
    is_static: false,
    absence: NO_CONSOLE,
};
pub(crate) const PORTAL: Site = Site {
    prefix: "/portal/",
    folder: "portal/",
    policy: PORTAL_POLICY,
    is_static: false,
    absence: NO_CONSOLE,
};
const MANUAL: Site = Site {
    prefix: "/docs/",
    folder: "docs/",
    policy: MANUAL_POLICY,
    is_static: true,
    absence: NO_MANUAL,
};

/// Where the files of the console, the portal and the manual are.
#[derive(Clone, Debug)]
pub enum ConsoleFiles {
    /// In the program, by path, compressed with gzip. Empty if the console was not built.
    Embedded(&'static [(&'static str, &'static [u8])]),
    /// In a folder, which is read for each request.
    Folder(PathBuf),
}

/// Returns the routes of the console's files and the manual, and the redirect from `/`.
pub fn console(files: ConsoleFiles) -> Router {
    routes(&CONSOLE, files.clone())
        .merge(routes(&MANUAL, files))
        .route("/", get(|| async { Redirect::temporary(CONSOLE.prefix) }))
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

impl Site {
    /// Returns the file that a URL's path stands for.
    fn file(&self, path: &str) -> String {
        let path = path.strip_prefix(self.prefix).unwrap_or_default();
        // Every other path is a screen, also one below an environment that is named `assets`.
        let is_asset = path
            .strip_prefix("assets/")
            .is_some_and(|name| name.contains('.') && !name.contains('/'));
        match self.is_static && !path.contains("..") {
            true if path.ends_with('/') => [path, INDEX].concat(),
            is_page if is_asset || (is_page && !path.is_empty()) => path.to_owned(),
            _ => INDEX.to_owned(),
        }
    }
}

pub(crate) async fn serve(
    site: &Site,
    files: &ConsoleFiles,
    uri: &Uri,
    headers: &HeaderMap,
) -> Response {
    let path = &*site.file(uri.path());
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
            if path == INDEX { site.absence } else { "" },
        )
            .into_response();
    };
    let content_type = match path.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        Some("png") => "image/png",
        Some("woff2") => "font/woff2",
        Some("json") => "application/json",
        _ if site.is_static => "text/plain; charset=utf-8",
        _ => "application/octet-stream",
    };
    // The name of an asset has a hash of its content.
    let caching = if path == INDEX || site.is_static {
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
        let (_, body) = get(&ConsoleFiles::Embedded(&[]), "/docs/", "").await;
        assert!(String::from_utf8(body).unwrap().contains("mdbook"));
    }

    #[test]
    fn each_page_of_the_manual_is_a_file_of_its_folder() {
        for (path, file) in [
            ("/docs/", INDEX),
            ("/docs/policies/", "policies/index.html"),
            ("/docs/policies/jwt.html", "policies/jwt.html"),
            ("/docs/../../cluster.key", INDEX),
        ] {
            assert_eq!(MANUAL.file(path), file);
        }
    }
}
