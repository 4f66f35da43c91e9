import type { Api } from "@admin/api_pb";
import { Checkbox, Group, Text, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useNavigate } from "react-router";
import { notifySuccess, refresh, useEnvironment } from "@/client/calls";
import { type JsonObject, listAt, textAt } from "@/editor/json";
import { entered } from "@/screens/admin/forms";
import { post } from "@/screens/apis/rest";
import { FormDialog } from "@/ui/dialogs";
import { usePaths } from "@/ui/paths";
import { typeOf } from "./design/listeners";

const PARTS = ["Plans", "Pages", "Media", "Members", "Groups"];

export function CopyDialog({ api, document, onClose }: { api: Api; document: JsonObject; onClose(): void }): ReactNode {
  const [environment, navigate, path] = [useEnvironment(), useNavigate(), usePaths()];
  const listeners = listAt(document, "listeners").map(typeOf);
  const write = useMutation({
    mutationFn: (values: FormData) => {
      const texts = ["name", "version", "contextPath", "host"].map((name) => [
        name,
        entered(values, name).trim() || undefined,
      ]);
      const filteredFields = PARTS.filter((part) => !values.has(part)).map((part) => part.toUpperCase());
      return post(environment, `apis/${encodeURIComponent(api.id)}/_duplicate`, {
        ...Object.fromEntries(texts),
        filteredFields,
      });
    },
    onSuccess: (copy) => {
      notifySuccess(`Created ${textAt(copy, "name")}`);
      void navigate(path("apis", textAt(copy, "id")));
      return refresh();
    },
  });
  return (
    <FormDialog
      title={`Copy ${api.name}`}
      action="Copy"
      size="lg"
      write={write}
      onSubmit={write.mutate}
      onClose={onClose}
    >
      <Text size="sm">
        The saved draft becomes a new, stopped API at another address. Subscriptions and deployments are not copied.
      </Text>
      <Group grow>
        <TextInput name="name" label="Name" defaultValue={`${api.name} copy`} required data-autofocus />
        <TextInput name="version" label="Version" defaultValue={api.version} />
      </Group>
      {listeners.includes("http") && <TextInput name="contextPath" label="Path" placeholder="/orders-v2" required />}
      {(listeners.includes("tcp") || listeners.includes("kafka")) && <TextInput name="host" label="Host" required />}
      <Group role="group" aria-label="Also copy">
        {PARTS.map((part) => (
          <Checkbox key={part} name={part} label={part} defaultChecked />
        ))}
      </Group>
    </FormDialog>
  );
}
