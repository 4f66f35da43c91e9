//! Finds built-in rulesets and their functions by name.

use super::{arazzo, asyncapi, definition, examples, openapi, servers};
use crate::{
    call::{Call, Native},
    value::Value,
};

pub(crate) fn ruleset(name: &str) -> Option<&'static str> {
    Some(match name {
        "spectral:oas" => include_str!("../../rulesets/oas.yaml"),
        "spectral:asyncapi" => include_str!("../../rulesets/asyncapi.yaml"),
        "spectral:arazzo" => include_str!("../../rulesets/arazzo.yaml"),
        "tidegate:definition" => include_str!("../../rulesets/definition.yaml"),
        _ => return None,
    })
}

pub(crate) fn function(name: &str) -> Option<Native> {
    let check: fn(&Value, &mut Call<'_>) = match name {
        "openapiDocument" => openapi::document,
        "successResponse" => openapi::success_response,
        "formMediaType" => openapi::form_media_type,
        "uniqueOperationIds" => openapi::unique_operation_ids,
        "uniqueParameters" => openapi::unique_parameters,
        "declaredTags" => openapi::declared_tags,
        "uniqueTags" => openapi::unique_tags,
        "pathParameters" => openapi::path_parameters,
        "noSiblings" => openapi::no_siblings,
        "discriminator" => openapi::discriminator,
        "declaredSecurity" => openapi::declared_security,
        "usedComponents" => openapi::used_components,
        "schemaExamples" => examples::of_schema,
        "mediaExamples" => examples::of_media,
        "messageExamples" => examples::of_message,
        "asyncapiDefault" => examples::asyncapi_default,
        "asyncapiExamples" => examples::asyncapi_examples,
        "openapiServer" => |server, call| servers::variables(server, true, call),
        "asyncapiServer" => |server, call| servers::variables(server, false, call),
        "channelParameters" => servers::channel_parameters,
        "asyncapiResolved" => asyncapi::resolved_document,
        "asyncapiReferences" => asyncapi::references,
        "asyncapiPayload" => asyncapi::payload,
        "channelServers" => asyncapi::channel_servers,
        "uniqueMessageIds" => asyncapi::unique_message_ids,
        "uniqueChannelOperationIds" => asyncapi::unique_operation_ids,
        "asyncapiSecurity" => asyncapi::security,
        "arazzoDocument" => arazzo::document,
        "uniqueWorkflowIds" => {
            |root, call| arazzo::unique_ids(root, "workflows", "workflowId", call)
        }
        "uniqueStepIds" => |workflow, call| arazzo::unique_ids(workflow, "steps", "stepId", call),
        "outputs" => arazzo::outputs,
        "dependencies" => arazzo::dependencies,
        "stepTarget" => arazzo::step_target,
        "stepParameters" => arazzo::parameters,
        "requestBody" => arazzo::request_body,
        "criterion" => |criterion, call| arazzo::criterion(criterion, &[], call),
        "successActions" => |step, call| arazzo::actions(step, "onSuccess", "successActions", call),
        "failureActions" => |step, call| arazzo::actions(step, "onFailure", "failureActions", call),
        "noLiteralSecrets" => definition::no_literal_secrets,
        "limitedKeylessPlans" => definition::limited_keyless_plans,
        _ => return None,
    };
    Some(Box::new(move |input, call| {
        input.inspect(|input| check(input, call));
        Ok(())
    }))
}
