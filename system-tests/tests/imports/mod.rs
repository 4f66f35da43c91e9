//! Imports: WSDL against a SOAP server, AsyncAPI against Kafka, and exports with their pages and media.

mod asyncapi;
mod editions;
mod exports;
mod grpc;
mod inline;
mod mcp;
mod parts;
pub(crate) mod publish;
mod wsdl;
