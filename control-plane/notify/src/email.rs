//! Sends an event as a plain-text e-mail.

use std::time::{Duration, UNIX_EPOCH};

use lettre::{AsyncTransport as _, Message, message::header::ContentType};
use tidegate_model::notifier::{AlertInfo, Event, Named};

use crate::{Smtp, error::SendError};

pub(crate) async fn send(
    smtp: &Smtp,
    recipients: &[String],
    id: &str,
    event: &Event,
) -> Result<(), SendError> {
    let message = message(smtp, recipients, id, event).map_err(SendError::Message)?;
    let transport = smtp.transport().map_err(SendError::Smtp)?;
    transport
        .send(message)
        .await
        .map(drop)
        .map_err(SendError::Smtp)
}

fn message(
    smtp: &Smtp,
    recipients: &[String],
    id: &str,
    event: &Event,
) -> Result<Message, Box<dyn std::error::Error + Send + Sync>> {
    let mut builder = Message::builder()
        .from(smtp.from.clone())
        .message_id(Some(format!("<{id}@{}>", smtp.from.email.domain())))
        .subject(subject(event))
        .header(ContentType::TEXT_PLAIN);
    for recipient in recipients {
        builder = builder.to(recipient.parse()?);
    }
    Ok(builder.body(body(event))?)
}

fn subject(event: &Event) -> String {
    let about = match (&event.alert, &event.api) {
        (Some(alert), _) => format!("{} ({})", alert.name, alert.severity),
        (None, Some(api)) => api.name.clone(),
        (None, None) => event.environment.clone(),
    };
    format!("[Tidegate] {}: {about}", <&str>::from(event.event))
}

fn body(event: &Event) -> String {
    let time =
        humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_millis(event.timestamp));
    let named = |Named { id, name }: &Named| {
        if name.is_empty() {
            id.clone()
        } else {
            format!("{name} ({id})")
        }
    };
    let failed = event
        .subscription
        .as_ref()
        .filter(|_| event.failure_cause.is_some());
    let of_alert = |field: fn(&AlertInfo) -> &String| {
        let value = event.alert.as_ref().map(field);
        value.filter(|value| !value.is_empty()).cloned()
    };
    let lines = [
        ("Event", Some(<&str>::from(event.event).to_owned())),
        ("Time", Some(time.to_string())),
        ("Environment", Some(event.environment.clone())),
        ("API", event.api.as_ref().map(named)),
        ("Alert", of_alert(|alert| &alert.name)),
        ("Severity", of_alert(|alert| &alert.severity)),
        ("Condition", of_alert(|alert| &alert.condition)),
        ("Detail", of_alert(|alert| &alert.detail)),
        ("Description", of_alert(|alert| &alert.description)),
        ("Plan", event.plan.as_ref().map(named)),
        ("Application", event.application.as_ref().map(named)),
        ("Subscription", event.subscription.as_ref().map(named)),
        ("By", Some(event.actor.clone())),
        ("Cause", event.failure_cause.clone()),
        ("Message", event.message.clone()),
        (
            "To resume it",
            failed.map(|subscription| format!("tidegate subscription restart {}", subscription.id)),
        ),
    ];
    lines
        .into_iter()
        .filter_map(|(label, value)| Some(format!("{label}: {}\n", value?)))
        .collect()
}
