import { expect, test } from "vitest";
import { editionOf, readExport } from "./exported";

const EXPORT = `# failover left out
apiVersion: tidegate/v2
kind: Api
metadata: {name: Shop, id: shop, etag: "7", managedBy: git}
spec: {path: /shop, state: started}
`;

test("an export is edited with its etag and the stored groups, and without its state", () => {
  const groups = ["payments"];
  expect(readExport(EXPORT, { groups, listeners: [] })).toEqual({
    stored: {
      document: { name: "Shop", id: "shop", path: "/shop", groups, "x-tidegate-metadata": { managedBy: "git" } },
      etag: "7",
    },
    warnings: ["failover left out"],
  });
});

test("an export is saved in the format that it has", () => {
  expect([EXPORT, EXPORT.replace("/v2", "/v1")].map(editionOf)).toEqual(["v2", "v1"]);
});
