import { readFileSync } from "node:fs";
import react from "@vitejs/plugin-react";
import { defineConfig, type Plugin } from "vitest/config";

/** Fails the build if a component of Mantine lacks its styles. All of them together would exceed the first-load budget. */
function checkMantineStyles(): Plugin {
  return {
    name: "check-mantine-styles",
    generateBundle(_options, bundle) {
      const modules = Object.values(bundle).flatMap((file) => (file.type === "chunk" ? file.moduleIds : []));
      const listed = [readFileSync("src/shell/mantine.css", "utf8"), ...this.getModuleIds()].join();
      for (const id of modules) {
        const name = id.match(/@mantine\/core\/.*\/(\w+)\.module\.css\.mjs$/)?.[1];
        if (name && !listed.includes(`/styles/${name}.css`)) this.error(`add ${name}.css to src/shell/mantine.css`);
      }
    },
  };
}

/** Asciidoctor tries to import modules of Node.js, which a browser would report as a violation of the security policy. */
function withoutNodeModules(): Plugin {
  return {
    name: "without-node-modules",
    apply: "build",
    transform: {
      filter: { id: /@asciidoctor\/core\// },
      handler: (code) => code.replaceAll(/import\('node:[\w/]+'\)/g, "Promise.reject(new Error('not in a browser'))"),
    },
    enforce: "pre",
  };
}

export default defineConfig({
  base: "/console/",
  plugins: [react(), checkMantineStyles(), withoutNodeModules()],
  resolve: { tsconfigPaths: true },
  // The content security policy allows no fonts or scripts in `data:` URLs.
  build: {
    assetsInlineLimit: 0,
    reportCompressedSize: false,
    chunkSizeWarningLimit: 1000,
    modulePreload: { polyfill: false },
  },
  test: {
    include: ["src/**/*.test.ts"],
    reporters: ["default", ["junit", { outputFile: "../target/report/console/junit.xml" }]],
  },
});
