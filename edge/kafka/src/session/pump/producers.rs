//! What a connection knows of its idempotent and transactional producers.

use std::cell::Cell;

use bytes::Bytes;
use tidegate_kafka_codec::{ApiKey, RequestHead};
use tidegate_kafka_rewrite::PendingRequest;

use crate::switch::{ProducerTag, is_transactional};

#[derive(Debug, Default)]
pub(super) struct Producers {
    transactions: Cell<Option<Transactions>>,
    /// The correlation ID of the latest `InitProducerId` request, unless it has a transactional ID.
    idempotent_init: Cell<Option<i32>>,
}

/// What a connection knows from its first transactional request on.
#[derive(Clone, Copy, Debug)]
pub(super) struct Transactions {
    /// That of its own broker's cluster.
    pub(super) tag: ProducerTag,
    /// Whether a producer has been initialised on it, so that its transactions begin in this cluster.
    pub(super) is_initialised: bool,
    /// Whether a producer without a tag has used it.
    has_checked_origin: bool,
}

impl Producers {
    pub(super) fn transactions(&self) -> Option<Transactions> {
        self.transactions.get()
    }

    pub(super) fn begin_transactions(&self, tag: ProducerTag) {
        self.transactions.set(Some(Transactions {
            tag,
            is_initialised: false,
            has_checked_origin: false,
        }));
    }

    /// Notes an `InitProducerId` request that goes to the broker.
    pub(super) fn record_init(&self, frame: &Bytes) {
        let head = RequestHead::read(frame).ok();
        let idempotent = head.filter(|head| !is_transactional(head, frame));
        let correlation = idempotent.map(|head| head.correlation);
        self.idempotent_init.set(correlation);
        if let Some(mut own) = self.transactions() {
            own.is_initialised |= correlation.is_none();
            self.transactions.set(Some(own));
        }
    }

    pub(super) fn is_idempotent_init(&self, request: &PendingRequest) -> bool {
        request.key == ApiKey::INIT_PRODUCER_ID
            && self.idempotent_init.get() == Some(request.correlation)
    }

    /// Notes a producer without a tag. Returns the cluster's tag for the first one only.
    pub(super) fn record_untagged(&self) -> Option<ProducerTag> {
        let mut own = self.transactions().filter(|own| !own.has_checked_origin)?;
        own.has_checked_origin = true;
        self.transactions.set(Some(own));
        Some(own.tag)
    }
}
