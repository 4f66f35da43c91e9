//! The parts of the output of `cargo metadata` that the rules read.

use serde::Deserialize;

#[derive(Deserialize)]
pub(super) struct Metadata {
    pub packages: Vec<Package>,
    /// `None` with `--no-deps`.
    pub resolve: Option<Graph>,
}

#[derive(Deserialize)]
#[cfg_attr(test, derive(Default), serde(default))]
pub(super) struct Package {
    pub id: String,
    pub name: String,
    pub manifest_path: String,
    /// `None` for a member of the workspace.
    pub source: Option<String>,
    pub license: Option<String>,
    pub dependencies: Vec<Dependency>,
}

#[derive(Deserialize)]
pub(super) struct Dependency {
    pub name: String,
    /// `dev`, `build`, or `None` for a normal dependency.
    pub kind: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct Graph {
    pub nodes: Vec<Node>,
}

#[derive(Deserialize)]
pub(super) struct Node {
    pub id: String,
    pub deps: Vec<Import>,
}

/// A dependency under the name that the code uses.
#[derive(Deserialize)]
pub(super) struct Import {
    pub name: String,
}
