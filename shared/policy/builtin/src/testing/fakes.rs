//! Test fakes for policy dependencies: HTTP client, tasks, cache and endpoint.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use futures::executor::block_on;
use tidegate_expression::Text;
use tidegate_policy::{
    BodyReceiver, BoxFuture, Cache, CallError, Compute, Exchange, Failure, HttpClient, Interceptor,
    Invocation, Job, OutboundCall, Overloaded, RequestStream, Resource, ResourceError, Resources,
    Services, Tasks,
};

/// Records calls and returns the same response to each.
#[derive(Debug)]
pub(crate) struct FakeHttp {
    calls: RefCell<Vec<OutboundCall>>,
    reply: Result<http::Response<Bytes>, CallError>,
}

impl FakeHttp {
    pub(crate) fn responding(status: u16, headers: &[(&str, &str)], body: &str) -> Rc<Self> {
        let mut reply = http::Response::builder().status(status);
        for (name, value) in headers {
            reply = reply.header(*name, *value);
        }
        let reply = reply.body(Bytes::copy_from_slice(body.as_bytes()));
        Rc::new(Self {
            calls: RefCell::default(),
            reply: Ok(reply.unwrap()),
        })
    }

    /// Responds with 200 and the given body, or fails.
    pub(crate) fn with_body(body: Result<Vec<u8>, CallError>) -> Rc<Self> {
        Rc::new(Self {
            calls: RefCell::default(),
            reply: body.map(|body| http::Response::new(Bytes::from(body))),
        })
    }

    pub(crate) fn failing(error: CallError) -> Rc<Self> {
        Rc::new(Self {
            calls: RefCell::default(),
            reply: Err(error),
        })
    }

    /// Drains the recorded calls.
    pub(crate) fn calls(&self) -> Vec<OutboundCall> {
        self.calls.take()
    }
}

impl HttpClient for FakeHttp {
    fn send(&self, call: OutboundCall) -> BoxFuture<'_, Result<http::Response<Bytes>, CallError>> {
        self.calls.borrow_mut().push(call);
        Box::pin(std::future::ready(self.reply.clone()))
    }
}

/// Queues tasks until they are run, and records sleep durations.
#[derive(Default)]
pub(crate) struct FakeTasks {
    tasks: RefCell<Vec<BoxFuture<'static, ()>>>,
    sleeps: RefCell<Vec<Duration>>,
}

impl std::fmt::Debug for FakeTasks {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("FakeTasks")
    }
}

impl FakeTasks {
    pub(crate) fn run(&self) {
        for task in self.tasks.take() {
            block_on(task);
        }
    }

    pub(crate) fn sleeps(&self) -> Vec<Duration> {
        self.sleeps.take()
    }
}

impl Tasks for FakeTasks {
    /// Completes on the second poll, so that an immediately ready future wins the race.
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        self.sleeps.borrow_mut().push(duration);
        Box::pin(yield_once())
    }

    fn spawn(&self, task: BoxFuture<'static, ()>) -> Result<(), Overloaded> {
        self.tasks.borrow_mut().push(task);
        Ok(())
    }
}

/// A thread pool that rejects all jobs.
#[derive(Debug)]
pub(crate) struct BusyThreads;

impl Compute for BusyThreads {
    fn run(&self, _job: Job) -> Result<(), Overloaded> {
        Err(Overloaded)
    }
}

async fn yield_once() {
    let mut has_waited = false;
    std::future::poll_fn(|context| {
        if has_waited {
            return std::task::Poll::Ready(());
        }
        has_waited = true;
        context.waker().wake_by_ref();
        std::task::Poll::Pending
    })
    .await;
}

/// A cache that never expires entries and records their TTLs.
#[derive(Debug, Default)]
pub(crate) struct FakeCache {
    pub(crate) entries: Mutex<BTreeMap<String, (Bytes, Option<Duration>)>>,
    pub(crate) is_down: bool,
}

impl FakeCache {
    /// Registers this cache as a named resource of the exchange's API.
    pub(crate) fn install(self: &Arc<Self>, name: &str, exchange: &mut Exchange) {
        let mut resources = Resources::default();
        resources.insert(name, Resource::Cache(Arc::<Self>::clone(self)));
        let mut api = (*exchange.api).clone();
        api.resources = Arc::new(resources);
        exchange.api = Arc::new(api);
    }

    fn respond<T: 'static>(&self, value: T) -> BoxFuture<'static, Result<T, ResourceError>> {
        let result = if self.is_down {
            Err(ResourceError::Unavailable("down".to_owned()))
        } else {
            Ok(value)
        };
        Box::pin(std::future::ready(result))
    }
}

