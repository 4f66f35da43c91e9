//! The variables of a container, and the values that variables and volumes take from objects.

use std::collections::BTreeMap;

use anyhow::{Context as _, bail, ensure};
use k8s_openapi::api::core::v1::{Container, EnvVarSource, ResourceFieldSelector};
use kube::ResourceExt as _;

use super::{
    network::{API_SERVICE_ADDRESS, NODE_ADDRESS},
    node::{NODE_NAME, Sandbox},
    objects::find,
};

type Variables = BTreeMap<String, String>;
/// The content of a Secret or ConfigMap.
pub(super) type Data = BTreeMap<String, Vec<u8>>;

impl Sandbox<'_> {
    pub(super) fn hostname(&self) -> String {
        self.spec
            .hostname
            .clone()
            .unwrap_or_else(|| self.pod.name_any())
    }

    pub(super) fn variables(&self, container: &Container, home: &str) -> anyhow::Result<Variables> {
        let defaults = [
            ("PATH", "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"),
            ("HOME", home),
            ("HOSTNAME", &self.hostname()),
            ("KUBERNETES_SERVICE_HOST", API_SERVICE_ADDRESS),
            ("KUBERNETES_SERVICE_PORT", "443"),
        ];
        let mut variables =
            Variables::from(defaults.map(|(name, value)| (name.into(), value.into())));
        for source in container.env_from.iter().flatten() {
            let data = match (&source.secret_ref, &source.config_map_ref) {
                (Some(secret), _) => self.secret(&secret.name, secret.optional)?,
                (_, Some(map)) => self.config_map(&map.name, map.optional)?,
                _ => bail!("unsupported: {source:?}"),
            };
            for (key, value) in data {
                variables.insert(
                    source.prefix.clone().unwrap_or_default() + &key,
                    String::from_utf8(value)?,
                );
            }
        }
        for variable in container.env.iter().flatten() {
            let value = match &variable.value_from {
                Some(source) => self.value(container, source)?,
                None => Some(expand(
                    variable.value.as_deref().unwrap_or_default(),
                    &variables,
                )),
            };
            variables.extend(value.map(|value| (variable.name.clone(), value)));
        }
        Ok(variables)
    }

    fn value(
        &self,
        container: &Container,
        source: &EnvVarSource,
    ) -> anyhow::Result<Option<String>> {
        let value = if let Some(field) = &source.field_ref {
            return self.field(&field.field_path).map(Some);
        } else if let Some(selector) = &source.resource_field_ref {
            return resource(container, selector).map(Some);
        } else if let Some(selector) = &source.secret_key_ref {
            entry(
                &self.secret(&selector.name, selector.optional)?,
                &selector.key,
                selector.optional,
            )?
        } else if let Some(selector) = &source.config_map_key_ref {
            entry(
                &self.config_map(&selector.name, selector.optional)?,
                &selector.key,
                selector.optional,
            )?
        } else {
            bail!("unsupported: {source:?}");
        };
        Ok(value.map(String::from_utf8).transpose()?)
    }

    /// Returns a value of the downward API.
    pub(super) fn field(&self, path: &str) -> anyhow::Result<String> {
        let subscript = path
            .strip_suffix("']")
            .and_then(|rest| rest.split_once("['"));
        let value = match subscript.unwrap_or((path, "")) {
            ("metadata.name", _) => self.pod.metadata.name.clone(),
            ("metadata.namespace", _) => self.pod.namespace(),
            ("metadata.uid", _) => self.pod.uid(),
            ("metadata.labels", key) if !key.is_empty() => self.pod.labels().get(key).cloned(),
            ("metadata.annotations", key) if !key.is_empty() => {
                self.pod.annotations().get(key).cloned()
            }
            ("spec.nodeName", _) => Some(NODE_NAME.to_owned()),
            ("spec.serviceAccountName", _) => self.spec.service_account_name.clone(),
            ("status.hostIP", _) => Some(NODE_ADDRESS.to_string()),
            ("status.podIP", _) => Some(self.network.address.to_string()),
            _ => bail!("unsupported: the field {path}"),
        };
        Ok(value.unwrap_or_default())
    }

    pub(super) fn secret(&self, name: &str, optional: Option<bool>) -> anyhow::Result<Data> {
        let secret = find(&self.node.objects.secrets, &self.namespace, name);
        ensure!(
            secret.is_some() || optional == Some(true),
            "the Secret {name} does not exist"
        );
        let data = secret
            .and_then(|secret| secret.data.clone())
            .unwrap_or_default();
        Ok(data
            .into_iter()
            .map(|(key, value)| (key, value.0))
            .collect())
    }

    pub(super) fn config_map(&self, name: &str, optional: Option<bool>) -> anyhow::Result<Data> {
        let map = find(&self.node.objects.config_maps, &self.namespace, name);
        ensure!(
            map.is_some() || optional == Some(true),
            "the ConfigMap {name} does not exist"
        );
        let map = map.unwrap_or_default();
        let texts = map
            .data
            .iter()
            .flatten()
            .map(|(key, text)| (key, text.as_bytes()));
        let bytes = map
            .binary_data
            .iter()
            .flatten()
            .map(|(key, bytes)| (key, &*bytes.0));
        Ok(texts
            .chain(bytes)
            .map(|(key, value)| (key.clone(), value.to_vec()))
            .collect())
    }
}

