//! Compares the results of all calls with `allowed.txt`.

use std::collections::BTreeMap;

use anyhow::{Context as _, ensure};
use tidegate_model::access::{Scope, built_in_roles};
use tidegate_testkit::System;

use super::{fixture::Fixture, grpc, rest};
use crate::users::caller::{Caller, start};

/// The result of one call.
pub(super) struct Outcome {
    /// Whether the caller was denied, or an object of the fixture was reported as not found.
    pub(super) is_rejected: bool,
    pub(super) text: String,
}

/// One of the interfaces.
pub(super) trait Interface: Sized {
    /// Its section of `allowed.txt`.
    const NAME: &str;

    async fn connect(system: &System) -> anyhow::Result<Self>;

    /// Returns all its operations, from the server's own description.
    fn operations(&self) -> Vec<String>;

    /// Returns whether an operation names only an environment, and no object in it.
    fn names_no_object(&self, _operation: &str) -> bool {
        false
    }

    async fn call(
        &self,
        operation: &str,
        token: &str,
        fixture: &Fixture,
    ) -> anyhow::Result<Outcome>;
}

/// The REST API calls the gRPC methods, whose test has every role. These roles each have some operations and lack others.
const SOME_ROLES: [&str; 3] = ["viewer", "app.OWNER", "api.OWNER"];

#[tokio::test]
async fn every_grpc_method_as_every_role() -> anyhow::Result<()> {
    check::<grpc::Grpc>(&roles()).await
}

#[tokio::test]
async fn every_rest_operation_as_some_roles() -> anyhow::Result<()> {
    check::<rest::Rest<false>>(&SOME_ROLES).await
}

#[tokio::test]
async fn every_rest_operation_of_version_1_as_some_roles() -> anyhow::Result<()> {
    check::<rest::Rest<true>>(&SOME_ROLES).await
}

#[tokio::test]
#[ignore = "repeats the matrix of gRPC: make peers"]
async fn every_rest_operation_as_every_role() -> anyhow::Result<()> {
    check::<rest::Rest<false>>(&roles()).await
}

#[tokio::test]
#[ignore = "repeats the matrix of gRPC: make peers"]
async fn every_rest_operation_of_version_1_as_every_role() -> anyhow::Result<()> {
    check::<rest::Rest<true>>(&roles()).await
}

async fn check<I: Interface>(roles: &[impl AsRef<str>]) -> anyhow::Result<()> {
    let system = start()?;
    let (admin, interface) = (Caller::admin(&system)?, I::connect(&system).await?);
    let allowed = allowed(I::NAME)?;
    let mut operations = interface.operations();
    operations.sort();
    ensure!(
        operations.iter().eq(allowed.keys()),
        "allowed.txt must list exactly: {operations:?}"
    );
    // Deletions come last, and that of an API or application after those of its parts.
    operations.sort_by_key(|name| {
        let name = name.to_lowercase();
        (
            name.ends_with("deleteapi") || name == "deleteapplication",
            name.contains("delete") || name.contains("remove"),
        )
    });

    admin.ok("environment create other")?;
    let others = [
        Fixture::create(&admin, "foreign", "DEFAULT")?,
        Fixture::create(&admin, "remote", "other")?,
    ];
    let mut mismatches = Vec::new();
    for (index, role) in roles.iter().map(AsRef::as_ref).enumerate() {
        let own = Fixture::create(&admin, &format!("own{index}"), "DEFAULT")?;
        let token = own.caller(&admin, role)?.token.context("a token")?;
        let reach = reach(role);
        for (distance, fixture) in [&own, &others[0], &others[1]].into_iter().enumerate() {
            // An administrator would delete the shared fixtures.
            let is_destructive = distance > 0 && distance <= reach && role.ends_with("ADMIN");
            let replacement = is_destructive
                .then(|| {
                    Fixture::create(
                        &admin,
                        &format!("more{index}x{distance}"),
                        &fixture.environment,
                    )
                })
                .transpose()?;
            // Within one environment, these calls are the same for every fixture.
            let is_repeated = |name: &&String| distance == 1 && interface.names_no_object(name);
            for operation in operations.iter().filter(|name| !is_repeated(name)) {
                let Outcome { is_rejected, text } = interface
                    .call(operation, &token, replacement.as_ref().unwrap_or(fixture))
                    .await?;
                let is_expected = allowed[operation]
                    .iter()
                    .any(|entry| allows(entry, role, distance <= reach));
                let sees_all = role.ends_with("ADMIN") || role == "viewer";
                let leaks = !is_rejected
                    && !sees_all
                    && distance == 0
                    && ["foreign-a", "remote-a"]
                        .iter()
                        .any(|name| text.contains(name));
                if is_rejected == (is_expected || role == "org.ADMIN") || leaks {
                    mismatches.push(format!(
                        "{operation} as {role} at distance {distance}: {text:.200}"
                    ));
                }
            }
        }
    }
    ensure!(
        mismatches.is_empty(),
        "{} mismatches:\n{}",
        mismatches.len(),
        mismatches.join("\n")
    );
    Ok(())
}

/// Returns how far a role applies: to its own objects (0), its environment (1), or everywhere (2).
fn reach(role: &str) -> usize {
    match role.split('.').next() {
        Some("api" | "app") => 0,
        Some("env") => 1,
        _ => 2,
    }
}

/// Returns the built-in roles as `scope.NAME`, and the viewer token.
fn roles() -> Vec<String> {
    let prefix = |scope| match scope {
        Scope::Organization => "org",
        Scope::Environment => "env",
        Scope::Api => "api",
        Scope::Application => "app",
    };
    let built_in = built_in_roles()
        .iter()
        .rev()
        .map(|role| format!("{}.{}", prefix(role.scope), role.name));
    ["viewer".to_owned()].into_iter().chain(built_in).collect()
}

/// Returns whether an entry of `allowed.txt` covers a role.
fn allows(entry: &str, role: &str, is_in_reach: bool) -> bool {
    let is_scoped = ["api.", "app.", "env."]
        .iter()
        .any(|prefix| entry.starts_with(prefix));
    let matches = entry == role
        || entry
            .strip_suffix('*')
            .is_some_and(|prefix| role.starts_with(prefix));
    (entry == "users" && role != "viewer")
        || (is_in_reach && (matches || (is_scoped && role == "env.ADMIN")))
}

/// Returns the entries of each operation in one section of `allowed.txt`.
fn allowed(section: &str) -> anyhow::Result<BTreeMap<String, Vec<&'static str>>> {
    let (_, rest) = include_str!("allowed.txt")
        .split_once(&format!("[{section}]\n"))
        .context("the section")?;
    let mut allowed = BTreeMap::new();
    for line in rest
        .lines()
        .take_while(|line| !line.starts_with('['))
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        let (operations, entries) = line.split_once(':').context("a colon")?;
        allowed.extend(
            operations
                .split_whitespace()
                .map(|operation| (operation.to_owned(), entries.split_whitespace().collect())),
        );
    }
    Ok(allowed)
}