impl Cache for FakeCache {
    fn get<'a>(
        &'a self,
        key: &'a str,
        _services: &'a Services,
    ) -> BoxFuture<'a, Result<Option<Bytes>, ResourceError>> {
        let entries = self.entries.lock().unwrap();
        self.respond(entries.get(key).map(|(value, _)| value.clone()))
    }

    fn put<'a>(
        &'a self,
        key: &'a str,
        value: Bytes,
        time_to_live: Option<Duration>,
        _services: &'a Services,
    ) -> BoxFuture<'a, Result<(), ResourceError>> {
        if !self.is_down {
            let mut entries = self.entries.lock().unwrap();
            entries.insert(key.to_owned(), (value, time_to_live));
        }
        self.respond(())
    }

    fn evict<'a>(
        &'a self,
        key: &'a str,
        _services: &'a Services,
    ) -> BoxFuture<'a, Result<(), ResourceError>> {
        self.entries.lock().unwrap().remove(key);
        self.respond(())
    }
}

/// An endpoint that returns scripted replies and counts calls.
#[derive(Debug, Default)]
pub(crate) struct FakeEndpoint {
    pub(crate) replies: VecDeque<FakeReply>,
    pub(crate) calls: usize,
    pub(crate) discarded: usize,
}

/// A scripted reply of the fake endpoint.
#[derive(Clone, Debug)]
pub(crate) enum FakeReply {
    Response(u16, &'static [(&'static str, &'static str)], &'static str),
    Failure(u16),
    /// Never responds.
    Hang,
}

impl FakeEndpoint {
    pub(crate) fn new(replies: impl IntoIterator<Item = FakeReply>) -> Self {
        Self {
            replies: replies.into_iter().collect(),
            ..Self::default()
        }
    }

    /// Runs the last interceptor of the exchange around this endpoint.
    pub(crate) fn around(
        &mut self,
        exchange: &mut Exchange,
        services: &Services,
    ) -> Result<(), Box<Failure>> {
        let interceptor: Arc<dyn Interceptor> =
            Arc::clone(exchange.interceptors.last().expect("an interceptor"));
        block_on(interceptor.around(exchange, services, self))
    }
}

impl Invocation for FakeEndpoint {
    fn request_stream(&self) -> Option<Rc<dyn RequestStream>> {
        None
    }

    fn call<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
    ) -> BoxFuture<'a, Result<(), Box<Failure>>> {
        self.calls += 1;
        let reply = self
            .replies
            .pop_front()
            .unwrap_or(FakeReply::Response(200, &[], ""));
        Box::pin(async move {
            match reply {
                FakeReply::Hang => std::future::pending().await,
                FakeReply::Failure(status) => {
                    let status = http::StatusCode::from_u16(status).unwrap();
                    Err(Box::new(Failure::new(status)))
                }
                FakeReply::Response(status, headers, body) => {
                    exchange.response.status = http::StatusCode::from_u16(status).unwrap();
                    for (name, value) in headers {
                        let value = http::HeaderValue::from_static(value);
                        exchange.response.headers.append(*name, value);
                    }
                    exchange
                        .response
                        .content
                        .set(Bytes::from_static(body.as_bytes()));
                    Ok(())
                }
            }
        })
    }

    fn is_repeatable(&self, _exchange: &Exchange) -> bool {
        true
    }

    fn read_response<'a>(
        &'a mut self,
        _exchange: &'a mut Exchange,
    ) -> BoxFuture<'a, Result<(), Box<Failure>>> {
        Box::pin(std::future::ready(Ok(())))
    }

    fn copy_response(&mut self, _bytes_max: usize, _receiver: BodyReceiver) {}

    fn client_url(&self, _exchange: &Exchange, _url: &str) -> Option<String> {
        None
    }

    fn split_group(&mut self, _exchange: &Exchange) -> Option<Text> {
        None
    }

    fn has_failed(&self, exchange: &Exchange, failure: Option<&Failure>) -> Option<bool> {
        match failure {
            Some(failure) => failure.status.is_server_error().then_some(true),
            None => Some(exchange.response.status.is_server_error()),
        }
    }

    fn on_body_failure(&mut self, _notify: Box<dyn FnOnce()>) {}

    fn discard_response(&mut self, exchange: &mut Exchange) {
        self.discarded += 1;
        exchange.response = tidegate_policy::ExchangeResponse::default();
    }
}
