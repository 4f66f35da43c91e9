//! Compiles and runs the `javascript` policy.

use std::sync::Arc;

use bytes::Bytes;
use http::StatusCode;
use tidegate_expression::Text;
use tidegate_policy::{
    CompileContext, Compiled, ConfigError, Exchange, Failure, Needs, Outcome, Phase, PolicyKind,
    Progress, Services,
};

use super::{
    calls,
    config::JavascriptConfig,
    data::{Changes, Input},
    engine::{self, Ending},
    http_client::{self, Replay},
    prelude,
    threads::{Left, THREADS},
};
use crate::support::half::{EitherHalf, Half, on_either_half};

/// Key of the failure when a script throws, is stopped, or leaves what cannot be sent.
pub const FAILURE_KEY: &str = "JAVASCRIPT_EXECUTION_FAILURE";

/// The kind of policy.
#[derive(Debug)]
pub struct Javascript;

impl PolicyKind for Javascript {
    const NAME: &'static str = "javascript";
    const PHASES: &'static [Phase] = &[Phase::Request, Phase::Response];
    type Config = JavascriptConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let [script, request, request_content, response, response_content] =
            members(&config).map(|(member, text)| Script::compile(text, member));
        let (script, request, response) = (script?, request?, response?);
        let (request_content, response_content) = (request_content?, response_content?);
        let is_older_form = script.is_none();
        let (head, body) = match (script, ctx.phase) {
            // What was not read is not replaced.
            (script @ Some(_), _) if config.read_content && config.override_content => {
                (None, script)
            }
            (script @ Some(_), _) => (script, None),
            (None, Phase::Response) => (response, response_content),
            (None, _) => (request, request_content),
        };
        let reads_content = match is_older_form {
            true => body.is_some(),
            false => config.read_content,
        };
        let needs = match reads_content {
            true => Half::needs_in(ctx.phase),
            false => Needs::NONE,
        };
        Ok(on_either_half(Scripts { head, body }, needs))
    }
}

/// The members of the configuration that hold scripts.
fn members(config: &JavascriptConfig) -> [(&'static str, Option<&str>); 5] {
    [
        ("script", config.script.as_deref()),
        ("onRequestScript", config.on_request_script.as_deref()),
        (
            "onRequestContentScript",
            config.on_request_content_script.as_deref(),
        ),
        ("onResponseScript", config.on_response_script.as_deref()),
        (
            "onResponseContentScript",
            config.on_response_content_script.as_deref(),
        ),
    ]
}

/// A script that can be parsed.
#[derive(Debug)]
pub(super) struct Script {
    pub(super) text: String,
    /// The parts of the prelude that it needs.
    prelude: String,
    /// Properties that it calls as methods.
    pub(super) calls: Vec<&'static str>,
    /// Its runs that could not be stopped.
    left: Left,
}

impl Script {
    /// Checks the script of a member; a blank one is none.
    fn compile(text: Option<&str>, member: &str) -> Result<Option<Arc<Self>>, ConfigError> {
        let Some(text) = text.filter(|text| !text.trim().is_empty()) else {
            return Ok(None);
        };
        let prelude = prelude::for_script(text);
        let (text, calls) = calls::rewrite(text);
        match engine::check(&text) {
            Ok(()) => Ok(Some(Arc::new(Self {
                text,
                prelude,
                calls,
                left: Left::default(),
            }))),
            Err(error) => Err(ConfigError::new(
                member,
                error.trim(),
                "a script that can be parsed",
            )),
        }
    }
}

/// The scripts of a step in its phase.
#[derive(Debug)]
struct Scripts {
    /// Its value means nothing.
    head: Option<Arc<Script>>,
    /// Its value replaces the body.
    body: Option<Arc<Script>>,
}

impl EitherHalf for Scripts {
    /// Runs the script for the head, then the one for the body.
    fn run<'a>(
        &'a self,
        half: Half,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let Self { head, body } = self;
        if head.is_none() && body.is_none() {
            return Progress::CONTINUE;
        }
        Progress::waiting(async move {
            if let Some(script) = head
                && let Err(outcome) = run(script, exchange, services).await
            {
                return outcome;
            }
            if let Some(script) = body {
                match run(script, exchange, services).await {
                    Ok(Some(content)) => half.replace_body(exchange, Bytes::from(content)),
                    Ok(None) => {}
                    Err(outcome) => return outcome,
                }
            }
            Outcome::Continue
        })
    }
}

/// Runs a script and gives its value.
async fn run(
    script: &Arc<Script>,
    exchange: &mut Exchange,
    services: &Services,
) -> Result<Option<String>, Outcome> {
    let mut replay = Replay::new(&*services.ambient);
    let changes = loop {
        let input = Input::of(exchange, script, &replay);
        match run_once(script, input, services).await.map_err(broken)? {
            Step::Finished(changes) => break changes,
            Step::Suspended(calls) => replay.send(calls, services).await.map_err(broken)?,
        }
    };
    changes.apply(exchange).map_err(broken)?;
    match (changes.failure(), replay.first_error()) {
        (Some(failure), _) => Err(Outcome::fail(failure)),
        // As in Gravitee: a check that only looks at responses must not pass when its server is down.
        (None, Some(error)) => Err(broken(format!("httpClient: {error}"))),
        (None, None) => Ok(changes.value),
    }
}

/// The parsed [`Ending`] of a run.
enum Step {
    Finished(Box<Changes>),
    Suspended(Vec<http_client::Call>),
}

/// Runs a script on another thread, until it finishes or waits for HTTP calls.
async fn run_once(script: &Arc<Script>, input: Input, services: &Services) -> Result<Step, String> {
    let (script, ambient) = (Arc::clone(script), Arc::clone(&services.ambient));
    let running = services.run_script(move || {
        let (left, input) = (Arc::clone(&script.left), input.write());
        let run = move || engine::run(&script.prelude, &script.text, &input, &ambient);
        let ending = THREADS.run(&left, run);
        match ending.map_err(|unfinished| unfinished.to_string())?? {
            Ending::Finished(json) => Changes::parse(&json).map(Box::new).map(Step::Finished),
            Ending::Suspended(json) => serde_json::from_str(&json)
                .map(Step::Suspended)
                .map_err(|error| error.to_string()),
        }
    });
    running.await.map_err(|unfinished| unfinished.to_string())?
}

fn broken(cause: String) -> Outcome {
    Outcome::fail(
        Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
            .with_key(FAILURE_KEY)
            .with_message(Text::constant("Internal Server Error"))
            .with_cause(cause),
    )
}
