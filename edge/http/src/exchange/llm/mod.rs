//! The protocol of LLM APIs. The formats are in `tidegate-llm`.

mod credentials;
mod hooks;
mod metering;
mod model_call;

pub(super) use hooks::Llm;
