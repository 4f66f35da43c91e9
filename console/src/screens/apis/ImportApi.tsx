import { ApiService } from "@admin/api_pb";
import { FileInput, Group, Stack, Textarea } from "@mantine/core";
import { IconUpload } from "@tabler/icons-react";
import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { useNavigate } from "react-router";
import { useEnvironment, useWrite } from "@/client/calls";
import { useRights } from "@/client/permissions";
import { call } from "@/client/transport";
import { AFTER_SAVE, LeaveGuard } from "@/editor/DraftEditor";
import { ActionButton } from "@/ui/ActionButton";
import { Page, Section } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { ErrorAlert } from "@/ui/QueryState";
import { DescriptionImport } from "./DescriptionImport";
import { ImportResults } from "./ImportResults";
import { formatOf, textOf } from "./openapi";

/** The limit of a request, and of an OpenAPI document. */
const BYTES_MAX = 32 << 20;

type Source = { name: string; content: Uint8Array };

async function read(files: File[]): Promise<Source[]> {
  if (files.reduce((sum, { size }) => sum + size, 0) > BYTES_MAX) throw new Error("An import is limited to 32 MiB.");
  return Promise.all(
    files.map(async (file) => ({ name: file.name, content: new Uint8Array(await file.arrayBuffer()) })),
  );
}

export function Component(): ReactNode {
  const [navigate, path, environment] = [useNavigate(), usePaths(), useEnvironment()];
  const denied = useRights("environment").denied("API", "C");
  const [files, setFiles] = useState<File[]>([]);
  const [text, setText] = useState("");
  const preview = useMutation({
    mutationFn: async (chosen: File[]) => {
      const documents = await read(chosen);
      const described = documents.map(({ content }) => textOf(content)).find(formatOf);
      const format = described === undefined ? undefined : formatOf(described);
      if (format && documents.length > 1) throw new Error(`Import the ${format} document on its own.`);
      const response = format
        ? undefined
        : await call(ApiService.method.apply, { documents, dryRun: true }, environment);
      return { documents, described, format, results: response?.results };
    },
  });
  const open = (id: string) => void navigate(path("apis", id), AFTER_SAVE);
  const write = useWrite(ApiService.method.apply, {
    success: "Imported",
    inlineError: true,
    onSuccess: ({ results: [first, second] }) => first?.kind === "Api" && !second && open(first.id),
  });
  const reset = () => {
    preview.reset();
    write.reset();
  };
  const choose = (chosen: File[]) => {
    reset();
    setFiles(chosen);
    if (chosen.length > 0) preview.mutate(chosen);
  };
  const { documents, described, format, results } = preview.data ?? {};
  return (
    <Page title="Import an API" parents={[["APIs", path("apis")]]}>
      <Stack maw={880}>
        <Section
          title="Source"
          description="Tidegate YAML, Gravitee exports and Kubernetes manifests, or one OpenAPI, WSDL or AsyncAPI document."
        >
          <FileInput
            multiple
            clearable
            clearButtonProps={{ "aria-label": "Remove the files" }}
            label="Files"
            placeholder="Choose JSON, YAML or WSDL files"
            leftSection={<IconUpload size={16} aria-hidden />}
            value={files}
            onChange={choose}
          />
          {files.length === 0 && (
            <>
              <Textarea
                label="Or paste the text"
                rows={10}
                resize="vertical"
                spellCheck={false}
                styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)", fontSize: 13 } }}
                value={text}
                onChange={(event) => {
                  reset();
                  setText(event.currentTarget.value);
                }}
              />
              <Group justify="flex-end">
                <ActionButton
                  variant={preview.data ? "default" : undefined}
                  denied={!text.trim() && "Choose files or paste a document"}
                  loading={preview.isPending}
                  onClick={() => preview.mutate([new File([text], "pasted text")])}
                >
                  Preview
                </ActionButton>
              </Group>
            </>
          )}
          <ErrorAlert error={preview.error} />
        </Section>
        {described && format && <DescriptionImport format={format} text={described} denied={denied} onCreated={open} />}
        {results && (
          <Section
            title={write.data ? "Imported" : "Preview"}
            description={!write.data && "Nothing is stored yet. All documents are imported together, or none."}
          >
            <ImportResults results={write.data?.results ?? results} isDone={write.isSuccess} />
            <ErrorAlert error={write.error} />
            {!write.data && (
              <Group justify="flex-end" gap="xs">
                <ActionButton variant="default" disabled={write.isPending} onClick={() => write.mutate({ documents })}>
                  Import as draft
                </ActionButton>
                <ActionButton loading={write.isPending} onClick={() => write.mutate({ documents, deploy: true })}>
                  Import and deploy
                </ActionButton>
              </Group>
            )}
          </Section>
        )}
      </Stack>
      {text && !write.data && <LeaveGuard scope={path("import-api")} />}
    </Page>
  );
}
