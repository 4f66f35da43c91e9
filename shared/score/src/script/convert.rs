//! Copies values into the engine.

use ahash::AHashMap;
use rquickjs::{
    Array, Ctx, IntoJs as _, Object, Result, Value as Js, function::Opt, object::Property,
};

use crate::value::{Segment, Value};

/// Keeps shared parts shared, so that the copy is as small as the original.
#[derive(Default)]
pub(super) struct Converter<'js>(AHashMap<usize, Js<'js>>);

impl<'js> Converter<'js> {
    pub(super) fn convert(&mut self, ctx: &Ctx<'js>, value: &Value) -> Result<Js<'js>> {
        let shared = value.address().filter(|_| value.is_shared());
        if let Some(copy) = shared.and_then(|address| self.0.get(&address)) {
            return Ok(copy.clone());
        }
        let copy = match value {
            Value::Null => Js::new_null(ctx.clone()),
            Value::Bool(flag) => flag.into_js(ctx)?,
            Value::Number(number) => Js::new_number(ctx.clone(), *number),
            Value::String(text) => (&**text).into_js(ctx)?,
            Value::Array(items) => {
                let array = Array::new(ctx.clone())?;
                for (index, item) in items.iter().enumerate() {
                    array.set(index, self.convert(ctx, item)?)?;
                }
                array.into_value()
            }
            Value::Object(_) => {
                let object = Object::new(ctx.clone())?;
                for (key, member) in value.members() {
                    // An assignment to `__proto__` would not make a member.
                    object.prop(
                        key,
                        Property::from(self.convert(ctx, member)?)
                            .writable()
                            .enumerable()
                            .configurable(),
                    )?;
                }
                object.into_value()
            }
        };
        self.0.extend(shared.map(|address| (address, copy.clone())));
        Ok(copy)
    }

    pub(super) fn optional(&mut self, ctx: &Ctx<'js>, value: Option<&Value>) -> Result<Js<'js>> {
        value.map_or_else(
            || Ok(Js::new_undefined(ctx.clone())),
            |value| self.convert(ctx, value),
        )
    }
}

pub(super) fn path<'js>(ctx: &Ctx<'js>, path: &[Segment<'_>]) -> Result<Array<'js>> {
    let segments = path.iter().map(|segment| match segment {
        Segment::Key(key) => key.into_js(ctx),
        Segment::Index(index) => index.into_js(ctx),
    });
    let array = Array::new(ctx.clone())?;
    segments
        .enumerate()
        .try_for_each(|(index, segment)| array.set(index, segment?))?;
    Ok(array)
}

/// Reads what `JSON.stringify` has returned.
pub(super) fn parse(json: Opt<Option<String>>) -> Option<Value> {
    serde_json::from_str::<serde_json::Value>(&json.0.flatten()?)
        .ok()
        .as_ref()
        .map(Value::from)
}
