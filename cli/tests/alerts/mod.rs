//! Alerts and dashboards: their manifests, rights, evaluation and notifications.

mod evaluation;
mod manifests;
mod rights;
