//! One broker for all tests of a run.

use std::{path::Path, sync::OnceLock};

use super::{Kafka, quick_jvm_options};
use crate::test_run::{SharedServer, keep_for_run, once_per_run};

impl Kafka {
    /// Returns a cluster of one broker, with node ID 1, that runs until all tests have ended.
    ///
    /// For tests that change no broker setting or ACL, and whose topic and group names no other test uses.
    ///
    /// # Errors
    /// As [`Kafka::start`].
    pub fn shared() -> anyhow::Result<&'static Self> {
        static SHARED: OnceLock<Kafka> = OnceLock::new();
        let brokers = [(1, SharedServer::Kafka.address())];
        let describe = |directory: &Path| Self::new(quick_jvm_options()?, &brokers, directory);
        let directory = once_per_run("kafka", |directory| {
            let mut kafka = describe(directory)?;
            kafka.format_and_launch("")?;
            let processes = kafka.brokers.iter_mut();
            processes
                .filter_map(|broker| broker.process.take())
                .try_for_each(keep_for_run)
        })?;
        let kafka = describe(&directory)?;
        Ok(SHARED.get_or_init(|| kafka))
    }
}
