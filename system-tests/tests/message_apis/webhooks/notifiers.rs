//! Notifiers: their events, their channels, and their outbox.

use std::{
    io::{self, BufRead as _, BufReader, Write as _},
    net::{SocketAddr, TcpListener, TcpStream},
    thread,
};

use serde_json::{Value, json};
use tidegate_testkit::{
    Broker, System, TEST_TIMEOUT,
    callback::{Callback, Reply},
    eventually, http, wait_for,
};

use super::fixture::{Subscription, is_signed, is_stored, mock, start};
use crate::{edges::fixtures::finding, secrets::fixture::deploy};

const SECRET: &str = "whsec_dGhlIHNlY3JldCBvZiBhIG5vdGlmaWVyIHRlc3Q=";

pub(super) fn webhook(url: &str) -> Value {
    json!({"url": url, "secret": SECRET})
}

fn manifest(name: &str, spec: &Value) -> String {
    json!({"apiVersion": "tidegate/v1", "kind": "Notifier", "metadata": {"name": name}, "spec": spec}).to_string()
}

pub(super) fn apply_notifier(system: &System, name: &str, spec: &Value) -> anyhow::Result<String> {
    system.ok(&[
        "apply",
        "-f",
        &system.write("../notifier.json", &manifest(name, spec))?,
    ])
}

pub(super) fn last_error(system: &System, name: &str) -> anyhow::Result<String> {
    wait_for("the notifier to fail", TEST_TIMEOUT, || {
        Ok(system.json(&["get", "notifier", name])?["lastError"]
            .as_str()
            .map(str::to_owned))
    })
}

fn until_sent(system: &System, name: &str) -> anyhow::Result<()> {
    eventually("an empty outbox", TEST_TIMEOUT, || {
        Ok(system.json(&["get", "notifier", name])?["pending"] == false)
    })
}

#[test]
fn a_failure_is_mailed_once_over_tls() -> anyhow::Result<()> {
    let (mail, callback) = (Broker::mailpit()?, Callback::start(|_| Reply::Status(410))?);
    let url = format!(
        "smtp://{}:{}@{}:{}",
        Broker::USER,
        Broker::PASSWORD,
        mail.host(),
        Broker::PORT
    );
    let authority = mail.authority().display().to_string();
    let variables = [
        ("TIDEGATE_SMTP_URL", &*url),
        ("TIDEGATE_SMTP_FROM", "Tidegate <apis@example.org>"),
        ("TIDEGATE_SMTP_CA_FILE", &authority),
    ];
    let system = start(&[], &variables, &[mock("news", 1)])?;
    apply_notifier(
        &system,
        "team",
        &json!({"apis": ["news"], "events": ["SUBSCRIPTION_FAILED"], "email": {"to": ["team@example.org"]}}),
    )?;
    let subscription =
        Subscription::create(&system, "news", &["--callback-url", &callback.url("/")])?;
    subscription.failure()?;
    // Neither of these fails it again.
    deploy(&system, &mock("news", 2).0)?;
    subscription.run("rotate-secret", &[])?;
    until_sent(&system, "team")?;

    let read = |path| {
        http::get(
            SocketAddr::from((mail.host(), Broker::MANAGEMENT_PORT)),
            path,
        )?
        .json()
    };
    assert_eq!(
        (
            &read("/api/v1/messages")?["total"],
            callback.calls("/").len()
        ),
        (&json!(1), 1)
    );
    let message = read("/api/v1/message/latest")?;
    assert_eq!(message["Subject"], "[Tidegate] SUBSCRIPTION_FAILED: news");
    assert_eq!(
        (&message["To"][0]["Address"], &message["Username"]),
        (&json!("team@example.org"), &json!(Broker::USER))
    );
    let text = message["Text"].as_str().unwrap();
    assert!(
        text.contains("status 410")
            && text.contains(&format!("subscription restart {}", subscription.id)),
        "{text}"
    );
    Ok(())
}

