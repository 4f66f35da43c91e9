//! Turns the address of a channel into a path, and into the topic for that path.

/// Maximum length of an address in bytes.
const ADDRESS_BYTES_MAX: usize = 1024;

/// The route to a channel.
#[derive(Debug, Default)]
pub(super) struct Route {
    /// The path of its flow, in which each parameter is a segment.
    pub path: String,
    /// The template of its topic.
    pub topic: String,
    /// The expressions for the values of its parameters.
    pub parameters: Vec<String>,
}

impl Route {
    /// Fails with the reason why an address cannot be served.
    pub(super) fn of(address: &str) -> Result<Self, &'static str> {
        if address.is_empty() || address.len() > ADDRESS_BYTES_MAX {
            return Err("its address is empty or too long");
        }
        let (mut route, mut rest) = (Self::default(), address);
        while let Some((before, after)) = rest.split_once('{') {
            route.add_literal(before)?;
            rest = after
                .split_once('}')
                .ok_or("its address has a { without a }")?
                .1;
            // Flows whose paths overlap must agree on the name at each position.
            let name = format!("segment{}", route.path.matches('/').count() + 1);
            let value = format!("#request.pathParams['{name}'][0]");
            route.path += &format!("/:{name}");
            route.topic += &format!("{{{value}}}");
            route.parameters.push(value);
        }
        route.add_literal(rest)?;
        if route.path.is_empty() {
            route.path.push('/');
        }
        Ok(route)
    }

    fn add_literal(&mut self, text: &str) -> Result<(), &'static str> {
        if text.contains(|one: char| one.is_control() || "}#+*>".contains(one)) {
            return Err("its address has a wildcard or a reserved character");
        }
        self.topic.push_str(text);
        for segment in text.split('/') {
            let segment = segment.replace(
                |one: char| !one.is_ascii_alphanumeric() && !"._".contains(one),
                "-",
            );
            let segment = segment.trim_matches(['.', '-', '_']);
            if !segment.is_empty() {
                self.path.extend(["/", segment]);
            }
        }
        Ok(())
    }
}
