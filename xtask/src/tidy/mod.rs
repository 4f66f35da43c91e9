//! Rules of the project that no compiler checks. Each rule is a function from what is there to a
//! list of complaints.

mod dependencies;
mod files;
mod monitoring;
mod policies;
mod run;
mod third_party;
mod unused_dependencies;
mod vocabulary;

pub(crate) use run::run;
