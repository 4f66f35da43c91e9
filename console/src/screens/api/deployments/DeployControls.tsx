import { ApiService, ApiState, DeploymentState } from "@admin/api_pb";
import { IconPlayerPlay, IconPlayerStop, IconRocket } from "@tabler/icons-react";
import type { ReactNode } from "react";
import { useParams } from "react-router";
import { useWrite } from "@/client/calls";
import { ActionButton } from "@/ui/ActionButton";
import { confirm } from "@/ui/dialogs";
import { usePaths } from "@/ui/paths";
import type { ApiContext } from "../context";
import { Banner } from "./Banner";
import { DeployDialog } from "./DeployDialogs";
import { ReviewBanner } from "./Review";
import { RolloutDialog } from "./Rollout";
import { deniedDeployment, parseNumber, useReleaseDialogs } from "./release";

/** The buttons beside the name of an API. */
export function DeployActions(context: ApiContext): ReactNode {
  const { api, rights } = context;
  const [{ release, rollout }, open] = useReleaseDialogs();
  const start = useWrite(ApiService.method.startApi, { success: "API started" });
  const stop = useWrite(ApiService.method.stopApi, { success: "API stopped" });
  const askToStop = () =>
    confirm({
      title: `Stop ${api.name}?`,
      message: "Edges stop serving it at once. Its deployments, plans and subscriptions stay.",
      action: "Stop",
      onConfirm: () => stop.mutate({ api: api.id }),
    });
  const [isStarted, watched] = [api.state === ApiState.STARTED, parseNumber(rollout)];
  const Icon = isStarted ? IconPlayerStop : IconPlayerPlay;
  return (
    <>
      <ActionButton
        variant="default"
        leftSection={<Icon size={16} aria-hidden />}
        denied={rights.denied("DEFINITION", "U")}
        loading={start.isPending || stop.isPending}
        onClick={isStarted ? askToStop : () => start.mutate({ api: api.id })}
      >
        {isStarted ? "Stop" : "Start"}
      </ActionButton>
      <ActionButton
        variant={api.deploymentState === DeploymentState.DEPLOYED ? "default" : "filled"}
        leftSection={<IconRocket size={16} aria-hidden />}
        denied={deniedDeployment(context)}
        onClick={() => open({ release: "deploy" })}
      >
        Deploy
      </ActionButton>
      {release === "deploy" && <DeployDialog {...context} />}
      {watched !== undefined && (
        <RolloutDialog
          key={watched}
          api={api}
          number={watched}
          onClose={() => open({ rollout: "" }, { replace: true })}
        />
      )}
    </>
  );
}

/** Says that edges do not run the draft, and what to do next. */
export function DeployBanner(context: ApiContext): ReactNode {
  const { api, rights } = context;
  const [path, { api: segment = api.id }] = [usePaths(), useParams()];
  const isLive = api.deploymentState === DeploymentState.DEPLOYED;
  const isOpen = ["IN_REVIEW", "REQUEST_FOR_CHANGES"].includes(api.reviewState);
  if (isOpen || (api.reviewState && !isLive)) return <ReviewBanner {...context} />;
  if (isLive) return null;
  if (api.deploymentNumber === 0n)
    return <Banner color="yellow" title="Edges do not run this draft." text="The API has never been deployed." />;
  return (
    <Banner
      color="yellow"
      title="Edges do not run this draft."
      text={`It differs from deployment ${api.deploymentNumber}${api.state === ApiState.STOPPED ? ", and the API is stopped" : ", which is live"}.`}
    >
      {rights.may("GATEWAY_DEFINITION", "R") && (
        <ActionButton variant="default" size="xs" to={path("apis", segment, "deployments")}>
          Compare
        </ActionButton>
      )}
    </Banner>
  );
}
