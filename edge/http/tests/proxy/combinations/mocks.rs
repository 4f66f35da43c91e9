//! What stands in for the endpoint, the services that policies call, and the database of locations.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{Arc, LazyLock, mpsc},
};

use regex::Regex;
use serde_json::Value;
use tidegate_edge_http::WorkerSettings;
use tidegate_policy::{Geolocator, Location};

use super::inputs::text;
use crate::upstream::{Received, Upstream};

pub struct Mocks {
    /// Responds with the body of the request, so that response steps get the same input.
    pub endpoint: Upstream,
    /// The requests of the endpoint.
    pub received: mpsc::Receiver<Received>,
    pub service: Upstream,
}

impl Mocks {
    pub fn start(service: BTreeMap<String, Value>) -> Self {
        let (sender, received) = mpsc::channel();
        let endpoint = Upstream::responding(move |request| {
            let head = request.head.to_ascii_lowercase();
            let media_type = head
                .lines()
                .find_map(|line| line.strip_prefix("content-type: "));
            let echo = response(200, media_type.unwrap_or("text/plain"), &request.body);
            sender.send(request).unwrap();
            echo
        });
        let service = Upstream::responding(move |request| {
            match service
                .iter()
                .find(|(part, _)| request.head.contains(*part))
            {
                Some((_, body)) => response(200, "application/json", &text(body)),
                None => response(401, "text/plain", "denied by the service"),
            }
        });
        Self {
            endpoint,
            received,
            service,
        }
    }

    /// Points every URL at the mock service.
    pub fn redirect(&self, value: &mut Value) {
        static ORIGIN: LazyLock<Regex> = LazyLock::new(|| Regex::new("^[a-z]+://[^/]*").unwrap());
        match value {
            Value::String(text) => {
                *text = ORIGIN.replace(text, self.service.url()).into_owned();
                assert!(
                    !text.ends_with(".example"),
                    "replace the host in {text:?} under `configuration` in combinations.yaml"
                );
            }
            Value::Array(items) => items.iter_mut().for_each(|item| self.redirect(item)),
            Value::Object(fields) => fields.values_mut().for_each(|field| self.redirect(field)),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }
}

fn response(status: u16, media_type: &str, body: &str) -> String {
    let length = body.len();
    format!(
        "HTTP/1.1 {status} X\r\ncontent-type: {media_type}\r\ncontent-length: {length}\r\n\r\n{body}"
    )
}

pub fn settings() -> WorkerSettings {
    let mut settings = WorkerSettings::default();
    settings.forwarding.trusted = "127.0.0.1".parse().unwrap();
    settings.services.geolocator = Some(Arc::new(LoopbackInFrance));
    settings
}

#[derive(Debug)]
struct LoopbackInFrance;

impl Geolocator for LoopbackInFrance {
    fn locate(&self, address: IpAddr) -> Result<Option<Location>, String> {
        let country = if address.is_loopback() { "FR" } else { "US" };
        Ok(Some(Location {
            country_code: Some(country.to_owned()),
            ..Location::default()
        }))
    }
}
