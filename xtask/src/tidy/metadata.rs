//! The parts of the output of `cargo metadata` that the rules read.

use serde::Deserialize;

#[derive(Deserialize)]
pub(super) struct Metadata {
    pub packages: Vec<Package>,
}

#[derive(Deserialize)]
#[cfg_attr(test, derive(Default), serde(default))]
pub(super) struct Package {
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
    pub rename: Option<String>,
    /// `dev`, `build`, or `None` for a normal dependency.
    pub kind: Option<String>,
}
