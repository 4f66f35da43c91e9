//! A client of the REST API that runs curl.

use std::{
    io::Write as _,
    process::{Command, Stdio},
};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tidegate_testkit::System;

/// The default environment.
pub(super) const BASE: &str = "/management/v2/environments/DEFAULT";

/// A client of the REST API of a system.
pub(super) struct Rest<'a> {
    pub(super) system: &'a System,
    /// `--oauth2-bearer` and the token, or another way to say who calls.
    pub(super) credentials: Vec<String>,
}

/// What came back.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) status: u16,
    /// Names in lower case.
    pub(super) headers: Vec<(String, String)>,
    pub(super) text: String,
}

impl Answer {
    pub(super) fn header(&self, name: &str) -> Option<&str> {
        let found = self.headers.iter().find(|(known, _)| known == name);
        found.map(|(_, value)| value.as_str())
    }

    /// The body of an answer that must have this status.
    pub(super) fn json(&self, status: u16) -> anyhow::Result<Value> {
        ensure!(self.status == status, "expected {status}: {self:?}");
        serde_json::from_str(&self.text).with_context(|| format!("{self:?}"))
    }

    /// The technical code of an answer that must have this status.
    pub(super) fn code(&self, status: u16) -> anyhow::Result<String> {
        let problem = self.json(status)?;
        ensure!(problem["httpStatus"] == status, "{problem}");
        Ok(problem["technicalCode"]
            .as_str()
            .unwrap_or_default()
            .to_owned())
    }
}

impl<'a> Rest<'a> {
    pub(super) fn admin(system: &'a System) -> anyhow::Result<Self> {
        let token = std::fs::read_to_string(system.data_dir().join("admin-token"))?;
        Ok(Self::with_token(system, token.trim()))
    }

    pub(super) fn with_token(system: &'a System, token: &str) -> Self {
        let credentials = ["--oauth2-bearer", token].map(str::to_owned).to_vec();
        Self {
            system,
            credentials,
        }
    }

    pub(super) fn send(
        &self,
        method: &str,
        path: &str,
        headers: &[&str],
        body: Option<&[u8]>,
    ) -> anyhow::Result<Answer> {
        let address = self.system.address("control", 0, "rest")?;
        let mut command = Command::new("curl");
        command
            .args(["-sS", "-i", "--max-time", "30", "-X", method, "--cacert"])
            .arg(self.system.data_dir().join("pki/ca.pem"))
            .args(&self.credentials);
        for header in headers {
            command.args(["-H", header]);
        }
        if body.is_some() {
            command.args(["--data-binary", "@-"]);
        }
        let mut child = command
            .arg(format!("https://{address}{path}"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()?;
        let mut stdin = child.stdin.take().context("standard input")?;
        // A server that refuses early closes the pipe; what it says is what counts.
        let _ = stdin.write_all(body.unwrap_or_default());
        drop(stdin);
        let output = child.wait_with_output()?;
        let said = String::from_utf8_lossy(&output.stdout).into_owned();
        parse(&said).with_context(|| format!("{method} {path}: {output:?}"))
    }

    pub(super) fn get(&self, path: &str) -> anyhow::Result<Answer> {
        self.send("GET", &format!("{BASE}{path}"), &[], None)
    }

    pub(super) fn post(&self, path: &str, body: &Value) -> anyhow::Result<Answer> {
        self.json("POST", path, &[], body)
    }

    pub(super) fn json(
        &self,
        method: &str,
        path: &str,
        headers: &[&str],
        body: &Value,
    ) -> anyhow::Result<Answer> {
        let headers = [&["Content-Type: application/json"], headers].concat();
        let body = body.to_string();
        self.send(
            method,
            &format!("{BASE}{path}"),
            &headers,
            Some(body.as_bytes()),
        )
    }
}

impl Rest<'_> {
    /// Deploys the draft of an API and gives the event that tells of it.
    pub(super) fn deploy(&self, api: &str, label: &str) -> anyhow::Result<Value> {
        let label = json!({"deploymentLabel": label});
        self.post(&format!("/apis/{api}/deployments"), &label)?
            .json(202)
    }
}

/// Splits what `curl -i` prints. Answers before the last one, such as 100, are skipped.
fn parse(said: &str) -> anyhow::Result<Answer> {
    let mut rest = said;
    loop {
        let (head, body) = rest.split_once("\r\n\r\n").context("no head")?;
        let mut lines = head.lines();
        let status = lines.next().and_then(|line| line.split(' ').nth(1));
        let status: u16 = status.context("no status")?.parse()?;
        if status == 100 {
            rest = body;
            continue;
        }
        let headers = lines.filter_map(|line| line.split_once(':'));
        return Ok(Answer {
            status,
            headers: headers
                .map(|(name, value)| (name.to_lowercase(), value.trim().to_owned()))
                .collect(),
            text: body.to_owned(),
        });
    }
}
