//! The policy interface: phases, the exchange that a policy reads and changes, and its outcome.
//!
//! The policies themselves live in `tidegate-policies`. This crate does no I/O: time, randomness,
//! outbound calls, counters and secrets come through [`Services`].

#![warn(missing_docs)]

pub mod budget;
mod byte_search;
mod chain;
mod check;
mod compression;
mod compute;
mod configuration;
mod declaration;
mod encryption_header;
pub mod entity_tag;
mod exchange;
mod future;
mod geolocation;
mod info;
mod interceptor;
mod kafka;
mod kafka_part;
mod kind;
mod last_documents;
mod limiter;
mod message;
mod outages;
mod outbound;
mod outcome;
mod phase;
mod resource;
mod schema;
mod script_process;
mod services;
mod session_key;
mod stated_limit;
#[cfg(test)]
mod testing;
mod unmatched;

pub use byte_search::any_byte;
pub use chain::{Chain, CompiledStep, StepTracer};
pub use check::{BudgetInfo, Check, Placement, StepReport};
pub use compression::{Coding, Compression};
pub use compute::{
    Admission, Compute, CostEstimate, Job, JobOwner, LaneTask, OffloadError, Overloaded, ScriptId,
    SlowLane,
};
pub use configuration::{ConfigError, coerce_scalars, read_configuration};
pub use declaration::{ApiTypes, BodyUse, CallerUse, Declaration, Protection};
pub use encryption_header::{ENCRYPTION_HEADER, ENCRYPTION_VERSION};
pub use exchange::{
    AiCall, Attributes, BodyLimit, BudgetDenial, BudgetUnit, Content, ErrorInfo, Exchange,
    ExchangeRequest, ExchangeResponse, FailedConditions, FieldKind, FieldLine, Headers, Invoker,
    LlmCall, McpCall, MockResponse, PathParameter, Principal, Query, QueryParameter,
    ReplacedMessage, RequestPath, RequestSigner, Responder, SentHead, TlsInfo, TokenBudget,
    TrailerRules, alternative_interpretations, are_lookalike_names, cookies, escape_query,
    header_text, is_proxy_assertion, is_unusual_name,
};
pub use future::BoxFuture;
pub use geolocation::{Geolocator, Location};
pub use info::{ApiInfo, NodeInfo, PlanInfo, SubscriptionInfo};
pub use interceptor::{
    BodyReceiver, Interceptor, Invocation, LogMask, Reporter, Reporting, RequestStream,
};
pub use kafka::{
    BindError, KafkaBatch, KafkaCipher, KafkaClient, KafkaConnection, KafkaDecoded, KafkaDecoding,
    KafkaHeader, KafkaMeasure, KafkaNames, KafkaOperation, KafkaPolicy, KafkaProducing, KafkaRate,
    KafkaRecord, KafkaRecords, KafkaResource, KafkaStep, KafkaTopicAction, KafkaTopicChange,
    KafkaTopicRules, KafkaTopicSetting, KafkaTopicValue, KafkaUnreadable, KafkaUnreadableCause,
    KafkaVerdict,
};
pub use kafka_part::KafkaPart;
pub use kind::{
    AsyncPolicy, CompileContext, Compiled, CompiledPolicy, Files, InlinePolicy, PolicyKind,
    Progress, RegisteredPolicy,
};
pub use last_documents::{DocumentKey, LastDocument, LastDocuments};
pub use limiter::{
    DEBT_WINDOWS_MAX, Decision, LimitCheck, LimitRequest, Limiter, LocalLimiter, Mode,
    OwnerBackoff, RateLimitStatus, Receipt, Refund, Reservation, UNCOUNTED_PAUSE, Unreachable,
    Window,
};
pub use message::{ENCRYPTION_KEY_UNAVAILABLE, EntrypointInfo, Message, MessageHeaders};
pub use outages::{Outage, OutageReport, Outages};
pub use outbound::{CallError, CallOptions, HttpClient, NameResolver, OutboundCall};
pub use outcome::{Failure, Outcome, Response};
pub use phase::Phase;
pub use resource::{
    AuthenticationProvider, Cache, ContentProvider, Identity, Introspection, OAuth2Provider,
    Resource, ResourceError, Resources,
};
pub use schema::{Keywords, resolved, schema_of};
pub use script_process::{ScriptProcessError, ScriptProcesses};
pub use services::{Services, Tasks};
pub use session_key::SessionKey;
pub use stated_limit::StatedLimit;
pub use tidegate_expression::Requirements;
pub use tidegate_secret::{
    ApiSecrets, KeyBytes, KeyCache, KeyCall, KeyError, KeyUse, SecretPath, WrappingKey,
};
pub use unmatched::SettingMatches;
