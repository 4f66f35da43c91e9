//! Scores of APIs: the kinds that have their rules, the calls that read them, and the minimum score of deployments.

mod gate;
mod kinds;
mod service;
mod table;
mod trial;

pub use self::{
    gate::MinimumScore,
    kinds::{Functions, Rulesets},
    service::ScoreService,
};
