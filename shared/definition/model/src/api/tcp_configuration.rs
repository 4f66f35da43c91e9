//! The typed configuration of a `tcp-proxy` endpoint. Source: Gravitee APIM 4.6.

use serde_json::Value;

use super::{Endpoint, EndpointGroup, HttpProxy, SslOptions};
use crate::{limits, read::JsonCursor, violation::Violation};

/// Placeholder for absent objects.
static EMPTY: Value = Value::Null;

/// The connector of TCP proxy APIs.
pub const TCP_PROXY: &str = "tcp-proxy";

const CONNECT_TIMEOUT_MS: u32 = 3_000;
const RECONNECT_ATTEMPTS: u32 = 3;
const RECONNECT_INTERVAL_MS: u32 = 1_000;
/// Maximum timeout or interval in milliseconds: one day.
const DURATION_MS_MAX: u32 = 86_400_000;
/// Maximum number of reconnect attempts. With their intervals they must finish before a client
/// gives up.
const ATTEMPTS_MAX: u32 = 20;

/// How a backend is reached over TCP.
#[derive(Clone, Debug, PartialEq)]
pub struct TcpEndpointConfiguration {
    /// Name or address of the backend.
    pub host: String,
    /// Its port.
    pub port: u16,
    /// Whether it speaks TLS.
    pub secured: bool,
    /// Milliseconds for one attempt to connect; 0 is no limit.
    pub connect_timeout_ms: u32,
    /// Further attempts after a failed one.
    pub reconnect_attempts: u32,
    /// Milliseconds between attempts.
    pub reconnect_interval_ms: u32,
    /// Closes the connection after this many milliseconds without traffic in either direction; 0
    /// disables it.
    pub idle_timeout_ms: u32,
    /// The same for bytes from the backend.
    pub read_idle_timeout_ms: u32,
    /// The same for bytes to the backend.
    pub write_idle_timeout_ms: u32,
    /// TLS verification and client certificate.
    pub ssl: SslOptions,
    /// The proxy between gateway and backend.
    pub proxy: HttpProxy,
}

impl Endpoint {
    /// Parses the configuration of a `tcp-proxy` endpoint, applying defaults.
    ///
    /// # Errors
    /// Returns all violations, with paths relative to the endpoint (or to its group for inherited
    /// parts).
    pub fn tcp_configuration(
        &self,
        group: &EndpointGroup,
    ) -> Result<TcpEndpointConfiguration, Vec<Violation>> {
        self.read_configuration(group, TcpEndpointConfiguration::read)
    }
}

impl TcpEndpointConfiguration {
    pub(super) fn read(own: &JsonCursor<'_>, shared: &JsonCursor<'_>) -> Self {
        let target = part(own, "target");
        if target.is_none() {
            own.missing("target", "an object with host and port");
        }
        let target = target.unwrap_or_else(|| own.replaced_by(&EMPTY));
        if target.field("port").is_none() {
            target.missing("port", "a port from 1 to 65535");
        }
        let tcp = part(shared, "tcp").unwrap_or_else(|| shared.replaced_by(&EMPTY));
        let duration = |name, default| tcp.unsigned(name, 0..=DURATION_MS_MAX, default);
        Self {
            host: target.required_text("host", limits::SHORT_TEXT),
            port: u16::try_from(target.unsigned("port", 1..=65_535, 1)).unwrap_or(1),
            secured: target.flag("secured", false),
            connect_timeout_ms: duration("connectTimeout", CONNECT_TIMEOUT_MS),
            reconnect_attempts: tcp.unsigned(
                "reconnectAttempts",
                0..=ATTEMPTS_MAX,
                RECONNECT_ATTEMPTS,
            ),
            reconnect_interval_ms: duration("reconnectInterval", RECONNECT_INTERVAL_MS),
            idle_timeout_ms: duration("idleTimeout", 0),
            read_idle_timeout_ms: duration("readIdleTimeout", 0),
            write_idle_timeout_ms: duration("writeIdleTimeout", 0),
            ssl: SslOptions::read(
                &part(shared, "ssl").unwrap_or_else(|| shared.replaced_by(&EMPTY)),
            ),
            proxy: part(shared, "proxy")
                .map(|proxy| HttpProxy::read(&proxy))
                .unwrap_or_default(),
        }
    }
}

fn part<'a>(at: &JsonCursor<'a>, name: &str) -> Option<JsonCursor<'a>> {
    at.field(name).filter(|part| part.fields().is_some())
}
