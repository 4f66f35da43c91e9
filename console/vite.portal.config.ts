import { mergeConfig, type Plugin } from "vite";
import consoleConfig from "./vite.config.ts";

/** Redoc's bundle requires a module that does not exist, and loads a logo from its makers' server. */
function patchRedoc(): Plugin {
  const replacements = { 'require("null")': "null", "https://cdn.redoc.ly/redoc/logo-mini.svg": "data:," };
  return {
    name: "patch-redoc",
    enforce: "pre",
    transform: {
      filter: { id: /redoc\.standalone\.js$/ },
      handler(code) {
        return Object.entries(replacements).reduce(
          (text, [from, to]) => (text.includes(from) ? text.replaceAll(from, to) : this.error(`Redoc has no ${from}`)),
          code,
        );
      },
    },
  };
}

/** A build of its own, because the portal's port serves nothing of the console. */
export default mergeConfig(consoleConfig, {
  root: "src/portal",
  base: "/portal/",
  plugins: [patchRedoc()],
  build: {
    outDir: "../../dist/portal",
    emptyOutDir: true,
    chunkSizeWarningLimit: 2000,
  },
});
