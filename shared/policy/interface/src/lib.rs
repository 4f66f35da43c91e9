//! What a policy is: the phases it runs in, the exchange it sees and changes, the outcome it gives.
//!
//! Policies themselves live in `tidegate-policies`. Nothing here does I/O: time, randomness and later
//! calls, counters and secrets come through [`Services`].

#![warn(missing_docs)]

mod chain;
mod compute;
mod configuration;
mod exchange;
mod facts;
mod interceptor;
mod kafka;
mod kind;
mod limiter;
mod outbound;
mod outcome;
mod phase;
mod resource;
mod schema;
mod services;
#[cfg(test)]
mod testing;

pub use chain::{Chain, CompiledStep};
pub use compute::{Compute, Effort, Job, LaneTask, SlowLane, Unfinished};
pub use configuration::{read_configuration, with_types_of};
pub use exchange::{
    Attributes, BodyLimit, Content, ErrorFacts, Exchange, FailedConditions, FieldKind, FieldLine,
    Headers, Invoker, MockResponse, PathParameter, Query, QueryParameter, RequestFacts,
    RequestPath, Responder, ResponseFacts, TlsFacts, are_lookalike_names, escape_query,
    is_unusual_name, other_readings,
};
pub use facts::{ApiFacts, NodeFacts, PlanFacts, SubscriptionFacts};
pub use interceptor::{Interceptor, Invocation, LogMask, Reporter, Reporting};
pub use kafka::{
    KafkaBatch, KafkaClient, KafkaConnection, KafkaHeader, KafkaMeasure, KafkaNames,
    KafkaOperation, KafkaPolicy, KafkaProducing, KafkaRate, KafkaRecord, KafkaRecords,
    KafkaResource, KafkaStep, KafkaVerdict, Unbound,
};
pub use kind::{
    AsyncPolicy, BoxFuture, CompileContext, Compiled, CompiledPolicy, ConfigError, Files,
    InlinePolicy, PolicyKind, Progress, RegisteredPolicy,
};
pub use limiter::{
    DEBT_WINDOWS_MAX, Decision, LimitRequest, Limiter, LocalLimiter, Mode, Rest, Standing, Take,
    UNCOUNTED_PAUSE, Unreachable, Window,
};
pub use outbound::{CallError, CallOptions, HttpClient, NameResolver, OutboundCall};
pub use outcome::{Failure, Outcome, Response};
pub use phase::Phase;
pub use resource::{
    AuthenticationProvider, Cache, ContentProvider, Identity, Introspection, OAuth2Provider,
    Resource, ResourceError, Resources,
};
pub use schema::{resolved, schema_of};
pub use services::{Overloaded, Services, Tasks};
pub use tidegate_expression::Needs;
