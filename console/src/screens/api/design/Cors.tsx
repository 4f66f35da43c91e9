import type { ReactNode } from "react";
import { listAt } from "@/editor/json";
import { Empty } from "@/ui/Empty";
import { Section } from "@/ui/Page";
import { useApi } from "../context";
import { hasOnlyRoutes, typeOf } from "./listeners";
import { Optional } from "./Optional";
import { DesignSection, Settings } from "./Settings";
import { settingsOf } from "./setting";

const METHODS = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "*"];
const cors = settingsOf("cors");
const SETTINGS = [
  cors("allowOrigin", "Allowed origins"),
  cors("allowMethods", "Allowed methods", { options: METHODS }),
  cors("allowHeaders", "Allowed request headers"),
  cors("exposeHeaders", "Exposed response headers"),
  cors("maxAge", "Browsers cache a preflight for (s)"),
  cors("allowCredentials", "Allow credentials"),
  cors("runPolicies", "Run flows on preflight requests"),
];

export function Component(): ReactNode {
  const { document } = useApi().draft;
  const index = listAt(document, "listeners").findIndex((listener) => typeOf(listener) === "http");
  const path = ["listeners", index, "cors"];
  if (index < 0) {
    return (
      <Section title="CORS">
        <Empty
          title="This API has no HTTP listener"
          description={
            hasOnlyRoutes(document)
              ? "Set CORS in the rules of its routes."
              : "CORS applies only to requests from browsers."
          }
        />
      </Section>
    );
  }
  return (
    <DesignSection title="CORS" description="Which websites may call this API from a browser." path={path}>
      <Optional label="Enable CORS" path={path} initial={{ allowMethods: ["GET"] }}>
        <Settings path={path} settings={SETTINGS} />
      </Optional>
    </DesignSection>
  );
}
