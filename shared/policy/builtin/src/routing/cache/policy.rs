//! Compiles and runs the `cache` policy.

use std::{
    sync::{Arc, Once},
    time::Duration,
};

use http::{Method, StatusCode};
use tidegate_expression::{Template, Text};
use tidegate_model::api::ApiKind;
use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Declaration, Exchange, Failure, Outcome, Phase, Placement, PolicyKind, Progress, Protection,
    Services, StepReport,
};

use super::{
    action::{Action, take_action},
    config::{CacheConfig, CacheScope},
    invalidation::{CachedPath, Invalidation},
    key::{Key, generation_key},
    lookup::{CacheRules, Lookup},
    protocols::{is_cacheable, is_model_call, may_have_body},
};

const TIME_TO_LIVE_SECONDS: u64 = 600;

/// The `cache` policy.
#[derive(Debug)]
pub struct Cache;

impl PolicyKind for Cache {
    const NAME: &'static str = "cache";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[
        Check::Support(unsupported),
        Check::Placement(check_placement),
    ];
    type Config = CacheConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let name = config.cache_name.as_deref().unwrap_or_default();
        let resource = ConfigError::template("cacheName", name)?;
        let key = config
            .key
            .as_deref()
            .filter(|key| !key.is_empty())
            .map(|key| ConfigError::template("key", key))
            .transpose()?;
        let condition = config
            .response_condition
            .as_deref()
            .filter(|condition| !condition.trim().is_empty())
            .map(|condition| ConfigError::condition("responseCondition", condition))
            .transpose()?
            .map(|condition| {
                condition
                    .with_path("cache.responseCondition")
                    .strict(ctx.has_strict_conditions)
            });
        let mut needs = resource.needs();
        if let Some(key) = &key {
            needs |= key.needs();
        }
        if let Some(condition) = &condition {
            needs |= condition.needs().without_cost();
        }
        // The interceptor reads the response itself, and only if it has to.
        needs.response_content = false;
        let seconds = config.time_to_live_seconds;
        let seconds = seconds.map_or(TIME_TO_LIVE_SECONDS, |seconds| seconds.0);
        let step = CacheStep {
            resource,
            key,
            methods: methods(config.methods.as_deref())?,
            scope: config.scope,
            rules: Arc::new(CacheRules {
                condition,
                time_to_live: Duration::from_secs(seconds),
                honours_cache_headers: config.use_response_cache_headers,
                late_failure_warning: Once::new(),
            }),
        };
        Ok(Compiled::asynchronous(step, needs))
    }
}

fn unsupported(config: &CacheConfig) -> Option<ConfigError> {
    let name = config.cache_name.as_deref().unwrap_or_default();
    let is_blank = name.trim().is_empty();
    is_blank.then(|| ConfigError::new("cacheName", "nothing", "the name of a cache resource"))
}

fn check_placement(config: &CacheConfig, placement: &Placement<'_>, report: &mut StepReport) {
    let caches_posts =
        methods(config.methods.as_deref()).is_ok_and(|all| all.contains(&Method::POST));
    let has_key = config.key.as_deref().is_some_and(|key| !key.is_empty());
    report.unmet = match placement.api {
        Some(ApiKind::McpProxy) => Some("another policy: a response belongs to one MCP message"),
        Some(ApiKind::LlmProxy) if caches_posts && !has_key => {
            Some("a `key` that tells prompts apart, such as {#request.content}")
        }
        _ => None,
    };
}

fn methods(names: Option<&[String]>) -> Result<Box<[Method]>, ConfigError> {
    let Some(names) = names else {
        return Ok([Method::GET, Method::OPTIONS, Method::HEAD].into());
    };
    let methods = names.iter().enumerate().map(|(index, name)| {
        let method = Method::from_bytes(name.trim().to_ascii_uppercase().as_bytes());
        method
            .map_err(|_error| ConfigError::new(format!("methods[{index}]"), name, "an HTTP method"))
    });
    methods.collect()
}

#[derive(Debug)]
struct CacheStep {
    resource: Template,
    key: Option<Template>,
    methods: Box<[Method]>,
    scope: CacheScope,
    rules: Arc<CacheRules>,
}

impl AsyncPolicy for CacheStep {
    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        _services: &'a Services,
    ) -> Progress<'a> {
        let action = take_action(exchange);
        if !self.methods.contains(&exchange.request.method) {
            // Without its cache, a write has nothing to invalidate.
            if !exchange.request.method.is_safe()
                && let Ok(path) = self.path(exchange)
            {
                exchange.interceptors.push(Arc::new(Invalidation(path)));
            }
            return Progress::CONTINUE;
        }
        if action == Some(Action::ByPass) {
            return Progress::CONTINUE;
        }
        match self.lookup(exchange, action == Some(Action::Refresh)) {
            Ok(Some(lookup)) => {
                exchange.interceptors.push(Arc::new(lookup));
                Progress::CONTINUE
            }
            Ok(None) => Progress::CONTINUE,
            Err(cause) => Progress::Done(Outcome::fail(
                Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
                    .with_message(Text::constant("No cache has been defined"))
                    .with_cause(cause),
            )),
        }
    }
}

impl CacheStep {
    fn path(&self, exchange: &Exchange) -> Result<CachedPath, String> {
        let name = self
            .resource
            .evaluate_text(exchange)
            .map_err(|error| format!("cacheName: {error}"))?
            .unwrap_or_default();
        let cache = exchange.api.resources.cache(name.trim());
        Ok(CachedPath {
            cache: Arc::clone(cache.map_err(|error| error.to_string())?),
            key: generation_key(exchange, exchange.request.path.raw()),
        })
    }

    fn lookup(&self, exchange: &Exchange, is_refresh: bool) -> Result<Option<Lookup>, String> {
        let path = self.path(exchange)?;
        let custom = match &self.key {
            None => None,
            Some(key) => key
                .evaluate_text(exchange)
                .map_err(|error| format!("key: {error}"))?,
        };
        let custom = custom.as_deref().unwrap_or_default();
        Ok(is_cacheable(exchange, custom).then(|| Lookup {
            path,
            key: Key::new(&exchange.request, custom, self.scope),
            is_model_call: is_model_call(exchange),
            may_have_body: may_have_body(&exchange.request),
            is_refresh,
            rules: Arc::clone(&self.rules),
        }))
    }
}
