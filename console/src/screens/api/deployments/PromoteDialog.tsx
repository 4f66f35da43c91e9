import { type Api, type ApplyResult, ApplyResult_Outcome as Outcome } from "@admin/api_pb";
import { EnvironmentService } from "@admin/environment_pb";
import { Code, NativeSelect, Text } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useNavigate } from "react-router";
import { useEnvironment, useRead, useWrite } from "@/client/calls";
import { FormDialog } from "@/ui/dialogs";
import { ErrorAlert, Loading } from "@/ui/QueryState";
import { Messages } from "./Consequences";

const { listEnvironments, promoteApi } = EnvironmentService.method;
const LINE_COLOURS: Record<string, string> = { "+": "#40c05730", "-": "#fa525230" };

export function PromoteDialog({ api, onClose }: { api: Api; onClose(): void }): ReactNode {
  const [current, navigate, [chosen, choose]] = [useEnvironment(), useNavigate(), useState<string>()];
  const others = useRead(listEnvironments, {})
    .data?.environments.map(({ id }) => id)
    .filter((id) => id !== current);
  const request = { api: api.id, targetEnvironment: chosen ?? others?.[0] ?? "" };
  const preview = useRead(promoteApi, { ...request, dryRun: true }, { enabled: request.targetEnvironment !== "" });
  const write = useWrite(promoteApi, {
    success: `Promoted to ${request.targetEnvironment}. Deploy it there.`,
    inlineError: true,
    onSuccess: ({ results }) =>
      navigate(
        `/${[request.targetEnvironment, "apis", results.find(isApi)?.id ?? ""].map(encodeURIComponent).join("/")}`,
      ),
  });
  const results = preview.error ? undefined : preview.data?.results;
  return (
    <FormDialog
      title={`Promote ${api.name}`}
      action="Promote"
      size="1000px"
      write={write}
      isDisabled={!results}
      onSubmit={() => write.mutate(request)}
      onClose={onClose}
    >
      {others?.length === 0 ? (
        <Text size="sm">There is no other environment. An administrator creates one under Environments.</Text>
      ) : (
        <NativeSelect
          label="To the environment"
          maw={280}
          data={others}
          value={request.targetEnvironment}
          onChange={(event) => choose(event.currentTarget.value)}
        />
      )}
      <ErrorAlert error={preview.error} />
      {preview.isLoading && <Loading />}
      {results && <Preview number={api.deploymentNumber} target={request.targetEnvironment} results={results} />}
    </FormDialog>
  );
}

const isApi = ({ kind }: ApplyResult) => kind === "Api";

function Preview({ number, target, results }: { number: bigint; target: string; results: ApplyResult[] }): ReactNode {
  const { outcome, name, diff = "" } = results.find(isApi) ?? {};
  const summaries: Partial<Record<Outcome, string>> = {
    [Outcome.CREATED]: `becomes the draft of a new API in ${target}`,
    [Outcome.UPDATED]: `replaces the whole draft of ${name} in ${target}, with its endpoints, tags and properties`,
  };
  const lost = [
    `Changes of the draft in ${target} that were never deployed are lost.`,
    "A plan that is closed here is closed there for good.",
  ];
  return (
    <>
      <Text size="sm">
        Deployment {String(number)}{" "}
        {summaries[outcome ?? Outcome.UNSPECIFIED] ?? `is the same as the draft in ${target}`}. Edges there serve it
        only after you deploy it.
      </Text>
      <Messages color="red" title="Cannot be undone" messages={outcome === Outcome.UPDATED ? lost : []} />
      <Messages color="yellow" title="Warnings" messages={results.flatMap(({ notices }) => notices)} />
      {diff && (
        <Code block mah="45vh" tabIndex={0} role="group" aria-label="Changes">
          {[...diff.matchAll(/.*\n?/g)].map(({ 0: line, index }) => (
            <div key={index} style={{ background: LINE_COLOURS[line.charAt(0)] }}>
              {line}
            </div>
          ))}
        </Code>
      )}
    </>
  );
}