#[test]
fn events_reach_the_notifiers_that_select_them_in_order() -> anyhow::Result<()> {
    let callback = Callback::start(|_| Reply::Status(200))?;
    let plan = json!({"name": "Keys", "security": {"type": "api-key"}, "status": "published", "validation": "manual"});
    let api = mock("news", 0).set("/plans/0", plan);
    let system = start(&[], &[], &[api.clone(), mock("other", 0)])?;
    apply_notifier(
        &system,
        "all",
        &json!({"apis": ["news"], "webhook": webhook(&callback.url("/all"))}),
    )?;
    let spec = json!({"applications": ["shop"], "events": ["APIKEY_REVOKED"], "webhook": webhook(&callback.url("/shop"))});
    apply_notifier(&system, "shop", &spec)?;

    let run = |command: &str| system.json(&command.split(' ').collect::<Vec<_>>());
    let text = |value: Value, field: &str| value[field].as_str().unwrap().to_owned();
    let create = || {
        run("subscription create --api news --plan Keys --app shop")
            .map(|created| text(created, "id"))
    };
    run(&format!("subscription reject {}", create()?))?;
    let id = create()?;
    let key = text(run(&format!("subscription accept {id}"))?, "keyId");
    let renewed = text(run(&format!("key renew --subscription {id}"))?, "keyId");
    run(&format!("key revoke {key}"))?;
    run(&format!("key expire {renewed} --at 2999-01-01T00:00:00Z"))?;
    for command in ["pause", "resume", "close"] {
        run(&format!("subscription {command} {id}"))?;
    }
    for command in ["stop other", "stop news", "start news"] {
        run(command)?;
    }
    deploy(
        &system,
        &api.set("/lifecycleState", "DEPRECATED")
            .set("/apiVersion", "2")
            .0,
    )?;
    until_sent(&system, "all")?;

    let calls = callback.calls("/all");
    let events: Vec<_> = calls
        .iter()
        .map(|call| call.header("x-gravitee-event"))
        .collect();
    let expected = "SUBSCRIPTION_NEW SUBSCRIPTION_REJECTED SUBSCRIPTION_NEW SUBSCRIPTION_ACCEPTED APIKEY_RENEWED APIKEY_REVOKED \
        APIKEY_EXPIRED SUBSCRIPTION_PAUSED SUBSCRIPTION_RESUMED SUBSCRIPTION_CLOSED API_STOPPED API_STARTED API_UPDATED \
        API_DEPRECATED API_DEPLOYED";
    assert_eq!(events.join(" "), expected);
    assert!(calls.iter().all(|call| is_signed(call, SECRET)));
    let [revoked] = &callback.wait_for("/shop", 1)?[..] else {
        panic!("expected one event");
    };
    let event: Value = serde_json::from_str(&revoked.body)?;
    let fields = [
        "/scope",
        "/api/name",
        "/plan/name",
        "/application/name",
        "/subscription/id",
    ];
    assert_eq!(
        json!(fields.map(|field| event.pointer(field))),
        json!(["APPLICATION", "news", "Keys", "shop", id])
    );
    Ok(())
}

#[test]
fn an_event_that_the_webhook_rejects_delays_no_other() -> anyhow::Result<()> {
    let callback = Callback::start(|call| match call.header("x-gravitee-event") {
        "API_STOPPED" => Reply::Status(400),
        _ => Reply::Status(200),
    })?;
    let system = start(&[], &[], &[mock("news", 0)])?;
    let spec = |path| json!({"webhook": webhook(&callback.url(path))});
    apply_notifier(&system, "hook", &spec("/"))?;
    system.ok(&["stop", "news"])?;
    system.ok(&["start", "news"])?;
    until_sent(&system, "hook")?;

    let calls = callback.calls("/");
    let events = calls.iter().map(|call| call.header("x-gravitee-event"));
    assert_eq!(Vec::from_iter(events), ["API_STOPPED", "API_STARTED"]);
    assert_eq!(
        last_error(&system, "hook")?,
        "API_STOPPED was discarded: the webhook responded with status 400"
    );
    let message = finding(&system, "NOTIFICATIONS_FAILING")?.unwrap_or_default();
    assert!(message.contains("have discarded an event"), "{message}");
    apply_notifier(&system, "hook", &spec("/repaired"))?;
    assert!(system.json(&["get", "notifier", "hook"])?["lastError"].is_null());
    system.ok(&["delete", "notifier", "hook"]).map(drop)
}

