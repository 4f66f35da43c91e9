//! Compiles the flows of an API, a plan or the organisation.

use std::{collections::BTreeMap, sync::Arc};

use http::{HeaderName, Method};
use tidegate_expression::{Condition, MissingValues};
use tidegate_model::api::{
    ConditionMode, EndpointGroup, Flow, FlowMode as ModelFlowMode, PathOperator, Selector, Step,
};
use tidegate_pattern::PatternError;
use tidegate_policies::{
    Safeguard, StepWrapper, compile_wrapped_steps, denies_access, find,
    routing::shared_policy_group::{NoGroups, PolicyGroups},
};
use tidegate_policy::{Chain, CompileContext, Phase, Protection};

use super::{
    files::NodeFiles,
    rejection::{ApiRejection, rejection},
};
use crate::{
    flow::{
        ChannelSelector, CompiledFlow, FlowMode, Flows, Guard, HttpSelector, MatchMode, Methods,
        PathPattern,
    },
    trace::{FlowRecorder, Recorder, StepRecorder},
};

/// Context for compiling flows.
#[derive(Clone, Copy)]
pub(super) struct FlowContext<'a> {
    /// Environment of the view.
    pub(super) environment: &'a str,
    /// ID of the API; empty for platform flows.
    pub(super) api: &'a str,
    /// The groups that steps may name.
    pub(super) groups: &'a dyn PolicyGroups,
    /// The endpoint groups that flows may name.
    pub(super) endpoint_groups: &'a [EndpointGroup],
    /// Trace recorder and path prefix; `None` unless the request is traced.
    pub(super) trace: Option<(&'a Arc<Recorder>, &'static str)>,
}

pub(super) fn compile_flows(
    flows: &[Flow],
    path: &str,
    mode: FlowMode,
    ctx: &FlowContext<'_>,
) -> Result<Flows, ApiRejection> {
    let enabled = flows.iter().enumerate().filter(|(_, flow)| flow.enabled);
    let compiled: Result<Vec<CompiledFlow>, ApiRejection> = enabled
        .map(|(index, flow)| compile_flow(flow, &format!("{path}[{index}]"), ctx))
        .collect();
    let compiled = Flows::new(compiled?, mode);
    Ok(match ctx.trace {
        None => compiled,
        Some((recorder, prefix)) => {
            let enabled = flows.iter().enumerate().filter(|(_, flow)| flow.enabled);
            let labels = enabled
                .map(|(index, flow)| (format!("{prefix}{path}[{index}]"), flow.name.clone()));
            compiled.observed(FlowRecorder::new(recorder, labels.collect()))
        }
    })
}

fn compile_flow(
    flow: &Flow,
    path: &str,
    ctx: &FlowContext<'_>,
) -> Result<CompiledFlow, ApiRejection> {
    let safeguard = safeguard(flow, ctx.groups);
    let mut compiled = CompiledFlow {
        name: flow.name.as_str().into(),
        http: None,
        channel: None,
        mcp_methods: None,
        condition: None,
        is_foreign: false,
        guard: guard(&flow.request, ctx.groups),
        denies_access: denies_access(&flow.request, ctx.groups),
        endpoint_group: endpoint_group(flow, path, ctx)?,
        request: steps(&flow.request, Phase::Request, path, ctx)?,
        response: steps(&flow.response, Phase::Response, path, ctx)?,
        publish: steps(&flow.publish, Phase::MessageRequest, path, ctx)?,
        subscribe: steps(&flow.subscribe, Phase::MessageResponse, path, ctx)?,
    };
    for (index, selector) in flow.selectors.iter().enumerate() {
        let selector_path = format!("{path}.selectors[{index}]");
        match selector {
            Selector::Http {
                path: pattern,
                path_operator,
                methods,
                headers,
            } => {
                let mut selector =
                    http_selector(pattern, *path_operator, methods, &selector_path, "path")?;
                selector.headers = selector_headers(headers, &selector_path)?;
                widen(&mut selector, *path_operator, &compiled, safeguard)
                    .map_err(|error| rejection(&format!("{selector_path}.path"), &error))?;
                compiled.http = Some(selector);
            }
            Selector::Channel {
                channel,
                channel_operator,
                operations,
                entrypoints,
            } => {
                let as_path =
                    || http_selector(channel, *channel_operator, &[], &selector_path, "channel");
                compiled.channel = Some(Box::new(ChannelSelector {
                    channel: as_path()?.path,
                    operations: operations.clone(),
                    entrypoints: entrypoints.clone(),
                }));
                // Best match, path parameters and the route of a span use the http selector.
                compiled.http.get_or_insert(as_path()?);
            }
            Selector::Condition {
                condition: source,
                on_expression_error,
                mode,
            } => {
                let condition = condition(source, &format!("{selector_path}.condition"))?;
                let condition = condition.strict(on_expression_error.fails());
                compiled.condition = Some(in_mode(condition, *mode, safeguard));
            }
            Selector::Mcp { methods } => compiled.mcp_methods = Some(methods.as_slice().into()),
            Selector::Other(_) => compiled.is_foreign = true,
        }
    }
    Ok(compiled)
}

