//! Lets `jsonschema` read values without a copy, and within a budget.

use std::{borrow::Cow, cell::Cell, iter};

use jsonschema::{
    JsonType,
    json::{Array, Json, Node, NodeIdentity, Object},
};

use crate::{
    budget::Budget,
    value::{Value, json_number},
};

/// A comparison copies its operand, which references can make exponentially large.
const COPIED_VALUES_MAX: usize = 1_000_000;

#[derive(Debug)]
pub(super) struct Values;

#[derive(Clone, Copy)]
pub(super) struct Instance<'a> {
    value: &'a Value,
    budget: Option<&'a Budget>,
}

type Boxed<'a, T> = Box<dyn Iterator<Item = T> + 'a>;

impl<'a> Instance<'a> {
    pub(super) fn new(value: &'a Value, budget: &'a Budget) -> Self {
        Self {
            value,
            budget: Some(budget),
        }
    }

    fn read(&self) -> &'a Value {
        self.budget.inspect(|budget| budget.spend(1));
        self.value
    }
}

impl Json for Values {
    type Node<'a> = Instance<'a>;
    type PreparedKey = String;
    type StringBuffer = ();

    fn prepare_key(key: &str) -> String {
        key.to_owned()
    }

    fn with_string_node<T>((): &mut (), text: &str, work: impl FnOnce(Instance<'_>) -> T) -> T {
        work(Instance {
            value: &text.into(),
            budget: None,
        })
    }
}

impl<'a> Node<'a, Values> for Instance<'a> {
    type Object = Self;
    type Array = Self;
    type Number = serde_json::Number;

    fn as_object(&self) -> Option<Self> {
        self.read().is_object().then_some(*self)
    }

    fn as_array(&self) -> Option<Self> {
        self.read().as_array().map(|_| *self)
    }

    fn as_string(&self) -> Option<Cow<'a, str>> {
        self.read().as_str().map(Cow::from)
    }

    fn as_number(&self) -> Option<serde_json::Number> {
        if let Value::Number(number) = self.read() {
            Some(json_number(*number))
        } else {
            None
        }
    }

    fn as_boolean(&self) -> Option<bool> {
        if let Value::Bool(flag) = self.read() {
            Some(*flag)
        } else {
            None
        }
    }

    fn is_null(&self) -> bool {
        matches!(self.read(), Value::Null)
    }

    fn json_type(&self) -> JsonType {
        match self.read() {
            Value::Null => JsonType::Null,
            Value::Bool(_) => JsonType::Boolean,
            Value::Number(_) => JsonType::Number,
            Value::String(_) => JsonType::String,
            Value::Array(_) => JsonType::Array,
            Value::Object(_) => JsonType::Object,
        }
    }

    fn to_value(&self) -> Cow<'a, serde_json::Value> {
        let copied = Cell::new(0);
        Cow::Owned(self.value.to_json(&|| {
            self.read();
            if copied.replace(copied.get() + 1) > COPIED_VALUES_MAX {
                Budget::abandon();
            }
        }))
    }

    /// Errors would otherwise each hold a copy of their value.
    fn lazy_value(&self) -> jsonschema_value::LazyInstance<'a> {
        jsonschema_value::LazyInstance::Ready(Cow::Owned(serde_json::Value::Null))
    }

    fn identity(&self) -> Option<NodeIdentity> {
        Some(NodeIdentity::new(std::ptr::from_ref(self.read()).addr()))
    }
}

impl<'a> Object<'a, Values> for Instance<'a> {
    type Node = Self;
    type MemberName = &'a str;
    type MembersIter = Boxed<'a, (&'a str, Self)>;

    fn len(&self) -> usize {
        self.value.members().size_hint().0
    }

    fn get(&self, key: &String) -> Option<Self> {
        self.value.get(key).map(|value| Self { value, ..*self })
    }

    fn members(&self) -> Self::MembersIter {
        let budget = self.budget;
        Box::new(
            self.value
                .members()
                .map(move |(key, value)| (key, Self { value, budget })),
        )
    }
}

impl<'a> Array<'a, Values> for Instance<'a> {
    type Node = Self;
    type ElementsIter = Boxed<'a, Self>;

    fn len(&self) -> usize {
        self.value.as_array().map_or(0, <[_]>::len)
    }

    fn elements(&self) -> Self::ElementsIter {
        let items = self.value.as_array().unwrap_or_default().iter();
        Box::new(
            items
                .zip(iter::repeat(self.budget))
                .map(|(value, budget)| Self { value, budget }),
        )
    }
}