pub(super) fn entry(
    data: &Data,
    key: &str,
    optional: Option<bool>,
) -> anyhow::Result<Option<Vec<u8>>> {
    ensure!(
        data.contains_key(key) || optional == Some(true),
        "the key {key} does not exist"
    );
    Ok(data.get(key).cloned())
}

/// Replaces `$(NAME)` by a variable that exists, and `$$` by `$`.
pub(super) fn expand(mut text: &str, variables: &Variables) -> String {
    let mut expanded = String::new();
    while let Some((before, after)) = text.split_once('$') {
        expanded += before;
        if let Some((name, rest)) = after
            .strip_prefix('(')
            .and_then(|rest| rest.split_once(')'))
        {
            expanded += variables.get(name).unwrap_or(&format!("$({name})"));
            text = rest;
        } else {
            expanded.push('$');
            text = after.trim_prefix('$');
        }
    }
    expanded + text
}

fn resource(container: &Container, selector: &ResourceFieldSelector) -> anyhow::Result<String> {
    let resources = container.resources.clone().unwrap_or_default();
    let quantity = match selector.resource.split_once('.') {
        Some(("requests", name)) => Some(
            resources
                .requests
                .unwrap_or_default()
                .remove(name)
                .map_or("0".to_owned(), |quantity| quantity.0),
        ),
        Some((_, name)) => resources
            .limits
            .unwrap_or_default()
            .remove(name)
            .map(|quantity| quantity.0),
        None => None,
    };
    let quantity =
        quantity.with_context(|| format!("unsupported: {} is not set", selector.resource))?;
    let divisor = selector
        .divisor
        .as_ref()
        .filter(|divisor| divisor.0 != "0")
        .map_or("1", |divisor| &divisor.0);
    Ok(thousandths(&quantity)?
        .div_ceil(thousandths(divisor)?)
        .to_string())
}

/// Parses a quantity in the canonical form of the API server, which has no fraction.
fn thousandths(quantity: &str) -> anyhow::Result<u64> {
    let digits = quantity.trim_end_matches(char::is_alphabetic);
    let factor = match &quantity[digits.len()..] {
        "m" => 1,
        "" => 1000,
        "Ki" => 1000 << 10,
        "Mi" => 1000 << 20,
        "Gi" => 1000 << 30,
        _ => bail!("unsupported: the unit of {quantity}"),
    };
    Ok(digits.parse::<u64>()? * factor)
}
