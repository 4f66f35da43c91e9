//! The settings of LLM APIs, and the entrypoints of MCP. Sources: Gravitee APIM 4.10, and Tidegate's extensions.

use super::conditions::HAS_TOKEN_PLAN;
use crate::{
    api::LlmProvider,
    schema::{
        Applies::With,
        DefaultValue,
        Shape::{Any, Integer, List, Scalar, Text, Words},
        TEXTS, choice, flag, object,
    },
};

pub(crate) const MODEL_TOKENS_MAX: i64 = 2_147_483_647;

object! {
    llm_proxy {
        /// Whether the IDs of stored responses, files and containers are signed, which binds each to its caller and its endpoint.
        signIds: flag(false).safe_default(DefaultValue::Flag(true)),
        /// The IDs of the operator's files, containers, vector stores, skills and saved prompts, which every caller may name.
        sharedIds: TEXTS.applies(&[With("signIds", &["true"])]),
        /// Whether the edge reads a stream to its end after the client has left, so that a budget learns its usage.
        ignoreClientAbort: flag(false),
    }

    llm_address {
        /// Who serves the models. `OPEN_AI_COMPATIBLE` is any other server with the routes of OpenAI or Anthropic.
        provider: choice::<LlmProvider>(),
        /// The provider's base URL. The request's path below the listener is appended.
        target: Text.required().with_references(),
        /// The models that clients may call at this endpoint.
        models: List(&llm_model::SHAPE).required(),
        /// The key that the provider gets.
        authentication: llm_authentication::SHAPE.with_references(),
    }

    llm_model {
        /// The `model` of a request.
        name: Text.required(),
        /// Other names under which clients can call the model. There can be 16.
        aliases: TEXTS,
        /// Up to 4 models of the API, which are tried in this order when this one fails.
        fallbacks: TEXTS,
        /// The most tokens that the model reads at once. It caps the input that a budget reserves.
        contextWindow: Integer(1, MODEL_TOKENS_MAX),
        /// The most tokens that the model writes at once. It caps the output that a budget reserves.
        maxOutputTokens: Integer(1, MODEL_TOKENS_MAX),
        /// The price of a million input tokens, for analytics and `cost-ratelimit`.
        inputPrice: Scalar,
        /// The price of a million output tokens.
        outputPrice: Scalar,
        /// The price of a million input tokens from the provider's cache. By default it is `inputPrice`.
        cacheReadPrice: Scalar,
        /// The price of a million input tokens that are written to that cache. By default it is `inputPrice`.
        cacheWritePrice: Scalar,
        /// The most that a service tier, a long context or a long cache lifetime multiplies a price by, from 1 to 1000.
        maxPriceMultiplier: Scalar,
    }

    llm_authentication {
        /// How the key is sent.
        r#type: Words(&["NONE", "BEARER", "API_KEY"]).required(),
        /// The token, as an expression that reads a secret or an encrypted property.
        bearer: Text.secret().with_references().applies(&[With("type", &["BEARER"])]),
        /// The key, as such an expression.
        apiKey: Text.secret().with_references().applies(&[With("type", &["API_KEY"])]),
        /// The header. By default Anthropic gets `x-api-key`, an Azure deployment `api-key`, and other providers a bearer token.
        headerName: Text.applies(&[With("type", &["API_KEY"])]),
    }

    mcp_proxy {
        /// The URL that clients call, which tokens must have as their audience. By default it is that of the request.
        resource: Text.applies(&[HAS_TOKEN_PLAN]),
        /// The audiences of which a token must have one, instead of `resource`.
        audiences: TEXTS.applies(&[HAS_TOKEN_PLAN]),
        /// The issuers of tokens. By default they are the `authorizationServerUrl` of the API's resources.
        authorizationServers: TEXTS.applies(&[HAS_TOKEN_PLAN]),
        /// The scopes that clients should ask for.
        scopes: TEXTS.applies(&[HAS_TOKEN_PLAN]),
        /// Whether the IDs of tasks are signed, which binds each to its caller and its endpoint.
        signIds: flag(false).safe_default(DefaultValue::Flag(true)),
    }

    mcp_tools {
        /// The path of the MCP server, below the listener's.
        mcpPath: Text.or("/mcp"),
        /// The operations of the API that clients can call as tools.
        tools: List(&mcp_tool::SHAPE),
        /// The URL that MCP clients call. If it is set, their tokens must have it as their audience.
        resource: Text.applies(&[HAS_TOKEN_PLAN]),
        /// The audiences of which a token must have one, instead of `resource`.
        audiences: TEXTS.applies(&[HAS_TOKEN_PLAN]),
        /// The issuers of tokens. By default they are the `authorizationServerUrl` of the API's resources.
        authorizationServers: TEXTS.applies(&[HAS_TOKEN_PLAN]),
        /// The scopes that clients should ask for.
        scopes: TEXTS.applies(&[HAS_TOKEN_PLAN]),
    }

    mcp_tool {
        /// The tool as `tools/list` returns it.
        toolDefinition: tool_definition::SHAPE.open().required(),
        /// What a call of the tool does.
        gatewayMapping: tool_mapping::SHAPE.required(),
    }

    tool_definition {
        /// The name, which is unique in the API.
        name: Text.required(),
        /// What the tool does, for the model.
        description: Text,
        /// The JSON Schema of the arguments. The argument `bodySchema` is the body of the request.
        inputSchema: Any,
    }

    tool_mapping {
        /// The request to the API.
        http: tool_request::SHAPE.required(),
    }

    tool_request tolerating ["pathParams"] {
        /// The method.
        method: Text.or("GET"),
        /// The path below the listener's, with arguments as `:name` or `{name}`.
        path: Text.required(),
        /// The arguments that become query parameters.
        queryParams: TEXTS,
        /// The arguments that become headers.
        headers: TEXTS,
        /// The media type of the body.
        contentType: Text.or("application/json"),
    }
}
