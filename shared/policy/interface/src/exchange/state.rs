//! The state of one request and its response.

use std::cell::RefCell;
use std::sync::Arc;

use bytes::Bytes;
use tidegate_expression::{Ambient, Condition, Evaluation, Needs, Value};

use super::attributes::Attributes;
use super::conditions::FailedConditions;
use super::content::Content;
use super::request::RequestFacts;
use super::response::{ErrorFacts, Invoker, ResponseFacts};
use super::scope;
use crate::compute::{Effort, Unfinished};
use crate::facts::{ApiFacts, NodeFacts, PlanFacts, SubscriptionFacts};
use crate::interceptor::{Interceptor, Reporting};
use crate::services::Services;

/// One HTTP request with its response.
///
/// An exchange is owned by one worker; nothing in it is locked. Long work runs on a copy on another thread. It is the scope of
/// expressions.
#[derive(Clone, Debug)]
pub struct Exchange {
    /// The request as it stands now.
    pub request: RequestFacts,
    /// The response as it stands now.
    pub response: ResponseFacts,
    /// What policies have set.
    pub attributes: Attributes,
    /// The API the exchange belongs to.
    pub api: Arc<ApiFacts>,
    /// The node that serves the exchange.
    pub node: Arc<NodeFacts>,
    /// The plan, once the security chain has chosen it.
    pub plan: Option<Arc<PlanFacts>>,
    /// The subscription, once the security chain has found it.
    pub subscription: Option<Arc<SubscriptionFacts>>,
    /// What answers the request.
    pub invoker: Invoker,
    /// What stands around the invoker, the last one outermost.
    pub interceptors: Vec<Arc<dyn Interceptor>>,
    /// What policies add to the exchange's record; see [`Exchange::reporting_mut`].
    pub reporting: Option<Box<Reporting>>,
    /// The failure being rendered, for response templates.
    pub error: Option<Box<ErrorFacts>>,
    /// The subscription of a client that does not identify itself, if the worker knows it already.
    pub anonymous: Option<Arc<SubscriptionFacts>>,
    /// When the client's token ends, in milliseconds since 1970, if it says so: connections may outlive it.
    pub token_ends_ms: Option<u64>,
    /// In a cell, because flows are chosen while parts of the exchange are borrowed.
    pub(super) failed_conditions: RefCell<Option<Box<FailedConditions>>>,
    pub(super) ambient: Arc<dyn Ambient>,
}

impl Exchange {
    /// Begins an exchange: no plan, no attributes, the endpoint as invoker.
    #[must_use]
    #[inline]
    pub fn new(
        request: RequestFacts,
        api: Arc<ApiFacts>,
        node: Arc<NodeFacts>,
        services: &Services,
    ) -> Self {
        Self {
            request,
            response: ResponseFacts::default(),
            attributes: Attributes::default(),
            api,
            node,
            plan: None,
            subscription: None,
            invoker: Invoker::Endpoint,
            interceptors: Vec::new(),
            reporting: None,
            error: None,
            anonymous: None,
            token_ends_ms: None,
            failed_conditions: RefCell::default(),
            ambient: Arc::clone(&services.ambient),
        }
    }

    /// Returns what policies add to the exchange's record, to add more.
    pub fn reporting_mut(&mut self) -> &mut Reporting {
        self.reporting.get_or_insert_default()
    }

    /// Returns an attribute as expressions see it: set by a policy under this name, then set with
    /// the platform prefix, then a fact of the exchange such as `plan` or `api.name`.
    #[must_use]
    pub fn attribute(&self, name: &str) -> Value {
        scope::attribute(self, name)
    }

    /// How much work it is to read the bodies in `needs`, and to evaluate the expressions on them.
    #[must_use]
    pub fn effort(&self, needs: Needs) -> Effort {
        let length = |is_read: bool, content: &Content| {
            let bytes = content.bytes().filter(|_| is_read);
            bytes.map_or(0, Bytes::len)
        };
        let request = length(needs.request_content, &self.request.content);
        let response = length(needs.response_content, &self.response.content);
        let attributes = match needs.evaluation {
            Evaluation::Instant => 0,
            Evaluation::Linear | Evaluation::Searching => self.attributes.text_bytes(),
        };
        Effort::of(needs, request + response + attributes)
    }

    /// Whether a condition holds. It is evaluated on another thread if that may take long.
    ///
    /// # Errors
    /// [`Unfinished`] if it could not be evaluated there.
    pub async fn meets(
        &mut self,
        condition: &Condition,
        services: &Services,
    ) -> Result<bool, Unfinished> {
        let effort = self.effort(condition.needs());
        let evaluating = self.work(services, effort, condition, |condition, exchange| {
            exchange.holds(condition)
        });
        evaluating.await
    }

    /// Does small work at once and large work on another thread, on a copy that replaces the exchange when it is done.
    ///
    /// `shared` is what the work uses, such as a template. It is cloned only for another thread.
    ///
    /// # Errors
    /// [`Unfinished`] if there is no result; the exchange is unchanged.
    pub async fn work<S: Clone + Send + 'static, T: Send + 'static>(
        &mut self,
        services: &Services,
        effort: Effort,
        shared: &S,
        work: impl FnOnce(&S, &mut Self) -> T + Send + 'static,
    ) -> Result<T, Unfinished> {
        if effort == Effort::Small {
            return Ok(work(shared, self));
        }
        let (shared, mut copy) = (shared.clone(), self.clone());
        // Boxed: its room would otherwise be part of every exchange.
        let working = Box::pin(services.compute(move || {
            let value = work(&shared, &mut copy);
            (value, copy)
        }));
        let (value, changed) = working.await?;
        *self = changed;
        Ok(value)
    }
}
