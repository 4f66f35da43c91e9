//! The configurations of health checks: `http-health-check` as in Gravitee, and `tcp-health-check`, which is Tidegate's
//! own.

use super::fields::{check, header, http_check};
use super::{endpoint::Service, http_configuration::EndpointHeader};
use crate::{
    limits,
    read::{JsonCursor, ViolationCollector},
    schedule::Schedule,
    violation::Violation,
};

/// Type of the HTTP health check.
pub const HTTP_HEALTH_CHECK: &str = "http-health-check";

/// Type of the TCP connect health check.
pub const TCP_HEALTH_CHECK: &str = "tcp-health-check";

/// Schedule and thresholds of a health check.
#[derive(Clone, Debug, PartialEq)]
pub struct HealthCheckRule {
    /// When they are checked.
    pub schedule: Schedule,
    /// Consecutive successes that mark an endpoint healthy.
    pub success_threshold: u32,
    /// Consecutive failures that mark an endpoint unhealthy.
    pub failure_threshold: u32,
}

/// Configuration of an HTTP health check.
#[derive(Clone, Debug, PartialEq)]
pub struct HealthCheckConfiguration {
    /// Schedule and thresholds.
    pub rule: HealthCheckRule,
    /// The method of the request.
    pub method: String,
    /// A path on the endpoint, or an absolute URL; may hold expressions, which are evaluated once at activation.
    pub target: String,
    /// Whether the target replaces the endpoint's path instead of following it.
    pub override_endpoint_path: bool,
    /// Headers of the request.
    pub headers: Vec<EndpointHeader>,
    /// Request body, sent verbatim; may be empty.
    pub body: String,
    /// Condition on `#response` that a healthy endpoint satisfies.
    pub assertion: String,
}

impl Service {
    /// Parses the configuration of an `http-health-check`.
    ///
    /// # Errors
    /// Returns all violations, with paths relative to the service.
    pub fn http_health_check(&self) -> Result<HealthCheckConfiguration, Vec<Violation>> {
        self.health_check(HTTP_HEALTH_CHECK, HealthCheckConfiguration::read)
    }

    /// Parses the configuration of a `tcp-health-check`. Connection settings come from the
    /// endpoint.
    ///
    /// # Errors
    /// Returns all violations, with paths relative to the service.
    pub fn tcp_health_check(&self) -> Result<HealthCheckRule, Vec<Violation>> {
        self.health_check(TCP_HEALTH_CHECK, HealthCheckRule::read)
    }

    fn health_check<T>(
        &self,
        kind: &str,
        read: impl FnOnce(&JsonCursor<'_>, &ViolationCollector) -> Option<T>,
    ) -> Result<T, Vec<Violation>> {
        let collector = ViolationCollector::default();
        let at = JsonCursor::new(&self.configuration, "configuration", &collector);
        if self.kind != kind {
            collector.report_text("type", &self.kind, kind);
        }
        let configuration = read(&at, &collector);
        match (configuration, collector.finish(())) {
            (Some(configuration), Ok(())) => Ok(configuration),
            (_, Err(violations)) => Err(violations),
            (None, Ok(())) => Err(vec![Violation::new("configuration", "", "a configuration")]),
        }
    }
}

impl HealthCheckRule {
    fn read(at: &JsonCursor<'_>, collector: &ViolationCollector) -> Option<Self> {
        let schedule = at.required_text(&check::schedule, limits::SHORT_TEXT);
        let schedule = match Schedule::parse(&schedule) {
            Ok(schedule) => Some(schedule),
            Err(error) => {
                if !schedule.is_empty() {
                    collector.report_text(
                        at.path_of(&check::schedule),
                        &schedule,
                        error.to_string(),
                    );
                }
                None
            }
        };
        Some(Self {
            success_threshold: at.number(check::successThreshold),
            failure_threshold: at.number(check::failureThreshold),
            schedule: schedule?,
        })
    }
}

impl HealthCheckConfiguration {
    fn read(at: &JsonCursor<'_>, collector: &ViolationCollector) -> Option<Self> {
        let rule = HealthCheckRule::read(at, collector);
        let method = at.text_or_default(http_check::method, limits::NAME);
        if method.is_empty() || !method.bytes().all(|byte| byte.is_ascii_alphabetic()) {
            collector.report_text(at.path_of(&http_check::method), &method, "an HTTP method");
        }
        let header = |at: &JsonCursor<'_>| {
            at.fields()?;
            Some(EndpointHeader {
                name: at.required_text(&header::name, limits::SHORT_TEXT),
                value: at
                    .text(&header::value, limits::LONG_TEXT)
                    .unwrap_or_default(),
            })
        };
        let assertion = at.text(&http_check::assertion, limits::LONG_TEXT);
        Some(Self {
            method,
            target: at.required_text(&http_check::target, limits::URL),
            override_endpoint_path: at.is_set(http_check::overrideEndpointPath),
            headers: at
                .list(&http_check::headers, limits::ENDPOINT_HEADERS)
                .iter()
                .filter_map(header)
                .collect(),
            body: at
                .text(&http_check::body, limits::LONG_TEXT)
                .unwrap_or_default(),
            assertion: assertion
                .filter(|assertion| !assertion.trim().is_empty())
                .unwrap_or_else(|| http_check::assertion.default_text().to_owned()),
            rule: rule?,
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn service(kind: &str, configuration: Value) -> Service {
        Service {
            kind: kind.to_owned(),
            enabled: true,
            override_configuration: false,
            configuration,
        }
    }

    fn read(configuration: Value) -> Result<HealthCheckConfiguration, Vec<Violation>> {
        service(HTTP_HEALTH_CHECK, configuration).http_health_check()
    }

    fn paths(violations: &[Violation]) -> Vec<&str> {
        violations.iter().map(|found| found.path.as_str()).collect()
    }

    #[test]
    fn applies_gravitee_defaults() {
        let check = read(json!({"schedule": "*/10 * * * * *", "target": "/health"})).unwrap();
        assert_eq!(check.method, "GET");
        assert_eq!(check.assertion, "{#response.status == 200}");
        assert!(check.override_endpoint_path);
        let HealthCheckRule {
            success_threshold,
            failure_threshold,
            ..
        } = check.rule;
        assert_eq!((success_threshold, failure_threshold), (2, 2));
    }

    #[test]
    fn reports_every_invalid_field() {
        let violations = read(json!({"schedule": "often", "method": "G T",
                                     "successThreshold": 0, "headers": [{}]}))
        .unwrap_err();
        let paths = paths(&violations);
        for path in [
            "schedule",
            "method",
            "target",
            "successThreshold",
            "headers[0].name",
        ] {
            let path = format!("configuration.{path}");
            assert!(paths.contains(&path.as_str()), "{path} in {paths:?}");
        }
    }

    #[test]
    fn tcp_check_has_schedule_and_thresholds() {
        let read = |configuration| service(TCP_HEALTH_CHECK, configuration).tcp_health_check();
        let rule = read(json!({"schedule": "*/10 * * * * *", "failureThreshold": "3"})).unwrap();
        assert_eq!((rule.success_threshold, rule.failure_threshold), (2, 3));
        let violations = read(json!({"successThreshold": 0})).unwrap_err();
        let expected = ["configuration.schedule", "configuration.successThreshold"];
        assert_eq!(paths(&violations), expected);
        let foreign = service(HTTP_HEALTH_CHECK, json!({"schedule": "* * * * * *"}));
        assert_eq!(paths(&foreign.tcp_health_check().unwrap_err()), ["type"]);
    }
}
