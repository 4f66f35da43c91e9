//! `tidegate migrate`, against a stand-in for Gravitee's management API.

mod access;
mod archived;
mod dry_run;
mod failures;
mod first_run;
mod fixture;
mod later_runs;
mod openapi;
mod private_ca;
mod rules;
