//! The `AddressService` handler: where clients reach an API and the portal.

use std::sync::Arc;

use tidegate_control_admin_core::{Call, Store, environment, lookup, portal_settings};
use tidegate_control_admin_gateways::ApiRoutes;
use tidegate_control_admin_portal::catalogue::Served;
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_control_rights::Target;
use tidegate_model::{
    Api, ShardingTags, TagSelector,
    access::{Action, Permission},
    portal::Gateway,
};
use tidegate_proto::{
    admin::v1::{Addresses, GetAddressesRequest, address_service_server},
    raft::v1::PeerEdge,
};
use tidegate_state::PlanId;
use tonic::{Request, Response, Status};

/// Serves `tidegate.admin.v1.AddressService`.
#[derive(Debug)]
pub struct AddressService {
    pub store: Store,
    pub edges: Arc<EdgeDirectory>,
    /// For environments whose portal lists none.
    pub gateways: Arc<[Gateway]>,
    /// The portal's own port on this node.
    pub portal_port: Option<u16>,
}

#[tonic::async_trait]
impl address_service_server::AddressService for AddressService {
    async fn get_addresses(
        &self,
        request: Request<GetAddressesRequest>,
    ) -> Result<Response<Addresses>, Status> {
        let (call, request) = Call::accept(request)?;
        let environment = environment(&request.environment)?;
        let id = environment.clone();
        let portal_port = self.portal_port.map_or(0, u32::from);
        let default_gateways = Arc::clone(&self.gateways);
        let read = self
            .store
            .read_as(&call, move |state, principal, _revision| {
                let api = lookup::api(state, &id, &request.api)?.value;
                let target = Target::api(&id, &api.id);
                let sees_listeners =
                    principal.may(&target, Permission::GatewayDefinition, Action::Read)?;
                let portal = portal_settings::read_with_gateways(state, &id, &default_gateways)?;
                let draft = lookup::document(&api)?;
                let routes = ApiRoutes::read(state, &id, &api.id)?;
                let mut addresses = Addresses {
                    routes: routes.render(principal, &id)?,
                    omitted_routes: routes.omitted,
                    portal_url: portal.url.as_ref().map(without_slash).unwrap_or_default(),
                    portal_port,
                    ..Addresses::default()
                };
                if !request.plan_id.is_empty() {
                    let served = Served::read(state, &id, (&api.id, &draft), &portal.gateways)?;
                    addresses.kafka_client =
                        served.kafka_client(&PlanId::unchecked(&request.plan_id));
                }
                let has_only_routes =
                    Api::from_canonical(&draft).is_ok_and(|draft| draft.has_only_routes());
                let tags = (!has_only_routes).then(|| ShardingTags::of_object(&draft));
                Ok((addresses, portal, tags, sees_listeners))
            });
        let (addresses, portal, tags, sees_listeners) = read.await?;
        let Some(tags) = tags else {
            return Ok(Response::new(addresses));
        };
        let gateway_urls = base_urls(&portal.gateways, &tags);
        let listeners = if gateway_urls.is_empty() && sees_listeners {
            let select = |edge: &PeerEdge| listener_url(edge, &environment, &tags);
            self.edges.filter_map(select).await
        } else {
            Vec::new()
        };
        Ok(Response::new(Addresses {
            gateway_urls,
            listener_url: listeners.into_iter().min().unwrap_or_default(),
            ..addresses
        }))
    }
}

fn base_urls(gateways: &[Gateway], tags: &ShardingTags) -> Vec<String> {
    let selecting = gateways.iter().filter(|gateway| gateway.tags.accepts(tags));
    selecting
        .filter_map(|gateway| gateway.url.as_ref().map(without_slash))
        .collect()
}

/// Returns where an edge accepts HTTP clients, if it serves an API with these sharding tags.
fn listener_url(edge: &PeerEdge, environment: &str, tags: &ShardingTags) -> Option<String> {
    let serves = edge.connected
        && edge.environment == environment
        && TagSelector::parse(&edge.tags).is_ok_and(|selector| selector.accepts(tags));
    if !serves {
        return None;
    }
    ["http", "https"]
        .into_iter()
        .find_map(|scheme| Some(format!("{scheme}://{}", edge.addresses.get(scheme)?)))
}

fn without_slash(url: impl AsRef<str>) -> String {
    url.as_ref().trim_end_matches('/').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_edge_that_serves_the_api_gives_its_listener() {
        let addresses = [("technical", "127.0.0.1:1"), ("https", "127.0.0.1:2")];
        let mut edge = PeerEdge {
            connected: true,
            environment: "prod".to_owned(),
            tags: vec!["eu".to_owned()],
            addresses: addresses
                .map(|(name, at)| (name.to_owned(), at.to_owned()))
                .into(),
            ..PeerEdge::default()
        };
        let tags = ShardingTags::from_iter(["EU".to_owned()]);
        assert_eq!(
            listener_url(&edge, "prod", &tags).as_deref(),
            Some("https://127.0.0.1:2")
        );
        assert_eq!(listener_url(&edge, "test", &tags), None);
        assert_eq!(listener_url(&edge, "prod", &ShardingTags::default()), None);
        edge.connected = false;
        assert_eq!(listener_url(&edge, "prod", &tags), None);
    }
}
