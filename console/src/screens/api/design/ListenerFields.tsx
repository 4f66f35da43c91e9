import { Checkbox, Input, SimpleGrid } from "@mantine/core";
import type { ReactNode } from "react";
import { useEditor } from "@/editor/context";
import { ListField, TagsField, TextField } from "@/editor/fields";
import { listAt, type Path } from "@/editor/json";
import { ENTRYPOINTS } from "./connectors";
import { entrypointTypes, withEntrypoint } from "./listeners";
import { Settings } from "./Settings";
import { NO_HELP, settingsOf } from "./setting";

const [ofListener, ofPath] = [settingsOf("listener"), settingsOf("http_path")];
const PATH = [
  ofPath("path", "Path", { ...NO_HELP, required: true, placeholder: "/orders" }),
  ofPath("host", "Virtual host", { ...NO_HELP, placeholder: "Any" }),
];
const TCP = [ofListener("hosts", "Host names", { required: true })];
const KAFKA = [
  ofListener("host", "Host prefix", { required: true, placeholder: "orders" }),
  ofListener("port", "Port"),
];

/** Edits where clients reach a listener. */
export function ListenerAddress({ path, type }: { path: Path; type: string }): ReactNode {
  if (type === "tcp" || type === "kafka") return <Settings path={path} settings={type === "tcp" ? TCP : KAFKA} />;
  if (type === "route") {
    return (
      <ListField
        path={[...path, "allow"]}
        label="Whose routes may run this API's plans"
        noun="cluster"
        create={() => ({})}
      >
        {(item) => (
          <>
            <TextField
              path={[...item, "cluster"]}
              label="Cluster"
              description="One of the API's sharding tags."
              required
            />
            <TagsField path={[...item, "namespaces"]} label="Namespaces" description="* allows all." required />
          </>
        )}
      </ListField>
    );
  }
  return (
    type === "http" && (
      <ListField path={[...path, "paths"]} label="" noun="path" create={() => ({})}>
        {(item) => <Settings path={item} settings={PATH} />}
      </ListField>
    )
  );
}

/** Chooses the entrypoints of a message API. */
export function EntrypointChoice(): ReactNode {
  const { document, set, isReadOnly, violations } = useEditor();
  const chosen = entrypointTypes(document);
  return (
    <Input.Wrapper
      role="group"
      aria-label="Protocols"
      error={violations.find(({ field }) => field === "listeners")?.description}
    >
      <SimpleGrid type="container" cols={{ base: 1, "420px": 2, "720px": 3 }} spacing="sm" mb={4}>
        {[...ENTRYPOINTS].map(([type, { title, description }]) => (
          <Checkbox
            key={type}
            label={title}
            description={description}
            disabled={isReadOnly}
            checked={chosen.includes(type)}
            onChange={({ currentTarget }) =>
              set(["listeners"], withEntrypoint(listAt(document, "listeners"), type, currentTarget.checked))
            }
          />
        ))}
      </SimpleGrid>
    </Input.Wrapper>
  );
}
