import { expect, test } from "vitest";
import { readWidgets } from "./widgets";

test("the filter of a widget replaces that of the dashboard list by list", () => {
  const [widget] = readWidgets({
    filter: { apis: ["orders"], edges: ["eu-1"], statuses: ["2xx"] },
    widgets: [{ type: "pie", groupBy: "mapped-path", filter: { edges: [], statuses: ["5xx", 404] } }],
  });
  expect(widget?.selection).toEqual({ apis: ["orders"], statuses: ["5xx", "404"] });
  expect(widget).toMatchObject({ type: "PIE", title: "Requests by mapped path" });
});

test("an invalid draft can be drawn", () => {
  const widgets = readWidgets({ widgets: [null, "LINE", { type: "constructor", metric: [], width: 99, limit: -1 }] });
  for (const widget of widgets) expect(widget).toMatchObject({ type: "LINE", title: "Requests", width: 6, limit: 10 });
});
