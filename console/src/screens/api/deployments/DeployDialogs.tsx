import { ApiService, type Deployment } from "@admin/api_pb";
import { Alert, Group, Text, TextInput } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import type { ReactNode } from "react";
import { useWrite } from "@/client/calls";
import { FormDialog } from "@/ui/dialogs";
import { useUrlState } from "@/ui/paths";
import type { ApiContext } from "../context";
import { deniedChange, deniedDeployment } from "./release";
import { DRAFT, useSeenVersion, VersionDiff } from "./versions";

/** Returns the function that closes these dialogs, and the options of a write that goes on to its rollout. */
function useDeploying() {
  const [, update] = useUrlState({ release: "", rollback: "", rollout: "" });
  const close = (rollout = "") => update({ release: "", rollback: "", rollout }, { replace: true });
  const onSuccess = ({ number, notices }: Deployment) => {
    for (const { message } of notices) notifications.show({ color: "yellow", message, autoClose: false });
    close(String(number));
  };
  return [() => close(), { inlineError: true, onSuccess }] as const;
}

function Annotation(): ReactNode {
  return (
    <Group align="flex-start">
      <TextInput name="label" label="Label" placeholder="v1.4.0" maxLength={32} w={240} data-autofocus />
      <TextInput name="message" label="Message" placeholder="What changes, and why" flex={1} />
    </Group>
  );
}

function annotation(values: FormData): { label: string; message: string } {
  return { label: String(values.get("label")), message: String(values.get("message")) };
}

export function DeployDialog(context: ApiContext): ReactNode {
  const { seen, notice } = useSeenVersion(context.api);
  const [close, options] = useDeploying();
  const write = useWrite(ApiService.method.deployApi, options);
  const denied = deniedDeployment(context);
  return (
    <FormDialog
      title={`Deploy ${seen.name}`}
      action="Deploy"
      size="1000px"
      write={write}
      isDisabled={Boolean(denied || notice)}
      onClose={close}
      onSubmit={(values) => write.mutate({ api: seen.id, ifMatch: seen.etag, ...annotation(values) })}
    >
      {denied && <Alert color="yellow">{denied}.</Alert>}
      {notice}
      <Annotation />
      {context.rights.may("GATEWAY_DEFINITION", "R") && <VersionDiff api={seen} to={DRAFT} />}
    </FormDialog>
  );
}

export function RollbackDialog({ number, ...context }: ApiContext & { number: number }): ReactNode {
  const { api, rights } = context;
  const [close, options] = useDeploying();
  const write = useWrite(ApiService.method.rollbackApi, options);
  const denied = deniedChange(context);
  return (
    <FormDialog
      title={`Roll back to deployment ${number}`}
      action="Roll back"
      size="1000px"
      write={write}
      isDisabled={Boolean(denied)}
      onClose={close}
      onSubmit={(values) => write.mutate({ api: api.id, number: BigInt(number), ...annotation(values) })}
    >
      {denied && <Alert color="yellow">{denied}.</Alert>}
      <Text size="sm">
        Its content becomes a new deployment, and replaces the draft. Plans that it lacks are closed, and closed plans
        stay closed.
      </Text>
      <Annotation />
      {rights.may("GATEWAY_DEFINITION", "R") && <VersionDiff api={api} to={number} />}
    </FormDialog>
  );
}
