//! Fast path for passthrough APIs.
//!
//! Policies, conditions and access-log records need an exchange. Without them none is built: the
//! request goes straight from the client's connection to the endpoint's, and the response back.
//! Clients cannot tell the two paths apart. Failures are rendered by the full path
//! ([`RequestPipeline`]). A request that is sampled for analytics gets its record from what it keeps
//! anyway.
//!
//! - An API qualifies when it is compiled (`CompiledApi::passthrough_plan`) if it has exactly one plan, keyless and without
//!   a selection rule, and no flows, required flow match, CORS, failover, path mappings, response templates, message
//!   logging, deprecation, followed redirects or propagated client host.
//! - A request to it takes the fast path unless the edge has an access log, organisation flows or `X-Forwarded-Prefix` to add,
//!   or the request is a `COPY` or `MOVE`, or has `Upgrade`, a look-alike header name, or a client certificate that only a subscription trusts.
//! - The parsed head is changed in place, and sent on a pooled connection of the same worker. Both bodies stream.
//! - If no connection is made and the API has other endpoints, the full path takes the request over.

mod forward;
mod records;
mod request;
mod spare_request;

pub(super) use self::request::FastPath;
