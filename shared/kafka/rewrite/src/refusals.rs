//! What was refused of a request, and how it gets into the response beside what the broker says of the rest.

use std::{collections::HashMap, mem};

use tidegate_kafka_codec::{
    ApiKey, Direction, Field, Layout, Meaning, Shape, Struct, Value, layout, refusal, refused,
    typed::ResponseError,
};

use crate::records::Refused;

/// Elements of a response that say what was refused, in the words of the client.
#[derive(Debug, Default)]
pub(crate) struct Refusals {
    /// About things of which nothing reached the broker.
    whole: Vec<Value>,
    /// About things of which the broker got the rest, such as a group with some of its topics.
    parts: Vec<Struct>,
}

/// Where a response answers one by one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Answers {
    field: &'static str,
    layout: &'static Layout,
}

impl Answers {
    /// Those in a response, or in one of its answers.
    pub(crate) fn of(layout: &'static Layout) -> Option<Self> {
        let found = |field: &'static Field| match &field.shape {
            Shape::Structs(layout) if layout.mentions(Meaning::Error) => Some(Self {
                field: field.name,
                layout,
            }),
            _ => None,
        };
        layout.fields().iter().find_map(found)
    }

    /// Those in each of them.
    pub(crate) fn inner(self) -> Option<Self> {
        Self::of(self.layout)
    }
}

impl Refusals {
    pub(crate) fn is_empty(&self) -> bool {
        self.whole.is_empty() && self.parts.is_empty()
    }

    /// Refuses one element of a request.
    pub(crate) fn refuse(&mut self, element: &Value, answers: Answers, error: ResponseError) {
        let answer = refused(element, answers.layout, error.code());
        self.whole.push(answer);
    }

    /// Refuses the records of a partition.
    pub(crate) fn refuse_records(&mut self, partition: &Value, answers: Answers, why: &Refused) {
        let mut answer = refused(partition, answers.layout, why.error.code());
        let message = || Value::from(why.message.clone());
        if let Some(answer) = answer.as_struct_mut() {
            answer.set("ErrorMessage", message());
            let errors = answer.layout().fields().iter();
            let mut errors = errors.filter(|field| field.name == "RecordErrors");
            let error = errors.next().and_then(|field| field.shape.layout());
            if let (Some(layout), Some(record)) = (error, why.record) {
                let mut error = Struct::blank(layout);
                error.set("BatchIndex", Value::Int(record.into()));
                error.set("BatchIndexErrorMessage", message());
                answer.set("RecordErrors", Value::List(vec![Value::Struct(error)]));
            }
        }
        self.whole.push(answer);
    }

    /// Refuses parts of an element, which is given without what it consists of.
    pub(crate) fn refuse_parts(&mut self, element: Struct, answers: Answers, parts: Self) {
        let answer = refused(&Value::Struct(element), answers.layout, 0);
        if let (Some(inner), Value::Struct(mut answer)) = (answers.inner(), answer) {
            answer.set(inner.field, Value::List(parts.whole));
            self.parts.push(answer);
        }
    }

    /// The response to a request of which nothing may happen because something in it is refused.
    pub(crate) fn instead_of_all(
        self,
        key: ApiKey,
        version: i16,
        request: &Struct,
    ) -> Option<Struct> {
        let code = ResponseError::OperationNotAttempted.code();
        let mut response = refusal(key, version, request, code)?;
        let answers = Answers::of(response.layout())?;
        let mut refused = self.whole.into_iter().peekable();
        let answered = response.get_mut(answers.field)?.as_list_mut()?;
        // Both are in the order of the request.
        for answer in answered {
            let is_same = |refused: &Value| identity(refused) == identity(answer);
            if let Some(refused) = refused.next_if(is_same) {
                *answer = refused;
            }
        }
        Some(response)
    }

    /// The response that says nothing but them.
    pub(crate) fn alone(self, key: ApiKey, version: i16) -> Option<Struct> {
        let mut response = Struct::blank(layout(Direction::Response, key, version)?);
        let answers = Answers::of(response.layout())?;
        let parts = self.parts.into_iter().map(Value::Struct);
        let all = parts.chain(self.whole).collect();
        response.set(answers.field, Value::List(all));
        Some(response)
    }
}

/// Adds a response that only refuses to what the broker says of the rest. Both have the names of the client.
pub(crate) fn merge(response: &mut Struct, mut refused: Struct) {
    let Some(answers) = Answers::of(response.layout()) else {
        return;
    };
    let slots = (
        response.get_mut(answers.field),
        refused.get_mut(answers.field),
    );
    let (Some(slot), Some(Value::List(refused))) = slots else {
        return;
    };
    if *slot == Value::Null {
        *slot = Value::List(Vec::new());
    }
    if let Value::List(answered) = slot {
        join(answered, mem::take(refused), answers.layout);
    }
}

/// Of a thing that both are about, such as a group, the parts are joined.
fn join(answered: &mut Vec<Value>, refused: Vec<Value>, layout: &'static Layout) {
    let Some(inner) = Answers::of(layout) else {
        return answered.extend(refused);
    };
    let places = answered.iter().enumerate();
    let places: HashMap<Vec<u8>, usize> = places
        .map(|(index, answer)| (identity(answer), index))
        .collect();
    for mut refusal in refused {
        let place = places.get(&identity(&refusal));
        let same = place
            .and_then(|place| answered.get_mut(*place))
            .and_then(Value::as_struct_mut)
            .and_then(|same| same.get_mut(inner.field));
        let parts = refusal
            .as_struct_mut()
            .and_then(|refusal| refusal.get_mut(inner.field));
        match (same, parts) {
            (Some(Value::List(same)), Some(Value::List(parts))) => same.append(parts),
            _ => answered.push(refusal),
        }
    }
}

/// What tells one answer from another.
fn identity(answer: &Value) -> Vec<u8> {
    let named = [Meaning::Topic, Meaning::Group, Meaning::TopicId];
    let mut named = named
        .into_iter()
        .filter_map(|meaning| answer.as_struct()?.meant(meaning));
    let bytes = named.find_map(|value| match value {
        Value::Text(name) => Some(name.as_bytes().to_vec()),
        Value::Uuid(id) => Some(id.to_vec()),
        _ => None,
    });
    bytes.unwrap_or_default()
}