fn safeguard(flow: &Flow, groups: &dyn PolicyGroups) -> Safeguard {
    let phases = [
        &flow.request,
        &flow.response,
        &flow.publish,
        &flow.subscribe,
    ];
    let safeguards = phases.map(|steps| Safeguard::of_steps(steps, groups));
    safeguards.into_iter().fold(Safeguard::None, Ord::max)
}

fn in_mode(mut condition: Condition, mode: ConditionMode, safeguard: Safeguard) -> Condition {
    if mode == ConditionMode::Safe {
        condition.missing_values = MissingValues::TestsAreFalse;
        condition.fails_closed = safeguard == Safeguard::Withholds;
        condition.is_strict |= condition.fails_closed;
    }
    condition
}

/// Adds the requests that a backend may treat as it does the selected ones, if the flow protects or routes those.
fn widen(
    selector: &mut HttpSelector,
    operator: PathOperator,
    flow: &CompiledFlow,
    safeguard: Safeguard,
) -> Result<(), PatternError> {
    let protects = safeguard != Safeguard::None;
    if flow.denies_access || flow.endpoint_group.is_some() {
        selector.methods.include_head();
    } else if protects {
        selector.is_head_implied = !selector.methods.accept(&Method::HEAD);
        selector.methods.include_head();
    }
    if protects || (operator == PathOperator::Segments && flow.guard.is_some()) {
        selector.path.ignore_case()?;
    }
    Ok(())
}

fn endpoint_group(
    flow: &Flow,
    path: &str,
    ctx: &FlowContext<'_>,
) -> Result<Option<usize>, ApiRejection> {
    let find = |name: &String| {
        let position = ctx
            .endpoint_groups
            .iter()
            .position(|group| group.name == *name);
        position.ok_or_else(|| rejection(&format!("{path}.endpointGroup"), &"no such group"))
    };
    flow.endpoint_group.as_ref().map(find).transpose()
}

fn selector_headers(
    headers: &BTreeMap<String, String>,
    path: &str,
) -> Result<Box<[(HeaderName, String)]>, ApiRejection> {
    let parse = |(name, value): (&String, &String)| match name.parse() {
        Ok(name) => Ok((name, value.trim().to_owned())),
        Err(error) => Err(rejection(&format!("{path}.headers.{name}"), &error)),
    };
    headers.iter().map(parse).collect()
}

fn guard(steps: &[Step], groups: &dyn PolicyGroups) -> Option<Guard> {
    let enabled = steps.iter().filter(|step| step.enabled);
    let guards = enabled.filter_map(|step| {
        if let Some(reference) = step.shared_policy_group() {
            return guard(&groups.find(reference)?.steps, &NoGroups);
        }
        let declared = find(&step.policy)?.declaration();
        match declared.protection {
            _ if declared.restricts_mcp() => Some(Guard::Messages),
            Protection::None => None,
            Protection::Validation => Some(Guard::Content),
            Protection::Access | Protection::Limit | Protection::Custom | Protection::Routing => {
                Some(Guard::Requests)
            }
        }
    });
    guards.max()
}

/// Compiles the selector at `path`, whose `field` has the pattern.
fn http_selector(
    pattern: &str,
    operator: PathOperator,
    methods: &[String],
    path: &str,
    field: &str,
) -> Result<HttpSelector, ApiRejection> {
    let coverage = match operator {
        PathOperator::Equals => MatchMode::Whole,
        PathOperator::Segments => MatchMode::Segments,
        PathOperator::StartsWith => MatchMode::Prefix,
    };
    Ok(HttpSelector {
        path: PathPattern::compile(pattern, coverage)
            .map_err(|error| rejection(&format!("{path}.{field}"), &error))?,
        template: pattern.into(),
        headers: Box::default(),
        is_head_implied: false,
        methods: Methods::parse(methods)
            .map_err(|error| rejection(&format!("{path}.methods"), &error))?,
    })
}

fn steps(
    steps: &[Step],
    phase: Phase,
    path: &str,
    ctx: &FlowContext<'_>,
) -> Result<Chain, ApiRejection> {
    let policies = CompileContext {
        phase,
        environment: ctx.environment,
        api: ctx.api,
        files: Some(&NodeFiles),
        has_strict_conditions: false,
        is_kafka: false,
    };
    let flow = ctx.trace.map(|(_, prefix)| format!("{prefix}{path}"));
    let recorder = ctx.trace.zip(flow.as_deref());
    let recorder = recorder.map(|((recorder, prefix), flow)| StepRecorder {
        recorder,
        flow,
        prefix,
    });
    let wrapper = recorder.as_ref().map(|wrapper| wrapper as &dyn StepWrapper);
    let path = format!("{path}.{}", phase.flow_field());
    compile_wrapped_steps(steps, &path, &policies, ctx.groups, wrapper).map_err(ApiRejection::from)
}

pub(super) fn condition(source: &str, path: &str) -> Result<Condition, ApiRejection> {
    let condition = Condition::compile(source).map_err(|error| rejection(path, &error))?;
    Ok(condition.with_path(path))
}

/// Returns the flow mode that a definition names.
pub const fn flow_mode(mode: ModelFlowMode) -> FlowMode {
    match mode {
        ModelFlowMode::Default => FlowMode::Default,
        ModelFlowMode::BestMatch => FlowMode::BestMatch,
    }
}
