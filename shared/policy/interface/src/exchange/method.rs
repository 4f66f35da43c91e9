//! The second method of a request whose method a step has overridden. Steps that deny access check both.

use http::Method;

use super::Exchange;

impl Exchange {
    /// Returns the method that a step has chosen for the endpoint, if it is not the client's.
    ///
    /// The `POST` of a SOAP call does not count, because it says nothing about the operation.
    #[must_use]
    pub fn overridden_method(&self) -> Option<Method> {
        let chosen = self.attributes.get_platform("request.method")?.to_text()?;
        let method = Method::from_bytes(chosen.to_ascii_uppercase().as_bytes()).ok()?;
        let is_conversion = self.request.protocol_method.as_ref() == Some(&method);
        (method != self.request.method && !is_conversion).then_some(method)
    }

    /// Calls `read` with a copy whose request has the [overridden method](Self::overridden_method), if there is one.
    /// What conditions record on the copy is kept.
    pub fn with_overridden_method<T>(&self, read: impl FnOnce(&Self) -> T) -> Option<T> {
        let method = self.overridden_method()?;
        let mut copy = self.clone();
        copy.request.method = method;
        let result = read(&copy);
        self.request.content.copy_ambiguity(&copy.request.content);
        self.failed_conditions.swap(&copy.failed_conditions);
        Some(result)
    }
}
