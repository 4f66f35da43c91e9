import { ClusterService, type ClusterStatus, type Member } from "@admin/cluster_pb";
import { Text } from "@mantine/core";
import type { ReactNode } from "react";
import { useRead, useWrite } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { ActionButton } from "@/ui/ActionButton";
import { DataTable } from "@/ui/DataTable";
import { confirm } from "@/ui/dialogs";
import { Page, Section } from "@/ui/Page";
import { QueryState } from "@/ui/QueryState";
import { Details, NONE, Status } from "@/ui/values";
import { Findings } from "./Findings";
import { formatBytes, sentence } from "./format";
import { ClusterHealth, POLL, reachableVoters } from "./health";

interface Props {
  status: ClusterStatus;
  denied: string | false;
}

export function Component(): ReactNode {
  const query = useRead(ClusterService.method.getStatus, {}, POLL);
  const denied = !useRights("organization").isAdmin && "Needs an administrator";
  return (
    <Page
      title="Cluster"
      description="The nodes of the control plane, which all environments share."
      badges={query.data && <ClusterHealth status={query.data} />}
    >
      <QueryState query={query}>
        {(status) => (
          <>
            <Summary status={status} denied={denied} />
            <Nodes status={status} denied={denied} />
            <Findings />
          </>
        )}
      </QueryState>
    </Page>
  );
}

function Summary({ status, denied }: Props): ReactNode {
  const raise = useWrite(ClusterService.method.raiseFeatureLevel, {
    success: ({ after }) => `The feature level is ${after}`,
  });
  const askToRaise = () =>
    confirm({
      title: `Raise the feature level to ${status.featureLevelAvailable}?`,
      message: "It cannot be lowered, and nodes of releases that lack this level can no longer run in the cluster.",
      action: "Raise",
      typed: String(status.featureLevelAvailable),
      onConfirm: () => raise.mutate({}),
    });
  return (
    <Section
      title="State"
      actions={
        status.featureLevelAvailable > status.featureLevel && (
          <ActionButton denied={denied} loading={raise.isPending} onClick={askToRaise}>
            Raise the feature level
          </ActionButton>
        )
      }
    >
      <Details
        items={[
          ["Leader", status.leaderId ? `Node ${status.leaderId}` : "None"],
          ["Voters up", reachableVoters(status)],
          ["Term", String(status.term)],
          ["Revision", String(status.revision)],
          ["Feature level", `${status.featureLevel} of ${status.featureLevelAvailable} available`],
          ["Epoch", String(status.epoch)],
          ["This console's node", `Node ${status.nodeId}`],
          ["Cluster ID", status.clusterId],
        ]}
      />
    </Section>
  );
}

/** A node that does not respond has reported nothing. */
const reported = (value: (member: Member) => string) => (member: Member) => (member.reachable && value(member)) || NONE;

function Nodes({ status, denied }: Props): ReactNode {
  const transfer = useWrite(ClusterService.method.transferLeader, { success: "Leadership transferred" });
  const askToTransfer = ({ id }: Member) =>
    confirm({
      title: `Make node ${id} the leader?`,
      message: "Writes pause for a moment. Edges keep serving.",
      action: "Transfer leadership",
      onConfirm: () => transfer.mutate({ toNode: id }),
    });
  const action = (member: Member) =>
    member.role === "voter" &&
    !member.leader && (
      <ActionButton
        variant="subtle"
        size="compact-sm"
        aria-label={`Make leader: node ${member.id}`}
        denied={denied || (!member.reachable && "The node does not respond")}
        loading={transfer.isPending && transfer.variables.toNode === member.id}
        onClick={() => askToTransfer(member)}
      >
        Make leader
      </ActionButton>
    );
  return (
    <Section title="Raft members">
      <DataTable
        label="Raft members"
        rows={status.members}
        rowKey={({ id }) => String(id)}
        columns={[
          {
            title: "Node",
            cell: ({ id, raftAddress }) => (
              <>
                <Text size="sm" fw={500}>
                  Node {String(id)}
                </Text>
                <Text size="xs" c="dimmed">
                  {raftAddress}
                </Text>
              </>
            ),
          },
          {
            title: "State",
            cell: ({ reachable }) => (
              <Status tone={reachable ? "ok" : "error"}>{reachable ? "Up" : "Unreachable"}</Status>
            ),
          },
          { title: "Role", cell: ({ leader, role }) => (leader ? <b>Leader</b> : sentence(role)) },
          { title: "Region", cell: reported(({ region }) => region) },
          { title: "Version", cell: reported(({ version }) => version) },
          { title: "Applied", cell: reported(({ revision }) => String(revision)), align: "right" },
          { title: "Lag", cell: reported(({ lag }) => String(lag)), align: "right" },
          { title: "Free disk", cell: reported(({ diskFreeBytes }) => formatBytes(diskFreeBytes)), align: "right" },
          { title: "", cell: action },
        ]}
        empty={null}
      />
    </Section>
  );
}
