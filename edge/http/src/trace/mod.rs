//! One request through an API that is compiled for it alone, with a record of what every part did.
//!
//! ```text
//!  draft ──compile──▶ steps, flows and plans that tell a Recorder ──Gateway::trace──▶ Trace
//! ```
//! The recording parts exist only in what is compiled here: the requests of clients meet none of them. A traced
//! request has a thread, connections, counters of limits and caches in memory of its own. Endpoints, and what
//! policies call, are the real ones.

mod mask;
mod report;
mod run;

pub use self::{
    report::{EndpointAttempts, EndpointTrace, PlanTrace, Trace, TracedMessage},
    run::{Draft, TraceError, TraceSettings, run},
};