#[test]
fn a_notification_outlives_the_leader() -> anyhow::Result<()> {
    let callback = Callback::start(|_| Reply::Status(503))?;
    let system = start(&["--nodes", "3"], &[], &[mock("news", 0)])?;
    apply_notifier(
        &system,
        "hook",
        &json!({"webhook": webhook(&callback.url("/"))}),
    )?;
    system.ok(&["stop", "news"])?;
    assert!(last_error(&system, "hook")?.contains("status 503"));
    system.kill(&format!(
        "control-{}",
        system.json(&["cluster", "status"])?["leaderId"]
    ))?;
    let failed = callback.calls("/");
    callback.behave(|_| Reply::Status(200));
    until_sent(&system, "hook")?;
    assert_eq!(
        callback.calls("/")[failed.len()].header("webhook-id"),
        failed[0].header("webhook-id")
    );
    Ok(())
}

#[test]
fn a_notifier_is_applied_exported_and_deleted_without_showing_its_secret() -> anyhow::Result<()> {
    let system = start(&[], &[], &[mock("news", 0)])?;
    let spec = json!({"events": ["API_DEPRECATED"], "webhook": webhook("http://127.0.0.1:1")});
    assert!(apply_notifier(&system, "hook", &spec)?.contains("created"));
    assert!(apply_notifier(&system, "hook", &spec)?.contains("unchanged"));
    let exported = system.ok(&["export", "notifier", "hook"])?;
    assert!(!exported.contains(SECRET) && !is_stored(system.data_dir(), SECRET)?);
    assert!(
        system
            .ok(&["apply", "-f", &system.write("exported.yaml", &exported)?])?
            .contains("unchanged")
    );

    let sealed = &system.json(&["get", "notifier", "hook"])?["document"]["webhook"];
    for (spec, expected) in [
        (json!({"webhook": sealed}), "encrypted for another notifier"),
        (
            json!({"webhook": {"url": "http://127.0.0.1:1", "secret": "short"}}),
            "whsec_",
        ),
        (
            json!({"apis": ["nwes"], "email": {"to": ["team@example.org"]}}),
            "apis[0]",
        ),
    ] {
        let error = system.fails(&[
            "apply",
            "-f",
            &system.write("wrong.json", &manifest("wrong", &spec))?,
        ])?;
        assert!(error.contains(expected), "{error}");
    }

    apply_notifier(
        &system,
        "mail",
        &json!({"email": {"to": ["team@example.org"]}}),
    )?;
    system.ok(&["stop", "news"])?;
    assert!(last_error(&system, "mail")?.contains("smtp-url"));
    system.ok(&["delete", "notifier", "mail"])?;
    assert_eq!(
        system.json(&["get", "notifiers"])?.as_array().map(Vec::len),
        Some(1)
    );
    Ok(())
}

/// Acts as a mail server that has turned off logins with a password.
fn reject_login(mut stream: &TcpStream) -> io::Result<()> {
    stream.write_all(b"220 ready\r\n")?;
    for line in BufReader::new(stream).lines() {
        let response = if line?.starts_with("EHLO") {
            "250-ready\r\n250 AUTH PLAIN LOGIN\r\n"
        } else {
            "550 5.7.30 no passwords\r\n"
        };
        stream.write_all(response.as_bytes())?;
    }
    Ok(())
}

#[test]
fn doctor_reports_a_mail_server_that_rejects_the_login() -> anyhow::Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let url = format!("smtp://ada:hush@{}?tls=none", listener.local_addr()?);
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            // The node may close the connection at any time.
            let _ = reject_login(&stream);
        }
    });
    let variables = [
        ("TIDEGATE_SMTP_URL", &*url),
        ("TIDEGATE_SMTP_FROM", "apis@example.org"),
    ];
    let system = start(&[], &variables, &[mock("news", 0)])?;
    let spec = json!({"email": {"to": ["team@example.org"]}});
    apply_notifier(&system, "mail", &spec)?;
    system.ok(&["stop", "news"])?;
    assert!(last_error(&system, "mail")?.contains("5.7.30"));

    let message = finding(&system, "NOTIFICATIONS_FAILING")?.unwrap_or_default();
    assert!(
        message.contains("DEFAULT/mail") && message.contains("5.7.30"),
        "{message}"
    );
    system.ok(&["delete", "notifier", "mail"])?;
    assert_eq!(finding(&system, "NOTIFICATIONS_FAILING")?, None);
    Ok(())
}
