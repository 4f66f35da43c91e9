//! The routes below `/portal`, and those of the port that serves nothing else.

use std::{collections::BTreeMap, sync::Arc};

use axum::{
    Extension, Router,
    extract::{Request, State},
    middleware::{self, Next},
    response::{Redirect, Response},
    routing::{MethodFilter, MethodRouter, any, get},
};
use http::{Method, header};

use super::{applications, catalogue, keys, pages, subscriptions, usage};
use crate::{
    AdminApi, ConsoleFiles, Origins, RouterError, SessionSealer, browser, console, media_files,
    operation::Operation,
    router::{add_operation, allow_origins, not_allowed, protect, unknown_path},
};

const BASE: &str = "/portal/environments/{envId}";

/// Returns the routes below `/portal`. `origins` may call its REST API from a browser.
///
/// # Errors
/// Fails if an operation has an invalid description, which the tests rule out.
pub fn portal(
    admin: &AdminApi,
    files: ConsoleFiles,
    origins: Option<&Origins>,
) -> Result<Router, RouterError> {
    let mut methods: BTreeMap<&str, MethodRouter> = BTreeMap::new();
    for operation in operations()? {
        let (method, path) = operation.route.clone();
        let filter = MethodFilter::try_from(method.clone())
            .map_err(|_unknown| RouterError::Method(method))?;
        let served = methods.remove(path).unwrap_or_default();
        methods.insert(
            path,
            add_operation(served, filter, admin.clone(), operation),
        );
    }
    let mut router = Router::new();
    for (path, served) in methods {
        router = router.route(&[BASE, path].concat(), served);
    }
    let router = router
        .method_not_allowed_fallback(not_allowed)
        .route(&[BASE, "/{*rest}"].concat(), any(unknown_path));
    Ok(allow_origins(protect(router, origins), origins)
        .layer(middleware::from_fn_with_state(files.clone(), show_screen))
        .merge(console::portal_files(files)))
}

fn operations() -> Result<Vec<Operation>, RouterError> {
    let public = [catalogue::operations()?, pages::operations()?].concat();
    let operations = public
        .into_iter()
        .map(Operation::without_login)
        .chain(applications::operations()?)
        .chain(subscriptions::operations()?)
        .chain(keys::operations()?)
        .chain(usage::operations()?);
    Ok(operations.collect())
}

/// Returns the routes of the portal's own port: the portal, its gRPC-Web services, the login and media downloads.
///
/// # Errors
/// As [`portal`].
pub fn portal_port(
    admin: &AdminApi,
    sealer: Arc<dyn SessionSealer>,
    files: ConsoleFiles,
    origins: Option<&Origins>,
) -> Result<Router, RouterError> {
    let router = browser::portal_router(admin.clone())
        .route("/", get(|| async { Redirect::temporary("/portal/") }))
        .fallback(unknown_path)
        .method_not_allowed_fallback(not_allowed);
    let router = protect(router, None)
        .merge(media_files(admin.clone()))
        .merge(portal(admin, files, origins)?);
    Ok(browser::with_portal_cookies(
        router.layer(Extension(sealer)),
    ))
}

/// The screens of an environment have the same paths as its REST resources. A browser that opens one gets the screen.
async fn show_screen(State(files): State<ConsoleFiles>, request: Request, next: Next) -> Response {
    let accepted = request.headers().get(header::ACCEPT);
    // Some HTTP libraries accept `text/html` by default.
    let is_navigation = accepted
        .and_then(|accepted| accepted.to_str().ok())
        .is_some_and(|accepted| accepted.contains("application/xhtml+xml"));
    if is_navigation && request.method() == Method::GET {
        let (head, _) = request.into_parts();
        return console::serve(&console::PORTAL, &files, &head.uri, &head.headers).await;
    }
    next.run(request).await
}
