import { readFileSync } from "node:fs";
import react from "@vitejs/plugin-react";
import { defineConfig, type Plugin } from "vitest/config";

/** Fails the build if a component of Mantine lacks its styles. All of them together would exceed the first-load budget. */
function checkMantineStyles(): Plugin {
  return {
    name: "check-mantine-styles",
    generateBundle(_options, bundle) {
      const modules = Object.values(bundle).flatMap((file) => (file.type === "chunk" ? file.moduleIds : []));
      const listed = readFileSync("src/shell/mantine.css", "utf8");
      for (const id of modules) {
        const name = id.match(/@mantine\/core\/.*\/(\w+)\.module\.mjs$/)?.[1];
        if (name && !listed.includes(`/${name}.css`)) this.error(`add ${name}.css to src/shell/mantine.css`);
      }
    },
  };
}

export default defineConfig({
  base: "/console/",
  plugins: [react(), checkMantineStyles()],
  resolve: { tsconfigPaths: true },
  build: {
    // The content security policy allows no fonts or scripts in `data:` URLs.
    assetsInlineLimit: 0,
    reportCompressedSize: false,
    chunkSizeWarningLimit: 1000,
    // Asciidoctor imports these only where it runs in Node.js.
    rolldownOptions: { external: [/^node:/] },
  },
  test: { include: ["src/**/*.test.ts"] },
});
