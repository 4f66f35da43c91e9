mod fixture;
mod gateways;
mod grpc;
mod invalid_rules;
mod listener_sets;
mod policies;
mod routes;
mod statuses;
