//! Scores of APIs: the kinds that have their rules, the calls that read them, and the minimum score of deployments.

mod gate;
mod kinds;
mod service;
mod table;
mod trial;

pub(crate) use self::{
    gate::{enforce, minimum, retry_when_scored},
    kinds::{Functions, Rulesets},
    service::ScoreService,
};
