//! The routes of an API.

use serde_json::json;
use tidegate_control_admin_gateways::ApiRoutes;
use tidegate_state::ApiId;

use super::fixture::{consenting, route, with_gateway};
use crate::admin::tests::cluster::{ADMIN, ENV};

#[test]
fn an_api_lists_the_routes_that_it_consents_to_and_names_the_readable_ones() {
    let mut cluster = with_gateway();
    let mut shop = route("shop", "shop.test/", Some("orders"));
    shop["spec"]["rules"][0]["matches"] = json!([
        {"path": {"prefix": "/orders/"}},
        {"path": {"regex": "/o.*"}},
        {"path": {"prefix": "/beta"}, "headers": [{"name": "x-beta", "value": "on"}]},
    ]);
    let foreign = route("blog", "blog.test/", Some("orders"));
    cluster
        .deploy(ADMIN, &[consenting("orders", &["shop"]), shop, foreign])
        .unwrap();
    let routes = ApiRoutes::read(&cluster.state, ENV, &ApiId::unchecked("orders")).unwrap();
    for (user, name) in [("eu", "eu.shop"), ("us", ""), ("ada", "")] {
        let shown = routes.render(&cluster.principal(user), ENV).unwrap();
        assert_eq!(shown.len(), 1);
        assert_eq!(shown[0].name, name);
        assert_eq!(shown[0].urls, ["http://shop.test/orders"]);
    }
}
