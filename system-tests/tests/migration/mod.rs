//! `tidegate migrate`, against a stand-in for Gravitee's management API.

mod access;
mod dry_run;
mod failures;
mod first_run;
mod fixture;
mod later_runs;
mod openapi;
mod rules;
