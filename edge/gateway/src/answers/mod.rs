//! Answers what operators ask this edge over the stream to the control plane.

mod debug;
mod dispatch;
mod endpoints;
mod kafka;
mod trace;

pub(crate) use self::dispatch::{Answers, QuerySources};
