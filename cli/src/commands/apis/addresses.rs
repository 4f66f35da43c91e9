//! The addresses that `describe api` shows.

use serde::Serialize;
use tidegate_proto::admin::v1::{
    GetAddressesRequest, address_service_client::AddressServiceClient,
};

use crate::{
    args::Global,
    connection,
    failure::{Failure, if_permitted},
};

/// Where clients reach an API and the portal.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Addresses {
    gateways: Vec<String>,
    #[serde(skip_serializing_if = "String::is_empty")]
    edge_listener: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    portal: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    portal_port: Option<u32>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    routes: Vec<Route>,
    #[serde(skip_serializing_if = "Option::is_none")]
    omitted_routes: Option<u32>,
}

#[derive(Serialize)]
struct Route {
    /// Empty if the caller may not read it.
    #[serde(skip_serializing_if = "String::is_empty")]
    name: String,
    tag: String,
    urls: Vec<String>,
}

/// Returns `None` if the caller may not read them.
pub(super) async fn of_api(global: &Global, api: &str) -> Result<Option<Addresses>, Failure> {
    let request = GetAddressesRequest {
        environment: global.environment.clone(),
        api: api.to_owned(),
        ..GetAddressesRequest::default()
    };
    let mut client = AddressServiceClient::new(connection::connect(global).await?);
    let Some(found) = if_permitted(client.get_addresses(request).await)? else {
        return Ok(None);
    };
    let found = found.into_inner();
    let routes = found.routes.into_iter().map(|route| Route {
        name: route.name,
        tag: route.tag,
        urls: route.urls,
    });
    Ok(Some(Addresses {
        routes: routes.collect(),
        omitted_routes: (found.omitted_routes > 0).then_some(found.omitted_routes),
        portal_port: (found.portal_url.is_empty() && found.portal_port != 0)
            .then_some(found.portal_port),
        gateways: found.gateway_urls,
        edge_listener: found.listener_url,
        portal: found.portal_url,
    }))
}
