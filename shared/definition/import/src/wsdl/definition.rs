//! Builds the definition: an import of the OpenAPI description, and a flow that converts to SOAP.

use serde_json::{Map, Value, json};
use tidegate_model::{OpenapiImport, Violation, import_openapi, page::PageType, path_slug};
use tidegate_wsdl::{Operation, Wsdl, WsdlError, compact};

use super::openapi::describe;
use crate::{Imported, Options, page::page};

/// A larger document is stored without its documentation and white space.
const VERBATIM_BYTES_MAX: usize = 2 << 20;

pub(crate) fn import(
    name: &str,
    text: &str,
    options: &Options,
) -> Result<Imported, Vec<Violation>> {
    let located = |error: WsdlError| {
        let source = format!("{name}:{}:{}", error.line, error.column);
        vec![Violation::new("", error.found, error.expected).in_source(source)]
    };
    let wsdl = Wsdl::parse(text).map_err(located)?;
    let compacted = (text.len() > VERBATIM_BYTES_MAX)
        .then(|| compact(text))
        .transpose()
        .map_err(located)?;
    let given = &options.definition;
    let addresses = match &given.target {
        Some(target) => vec![target.as_str()],
        None => addresses(&wsdl).map_err(|violation| vec![violation])?,
    };
    let context_path = given.context_path.clone();
    let context_path = context_path.unwrap_or_else(|| format!("/{}", path_slug(&wsdl.name)));
    let description = format!("{:#}\n", describe(&wsdl, &context_path));
    let import = OpenapiImport {
        context_path: Some(context_path),
        target: addresses.first().map(|first| (*first).to_owned()),
        ..given.clone()
    };
    let mut definition = import_openapi(name, description.as_bytes(), &import)?;

    // The endpoints of one group share its requests, so each further address needs a group.
    let mut endpoints = Map::new();
    for (index, address) in addresses.iter().enumerate().skip(1) {
        let group = format!("group-{}", index + 1);
        for operation in wsdl.operations.iter().filter(|one| one.address == *address) {
            endpoints.insert(operation.port.clone(), json!(group));
        }
        let endpoint = json!({
            "name": format!("server-{}", index + 1), "type": "http-proxy", "configuration": {"target": address},
        });
        let group = json!({"name": group, "type": "http-proxy", "endpoints": [endpoint]});
        push(&mut definition["endpointGroups"], group);
    }
    let configuration =
        json!({"endpoints": endpoints, "wsdl": compacted.as_deref().unwrap_or(text)});
    // It comes last, so that the steps of all other flows see the client's request.
    let flow = json!({
        "name": "SOAP",
        "request": [{"name": "JSON to SOAP", "policy": "json-soap", "configuration": configuration}],
    });
    push(&mut definition["flows"], flow);
    let page = page(&definition, PageType::Openapi, &description, options);
    Ok(Imported::new(definition, page, Vec::new()))
}

fn push(list: &mut Value, item: Value) {
    if let Value::Array(items) = list {
        items.push(item);
    }
}

/// Returns each address once, in order.
fn addresses(wsdl: &Wsdl) -> Result<Vec<&str>, Violation> {
    let mut addresses = Vec::new();
    for Operation { address, port, .. } in &wsdl.operations {
        if addresses.contains(&address.as_str()) {
            continue;
        }
        let is_http =
            url::Url::parse(address).is_ok_and(|url| matches!(url.scheme(), "http" | "https"));
        // A target may have expressions, which could read secrets.
        if !is_http || address.contains('{') {
            let expected =
                "an http or https URL as the address of the port, or a target as an option";
            return Err(Violation::new(port, format!("{address:?}"), expected));
        }
        addresses.push(address.as_str());
    }
    Ok(addresses)
}
