import { AuditService } from "@admin/audit_pb";
import { Alert, Paper, Stack, Text, TextInput } from "@mantine/core";
import { useDisclosure } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { useRights } from "@/client/permissions";
import { call } from "@/client/transport";
import { counted } from "@/screens/cluster/format";
import { ActionButton } from "@/ui/ActionButton";
import { FormDialog } from "@/ui/dialogs";
import { Page } from "@/ui/Page";
import { Loading } from "@/ui/QueryState";
import { Copyable } from "@/ui/values";
import { entered } from "../forms";
import { Records } from "./Records";

export function Component(): ReactNode {
  const [rights, [isVerifying, { open, close }]] = [useRights("organization"), useDisclosure()];
  return (
    <Page
      title="Audit log"
      description="Every change by a user or token, newest first."
      actions={
        <ActionButton variant="default" denied={rights.denied("AUDIT", "R")} onClick={open}>
          Verify the chain
        </ActionButton>
      }
    >
      <Paper withBorder p="md">
        <Stack gap="sm">{rights.isLoaded ? <Records readsAll={rights.may("AUDIT", "R")} /> : <Loading />}</Stack>
      </Paper>
      {isVerifying && <VerifyDialog onClose={close} />}
    </Page>
  );
}

function VerifyDialog({ onClose }: { onClose(): void }): ReactNode {
  // It reads the whole log, so it runs only on request.
  const verify = useMutation({
    mutationFn: (anchor: string) => call(AuditService.method.verifyAuditLog, { anchor }, ""),
  });
  const { data } = verify;
  return (
    <FormDialog
      title="Verify the audit log"
      action="Verify"
      size="lg"
      write={verify}
      onSubmit={(values) => verify.mutate(entered(values, "anchor").trim())}
      onClose={onClose}
    >
      <Text size="sm">The node that serves this console recomputes the hash of every record in its copy.</Text>
      <TextInput
        data-autofocus
        name="anchor"
        label="Earlier head"
        description="Optional. It also detects a log that was rewritten as a whole."
        autoComplete="off"
      />
      {data?.problem && (
        <Alert color="red" title="The chain is damaged">
          {data.problem}
        </Alert>
      )}
      {data && !data.problem && (
        <Alert color="green" title={`The chain is intact: ${counted(data.verified, "record")} verified`}>
          Keep its head outside the cluster, to check it later:
          <Copyable label="head" value={data.head} />
        </Alert>
      )}
    </FormDialog>
  );
}
