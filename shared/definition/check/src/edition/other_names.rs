//! The names that other gateways have for everyday jobs.

/// Each row has names in lower case and without separators, and what does that job here.
const JOBS: &[(&[&str], &str)] = &[
    (
        &["bodylimit", "maxbodysize"],
        "the policy `request-content-limit`",
    ),
    (&["circuitbreaker"], "the policy `policy-circuit-breaker`"),
    (&["cors"], "the field `cors` of an API"),
    (
        &["errors", "errorpages"],
        "the field `responseTemplates` of an API",
    ),
    (&["mirror", "mirroring"], "the policy `traffic-shadowing`"),
    (&["redirect"], "the policy `http-redirect`"),
    (&["retries", "retry"], "the policy `retry`"),
    (&["rewrite"], "the policy `dynamic-routing`"),
    (&["timeout"], "`target: {url: URL, timeout: 60s}`"),
];

/// Returns what does the job that `name` stands for in other gateways.
#[must_use]
pub fn equivalent_of(name: &str) -> Option<&'static str> {
    let name = name.replace(['-', '_'], "").to_ascii_lowercase();
    let mut jobs = JOBS.iter();
    jobs.find_map(|(names, equivalent)| names.contains(&name.as_str()).then_some(*equivalent))
}
