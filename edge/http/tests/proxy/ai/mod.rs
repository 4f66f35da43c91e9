//! LLM APIs and MCP, where the SDKs of the system tests cannot go: failures, and clients that break the rules.

mod bodies;
mod budgets;
mod fixture;
mod mcp_guards;
mod mcp_proxy;
mod mcp_tools;
mod providers;
