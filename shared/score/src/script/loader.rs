//! Gives the engine the modules of a bundle, and lets ES modules and CommonJS modules import each other.

use std::sync::Arc;

use rquickjs::{
    Ctx, Exception, Function, Module, Object, Result, Value as Js,
    context::EvalOptions,
    loader::{ImportAttributes, Loader, Resolver},
};

use super::bundle::{Bundle, Syntax};

/// Begins a specifier that is the name of a module already.
const RESOLVED: &str = "tidegate:resolved:";
/// Each is compiled when it is first needed.
const OWN_MODULES: [(&str, &str); 5] = [
    ("tidegate:prelude", include_str!("prelude.mjs")),
    ("tidegate:spectral", include_str!("spectral.mjs")),
    ("tidegate:ruleset", include_str!("ruleset.mjs")),
    ("tidegate:graph", include_str!("graph.mjs")),
    ("tidegate:node", include_str!("node.mjs")),
];

#[derive(Clone)]
pub(super) struct Modules(pub(super) Arc<Bundle>);

/// Evaluates an ES module, and returns its exports.
pub(super) fn namespace<'js>(ctx: &Ctx<'js>, name: &str) -> Result<Object<'js>> {
    Module::import(ctx, format!("{RESOLVED}{name}"))?.finish()
}

impl Modules {
    pub(super) fn name_of(&self, ctx: &Ctx<'_>, importer: &str, specifier: &str) -> Result<String> {
        self.0
            .resolve(importer, specifier)
            .map_err(|cause| Exception::throw_reference(ctx, &cause))
    }

    /// Returns the function that runs a CommonJS or JSON module; nothing for any other.
    pub(super) fn compile<'js>(&self, ctx: &Ctx<'js>, name: &str) -> Result<Option<Function<'js>>> {
        let Some(source) = self
            .0
            .source(name)
            .filter(|source| source.syntax != Syntax::EsModule)
        else {
            return Ok(None);
        };
        let start = if source.syntax == Syntax::Json {
            "module.exports ="
        } else {
            ""
        };
        let mut options = EvalOptions::default();
        (options.strict, options.filename) = (false, Some(name.to_owned()));
        ctx.eval_with_options(
            format!(
                "(function (module, exports, require) {{ {start}{}\n}})",
                source.text
            ),
            options,
        )
    }
}

impl Resolver for Modules {
    fn resolve<'js>(
        &mut self,
        ctx: &Ctx<'js>,
        base: &str,
        name: &str,
        _: Option<ImportAttributes<'js>>,
    ) -> Result<String> {
        match name.strip_prefix(RESOLVED) {
            Some(resolved) => Ok(resolved.to_owned()),
            None if base.starts_with("tidegate:") => Ok(name.to_owned()),
            None => self.name_of(ctx, base, name),
        }
    }
}

impl Loader for Modules {
    fn load<'js>(
        &mut self,
        ctx: &Ctx<'js>,
        name: &str,
        _: Option<ImportAttributes<'js>>,
    ) -> Result<Module<'js>> {
        let own = OWN_MODULES.iter().find(|(own, _)| *own == name);
        let source = self
            .0
            .source(name)
            .filter(|source| source.syntax == Syntax::EsModule);
        match (own, source) {
            (Some((_, text)), _) => Module::declare(ctx.clone(), name, *text),
            (None, Some(source)) => Module::declare(ctx.clone(), name, &*source.text),
            (None, None) => Module::declare(ctx.clone(), name, as_es_module(ctx, name)?),
        }
    }
}

/// Runs a CommonJS module, and returns the source of an ES module with the same exports.
fn as_es_module(ctx: &Ctx<'_>, name: &str) -> Result<String> {
    let load: Function<'_> = ctx.globals().get("__tidegateLoad")?;
    let exports: Js<'_> = load.call((name,))?;
    let mut source = format!(
        "const all = __tidegateLoad({}); export default all?.__esModule ? all.default ?? all : all;",
        serde_json::json!(name)
    );
    let keys = exports
        .as_object()
        .into_iter()
        .flat_map(Object::keys::<String>);
    for (index, key) in keys.enumerate() {
        let key = serde_json::json!(key?);
        if key != "default" {
            source += &format!("const _{index} = all[{key}]; export {{ _{index} as {key} }};");
        }
    }
    Ok(source)
}
