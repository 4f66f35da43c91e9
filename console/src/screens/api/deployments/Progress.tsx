import {
  type Api,
  ApiService,
  type DeploymentProgress,
  type EdgeProgress,
  type EdgeRefusal,
  EdgeProgress_Phase as Phase,
} from "@admin/api_pb";
import { createClient } from "@connectrpc/connect";
import { Alert, Button, Code, Group, Modal, Progress, Stack, Text } from "@mantine/core";
import { type ReactNode, useEffect, useState } from "react";
import { useEnvironment } from "@/client/calls";
import { transport } from "@/client/transport";
import { counted } from "@/screens/cluster/format";
import { DataTable } from "@/ui/DataTable";
import { ErrorAlert, Loading } from "@/ui/QueryState";
import { Details, Status, Tags } from "@/ui/values";

const RETRY_MS = 2_000;

/** Follows a deployment until it is settled. A stream that ends earlier is opened again. */
function useProgress(api: string, number: number): { progress?: DeploymentProgress; error?: unknown } {
  const environment = useEnvironment();
  const [state, setState] = useState<{ progress?: DeploymentProgress; error?: unknown }>({});
  useEffect(() => {
    const stop = new AbortController();
    const follow = async () => {
      if (stop.signal.aborted) return;
      try {
        const request = { environment, api, number: BigInt(number) };
        const stream = createClient(ApiService, transport).watchDeployment(request, { signal: stop.signal });
        let isSettled = false;
        for await (const progress of stream) {
          setState({ progress });
          isSettled = progress.settled;
        }
        if (isSettled) return;
      } catch (error) {
        if (!stop.signal.aborted) setState((before) => ({ ...before, error }));
      }
      setTimeout(follow, RETRY_MS);
    };
    void follow();
    return () => stop.abort();
  }, [environment, api, number]);
  return state;
}

export function Rejection({ path, message }: EdgeRefusal): ReactNode {
  return (
    <Text size="sm" style={{ overflowWrap: "anywhere" }}>
      {path && <Code>{path}</Code>} {message}
    </Text>
  );
}

function EdgeStatus({ phase, absent }: EdgeProgress): ReactNode {
  if (phase === Phase.REFUSED) return <Status tone="error">Rejected</Status>;
  if (absent) return <Status tone="warning">Not reached</Status>;
  return phase === Phase.ACTIVE ? <Status tone="ok">Active</Status> : <Status tone="pending">Activating</Status>;
}

function NoEdges({ tags, planTags, requiredTags, otherEdgeTags }: DeploymentProgress): ReactNode {
  return (
    <Alert color="yellow" title="No edge serves this deployment">
      {otherEdgeTags.length === 0 ? (
        "This environment has no connected edge. An edge activates the deployment when it connects."
      ) : (
        <Stack gap="xs">
          The sharding tags match none of the connected edges. Change the tags, or start an edge that has them.
          {requiredTags.length > 0 && ` An edge needs all of ${requiredTags.join(", ")}.`}
          <Details
            items={[
              ["API", <Tags key="api" tags={tags} />],
              ["Plans", <Tags key="plans" tags={planTags} />],
              ["Edges", <Tags key="edges" tags={otherEdgeTags.map((set) => set || "no tags")} />],
            ]}
          />
        </Stack>
      )}
    </Alert>
  );
}

function Edges({ progress }: { progress: DeploymentProgress }): ReactNode {
  const connected = progress.edges.filter(({ absent }) => !absent);
  const count = (phase: Phase) => connected.filter((edge) => edge.phase === phase).length;
  const unreached = progress.edges.filter(({ absent }) => absent).map(({ edgeId }) => edgeId);
  const [total, active, rejected] = [progress.edges.length, count(Phase.ACTIVE), count(Phase.REFUSED)];
  return (
    <>
      {total === 0 ? (
        <NoEdges {...progress} />
      ) : (
        <>
          <Text size="sm" fw={600} role="status">
            Active on {active} of {total} {total === 1 ? "edge" : "edges"}
            {rejected > 0 && `, rejected by ${rejected}`}
          </Text>
          <Progress.Root aria-hidden>
            <Progress.Section value={(100 * active) / total} color="green" />
            <Progress.Section value={(100 * rejected) / total} color="red" />
          </Progress.Root>
        </>
      )}
      {unreached.length > 0 && (
        <Alert color="yellow" title={`Not reached: ${counted(unreached.length, "edge")}`}>
          A disconnected edge may serve its last version until it reconnects.
        </Alert>
      )}
      {rejected > 0 && (
        <Alert color="red">An edge that rejects a deployment keeps serving its last version, if it has one.</Alert>
      )}
      {progress.stopped && <Alert color="yellow">The API is stopped. Edges serve it once it is started.</Alert>}
      <DataTable
        label="Edges"
        rows={progress.edges}
        rowKey={({ edgeId }) => edgeId}
        empty={null}
        columns={[
          { title: "Edge", cell: ({ edgeId }) => edgeId, width: "25%" },
          { title: "State", cell: EdgeStatus },
          ...(progress.edges.some(({ refusal }) => refusal)
            ? [{ title: "Reason", cell: ({ refusal }: EdgeProgress) => refusal && <Rejection {...refusal} /> }]
            : []),
        ]}
      />
    </>
  );
}

/** Shows each edge activating or rejecting a deployment. */
export function ProgressDialog({ api, number, onClose }: { api: Api; number: number; onClose(): void }): ReactNode {
  const { progress, error } = useProgress(api.id, number);
  return (
    <Modal opened title={`Deployment ${number} of ${api.name}`} size="lg" onClose={onClose}>
      <Stack gap="sm">
        {progress ? <Edges progress={progress} /> : !error && <Loading />}
        <ErrorAlert error={error} />
        <Group justify="flex-end">
          <Button variant={progress?.settled ? "filled" : "default"} data-autofocus onClick={onClose}>
            {progress?.settled ? "Done" : "Continue in the background"}
          </Button>
        </Group>
      </Stack>
    </Modal>
  );
}
