import { ApiService, ApiState, type Deployment } from "@admin/api_pb";
import { RolloutService } from "@admin/rollout_pb";
import { Alert, Checkbox, Group, Radio, Text, TextInput } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { type ReactNode, useState } from "react";
import { useNavigate } from "react-router";
import { useWrite } from "@/client/calls";
import { errorKey } from "@/client/errors";
import { describeNotice } from "@/client/notices";
import { FormDialog } from "@/ui/dialogs";
import { useUrlState } from "@/ui/paths";
import { type ApiContext, useApiPath } from "../context";
import { enteredStrategy, isShownAtInputs, StrategyInputs, useDefaultStrategy } from "../rollout/StrategyInputs";
import { Consequences, usePreview } from "./Consequences";
import { deniedChange, deniedDeployment } from "./release";
import { DRAFT, useSeenVersion } from "./versions";

/** Returns the function that closes these dialogs, and the options of a write that goes on to its progress or its rollout. */
function useDeploying(preview: ReturnType<typeof usePreview>) {
  const [, update] = useUrlState({ release: "", rollback: "", rollout: "" });
  const close = (rollout = "") => update({ release: "", rollback: "", rollout }, { replace: true });
  const [navigate, livePath] = [useNavigate(), useApiPath("rollout")];
  const onSuccess = ({ number, notices, rollingOut }: Deployment) => {
    const unseen = notices.filter(({ message }) => !preview.data?.notices.some((shown) => shown.message === message));
    for (const message of unseen.map(describeNotice)) {
      notifications.show({ id: message, color: "yellow", message, autoClose: 10_000 });
    }
    if (rollingOut) navigate(livePath, { replace: true });
    else close(String(number));
  };
  return [() => close(), { inlineError: true, onSuccess }] as const;
}

function Annotation(): ReactNode {
  return (
    <Group align="flex-start">
      <TextInput name="label" label="Label" placeholder="v1.4.0" maxLength={32} w={240} data-autofocus />
      <TextInput name="message" label="Message" placeholder="What changes, and why" flex="1 1 240px" />
    </Group>
  );
}

function annotation(values: FormData): { label: string; message: string } {
  return { label: String(values.get("label")), message: String(values.get("message")) };
}

export function DeployDialog(context: ApiContext): ReactNode {
  const { seen, notice } = useSeenVersion(context.api);
  const denied = deniedDeployment(context);
  const preview = usePreview(seen, DRAFT, !denied);
  const [close, options] = useDeploying(preview);
  const deploy = useWrite(ApiService.method.deployApi, options);
  const start = useWrite(RolloutService.method.startRollout, options);
  const [defaults, [choice, choose]] = [useDefaultStrategy(), useState<string>()];
  // Otherwise there is no traffic to protect, and the node deploys at once.
  const isServed = seen.state === ApiState.STARTED && seen.deploymentNumber > 0n;
  const mode = (isServed && (choice ?? (defaults && "waves"))) || "all";
  const write = mode === "waves" ? { ...start, error: isShownAtInputs(start.error) ? null : start.error } : deploy;
  const submit = (values: FormData) => {
    const request = { api: seen.id, ifMatch: seen.etag, force: values.has("force"), ...annotation(values) };
    if (mode === "waves") start.mutate({ ...request, strategy: enteredStrategy(values) });
    // Only a choice skips the default strategy, which may not have been read yet.
    else deploy.mutate({ ...request, skipRollout: choice === "all" });
  };
  return (
    <FormDialog
      title={`Deploy ${seen.name}`}
      action="Deploy"
      size="1000px"
      write={write}
      isDisabled={Boolean(denied || notice) || preview.isLoading}
      onClose={close}
      onSubmit={submit}
    >
      {denied && <Alert color="yellow">{denied}.</Alert>}
      {notice}
      <Consequences
        api={seen}
        to={DRAFT}
        preview={preview}
        showsChanges={context.rights.may("GATEWAY_DEFINITION", "R")}
      >
        <Annotation />
        {isServed && (
          <Radio.Group
            label="Strategy"
            description={defaults && "This environment deploys in waves by default. Empty fields have its values."}
            value={mode}
            onChange={choose}
          >
            <Group mt={6}>
              <Radio value="all" label={defaults ? "All edges at once, skipping the default" : "All edges at once"} />
              <Radio value="waves" label="In waves" />
            </Group>
          </Radio.Group>
        )}
        {errorKey(write.error) === "CONTENT_WITHDRAWN" && <Checkbox name="force" label="Deploy this content again" />}
        {mode === "waves" && <StrategyInputs defaults={defaults} error={start.error} />}
      </Consequences>
    </FormDialog>
  );
}

export function RollbackDialog({
  number,
  withdrawnReason,
  ...context
}: ApiContext & { number: number; withdrawnReason?: string }): ReactNode {
  const { api, rights } = context;
  const denied = deniedChange(context);
  const preview = usePreview(api, number, !denied);
  const [close, options] = useDeploying(preview);
  const write = useWrite(ApiService.method.rollbackApi, options);
  return (
    <FormDialog
      title={`Roll back to deployment ${number}`}
      action="Roll back"
      size="1000px"
      write={write}
      isDisabled={Boolean(denied) || preview.isLoading}
      onClose={close}
      onSubmit={(values) => write.mutate({ api: api.id, number: BigInt(number), ...annotation(values) })}
    >
      {denied && <Alert color="yellow">{denied}.</Alert>}
      {withdrawnReason && (
        <Alert color="red" title="This version was withdrawn, and would now reach all edges at once">
          {withdrawnReason}
        </Alert>
      )}
      <Text size="sm">
        Its content becomes a new deployment on all edges at once, and replaces the draft.
        {context.rollout && " The rollout ends."}
      </Text>
      <Consequences api={api} to={number} preview={preview} showsChanges={rights.may("GATEWAY_DEFINITION", "R")}>
        <Annotation />
      </Consequences>
    </FormDialog>
  );
}
