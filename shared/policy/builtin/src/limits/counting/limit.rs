//! A limit of requests in a window of time: what `rate-limit` and `quota` are, each with its own units and words.

use tidegate_policy::{AsyncPolicy, Decision, Exchange, Outcome, Progress, Services};

use super::{
    LimitHeaders,
    counter::{Allowance, Counting},
    period::PeriodUnit,
};

/// Lets as many requests through as the window allows.
#[derive(Debug)]
pub(crate) struct WindowLimit<U: 'static> {
    pub(crate) counting: Counting<U>,
    /// Headers that tell where the client stands, if it shall know.
    pub(crate) headers: Option<&'static LimitHeaders>,
    /// Hears of every decision before it is followed.
    pub(crate) note: fn(&mut Exchange, &Allowance<U>, &Decision),
}

impl<U: PeriodUnit> AsyncPolicy for WindowLimit<U> {
    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let allowance = match self.counting.allowance(exchange) {
            Ok(allowance) => allowance,
            Err(failure) => return Progress::Done(Outcome::Fail(failure)),
        };
        self.counting.count(
            exchange,
            services,
            allowance.limit,
            allowance.window(),
            move |exchange, decision| self.finish(exchange, &allowance, &decision),
        )
    }
}

impl<U: PeriodUnit> WindowLimit<U> {
    fn finish(
        &self,
        exchange: &mut Exchange,
        allowance: &Allowance<U>,
        decision: &Decision,
    ) -> Outcome {
        if let Some(headers) = self.headers {
            headers.set(exchange, allowance.limit, decision);
            self.counting
                .tell(exchange, allowance.limit, allowance.window(), decision);
        }
        (self.note)(exchange, allowance, decision);
        self.counting.outcome(decision, || {
            self.counting.exceeded(&allowance.sentence(), allowance)
        })
    }
}
