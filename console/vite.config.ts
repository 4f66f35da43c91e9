import react from "@vitejs/plugin-react";
import { defineConfig } from "vitest/config";

export default defineConfig({
  base: "/console/",
  plugins: [react()],
  resolve: { tsconfigPaths: true },
  // The content security policy allows no fonts or scripts in `data:` URLs.
  build: { assetsInlineLimit: 0, reportCompressedSize: false, chunkSizeWarningLimit: 1000 },
  test: { include: ["src/**/*.test.ts"] },
});
