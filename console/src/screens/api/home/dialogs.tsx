import { ApiService } from "@admin/api_pb";
import { Anchor, Checkbox, Radio, Stack, Text, TextInput } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { useWrite } from "@/client/calls";
import { entered } from "@/screens/admin/forms";
import { FormDialog } from "@/ui/dialogs";
import { useApi, useApiPath } from "../context";

/** Adds and publishes a plan that needs no further settings. */
export function FirstPlanDialog({ onClose }: { onClose(): void }): ReactNode {
  const [{ api }, plansPath, [type, setType]] = [useApi(), useApiPath("plans"), useState("api-key")];
  const write = useWrite(ApiService.method.putPlan, { success: "Plan added", inlineError: true, onSuccess: onClose });
  const submit = (values: FormData) => {
    const plan = {
      name: entered(values, "name").trim(),
      status: "published",
      security: { type },
      validation: values.has("manual") ? "manual" : "auto",
    };
    write.mutate({ api: api.id, documentText: JSON.stringify(plan) });
  };
  return (
    <FormDialog title="Add a plan" action="Add plan" write={write} onSubmit={submit} onClose={onClose}>
      <TextInput name="name" label="Name" defaultValue="Standard" required data-autofocus />
      <Radio.Group label="Who may call the API" value={type} onChange={setType}>
        <Stack gap="xs" mt={6}>
          <Radio value="api-key" label="Subscribers, with an API key" />
          <Radio value="key-less" label="Anyone who reaches an edge" />
        </Stack>
      </Radio.Group>
      {type === "api-key" && <Checkbox name="manual" label="I approve each subscription" />}
      <Text size="sm" c="dimmed">
        For JWT, OAuth2 or mutual TLS,{" "}
        <Anchor component={Link} to={`${plansPath}?dialog=new`} inherit underline="always">
          use the full form
        </Anchor>
        .
      </Text>
    </FormDialog>
  );
}

export function PublishDialog({ onClose }: { onClose(): void }): ReactNode {
  const { api, draft } = useApi();
  const submit = async (values: FormData) => {
    if (
      await draft.saveWith({
        ...draft.document,
        lifecycleState: "published",
        visibility: entered(values, "visibility"),
      })
    )
      onClose();
  };
  return (
    <FormDialog
      title={`Publish ${api.name}`}
      action="Publish"
      write={{ isPending: draft.isSaving, error: null }}
      onSubmit={submit}
      onClose={onClose}
    >
      <Text size="sm">
        The portal shows the name, the description, the deployed plans and the published pages at once. It never shows
        endpoints or policies.
      </Text>
      <Radio.Group name="visibility" label="Who sees the API" defaultValue="public">
        <Stack gap="xs" mt={6}>
          <Radio value="public" label="All visitors of the portal" />
          <Radio value="private" label="Only its members" />
        </Stack>
      </Radio.Group>
    </FormDialog>
  );
}
