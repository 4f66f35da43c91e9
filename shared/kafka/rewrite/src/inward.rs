//! Requests: what the client may not do is taken out, the rest gets the broker's names. One traversal for all messages.

use std::borrow::Cow;

use tidegate_kafka_codec::{
    ApiKey, Direction, Field, Meaning, Shape, Struct, Text, Value, api_key::Fate, layout,
    typed::ResponseError,
};
use tidegate_policy::{KafkaOperation, KafkaResource};

use crate::{
    Cluster, config_names, exceptions, membership,
    names::Names,
    naming::{Naming, has_names},
    refusals::{Answers, Refusals},
    rights::{Denied, Rule, denial},
    sessions,
};

/// Topics of one request that are looked up at once; others count as unknown, which makes clients ask for them anew.
const UNRESOLVED_MAX: usize = 1000;

/// One request on its way in.
#[derive(Debug)]
pub(crate) struct Inbound<'a> {
    pub(crate) names: &'a Names,
    pub(crate) cluster: &'a dyn Cluster,
    pub(crate) rule: &'static Rule,
    pub(crate) naming: Naming,
    /// Whether topics that are still unknown are refused, not looked up.
    pub(crate) is_last_try: bool,
    /// Ids of topics that have to be looked up first.
    pub(crate) unresolved: Vec<[u8; 16]>,
    /// Whether the broker gets something else than the client sent.
    pub(crate) is_changed: bool,
}

