import { type Api, ApiService, ApiState, type Deployment } from "@admin/api_pb";
import { RolloutService } from "@admin/rollout_pb";
import { Alert, Checkbox, Group, Radio, Text, TextInput } from "@mantine/core";
import { notifications } from "@mantine/notifications";
import { type ReactNode, useState } from "react";
import { useNavigate } from "react-router";
import { useRead, useWrite } from "@/client/calls";
import { errorKey } from "@/client/errors";
import { describeNotice } from "@/client/notices";
import { listAt, textAt } from "@/editor/json";
import { ImpactDialog } from "@/screens/impact/dialogs";
import { noticesOf, type Preview, UNCACHED } from "@/screens/impact/preview";
import { useUrlState } from "@/ui/paths";
import { type ApiContext, useApiPath } from "../context";
import { implicitlyOpenPlan } from "../plans/states";
import { enteredStrategy, isShownAtInputs, StrategyInputs, useDefaultStrategy } from "../rollout/StrategyInputs";
import { deniedChange, deniedDeployment } from "./release";
import { DRAFT, useSeenVersion, VersionDiff } from "./versions";

/** `to` is the number of a deployment, or `DRAFT`. */
function usePreview(api: Api, to: number, enabled: boolean): Preview {
  const request = { api: api.id, rollbackTo: BigInt(to) };
  const { data, error, isLoading } = useRead(ApiService.method.previewDeployment, request, { ...UNCACHED, enabled });
  return { results: data && [data], error, isLoading };
}

/** Returns the function that closes these dialogs, and the options of a write that goes on to its progress or its rollout. */
function useDeploying(preview: Preview) {
  const [, update] = useUrlState({ release: "", rollback: "", rollout: "" });
  const close = (rollout = "") => update({ release: "", rollback: "", rollout }, { replace: true });
  const [navigate, livePath] = [useNavigate(), useApiPath("deployments")];
  const onSuccess = ({ number, notices, rollingOut }: Deployment) => {
    const unseen = notices.filter(({ message }) => !noticesOf(preview).some((shown) => shown.message === message));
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
  const openPlan = implicitlyOpenPlan(listAt(context.draft.stored.document, "plans"));
  const [keepsOpen, setKeepsOpen] = useState(false);
  const submit = (values: FormData) => {
    const request = { api: seen.id, ifMatch: seen.etag, force: values.has("force"), ...annotation(values) };
    if (mode === "waves") start.mutate({ ...request, strategy: enteredStrategy(values) });
    // Only a choice skips the default strategy, which may not have been read yet.
    else deploy.mutate({ ...request, skipRollout: choice === "all" });
  };
  return (
    <ImpactDialog
      title={`Deploy ${seen.name}`}
      action="Deploy"
      preview={preview}
      write={write}
      isDisabled={Boolean(denied || notice || (openPlan && !keepsOpen))}
      onClose={close}
      onSubmit={submit}
      version={seen.etag}
      introduction={
        <>
          {denied && <Alert color="yellow">{denied}.</Alert>}
          {notice}
        </>
      }
    >
      {openPlan && (
        <Checkbox
          label={`Keep every path open without credentials, through the plan ${textAt(openPlan, "name")}`}
          description="Otherwise close that plan first, or give it public paths."
          checked={keepsOpen}
          onChange={(event) => setKeepsOpen(event.currentTarget.checked)}
        />
      )}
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
      {mode === "waves" && (
        <StrategyInputs defaults={defaults} regions={context.status.health?.regions ?? []} error={start.error} />
      )}
      {context.rights.may("GATEWAY_DEFINITION", "R") && <VersionDiff api={seen} to={DRAFT} />}
    </ImpactDialog>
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
    <ImpactDialog
      title={`Roll back to deployment ${number}`}
      action="Roll back"
      preview={preview}
      write={write}
      isDisabled={Boolean(denied)}
      onClose={close}
      onSubmit={(values) => write.mutate({ api: api.id, number: BigInt(number), ...annotation(values) })}
      introduction={
        <>
          {denied && <Alert color="yellow">{denied}.</Alert>}
          {withdrawnReason && (
            <Alert color="red" title="This version was withdrawn, and would now reach all edges at once">
              {withdrawnReason}
            </Alert>
          )}
          <Text size="sm">
            Its content becomes a new deployment on all connected edges at once, and replaces the draft.
            {context.rollout && " The rollout ends."}
          </Text>
        </>
      }
    >
      <Annotation />
      {rights.may("GATEWAY_DEFINITION", "R") && <VersionDiff api={api} to={number} />}
    </ImpactDialog>
  );
}
