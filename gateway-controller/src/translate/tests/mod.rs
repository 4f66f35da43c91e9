mod fixture;
mod gateways;
mod listener_sets;
mod policies;
mod routes;
mod statuses;
