//! The alert resource kind, and `alert list|history|mute|unmute`.

use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};
use serde_with::{DefaultOnError, serde_as};
use tidegate_model::alert::ALERT;
use tidegate_proto::admin::v1::{
    AlertEvent, AlertState, AlertStatus, ListAlertEventsRequest, ListAlertsRequest,
    MuteAlertRequest, alert_service_client::AlertServiceClient,
};

use crate::{
    args::{AlertCommand, Global},
    commands::client::{Kind, PAGE_SIZE, PlainClient, all_pages, idempotency_key},
    connection,
    failure::Failure,
    output::{self, Column, column, wide},
    render, timestamp,
};

pub(crate) const KIND: Kind = Kind {
    aliases: &["alerts"],
    completes: true,
    folder: Some("alerts"),
    plain: Some(&ALERT),
    ..Kind::new(ALERT.name(), COLUMNS, &ALERTS)
};

#[serde_as]
#[derive(Default, Deserialize)]
#[serde(default)]
struct Summary {
    #[serde_as(deserialize_as = "DefaultOnError")]
    condition: Condition,
    api: Value,
    #[serde_as(deserialize_as = "DefaultOnError")]
    severity: Option<String>,
    #[serde_as(deserialize_as = "DefaultOnError")]
    enabled: Option<bool>,
    notifiers: Value,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Condition {
    #[serde(rename = "type")]
    kind: Value,
}

const ALERTS: PlainClient = PlainClient {
    kind: &ALERT,
    summarise: |_, document| {
        let alert = Summary::deserialize(document).unwrap_or_default();
        json!({
            "type": alert.condition.kind,
            "api": alert.api,
            "severity": alert.severity.as_deref().unwrap_or("WARNING"),
            "enabled": alert.enabled.unwrap_or(true),
            "notifiers": alert.notifiers,
        })
    },
};

const COLUMNS: &[Column] = &[
    column("NAME", "name"),
    column("TYPE", "type"),
    column("API", "api"),
    column("SEVERITY", "severity"),
    column("ENABLED", "enabled"),
    column("NOTIFIERS", "notifiers"),
    wide("DESCRIPTION", "description"),
    wide("ID", "id"),
];
const STATUS_COLUMNS: &[Column] = &[
    column("NAME", "name"),
    column("STATE", "state"),
    column("SINCE", "changedAt"),
    column("SEVERITY", "severity"),
    column("API", "api"),
    column("CONDITION", "condition"),
    column("DETAIL", "detail"),
    column("MUTED UNTIL", "mutedUntil"),
    wide("ID", "id"),
];
const EVENT_COLUMNS: &[Column] = &[
    column("TIME", "createdAt"),
    column("ALERT", "alert"),
    column("EVENT", "event"),
    column("SEVERITY", "severity"),
    column("DETAIL", "detail"),
    wide("API ID", "apiId"),
];

pub(crate) async fn run(global: &Global, command: AlertCommand) -> Result<(), Failure> {
    match command {
        AlertCommand::List { api } => list(global, api.unwrap_or_default()).await,
        AlertCommand::Mute { alert, duration } => mute(global, alert, duration).await,
        AlertCommand::Unmute { alert } => mute(global, alert, Duration::ZERO).await,
        AlertCommand::History { alert, limit } => {
            history(global, alert.unwrap_or_default(), limit).await
        }
    }
}

async fn list(global: &Global, api: String) -> Result<(), Failure> {
    let mut client = AlertServiceClient::new(connection::connect(global).await?);
    let mut alerts = all_pages(async |page_token| {
        let request = ListAlertsRequest {
            environment: global.environment.clone(),
            api: api.clone(),
            page_size: PAGE_SIZE,
            page_token,
        };
        let page = client.list_alerts(request).await?.into_inner();
        Ok((page.alerts, page.next_page_token))
    })
    .await?;
    alerts.sort_by(|a, b| a.name.cmp(&b.name));
    let rows = alerts.iter().map(status).collect();
    output::list(global.output, STATUS_COLUMNS, rows)
}

async fn mute(global: &Global, alert: String, duration: Duration) -> Result<(), Failure> {
    let request = MuteAlertRequest {
        environment: global.environment.clone(),
        alert,
        seconds: u32::try_from(duration.as_millis().div_ceil(1000)).unwrap_or(u32::MAX),
        idempotency_key: idempotency_key(),
    };
    let alert = AlertServiceClient::new(connection::connect(global).await?)
        .mute_alert(request)
        .await?
        .into_inner();
    let sentence = match timestamp::to_text(alert.muted_until_ms) {
        Some(end) => format!("alert {} muted until {end}", alert.name),
        None => format!("alert {} is not muted", alert.name),
    };
    output::outcome(global.output, &sentence, &status(&alert))
}

async fn history(global: &Global, alert: String, limit: u32) -> Result<(), Failure> {
    let mut client = AlertServiceClient::new(connection::connect(global).await?);
    let mut remaining = limit;
    let events = all_pages(async |page_token| {
        let request = ListAlertEventsRequest {
            environment: global.environment.clone(),
            alert: alert.clone(),
            page_size: remaining.min(PAGE_SIZE),
            page_token,
        };
        let page = client.list_alert_events(request).await?.into_inner();
        remaining = remaining.saturating_sub(page.events.len().try_into().unwrap_or(u32::MAX));
        let next = (remaining > 0).then_some(page.next_page_token);
        Ok((page.events, next.unwrap_or_default()))
    })
    .await?;
    let rows = events.iter().map(event).collect();
    output::list(global.output, EVENT_COLUMNS, rows)
}

fn status(alert: &AlertStatus) -> Value {
    json!({
        "id": alert.id,
        "name": alert.name,
        "state": state(alert.state()),
        "changedAt": timestamp::to_text(alert.since_ms),
        "severity": alert.severity,
        "api": render::text(&alert.api_name).or(render::text(&alert.api_id)),
        "apiId": render::text(&alert.api_id),
        "condition": alert.condition,
        "mutedUntil": timestamp::to_text(alert.muted_until_ms),
        "detail": render::text(&alert.detail),
    })
}

fn event(event: &AlertEvent) -> Value {
    let has_fired = event.state() == AlertState::Firing;
    json!({
        "createdAt": timestamp::to_text(event.time_ms),
        "alert": event.alert_name,
        "alertId": event.alert_id,
        "event": if has_fired { "FIRED" } else { "RESOLVED" },
        "state": state(event.state()),
        "severity": event.severity,
        "apiId": render::text(&event.api_id),
        "detail": render::text(&event.detail),
    })
}

fn state(state: AlertState) -> &'static str {
    state.as_str_name().trim_start_matches("ALERT_STATE_")
}
