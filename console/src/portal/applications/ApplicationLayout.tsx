import { ConsumerService } from "@portal/consumer_pb";
import type { ReactNode } from "react";
import { Outlet, useParams } from "react-router";
import { useRead } from "@/client/calls";
import { usePaths } from "../paths";
import { Found } from "../shell/ErrorPages";
import { Screen } from "../shell/Screen";

export function Component(): ReactNode {
  const [{ application = "" }, path] = [useParams(), usePaths()];
  const query = useRead(ConsumerService.method.getApplication, { application });
  const below = (...rest: string[]) => path("applications", application, ...rest);
  return (
    <Found query={query} noun="application">
      {(found) => (
        <Screen
          title={found.name}
          description={found.description}
          parents={[["Applications", path("applications")]]}
          tabs={[
            ["Subscriptions", below()],
            ["Usage", below("usage")],
            ["Logs", below("logs")],
            ["Settings", below("settings")],
          ]}
        >
          <Outlet context={found} />
        </Screen>
      )}
    </Found>
  );
}
