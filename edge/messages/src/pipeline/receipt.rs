//! Settles one message: acknowledges it to its broker, and counts its final state exactly once.

use std::rc::Rc;

use tidegate_expression::Text;
use tidegate_policy::{
    Failure, Message,
    budget::{Permit, Resource},
};

use super::ledger::Ledger;
use crate::{
    endpoint::{BrokerReceipt, OnLoss, Position},
    observe::{DropReason, State},
};

/// A message that the edge has taken. If it is dropped, the message is returned if its sender keeps it, and otherwise lost.
pub(crate) struct Receipt {
    ledger: Rc<Ledger>,
    broker: BrokerReceipt,
    pub(crate) position: Position,
    /// The size of its payload, after its steps.
    pub(super) bytes: usize,
    /// The state in which it ends unless that changes.
    state: State,
    /// Why it is dropped.
    failure: Option<Box<Failure>>,
    /// Whether its failure is an error of its exchange too.
    is_counted: bool,
    /// Whether a client may have got it, or the subscription has read on.
    pub(crate) is_passed_on: bool,
    memory: Option<Permit>,
}

/// A message from a broker that would fail again, or that can neither wait nor return.
pub(crate) struct FailedMessage {
    pub(crate) failure: Box<Failure>,
    pub(crate) reason: DropReason,
    /// As it was before its steps; only for a subscriber that has asked for it.
    pub(crate) original: Option<Box<Message>>,
    pub(crate) receipt: Receipt,
    /// Whether the level promises to deliver it.
    pub(super) must_stay: bool,
    /// The position after it, if it is dropped and has one. A client with a cursor would otherwise meet it again.
    pub(crate) next_position: Option<Text>,
}

impl Receipt {
    pub(super) fn new(
        ledger: &Rc<Ledger>,
        broker: BrokerReceipt,
        position: Position,
        bytes: usize,
        is_kept: bool,
    ) -> Self {
        ledger.count_received();
        let state = if is_kept {
            State::Returned
        } else {
            State::Dropped(DropReason::ConnectionClosed)
        };
        Self {
            ledger: Rc::clone(ledger),
            broker,
            position,
            bytes,
            state,
            failure: None,
            is_counted: false,
            is_passed_on: false,
            memory: None,
        }
    }

    /// Returns what counts and logs the messages that a subscription loses before their steps.
    pub(super) fn on_loss(ledger: &Rc<Ledger>) -> OnLoss {
        let ledger = Rc::clone(ledger);
        Rc::new(move |message: &Message| {
            let (position, bytes) = (Position::of(message), message.payload().len());
            Self::new(&ledger, BrokerReceipt::None, position, bytes, false).discard(
                DropReason::ConnectionClosed,
                None,
                false,
            );
        })
    }

    /// Awaits `work`. Returns `None` if the broker has taken the message back meanwhile, to deliver it again.
    pub(super) async fn pause_for<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        self.broker.pause();
        let output = work.await;
        self.broker.resume().then_some(output)
    }

    /// Counts a copy of the message against the API's memory, until the message is settled.
    pub(crate) fn charge_copy(&mut self, bytes: usize) {
        self.memory = Some(self.ledger.services.shares.charge(Resource::Memory, bytes));
    }

    pub(crate) fn delivered(self) {
        self.settle(State::Delivered);
    }

    /// Acknowledges the message.
    pub(crate) fn settle(mut self, state: State) {
        self.state = state;
        std::mem::take(&mut self.broker).acknowledge();
    }

    /// Counts the message as filtered, and leaves it unacknowledged.
    pub(super) fn filter_only(mut self) {
        (self.state, self.is_passed_on) = (State::Filtered, true);
    }

    /// Acknowledges a message that is lost. `is_counted` tells that an exchange has failed with it.
    pub(crate) fn discard(
        mut self,
        reason: DropReason,
        failure: Option<&Failure>,
        is_counted: bool,
    ) {
        (self.failure, self.is_counted) = (failure.cloned().map(Box::new), is_counted);
        self.settle(State::Dropped(reason));
    }

    /// Leaves a message that has failed to its sender, or discards it if that does not keep it.
    pub(crate) fn fail(self, reason: DropReason, failure: Option<&Failure>, is_counted: bool) {
        if self.state != State::Returned {
            self.discard(reason, failure, is_counted);
        }
    }

    /// As [`Self::fail`], for the last message of a subscription if no client has got it. Returns whether its
    /// sender keeps it.
    pub(crate) fn give_back(
        mut self,
        reason: DropReason,
        failure: &Failure,
        is_counted: bool,
    ) -> bool {
        self.take_back();
        let is_returned = self.state == State::Returned;
        self.fail(reason, Some(failure), is_counted);
        is_returned
    }

    fn take_back(&mut self) {
        if std::mem::take(&mut self.broker).give_back() {
            self.state = State::Returned;
        }
    }

    /// Acknowledges the message before its delivery. Returns false if the broker is lost, and still has the message.
    pub(crate) async fn acknowledge_first(&mut self) -> bool {
        let before = std::mem::replace(
            &mut self.state,
            State::Dropped(DropReason::ConnectionClosed),
        );
        let is_acknowledged = std::mem::take(&mut self.broker)
            .acknowledge_and_wait()
            .await;
        if !is_acknowledged {
            self.state = before;
        }
        is_acknowledged
    }
}

impl Drop for Receipt {
    fn drop(&mut self) {
        if !self.is_passed_on {
            self.take_back();
        }
        self.ledger.count_settled(self.state, self.bytes);
        if let State::Dropped(reason) = self.state {
            self.ledger.report_dropped(
                reason,
                &self.position,
                self.bytes,
                self.failure.as_deref(),
                self.is_counted,
            );
        }
    }
}

impl FailedMessage {
    /// Settles the message for a client whose stream or page ends with the failure. Unless the level promises it, a
    /// message that always fails must not block those behind it.
    pub(crate) fn into_failure(self) -> Box<Failure> {
        if !self.must_stay {
            self.receipt.discard(self.reason, Some(&self.failure), true);
        }
        self.failure
    }
}
