//! What the prelude of the engine calls in Rust.

use std::{cell::RefCell, collections::HashMap, rc::Rc, sync::Arc, time::Duration};

use rquickjs::{Ctx, Exception, Function, Object, Result, function::Opt};

use super::convert::{self, Converter};
use crate::{
    budget,
    budget::Budget,
    call::{Call, Native},
    document::Inventory,
    functions,
    schema::ValidatorCache,
    value::{Segment, Value},
};

const CACHED_FUNCTIONS_MAX: usize = 100;

/// `deadline` is in the time of `budget::thread_time`.
pub(super) fn host<'js>(
    ctx: &Ctx<'js>,
    inventory: &Arc<Inventory>,
    deadline: Duration,
) -> Result<Object<'js>> {
    let host = Object::new(ctx.clone())?;
    let documents = Arc::clone(inventory);
    let document = move |ctx: Ctx<'js>, is_resolved: bool| {
        Converter::default().convert(
            &ctx,
            if is_resolved {
                &documents.resolved
            } else {
                &documents.main().root
            },
        )
    };
    host.set("document", Function::new(ctx.clone(), document)?)?;
    host.set("source", &*inventory.main().name)?;
    host.set("formats", Vec::from_iter(inventory.formats.names()))?;

    let (inventory, compiled) = (
        Arc::clone(inventory),
        RefCell::new(HashMap::<_, Rc<Native>>::new()),
    );
    let core = move |ctx: Ctx<'js>,
                     name: String,
                     options: String,
                     path: Vec<String>,
                     input: Opt<Option<String>>| {
        let throw = |message: &str| Exception::throw_type(&ctx, &format!("{name}: {message}"));
        let mut compiled = compiled.borrow_mut();
        if compiled.len() >= CACHED_FUNCTIONS_MAX {
            compiled.clear();
        }
        let key = (name.clone(), options);
        if !compiled.contains_key(&key) {
            let options = convert::parse(Opt(Some(Some(key.1.clone())))).unwrap_or_default();
            let function =
                functions::compile(&name, &options).ok_or_else(|| throw("no such function"))?;
            compiled.insert(
                key.clone(),
                function
                    .map_err(|error| throw(&format!("{}: {}", error.option, error.message)))?
                    .into(),
            );
        }
        let limit = deadline.saturating_sub(budget::thread_time());
        run(
            &compiled[&key],
            convert::parse(input).as_ref(),
            &path,
            &inventory,
            limit,
        )
        .map_err(|cause| throw(&cause))
    };
    host.set("core", Function::new(ctx.clone(), core)?)?;
    Ok(host)
}

/// Runs a core function, and returns its violations as JSON.
fn run(
    function: &Native,
    input: Option<&Value>,
    path: &[String],
    inventory: &Arc<Inventory>,
    limit: Duration,
) -> std::result::Result<String, String> {
    let path = Vec::from_iter(path.iter().map(|key| Segment::Key(key)));
    let result = Budget::run(limit, |budget| {
        let mut call = Call {
            inventory,
            path: &path,
            budget,
            validators: &ValidatorCache::default(),
            violations: Vec::new(),
        };
        function(input, &mut call).map(|()| serde_json::json!(call.violations).to_string())
    });
    result.unwrap_or_else(|_| Err("out of time".to_owned()))
}
