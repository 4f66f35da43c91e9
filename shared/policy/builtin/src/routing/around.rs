//! Steps that stand around the call of the endpoint.

use std::sync::Arc;

use tidegate_policy::{AsyncPolicy, Compiled, Exchange, Interceptor, Needs, Progress, Services};

/// Makes the step that puts `interceptor` around the call.
pub(crate) fn around_call(interceptor: impl Interceptor + 'static, needs: Needs) -> Compiled {
    Compiled::asynchronous(Around(Arc::new(interceptor)), needs.without_evaluation())
}

/// The step only registers the interceptor, which waits and evaluates when the endpoint is called.
struct Around(Arc<dyn Interceptor>);

impl AsyncPolicy for Around {
    fn on_request<'a>(&'a self, exchange: &'a mut Exchange, _: &'a Services) -> Progress<'a> {
        exchange.interceptors.push(Arc::clone(&self.0));
        Progress::CONTINUE
    }
}