impl Inbound<'_> {
    /// Settles all of a request.
    ///
    /// # Errors
    /// All of it is refused with this code. The body may then have names of either side.
    pub(crate) fn settle_request(
        &mut self,
        body: &mut Struct,
        version: i16,
    ) -> Result<Refusals, ResponseError> {
        let key = self.rule.key;
        exceptions::check(key, body, self.names)?;
        let cluster = KafkaResource::Cluster;
        let is_restricted = key.fate() == Fate::Restricted;
        if is_restricted && !self.names.manage(self.rule.needs(cluster)) {
            return Err(denial(cluster));
        }
        let answers = layout(Direction::Response, key, version).and_then(Answers::of);
        // Topics lie deeper in these than where their answers are: one code for all says enough.
        let is_deep = is_restricted && self.rule.denied == Denied::Together;
        let answers = answers.filter(|_| !is_deep);
        let refusals = self.settle(body, answers)?;
        if key == ApiKey::FETCH {
            sessions::end(body, &refusals)?;
        }
        Ok(refusals)
    }

    /// Puts the broker's names into a structure and everything in it, without what is denied.
    ///
    /// # Errors
    /// All of it is refused with this code. The structure may then have names of either side.
    pub(crate) fn settle(
        &mut self,
        body: &mut Struct,
        answers: Option<Answers>,
    ) -> Result<Refusals, ResponseError> {
        self.settle_own(body)?;
        let mut refusals = Refusals::default();
        for (field, value) in body.iter_mut() {
            match value {
                Value::Struct(inner) if has_names(inner.layout()) => {
                    self.settle(inner, None)?;
                }
                Value::List(elements) if is_named(field) => {
                    self.settle_each(field, elements, answers, &mut refusals)?;
                }
                Value::Bytes(bytes) if self.naming.is_consumer => {
                    let rename = |name: &Text| {
                        let renamed = self.names.inward(KafkaResource::Topic, name, None)?;
                        Some(text(name, renamed))
                    };
                    let meaning = field.meaning;
                    let renamed = meaning.and_then(|it| membership::rename(it, bytes, &rename));
                    if let Some(renamed) = renamed {
                        *bytes = renamed;
                        self.is_changed = true;
                    }
                }
                _ => {}
            }
        }
        Ok(refusals)
    }

    /// The names that stand in a structure itself: all of them or none are changed.
    fn settle_own(&mut self, body: &mut Struct) -> Result<(), ResponseError> {
        let kind = body.int("ResourceType");
        let mut renamed = Vec::new();
        for (index, (field, value)) in body.iter().enumerate() {
            match value {
                Value::Text(name) => {
                    let Some(resource) = self.naming.resource(field, kind) else {
                        continue;
                    };
                    let name = self.inward(resource, name)?;
                    renamed.extend(name.map(|name| (index, name)));
                }
                Value::Uuid(_) if field.meaning == Some(Meaning::TopicId) => {
                    if let Some(id) = value.as_id() {
                        self.check(id)?;
                    }
                }
                _ => {}
            }
        }
        // Before the resource gets the broker's name: a rejection names it as the client does.
        if config_names::has_configs(self.rule.key) && self.names.decide() {
            self.is_changed |= config_names::map_request(body, self.names)?;
        }
        self.is_changed |= !renamed.is_empty();
        let mut renamed = renamed.into_iter().peekable();
        for (index, (_, value)) in body.iter_mut().enumerate() {
            if let Some((_, name)) = renamed.next_if(|(renamed, _)| *renamed == index) {
                *value = Value::Text(name);
            }
        }
        Ok(())
    }

    fn settle_each(
        &mut self,
        field: &Field,
        elements: &mut Vec<Value>,
        answers: Option<Answers>,
        refusals: &mut Refusals,
    ) -> Result<(), ResponseError> {
        // What a client no longer wants needs no right, and a broker has to hear of it. Nor does what it already has as a member
        // of a group, perhaps of a topic that is gone: brokers ask only about topics that it subscribes to.
        let needs_no_right = match self.rule.key {
            ApiKey::CONSUMER_GROUP_HEARTBEAT => field.name == "TopicPartitions",
            _ => field.name == "ForgottenTopicsData",
        };
        let resource = self.naming.resource(field, None);
        let answers = answers.filter(|_| self.rule.denied != Denied::Omitted && !needs_no_right);
        let mut failed = None;
        let before = elements.len();
        elements.retain_mut(|element| {
            let settled = match element {
                Value::Struct(inner) if needs_no_right => self.translate(inner),
                Value::Struct(inner) => self.settle_element(inner, answers, refusals),
                Value::Text(name) => resource.map_or(Ok(()), |resource| {
                    if let Some(renamed) = self.inward(resource, name)? {
                        *name = renamed;
                        self.is_changed = true;
                    }
                    Ok(())
                }),
                _ => Ok(()),
            };
            let Err(error) = settled else {
                return true;
            };
            match answers {
                Some(answers) => refusals.refuse(element, answers, error),
                None if self.rule.denied == Denied::Together => failed = Some(error),
                None => {}
            }
            false
        });
        self.is_changed |= elements.len() != before;
        failed.map_or(Ok(()), Err)
    }

    fn settle_element(
        &mut self,
        element: &mut Struct,
        answers: Option<Answers>,
        refusals: &mut Refusals,
    ) -> Result<(), ResponseError> {
        let has_parts = element.iter().any(|(field, _)| is_named(field));
        let asked = has_parts.then(|| without_arrays(element));
        let inner = answers.and_then(Answers::inner);
        let parts = self.settle(element, inner)?;
        if let (Some(asked), Some(answers), false) = (asked, answers, parts.is_empty()) {
            refusals.refuse_parts(asked, answers, parts);
        }
        Ok(())
    }

    fn translate(&mut self, element: &mut Struct) -> Result<(), ResponseError> {
        if let Some(Value::Text(name)) = element.meant_mut(Meaning::Topic)
            && let Some(renamed) = self.inward(KafkaResource::Topic, name)?
        {
            *name = renamed;
            self.is_changed = true;
        }
        Ok(())
    }

    /// The broker's name, if it is another.
    fn inward(&self, resource: KafkaResource, name: &Text) -> Result<Option<Text>, ResponseError> {
        let operation = self.rule.needs(resource);
        match self.names.inward(resource, name, Some(operation)) {
            None => Err(denial(resource)),
            Some(Cow::Borrowed(_)) => Ok(None),
            Some(Cow::Owned(renamed)) => Ok(Some(Text::from_string(renamed))),
        }
    }

    /// Whether the client may do this to a topic that it names by its id.
    fn check(&mut self, id: [u8; 16]) -> Result<(), ResponseError> {
        let operation: KafkaOperation = self.rule.needs(KafkaResource::Topic);
        match self.cluster.topic(id) {
            Some(name) => self
                .names
                .outward(KafkaResource::Topic, &name, Some(operation))
                .map(drop)
                .ok_or(ResponseError::TopicAuthorizationFailed),
            None if self.is_last_try => Err(ResponseError::UnknownTopicId),
            None => {
                if self.unresolved.len() < UNRESOLVED_MAX {
                    self.unresolved.push(id);
                }
                Ok(())
            }
        }
    }
}

/// A name after a translation: the one that was there, if it is the same.
pub(crate) fn text(name: &Text, translated: Cow<'_, str>) -> Text {
    match translated {
        Cow::Borrowed(_) => name.clone(),
        Cow::Owned(translated) => Text::from_string(translated),
    }
}

/// Whether a field is an array of names, or of what has names.
pub(crate) fn is_named(field: &Field) -> bool {
    match &field.shape {
        Shape::Texts => field.meaning.is_some(),
        Shape::Structs(layout) => has_names(layout),
        _ => false,
    }
}

/// What an element is about, without what it consists of.
pub(crate) fn without_arrays(element: &Struct) -> Struct {
    let mut rest = Struct::blank(element.layout());
    for ((_, to), (_, from)) in rest.iter_mut().zip(element.iter()) {
        if !matches!(from, Value::List(_)) {
            *to = from.clone();
        }
    }
    rest
}
